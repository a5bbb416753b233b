/** Tries every order of the offsets that are evidence, against the end of the log. */
import { expect, test } from 'vitest'
import { assessLoss, NO_LOSS } from './evidence.ts'
import type { EndsBeforeLoss, LossEvidence } from './evidence.ts'

const OFFSETS = [0, 1, 2]
const NO_CHECKPOINTS = { logStart: 0, recoveryPoint: 0, highWatermark: 0 }

const allEnds: EndsBeforeLoss[] = OFFSETS.flatMap((logEnd) =>
  OFFSETS.filter((it) => it <= logEnd).map((it) => ({ logEnd, flushedCommittedEnd: it })),
)
const allCheckpoints = OFFSETS.flatMap((logStart) =>
  OFFSETS.flatMap((recoveryPoint) =>
    OFFSETS.map((highWatermark) => ({ logStart, recoveryPoint, highWatermark })),
  ),
)
const allEvidence: LossEvidence[] = allCheckpoints.flatMap((checkpoints) =>
  allEnds.flatMap((marker) =>
    allEnds.flatMap((foundEarlier) =>
      [true, false].map((isReplica) => ({ isReplica, checkpoints, marker, foundEarlier })),
    ),
  ),
)

function counterexamples(
  holds: (evidence: LossEvidence, logEnd: number, loss: EndsBeforeLoss) => boolean,
): unknown[] {
  const cases = allEvidence.flatMap((evidence) => OFFSETS.map((logEnd) => ({ evidence, logEnd })))
  return cases.filter(
    ({ evidence, logEnd }) => !holds(evidence, logEnd, assessLoss(evidence, logEnd)),
  )
}

test('a log is short by the highest offset that it is known to have reached', () => {
  const wrong = counterexamples(
    ({ isReplica, checkpoints, marker, foundEarlier }, logEnd, loss) => {
      const reached = [checkpoints.recoveryPoint, marker.logEnd, foundEarlier.logEnd]
      if (isReplica) reached.push(checkpoints.highWatermark, checkpoints.logStart)
      return loss.logEnd === Math.max(0, ...reached.filter((offset) => offset > logEnd))
    },
  )
  expect(wrong).toEqual([])
})

test('a loss counts as durable only if a lost record was both flushed and committed', () => {
  const wrong = counterexamples(({ checkpoints, marker, foundEarlier }, logEnd, loss) => {
    const wasDurable = (offset: number): boolean =>
      (offset < checkpoints.recoveryPoint && offset < checkpoints.highWatermark) ||
      offset < marker.flushedCommittedEnd ||
      offset < foundEarlier.flushedCommittedEnd
    const lastLost = OFFSETS.findLast((offset) => offset >= logEnd && wasDurable(offset)) ?? -1
    return loss.flushedCommittedEnd === lastLost + 1
  })
  expect(wrong).toEqual([])
})

test('the marker alone shows the same loss after a restart, when the checkpoints are overwritten', () => {
  const wrong = counterexamples(({ isReplica }, logEnd, marker) => {
    const evidence = { isReplica, checkpoints: NO_CHECKPOINTS, marker, foundEarlier: NO_LOSS }
    return JSON.stringify(assessLoss(evidence, logEnd)) === JSON.stringify(marker)
  })
  expect(wrong).toEqual([])
})
