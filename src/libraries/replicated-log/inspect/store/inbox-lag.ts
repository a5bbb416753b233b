/** Measures the lag of a store's inboxes: how many records of their topics are unread. */
import { partitionName, slices } from '#foundation/base'
import { checkError, nullOnError } from '#client'
import type { ClusterClient } from '#client'
import { batchesOf, fetchOnce, isUnreadable } from '#client/consumer'
import { listStartAndEndOffsets } from '#client/offsets'
import type { PartitionError, Wait } from '#libraries/store/description'

/** The time of the oldest record is taken from so many partitions: those that are furthest behind. */
const DATED_MAX = 100
const FETCHES = { atOnce: 10, bytes: 16 * 1024, perPartitionMax: 10 }

interface Unread {
  readonly topic: string
  readonly partition: number
  readonly leaderId: number
  readonly from: number
  readonly to: number
}

interface Obstacle {
  readonly partition: number
  readonly obstacle: NonNullable<PartitionError['obstacle']>
  readonly cause: string
}

/**
 * Fills in `count` and `sinceMs` of each inbox, and the `error` of one that cannot go on, which no instance
 * may have seen yet. What cannot be found out stays null, and is named in `unknown`.
 *
 * @param earlier the last result, which tells since when such an error is known
 */
export async function withInboxLags(
  client: ClusterClient,
  waits: readonly Wait[],
  earlier: readonly Wait[] = [],
): Promise<{ waits: Wait[]; unknown: string[] }> {
  const unknown: string[] = []
  const measured: Wait[] = []
  for (const wait of waits) {
    const onMissing = ({ message }: { message: string }): void =>
      void unknown.push(`What waits in the inbox '${wait.name}': ${message}`)
    const lag = wait.positions && (await nullOnError(lagOf(client, wait, onMissing), onMissing))
    const { obstacles = [], ...figures } = lag ?? {}
    const known = earlier.find(({ kind, name }) => kind === wait.kind && name === wait.name)
    const sinceMs = known?.error?.sinceMs ?? client.io.clock.wallMs()
    measured.push(withObstacles({ ...wait, ...figures }, obstacles, sinceMs))
  }
  return { waits: measured, unknown }
}

function withObstacles(wait: Wait, obstacles: readonly Obstacle[], sinceMs: number): Wait {
  const errors = new Map(wait.partitionErrors?.map((it) => [it.partition, it]))
  for (const { partition, obstacle, cause } of obstacles) {
    const message = `It cannot go on, because ${cause}. Say where to go on with 'highwater store seek'`
    errors.set(partition, {
      partition,
      offset: null,
      message,
      sinceMs,
      ...errors.get(partition),
      obstacle,
    })
  }
  const partitionErrors = [...errors.values()].sort((a, b) => a.partition - b.partition)
  const [first] = partitionErrors
  if (first === undefined) return wait
  return { ...wait, error: wait.error ?? { message: first.message, sinceMs }, partitionErrors }
}

async function lagOf(
  client: ClusterClient,
  { name: topic, positions = [] }: Wait,
  onMissing: (reason: { message: string }) => void,
): Promise<Pick<Wait, 'count' | 'sinceMs'> & { obstacles: Obstacle[] }> {
  const [found] = (await client.metadata([topic])).topics
  checkError(found?.errorCode ?? -1, `describe topic '${topic}'`)
  if (found === undefined || positions.some(({ topicId }) => topicId !== found.topicId)) {
    onMissing({ message: "the topic was created again. 'highwater store seek' sets new positions" })
    const recreated = { obstacle: 'recreated', cause: 'the topic has been created again' } as const
    const obstacles = positions
      .filter(({ topicId }) => topicId !== found?.topicId)
      .map(({ partition }) => ({ partition, ...recreated }))
    return { count: null, sinceMs: null, obstacles }
  }
  const partitions = found.partitions.map((it) => ({ ...it, topic, partition: it.partitionIndex }))
  const ends = await listStartAndEndOffsets(client, partitions, 'read_committed')
  const offsets = new Map(positions.map((it) => [it.partition, it.offset]))
  const obstacles: Obstacle[] = []
  const unread = partitions
    .map((it): Unread => {
      const { start = 0, end = 0 } = ends.get(partitionName(it)) ?? {}
      const offset = offsets.get(it.partition) ?? 0
      if (offset < start) {
        const cause = `the unread offsets ${offset} to ${start - 1} of partition ${it.partition} were deleted`
        obstacles.push({ partition: it.partition, obstacle: 'deleted', cause })
      }
      return { ...it, from: Math.max(start, offset), to: end }
    })
    .filter(({ from, to }) => from < to)
    .sort((a, b) => b.to - b.from - (a.to - a.from))
  let count = unread.reduce((sum, { from, to }) => sum + to - from, 0)
  const times: number[] = []
  const date = async (range: Unread): Promise<void> => {
    const { offset, timestampMs } = await firstRecord(client, range)
    count -= offset - range.from
    if (timestampMs >= 0) times.push(timestampMs)
  }
  for (const some of slices(unread.slice(0, DATED_MAX), FETCHES.atOnce))
    if ((await nullOnError(Promise.all(some.map(date)), onMissing)) === null) break
  const sinceMs = times.length === 0 ? null : Math.min(...times)
  return { count, sinceMs, obstacles }
}

/** Passes over markers and aborted records. The time is -1 if it finds none that it can read. */
async function firstRecord(client: ClusterClient, range: Unread) {
  const node = await client.node(range.leaderId)
  let position = range.from
  for (let count = 0; count < FETCHES.perPartitionMax && position < range.to; count++) {
    const answer = await fetchOnce(
      node,
      [{ ...range, position }],
      'read_committed',
      FETCHES.bytes,
      0,
    )
    const [fetched] = answer.partitions
    if (fetched === undefined) break
    checkError(fetched.errorCode, `read ${partitionName(range)}`)
    try {
      for (const { records, offsetEnd } of batchesOf(fetched, position, range.leaderId)) {
        for (const { offset, timestampMs } of records) return { offset, timestampMs }
        position = offsetEnd
      }
    } catch (error) {
      if (!isUnreadable(error)) throw error
      break
    }
  }
  return { offset: Math.min(position, range.to), timestampMs: -1 }
}
