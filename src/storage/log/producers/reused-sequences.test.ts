/** A log tells a retry from a batch that reuses the sequence numbers of an ended transaction. */
import { expect, test } from 'vitest'
import { readBatchHeader } from '#kafka/records'
import { inTransaction, RETENTION_MS, withRig } from '../compaction/cleaned-log.fixture.ts'
import type { Rig } from '../compaction/cleaned-log.fixture.ts'
import { marker } from '../logs.fixture.ts'

const PRODUCER = 7

function answerTo(rig: Rig, text: string, sequence: number): string {
  const buffer = inTransaction(text, PRODUCER, sequence)
  const result = rig.log.append({ buffer, header: readBatchHeader(buffer, 0) }, { leaderEpoch: 0 })
  return result.kind === 'refused' ? result.reason : result.kind
}

/** An aborted transaction with the sequence numbers 0 and 1. */
function abortTwo(rig: Rig): void {
  const batches = [inTransaction('a=1', PRODUCER, 0), inTransaction('b=1', PRODUCER, 1)]
  rig.segment(...batches, marker(PRODUCER, false).buffer)
  rig.segment('c=1')
}

async function restartWithoutSnapshots(rig: Rig): Promise<void> {
  const { dir } = rig.log
  await rig.sleep()
  rig.kill()
  const { disk } = rig.machine.process('operator').io
  for (const { name } of disk.list(dir))
    if (name.endsWith('.snapshot')) disk.removeFile(`${dir}/${name}`)
  await rig.start()
}

test(
  'only the batches of the open transaction are duplicates, also without producer snapshots',
  withRig({ cleanupCompact: false }, async (rig) => {
    abortTwo(rig)
    expect(answerTo(rig, 'd=1', 2)).toBe('appended')
    const answers = () => [0, 1, 2].map((sequence) => answerTo(rig, 'd=1', sequence))
    expect(answers()).toEqual(['reusedSequence', 'reusedSequence', 'duplicate'])
    await restartWithoutSnapshots(rig)
    expect(answers()).toEqual(['reusedSequence', 'reusedSequence', 'duplicate'])
  }),
)

test(
  'reused sequence numbers are refused after compaction has removed the aborted records',
  withRig({}, async (rig) => {
    abortTwo(rig)
    await rig.sleep(2 * RETENTION_MS)
    rig.segment('c=2')
    await rig.sleep()
    expect(await rig.text()).toBe('2:marker 4:c=2')
    const answers = () => [0, 1].map((sequence) => answerTo(rig, 'd=1', sequence))
    expect(answers()).toEqual(['reusedSequence', 'reusedSequence'])
    await restartWithoutSnapshots(rig)
    expect(answers()).toEqual(['reusedSequence', 'reusedSequence'])
  }),
)

test(
  'a batch is no duplicate if damage behind the original may hide its marker',
  withRig({ cleanupCompact: false }, async (rig) => {
    rig.segment(inTransaction('a=1', PRODUCER, 0))
    expect(answerTo(rig, 'a=1', 0)).toBe('duplicate')
    rig.log.state.producers.markMissing({ offset: 1, offsetEnd: 2 })
    expect(answerTo(rig, 'd=1', 0)).toBe('reusedSequence')
  }),
)
