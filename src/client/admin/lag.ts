/** How far groups are behind, and whether they can go on where they stopped. */
import { errorCodes } from '../../protocol/index.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { KafkaError } from '../errors.ts'
import type { LogEnds } from '../offsets/offset-spec.ts'
import { logEnds } from '../offsets/resolve.ts'
import { byTopic, comparePartitions, partitionName } from '../partitions.ts'
import type { TopicPartition } from '../partitions.ts'
import { committedOffsets, listGroups } from './groups.ts'
import type { Committed, GroupMember, GroupSummary } from './groups.ts'

/**
 * Why a consumer cannot go on at a committed offset, so that `auto.offset.reset` sends it elsewhere. `below-start`: records that the group has not
 * read were deleted. `beyond-end`: the log is shorter than what was read of it, because it was restored from an older copy or has lost its end.
 */
export type OutOfRange = 'below-start' | 'beyond-end'

export interface PartitionLag extends TopicPartition {
  /** Null: nothing is committed. */
  readonly committed: number | null
  /** Where the log begins; null: the topic is gone, or nobody leads the partition. */
  readonly start: number | null
  /** The high watermark; null as above. */
  readonly end: number | null
  /** End minus committed offset, as Kafka's tools count: negative beyond the end. */
  readonly lag: number | null
  /** Null: the next record is there, or will be. */
  readonly outOfRange: OutOfRange | null
  readonly clientId: string | null
  readonly host: string | null
}

/** Every partition that has a commit or a member, in order. */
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
    partitions.set(partitionName(item), item)
    offsets.set(partitionName(item), item.offset)
  }
  for (const member of members) {
    for (const partition of member.partitions) {
      partitions.set(partitionName(partition), partition)
      owners.set(partitionName(partition), member)
    }
  }
  return [...partitions.values()].sort(comparePartitions).map(({ topic, partition }) => {
    const name = partitionName({ topic, partition })
    const owner = owners.get(name)
    return {
      topic,
      partition,
      ...standing(offsets.get(name) ?? null, ends.get(name) ?? null),
      clientId: owner?.clientId ?? null,
      host: owner?.host ?? null,
    }
  })
}

/** What a committed offset means in a log with these ends; null: nothing is committed, the ends are not known. */
export function standing(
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

/** Of all partitions together; null when none is known. What lies beyond one log's end makes up for nothing in another. */
export function totalLag(partitions: readonly PartitionLag[]): number | null {
  const known = partitions.flatMap(({ lag }) => (lag === null ? [] : [Math.max(lag, 0)]))
  return known.length === 0 ? null : known.reduce((sum, lag) => sum + lag, 0)
}

/** `6 beyond the end`, `4 deleted unread`; null where there is nothing to tell. */
export function outOfRangeText({ committed, start, end, outOfRange }: PartitionLag): string | null {
  if (outOfRange === null) return null
  return outOfRange === 'beyond-end'
    ? `${(committed ?? 0) - (end ?? 0)} beyond the end`
    : `${(start ?? 0) - (committed ?? 0)} deleted unread`
}

export interface GroupLag extends GroupSummary {
  readonly partitions: readonly PartitionLag[]
}

/** All groups by name, with what they have committed; who owns the partitions is left out. */
export async function lagOfAll(client: ClusterClient): Promise<GroupLag[]> {
  const groups = await listGroups(client)
  const committed = await Promise.all(groups.map((group) => offsetsOf(client, group)))
  const ends = await knownEnds(client, committed.flat())
  return groups.map((group, index) => ({
    ...group,
    partitions: lagsOf([], committed[index] ?? [], ends),
  }))
}

/** Share groups keep offsets of another kind; Kafka Connect's workers keep none. An empty protocol: offsets were committed without members. */
function keepsOffsets({ protocolType, type }: GroupSummary): boolean {
  return type.toLowerCase() !== 'share' && ['consumer', 'streams', ''].includes(protocolType)
}

/** None of a group that was deleted meanwhile. */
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

/** The ends of those that can be asked: a group may still have offsets of a topic that was deleted. */
async function knownEnds(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
): Promise<Map<string, LogEnds>> {
  const unique = [...new Map(partitions.map((item) => [partitionName(item), item])).values()]
  const lists = await Promise.all(
    byTopic(unique).map(async ({ items }) => {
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
  return new Map(lists.flat())
}
