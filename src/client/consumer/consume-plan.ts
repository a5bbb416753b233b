/** Turns a requested range into start and end offsets for each partition. */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError } from '../errors.ts'
import type { Isolation } from '../offsets/list-offsets.ts'
import { within } from '../offsets/offset-spec.ts'
import type { OffsetRange, OffsetSpec } from '../offsets/offset-spec.ts'
import { findReadableLogs, unconfirmedOffsetsAt } from '../offsets/readable.ts'
import type { UnreadableLog } from '../offsets/readable.ts'
import { partitionsOf, resolveOffsets } from '../offsets/resolve.ts'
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

/** What keeps a reader from seeing all records. */
export interface Gaps {
  readonly unreadable: readonly UnreadableLog[]
  /** Their leaders cannot confirm their ends, so they may have newer records than the plans know. */
  readonly unconfirmed: readonly TopicPartition[]
}

/** Where to begin and end in each partition. Throws if one has no leader that confirms its end. */
export async function planPartitions(
  client: ClusterClient,
  partitions: readonly IdentifiedPartition[],
  options: PlanOptions,
): Promise<PartitionPlan[]> {
  const { plans, unreadable, unconfirmed } = await planReadable(client, partitions, options)
  if (unreadable[0]) throw unreadable[0].error
  for (const it of unconfirmed)
    checkError(errorCodes.OFFSET_NOT_AVAILABLE, `find the offsets of ${partitionName(it)}`)
  return plans
}

/** As {@link planPartitions}, but after `waitMs` it plans what can be read, and names the rest. */
export async function planReadable(
  client: ClusterClient,
  partitions: readonly IdentifiedPartition[],
  options: PlanOptions,
  waitMs = client.timeoutMs,
): Promise<Gaps & { plans: PartitionPlan[] }> {
  const { range, stopsAtEnd, isolation, warn } = options
  const { readable, unreadable } = await findReadableLogs(client, partitions, isolation, waitMs)
  const logs = new Map(readable.map((it) => [partitionName(it), it]))
  const unconfirmed = readable.filter((it) => !it.isEndConfirmed)
  const resolve = async (spec: OffsetSpec): Promise<Map<string, number>> => {
    const counting = { ...options, hasReadableEnds: true }
    if (spec.kind !== 'time') return resolveOffsets(client, readable, spec, logs, counting)
    const confirmed = readable.filter((it) => it.isEndConfirmed)
    return new Map([
      ...(await resolveOffsets(client, confirmed, spec, logs, counting)),
      ...(await unconfirmedOffsetsAt(client, unconfirmed, spec.timestampMs)),
    ])
  }
  const froms = await resolve(range.from)
  const tos = range.to && (await resolve(range.to))
  const plans = partitions.flatMap(({ topic, partition, topicId }) => {
    const name = partitionName(topic, partition)
    const known = logs.get(name)
    if (known === undefined) return []
    const asked = froms.get(name) ?? known.start
    const logEnd = Math.max(known.end, known.highWatermark)
    // An offset beyond an unconfirmed end may exist, so the reader must not go back from it.
    const from = within(asked, {
      start: known.start,
      end: known.isEndConfirmed ? logEnd : Infinity,
    })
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
  return { plans, unreadable, unconfirmed }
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
