/** Turns a requested range into start and end offsets for each partition. */
import { partitionName } from '../../base/index.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { END, listOffsets } from '../offsets/list-offsets.ts'
import type { Isolation } from '../offsets/list-offsets.ts'
import { within } from '../offsets/offset-spec.ts'
import type { OffsetRange } from '../offsets/offset-spec.ts'
import { listStartAndEndOffsets, partitionsOf, resolveOffsets } from '../offsets/resolve.ts'
import { untilCreatedAgain, withTopicIds } from './deleted-topics.ts'
import type { IdentifiedPartition } from './deleted-topics.ts'
import type { FetchLoopOptions, PartitionPlan } from './fetch-loop.ts'

export interface PlanOptions {
  readonly range: OffsetRange
  /** Stop at the end that the log has now. */
  readonly stopsAtEnd: boolean
  readonly isolation: Isolation
  readonly warn: (message: string) => void
}

/** Where to begin and end in each partition. */
export async function planPartitions(
  client: ClusterClient,
  partitions: readonly IdentifiedPartition[],
  options: PlanOptions,
): Promise<PartitionPlan[]> {
  const { range, stopsAtEnd, isolation, warn } = options
  // Read first: a last stable offset that is lower although it is read later proves an open transaction.
  const highWatermarks = await listOffsets(client, partitions, END)
  const ends = await listStartAndEndOffsets(client, partitions, isolation)
  const froms = await resolveOffsets(client, partitions, range.from, ends, options)
  const tos = range.to && (await resolveOffsets(client, partitions, range.to, ends, options))
  return partitions.map(({ topic, partition, topicId }) => {
    const name = partitionName(topic, partition)
    const known = ends.get(name) ?? { start: 0, end: 0 }
    const asked = froms.get(name) ?? known.start
    const logEnd = Math.max(known.end, highWatermarks.get(name) ?? 0)
    const from = within(asked, { start: known.start, end: logEnd })
    if (from !== asked) {
      warn(`${name}: offset ${asked} lies outside ${known.start} to ${logEnd}; using ${from}`)
    }
    const rangeEnd = tos?.get(name) ?? Infinity
    if (stopsAtEnd && known.end < Math.min(logEnd, rangeEnd)) {
      warn(
        `${name}: stopping at offset ${known.end} of ${logEnd}, where an open transaction begins`,
      )
    }
    const to = Math.min(rangeEnd, stopsAtEnd ? known.end : Infinity)
    return { topic, partition, ...(topicId && { topicId }), from, to: to === Infinity ? null : to }
  })
}

/**
 * The options for a reader without an end. It goes on at the start of a new topic of the same name,
 * and of new partitions unless it has chosen its `numbers`.
 */
export function followingTopics(
  client: ClusterClient,
  numbers: readonly number[] | null,
  options: Pick<FetchLoopOptions, 'signal' | 'warn'>,
): Pick<FetchLoopOptions, 'onDeleted' | 'findsNewPartitions'> {
  return {
    findsNewPartitions: numbers === null,
    async onDeleted(deletion) {
      if (!(await untilCreatedAgain(client, deletion, options))) return []
      const found = await withTopicIds(
        client,
        await partitionsOf(client, [deletion.topic], numbers),
      )
      return found.map((it) => ({ ...it, from: 0, to: null }))
    },
  }
}
