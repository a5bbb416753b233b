import { expect, it } from 'vitest'
import type { ClusterClient } from '../cluster-client.ts'
import { END } from '../offsets/list-offsets.ts'
import { outOfRangeText, compareWithLog, groupLag, totalLag } from './lag.ts'
import type { PartitionLag } from './lag.ts'

const partition = (committed: number | null, start: number, end: number): PartitionLag => ({
  topic: 't',
  partition: 0,
  ...compareWithLog(committed, { start, end }),
  clientId: null,
  host: null,
})

it.each([
  ['in the middle', 7, 3, null],
  ['at the end', 10, 0, null],
  ['at the start', 5, 5, null],
  ['of records that are gone', 4, 6, '1 deleted unread'],
  ['beyond the end', 16, -6, '6 beyond the end'],
  ['never made', null, null, null],
])('a commit %s', (_, committed, lag, text) => {
  const found = partition(committed, 5, 10)
  expect([found.lag, outOfRangeText(found)]).toEqual([lag, text])
})

it('a commit beyond one log end does not lower the lag of another partition', () => {
  expect(totalLag([partition(16, 5, 10), partition(8, 5, 10)])).toBe(2)
  expect(totalLag([partition(null, 5, 10)])).toBe(null)
})

it.each([
  ['has finished what was deleted', 3, null],
  ['had more to do than the log holds', 7, '2 deleted unread'],
])('a queue whose start offset is below the log, and that %s', (_, lag, text) => {
  const found = { ...partition(0, 5, 10), ...compareWithLog(0, { start: 5, end: 10 }, lag) }
  expect([found.lag, outOfRangeText(found)]).toEqual([lag, text])
})

it('asks again for the ends of a partition that had no leader at first', async () => {
  const leaders = [-1]
  const answer = (it: object) =>
    Promise.resolve({
      topics: [
        { name: 't', errorCode: 0, partitions: [{ partitionIndex: 0, errorCode: 0, ...it }] },
      ],
    })
  type Request = { topics: [{ partitions: [{ timestamp: number }] }] }
  const send = (_request: unknown, _response: unknown, { topics }: Request) =>
    answer({ offset: topics[0].partitions[0].timestamp === END ? 10 : 5 })
  const client = {
    timeoutMs: 1_000,
    nowMs: () => 0,
    metadata: () => answer({ leaderId: leaders.shift() ?? 1 }),
    node: () => Promise.resolve({ send }),
  } as unknown as ClusterClient
  const committed = [{ topic: 't', partition: 0, offset: 7, metadata: null }]
  expect(await groupLag(client, [], committed)).toMatchObject([{ start: 5, end: 10, lag: 3 }])
})
