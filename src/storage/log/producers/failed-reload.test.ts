/** A truncation reloads the producer state. If a read fails then, no producer may be forgotten. */
import { describe, expect, test } from 'vitest'
import { Lives } from '../flush/processes.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'
import { batch, EPOCH, numbered } from '../logs.fixture.ts'
import { applyRetention, scrub } from '../maintenance.ts'

const DAY_MS = 86_400_000
const MIB = 1024 * 1024

function producerIds(log: PartitionLog): number[] {
  return log
    .activeProducers()
    .map(({ producerId }) => producerId)
    .sort((a, b) => a - b)
}

describe.each([
  { of: 'a segment', path: /2\.log$/, code: 'IO' },
  { of: 'a snapshot', path: /\.snapshot$/, code: 'TOO_MANY_FILES' },
] as const)('when a truncation fails to read $of with $code', ({ of, path, code }) => {
  /** Producer 6 is known only from a snapshot, and producer 7 only from its batch. */
  async function halfCut(lives: Lives, removed = batch()): Promise<PartitionLog> {
    const log = await lives.open()
    log.append(numbered(6, 0), EPOCH)
    log.append(batch(), EPOCH)
    log.roll()
    log.append(numbered(7, 0), EPOCH)
    await lives.commit(log, 2)
    log.append(removed, EPOCH)
    await lives.world.settle(log.flush())
    log.highWatermark = log.logEnd
    await lives.world.settle(log.deleteRecordsBefore(2))
    const cut = log.truncateTo(5)
    const failed = expect(cut).rejects.toMatchObject({ name: 'LogError' })
    // The truncation reads the segment before it cuts, too.
    if (of === 'a segment') await lives.world.run({ until: () => log.isTruncationIncomplete })
    const removeFault = lives.machine.volume.inject({
      operations: ['read', 'readFile'],
      path,
      effect: { kind: 'fail', code },
      times: Infinity,
    })
    await lives.world.settle(failed)
    removeFault()
    return log
  }

  test.each<[string, (lives: Lives, log: PartitionLog) => Promise<PartitionLog>]>([
    [
      'the truncation is repeated',
      async (lives, log) => {
        await lives.world.settle(log.truncateTo(5))
        return log
      },
    ],
    ['the node stops', (lives) => lives.reopenAfter('stop')],
    [
      'retention deletes what it can',
      async (lives, log) => {
        await lives.world.settle(applyRetention(log, 1_700_000_000_000 + 100 * DAY_MS))
        await lives.world.settle(log.truncateTo(5))
        return log
      },
    ],
  ])('and %s, both producers are known', async (_, goOn) => {
    const lives = new Lives(1)
    const log = await goOn(lives, await halfCut(lives))
    expect(producerIds(log)).toEqual([6, 7])
  })

  test('and the log is fully flushed while a snapshot is due, both producers are known', async () => {
    const lives = new Lives(1, { segmentBytes: 64 * MIB })
    // A snapshot is due after 32 MiB of appends, even if they are truncated.
    const log = await halfCut(lives, batch({ valueBytes: 32 * MIB }))
    await lives.rest()
    await lives.world.settle(log.truncateTo(5))
    expect(producerIds(log)).toEqual([6, 7])
  })

  test('and a repair tries to copy the whole compacted log, both producers are known', async () => {
    const lives = new Lives(1, { cleanupCompact: true })
    const log = await halfCut(lives)
    // The last byte of offset 3.
    lives.machine.volume.flipBit(
      `${log.dir}/00000000000000000002.log`,
      2 * batch().buffer.length - 1,
      0,
    )
    await lives.world.settle(scrub(log, async () => {}))
    // A batch of another size cannot be repaired in place.
    const { buffer } = batch({ baseOffset: 3, leaderEpoch: 0, valueBytes: 50 })
    const repair = log.repair(log.damage[0]!, async () => buffer)
    await expect(lives.world.settle(repair)).rejects.toMatchObject({ code: 'CLOSED' })
    await lives.world.settle(log.truncateTo(5))
    expect(producerIds(log)).toEqual([6, 7])
  })
})
