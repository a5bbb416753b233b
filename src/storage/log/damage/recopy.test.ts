/** A follower's compacted log is replaced with the leader's copy of the same offsets. */
import { expect, test } from 'vitest'
import { buildEndTransactionMarker } from '#kafka/records'
import { inTransaction, RETENTION_MS, Rig, withRig } from '../compaction/cleaned-log.fixture.ts'
import type { FetchBatches } from './replacement.ts'

function fetchFrom({ log }: Rig): FetchBatches {
  return async (offset, maxBytes) => {
    const result = await log.read(offset, { maxBytes, offsetEndMax: log.logEnd, minOneBatch: true })
    return result.kind === 'batches' ? Buffer.from(result.buffer) : { problem: result.kind }
  }
}

test(
  'a recopy ends a transaction whose records and marker the leader has removed, also for the next start',
  withRig({}, async (leader) => {
    const follower = new Rig(leader.machine.world, 'b')
    await follower.start()
    for (const rig of [leader, follower]) rig.segment('a=1', 'b=1', inTransaction('c=1', 7))
    const abort = { producerId: 7, producerEpoch: 0, commit: false, coordinatorEpoch: 0 }
    leader.segment(buildEndTransactionMarker(abort, { timestampMs: 1000 }), 'b=', 'd=1')
    leader.log.expireProducers(Infinity)
    await leader.sleep(4 * RETENTION_MS)
    expect(await leader.text()).toBe('0:a=1 5:d=1')
    expect(follower.log.lastStableOffset).toBe(2)

    await follower.log.recopy(fetchFrom(leader))
    const state = async () => [await follower.text(), follower.log.lastStableOffset]
    expect(await state()).toEqual(['0:a=1', 3])
    await follower.log.flush()
    follower.machine.powerCut()
    follower.machine.powerOn()
    await follower.start()
    follower.log.highWatermark = follower.log.logEnd
    expect(await state()).toEqual(['0:a=1', 3])
  }),
)

test(
  'a recopy that fails leaves the old records',
  withRig({}, async (rig) => {
    rig.segment('a=1', 'b=1')
    await expect(rig.log.recopy(async () => ({ problem: 'it is gone' }))).rejects.toThrow('gone')
    expect([await rig.text(), rig.leftovers()]).toEqual(['0:a=1 1:b=1', []])
  }),
)
