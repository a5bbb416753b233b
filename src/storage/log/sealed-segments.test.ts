/** Requests visit few segments and epochs, however many a log has. */
import { describe, expect, test } from 'vitest'
import { byDepth } from '../../../test/harness/depth.ts'
import { LeaderEpochCache } from './epochs/leader-epochs.ts'
import { Lives } from './flush/processes.fixture.ts'
import { batch, BY_COORDINATOR, EPOCH, marker, numbered } from './logs.fixture.ts'
import { applyRetention } from './maintenance.ts'
import type { PartitionLog } from './partition-log.ts'

const COUNT = byDepth(60, 200, 1000)
const VISITED_MAX = 20
const COMMITTED = { maxBytes: 1, minOneBatch: true, abortedTransactions: true }

/** Notes in `visited` each item of which one of the `keys` is read. */
function watch<T extends object>(items: readonly T[], keys: (keyof T)[], visited: Set<T>): void {
  for (const item of items) {
    for (const key of keys) {
      let value = item[key]
      Object.defineProperty(item, key, {
        get: () => {
          visited.add(item)
          return value
        },
        set: (next: T[keyof T]) => {
          value = next
        },
      })
    }
  }
}

/** One record in each segment. The first belongs to a transaction that aborts in the middle. */
async function oldLog(lives: Lives): Promise<PartitionLog> {
  const log = await lives.open()
  for (let offset = 0; offset < COUNT; offset++) {
    if (offset === 0) log.append(numbered(1, 0, { transactional: true, timestampMs: 1 }), EPOCH)
    else if (offset === COUNT / 2) log.append(marker(1, false), BY_COORDINATOR)
    else log.append(batch({ timestampMs: 1_800_000_000_000 + offset }), EPOCH)
    log.roll()
  }
  log.highWatermark = log.logEnd
  return lives.reopenAfter('stop')
}

describe.each([false, true])('in a log with many segments (journal: %s)', (hasJournal) => {
  test('no request visits all segments a second time', async () => {
    const lives = new Lives(1, { hasJournal, retentionMs: -1 })
    const { world } = lives
    const log = await oldLog(lives)
    const visited = new Set<(typeof log.state.segments)[number]>()
    watch(log.state.segments, ['baseOffset', 'sizeBytes', 'durability', 'indexes'], visited)
    const abortedAt = async (offset: number): Promise<unknown> =>
      world.settle(Promise.resolve(log.read(offset, { ...COMMITTED, offsetEndMax: COUNT })))
    const aborted = [{ producerId: 1, firstOffset: 0 }]
    const requests: Record<string, () => Promise<unknown>> = {
      flush: () => lives.commit(log, 20),
      settle: () => lives.commit(log, 1).then(() => lives.rest()),
      'fetch before an abort': async () =>
        expect(await abortedAt(0)).toMatchObject({ abortedTransactions: aborted }),
      'fetch after the last abort': async () =>
        expect(await abortedAt(COUNT / 2 + 1)).toMatchObject({ abortedTransactions: [] }),
      'offset for a time': async () =>
        expect(
          await world.settle(log.offsetForTimestamp(1_800_000_000_000 + COUNT - 2)),
        ).toMatchObject({ offset: COUNT - 2 }),
      'largest timestamp': async () =>
        expect(await world.settle(log.offsetOfMaxTimestamp())).toMatchObject({ offset: COUNT - 1 }),
      retention: async () => expect(await world.settle(applyRetention(log, 0))).toBe(0),
      metrics: () => Promise.resolve([log.sizeBytes, log.unflushedBytes]),
    }
    const costly: string[] = []
    for (const [name, request] of Object.entries(requests)) {
      // The first request reads the indexes, and the second takes in what it has found.
      await request()
      await request()
      visited.clear()
      await request()
      if (visited.size > VISITED_MAX) costly.push(name)
    }
    expect(costly).toEqual([])
    log.checkInvariants()
  })
})

test('a lookup in a log with many leader epochs visits few of them', () => {
  const entries = Array.from({ length: 1000 }, (_, epoch) => ({ epoch, startOffset: epoch * 10 }))
  const epochs = new LeaderEpochCache(entries)
  const visited = new Set<(typeof entries)[number]>()
  watch(entries, ['epoch', 'startOffset'], visited)
  expect([epochs.epochAt(5005), epochs.epochEndOffsetAt(5005)]).toEqual([500, 5010])
  expect(epochs.endOffsetFor(500, 10_000)).toEqual({ leaderEpoch: 500, endOffset: 5010 })
  expect(visited.size).toBeLessThan(VISITED_MAX)
})
