/** Reads a log's epoch file, and decides whether recovery may rely on it. */
import { offsetEndOf } from '../../records/index.ts'
import type { Steps } from '../disk/steps.ts'
import type { LogState } from '../log-state.ts'
import { COLD_HEADERS, scanBatches } from '../segments/scan.ts'

/**
 * Returns false, and leaves the log without epochs, if the file does not list those of all flushed
 * records. Apache Kafka may shorten the file before a deletion from the front is durable, so a
 * crash can bring back records whose epochs it has lost.
 */
export function* loadEpochs(log: LogState, isClean: boolean): Steps<boolean> {
  if (!log.epochFile.load()) return false
  // The metadata log's deleted records come back at every start, but a snapshot covers them.
  if (isClean || !log.listed) return true
  const listedFrom = log.epochs.entries[0]?.startOffset ?? 0
  // After a gap, the first epoch may rightly begin above the log start.
  if (listedFrom <= log.ends.logStart || !(yield* mayHaveRecordsBelow(log, listedFrom))) return true
  log.epochs.truncateFromEnd(0)
  return false
}

/** Looks at the first batch that reaches the log start. True also if damage hides that batch. */
function* mayHaveRecordsBelow({ segments, ends }: LogState, offset: number): Steps<boolean> {
  for (const { log: file, baseOffset, sizeBytes: end } of segments) {
    let first: number | null = null
    const range = { file, from: 0, end, baseOffset }
    const { problem } = yield* scanBatches(range, COLD_HEADERS, (header) => {
      if (offsetEndOf(header) > ends.logStart) first = header.baseOffset
      return first === null
    })
    if (first !== null) return first < offset
    if (problem !== null) return true
  }
  return false
}
