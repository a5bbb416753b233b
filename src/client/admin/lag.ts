/** Computes consumer lag, and finds committed offsets that are out of range. */
import { errorCodes } from '../../protocol/index.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { KafkaError } from '../errors.ts'
import type { LogEnds } from '../offsets/offset-spec.ts'
import { logEnds } from '../offsets/resolve.ts'
import { byTopic, comparePartitions, partitionName } from '../partitions.ts'
import type { TopicPartition } from '../partitions.ts'
import { committedInBulk, logEndsInBulk } from './bulk-offsets.ts'
import { committedOffsets, listGroups } from './groups.ts'
import type { Committed, GroupMember, GroupSummary } from './groups.ts'

/**
 * Why a consumer cannot resume at its committed offset and falls back to `auto.offset.reset`.
 *
 * - `below-start`: records that the group has not read were deleted.
 * - `beyond-end`: the log was restored from an older copy or has lost its last records.
 */
export type OutOfRange = 'below-start' | 'beyond-end'

export interface PartitionLag extends TopicPartition {
  /** Null: nothing is committed. */
  readonly committed: number | null
  /** The log start offset; null if the topic was deleted or the partition has no leader. */
  readonly start: number | null
  /** The high watermark; null whenever `start` is null. */
  readonly end: number | null
  /** `end` minus `committed`, as in Kafka's tools. Negative if the offset is beyond the end. */
  readonly lag: number | null
  /** Null if the committed offset is in range, or if that is unknown. */
  readonly outOfRange: OutOfRange | null
  readonly clientId: string | null
  readonly host: string | null
}

/** Returns the lag of each partition that has a committed offset or an assigned member, sorted. */
export async function groupLag(
  client: ClusterClient,
  members: readonly GroupMember[],
  committed: readonly Committed[],
): Promise<PartitionLag[]> {
  const owned = members.flatMap(({ partitions }) => partitions)
  const ends = await knownEnds(client, [...committed, ...owned])
  return lagsOf(members, committed, ends)
}

function lagsOf(
  members: readonly GroupMember[],
  committed: readonly Committed[],
  ends: ReadonlyMap<string, LogEnds>,
): PartitionLag[] {
  const owners = new Map<string, GroupMember>()
  const partitions = new Map<string, TopicPartition>()
  const offsets = new Map<string, number>()
  for (const item of committed) {
    const name = partitionName(item)
    partitions.set(name, item)
    offsets.set(name, item.offset)
  }
  for (const member of members) {
    for (const partition of member.partitions) {
      partitions.set(partitionName(partition), partition)
      owners.set(partitionName(partition), member)
    }
  }
  const sorted = [...partitions].sort(([, a], [, b]) => comparePartitions(a, b))
  return sorted.map(([name, { topic, partition }]) => {
    const owner = owners.get(name)
    return {
      topic,
      partition,
      ...compareWithLog(offsets.get(name) ?? null, ends.get(name) ?? null),
      clientId: owner?.clientId ?? null,
      host: owner?.host ?? null,
    }
  })
}

/** Compares a committed offset with the ends of the log. The lag is null if either is missing. */
export function compareWithLog(
  committed: number | null,
  ends: LogEnds | null,
): Pick<PartitionLag, 'committed' | 'start' | 'end' | 'lag' | 'outOfRange'> {
  const start = ends?.start ?? null
  const end = ends?.end ?? null
  if (committed === null || ends === null) {
    return { committed, start, end, lag: null, outOfRange: null }
  }
  const beyond = committed > ends.end ? 'beyond-end' : null
  const outOfRange = committed < ends.start ? 'below-start' : beyond
  return { committed, start, end, lag: ends.end - committed, outOfRange }
}

/** Sums the lag of the partitions, counting negative lag as 0. Null if no lag is known. */
export function totalLag(partitions: readonly PartitionLag[]): number | null {
  const known = partitions.flatMap(({ lag }) => (lag === null ? [] : [Math.max(lag, 0)]))
  return known.length === 0 ? null : known.reduce((sum, lag) => sum + lag, 0)
}

/**
 * Returns text such as `6 beyond the end` or `4 deleted unread`; null if the offset is in range.
 */
export function outOfRangeText({ committed, start, end, outOfRange }: PartitionLag): string | null {
  if (outOfRange === null) return null
  return outOfRange === 'beyond-end'
    ? `${(committed ?? 0) - (end ?? 0)} beyond the end`
    : `${(start ?? 0) - (committed ?? 0)} deleted unread`
}

export interface GroupLag extends GroupSummary {
  readonly partitions: readonly PartitionLag[]
}

/** Returns the lag of all groups, sorted by name. Does not look up the partitions' owners. */
export async function lagOfAll(client: ClusterClient): Promise<GroupLag[]> {
  return lagOfGroups(client, await listGroups(client))
}

/** The same as {@link lagOfAll}, for some of the groups. */
export async function lagOfGroups(
  client: ClusterClient,
  groups: readonly GroupSummary[],
): Promise<GroupLag[]> {
  const found = await committedInBulk(client, groups.filter(keepsOffsets))
  const committed = await Promise.all(
    groups.map(async (it) => found.get(it.group) ?? offsetsOf(client, it)),
  )
  const ends = await knownEnds(client, committed.flat())
  return groups.map((group, index) => ({
    ...group,
    partitions: lagsOf([], committed[index] ?? [], ends),
  }))
}

/**
 * Share groups store another kind of offset, and Kafka Connect workers store none. An empty
 * protocol type means that offsets were committed without members.
 */
function keepsOffsets({ protocolType, type }: GroupSummary): boolean {
  return type.toLowerCase() !== 'share' && ['consumer', 'streams', ''].includes(protocolType)
}

/** Returns no offsets if the group was deleted after it was listed. */
async function offsetsOf(client: ClusterClient, group: GroupSummary): Promise<Committed[]> {
  if (!keepsOffsets(group)) return []
  try {
    return await committedOffsets(client, group.group, null)
  } catch (error) {
    const { GROUP_ID_NOT_FOUND } = errorCodes
    if (error instanceof KafkaError && error.errorCode === GROUP_ID_NOT_FOUND) return []
    throw error
  }
}

/**
 * Returns the log ends, skipping partitions that lack a leader or no longer exist. A group may still
 * have offsets for a deleted topic.
 */
async function knownEnds(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
): Promise<Map<string, LogEnds>> {
  const unique = new Map(partitions.map((item) => [partitionName(item), item]))
  const ends = await logEndsInBulk(client, [...unique.values()])
  for (const name of ends.keys()) unique.delete(name)
  // The rest is asked for with retries, topic by topic, so that one failure hides no other topic.
  const lists = await Promise.all(
    byTopic([...unique.values()]).map(async ({ items }) => {
      try {
        return [...(await logEnds(client, items))]
      } catch (error) {
        const isGone =
          error instanceof KafkaError &&
          (error.errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION ||
            error.errorCode === errorCodes.LEADER_NOT_AVAILABLE)
        if (!isGone) throw error
        return []
      }
    }),
  )
  for (const [name, found] of lists.flat()) ends.set(name, found)
  return ends
}
