/** Computes consumer lag, and finds committed offsets that are out of range. */
import { byTopic, comparePartitions, PartitionMap, partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import type { ClusterClient } from '../cluster-client.ts'
import { KafkaError } from '../errors.ts'
import type { LogEnds } from '../offsets/offset-spec.ts'
import { listStartAndEndOffsets } from '../offsets/resolve.ts'
import { nullOnError } from '../partial.ts'
import type { OnMissing } from '../partial.ts'
import {
  committedInBulk,
  logEndsInBulk,
  partitionsInBulk,
  startOffsetsInBulk,
} from './bulk-offsets.ts'
import { queueDelayedBy } from './delay-group.ts'
import type { GroupMember } from './group-description.ts'
import { groupOffsets } from './group-offsets.ts'
import { listGroups } from './groups.ts'
import type { CommittedPartitionOffset, GroupSummary } from './groups.ts'

/**
 * Why a consumer cannot resume at its committed offset and falls back to `auto.offset.reset`.
 *
 * - `below-start`: records that the group has not read were deleted.
 * - `beyond-end`: the log was restored from an older copy or has lost its last records.
 */
export type OutOfRange = 'below-start' | 'beyond-end'

export interface PartitionLag extends TopicPartition {
  /** Null: nothing is committed. In a share group: the start offset, below which all is done. */
  readonly committed: number | null
  /** The log start offset; null if the topic was deleted or is hidden, or no leader answers. */
  readonly start: number | null
  /** The high watermark; null whenever `start` is null. */
  readonly end: number | null
  /**
   * `end` minus `committed`, as in Kafka's tools. Negative if the offset is beyond the end. In a
   * share group, records that are done do not count.
   */
  readonly lag: number | null
  /** Null if the committed offset is in range, or if that is unknown. */
  readonly outOfRange: OutOfRange | null
  readonly clientId: string | null
  readonly host: string | null
}

/**
 * Returns the lag in every topic in which the group has a committed offset or an assigned member,
 * sorted. The partitions without a commit are among them, and their lag is null.
 *
 * @param others further partitions that the group is known to read
 */
export async function groupLag(
  client: ClusterClient,
  members: readonly GroupMember[],
  committed: readonly CommittedPartitionOffset[],
  others: readonly TopicPartition[] = [],
): Promise<PartitionLag[]> {
  const owned = members.flatMap(({ partitions }) => partitions)
  const logs = await logsOf(client, [...committed, ...owned, ...others])
  return lagsOf(members, committed, logs, others)
}

/** What is known about the topics that groups read. */
interface Logs {
  readonly partitionsByTopic: ReadonlyMap<string, readonly TopicPartition[]>
  readonly ends: PartitionMap<LogEnds>
}

function lagsOf(
  members: readonly GroupMember[],
  committed: readonly CommittedPartitionOffset[],
  { partitionsByTopic, ends }: Logs,
  others: readonly TopicPartition[] = [],
): PartitionLag[] {
  const offsets = PartitionMap.of(committed)
  const owners = new PartitionMap<GroupMember>()
  for (const member of members) for (const it of member.partitions) owners.set(it, member)
  const used = [...committed, ...members.flatMap(({ partitions }) => partitions), ...others]
  const lags: PartitionLag[] = []
  for (const { topic, items } of byTopic(used)) {
    const all = items.concat(partitionsByTopic.get(topic) ?? [])
    for (const partition of new Set(all.map((it) => it.partition))) {
      const place = { topic, partition }
      const owner = owners.get(place)
      const known = offsets.get(place)
      lags.push({
        topic,
        partition,
        ...compareWithLog(known?.offset ?? null, ends.get(place) ?? null, known?.lag),
        clientId: owner?.clientId ?? null,
        host: owner?.host ?? null,
      })
    }
  }
  return lags.sort(comparePartitions)
}

/**
 * Compares a committed offset with the ends of the log. The lag is null if either is missing.
 *
 * @param queueLag a share group's own count. Records beyond its start offset may be done, so only
 *   a lag greater than the log proves that records were deleted unread.
 */
export function compareWithLog(
  committed: number | null,
  ends: LogEnds | null,
  queueLag?: number,
): Pick<PartitionLag, 'committed' | 'start' | 'end' | 'lag' | 'outOfRange'> {
  const start = ends?.start ?? null
  const end = ends?.end ?? null
  if (committed === null || ends === null) {
    return { committed, start, end, lag: null, outOfRange: null }
  }
  const beyond = committed > ends.end ? 'beyond-end' : null
  const lag = queueLag ?? ends.end - committed
  const isLost = committed < ends.start && lag > ends.end - ends.start
  return { committed, start, end, lag, outOfRange: isLost ? 'below-start' : beyond }
}

/**
 * Sums the known lag of the partitions, counting negative lag as 0. Null if no lag is known. The
 * sum is only a lower bound unless {@link unknownLags} is 0.
 */
export function totalLag(partitions: readonly PartitionLag[]): number | null {
  let total: number | null = null
  for (const { lag } of partitions) if (lag !== null) total = (total ?? 0) + Math.max(lag, 0)
  return total
}

/** The lag of a group that begins at the start of a log where it has no offset. */
export function unreadRecords(partitions: readonly PartitionLag[]): number {
  const unread = partitions.map(({ lag, start, end }) => lag ?? (end ?? 0) - (start ?? 0))
  return unread.reduce((sum, count) => sum + Math.max(count, 0), 0)
}

/** For a group that is known to begin at the start of a log where it has no offset. */
export function lagsFromStart(partitions: readonly PartitionLag[]): PartitionLag[] {
  return partitions.map((it) =>
    it.lag === null && it.start !== null && it.end !== null
      ? { ...it, lag: it.end - it.start }
      : it,
  )
}

/**
 * Counts the partitions that {@link totalLag} leaves out although they may hold unread records:
 * their log ends are unknown, or they have records but no commit. Where a consumer starts without a
 * commit depends on its `auto.offset.reset`, which the cluster does not know.
 */
export function unknownLags(partitions: readonly PartitionLag[]): number {
  return partitions.filter(({ lag, start, end }) => lag === null && (end === null || start !== end))
    .length
}

/**
 * Returns text such as `6 beyond the end` or `4 deleted unread`; null if the offset is in range.
 */
export function outOfRangeText(partition: PartitionLag): string | null {
  const { committed, start, end, lag, outOfRange } = partition
  if (outOfRange === null) return null
  return outOfRange === 'beyond-end'
    ? `${(committed ?? 0) - (end ?? 0)} beyond the end`
    : `${(lag ?? 0) - ((end ?? 0) - (start ?? 0))} deleted unread`
}

export interface GroupLag extends GroupSummary {
  /** Brokers leave out the offsets in topics that the user may not see, and do not say so. */
  readonly partitions: readonly PartitionLag[]
  /** Why the group's offsets are unknown, for example because the user may not describe it. */
  readonly failure?: string
}

/**
 * Returns the lag of all groups, sorted by name. Does not look up the partitions' owners.
 *
 * @param onMissing is told of each broker that does not list its groups
 */
export async function lagOfAll(client: ClusterClient, onMissing?: OnMissing): Promise<GroupLag[]> {
  return lagOfGroups(client, await listGroups(client, onMissing))
}

interface LagOptions {
  /** Only the lag in these topics. A group without an offset in them has no partitions. */
  readonly topics?: readonly string[] | undefined
  /** Do not wait for a leader that does not answer at once. The lag there is then unknown. */
  readonly isHasty?: boolean
  /** The groups by name, if the partitions' owners are wanted. */
  readonly described?: ReadonlyMap<string, { readonly members: readonly GroupMember[] }>
}

/** The same as {@link lagOfAll}, for some of the groups. One group that fails hides no other. */
export async function lagOfGroups(
  client: ClusterClient,
  groups: readonly GroupSummary[],
  { topics, isHasty = false, described }: LagOptions = {},
): Promise<GroupLag[]> {
  const queues = groups.filter(({ kind }) => kind === 'share')
  const found = new Map([
    ...(await committedInBulk(client, groups.filter(commitsOffsets))),
    ...(await startOffsetsInBulk(client, queues)),
  ])
  const failures = new Map<GroupSummary, { failure: string }>()
  const committed = await Promise.all(
    groups.map(async (group) => {
      const fail: OnMissing = ({ message }) => failures.set(group, { failure: message })
      const all =
        found.get(group.group) ?? (await nullOnError(offsetsOf(client, group), fail)) ?? []
      return topics === undefined ? all : all.filter(({ topic }) => topics.includes(topic))
    }),
  )
  const members = groups.map(({ group }) => described?.get(group)?.members ?? [])
  const owned = members.flat().flatMap(({ partitions }) => partitions)
  // The group that moves a queue's delayed jobs commits only when the first one is due.
  const delayed = groups.map((group, index) => {
    const isMover = queueDelayedBy(group, committed[index] ?? []) !== null && !failures.has(group)
    const isWanted = topics?.includes(group.group) ?? true
    return isMover && isWanted ? [{ topic: group.group, partition: 0 }] : []
  })
  const logs = await logsOf(client, [...committed.flat(), ...owned, ...delayed.flat()], isHasty)
  return groups.map((group, index) => {
    const own = (delayed[index] ?? []).filter(({ topic }) => logs.partitionsByTopic.has(topic))
    const lags = lagsOf(members[index] ?? [], committed[index] ?? [], logs, own)
    const partitions = own.length > 0 ? lagsFromStart(lags) : lags
    return { ...group, ...failures.get(group), partitions }
  })
}

/**
 * Share groups store another kind of offset, and Kafka Connect workers store none. An empty
 * protocol type means that offsets were committed without members.
 */
function commitsOffsets({ protocolType, kind }: GroupSummary): boolean {
  return kind !== 'share' && ['consumer', 'streams', ''].includes(protocolType)
}

/** Returns no offsets if the group was deleted after it was listed. */
async function offsetsOf(
  client: ClusterClient,
  group: GroupSummary,
): Promise<CommittedPartitionOffset[]> {
  if (group.kind !== 'share' && !commitsOffsets(group)) return []
  try {
    return await groupOffsets(client, group)
  } catch (error) {
    const { GROUP_ID_NOT_FOUND } = errorCodes
    if (error instanceof KafkaError && error.errorCode === GROUP_ID_NOT_FOUND) return []
    throw error
  }
}

/**
 * Looks up the topics of the `used` partitions. What cannot be read is left out: a group may have
 * offsets in a deleted topic, or members that read a topic which the user may not see.
 */
async function logsOf(
  client: ClusterClient,
  used: readonly TopicPartition[],
  isHasty = false,
): Promise<Logs> {
  const all = await partitionsInBulk(client, [...new Set(used.map(({ topic }) => topic))])
  const ends = await logEndsInBulk(client, all)
  const logs = { partitionsByTopic: Map.groupBy(all, ({ topic }) => topic), ends }
  const missing = isHasty ? [] : all.filter((it) => ends.get(it) === undefined)
  if (missing.length === 0) return logs
  // A command does not wait for a partition that the group has never used.
  const wanted = PartitionMap.of(client.isPatient ? all : used)
  // The rest is asked for with retries, topic by topic, so that one failure hides no other topic.
  const asked = byTopic(missing.filter((it) => wanted.get(it))).map(async ({ items }) => {
    const answers = await nullOnError(listStartAndEndOffsets(client, items), () => {})
    for (const it of items) {
      const found = answers?.get(partitionName(it))
      if (found !== undefined) ends.set(it, found)
    }
  })
  await Promise.all(asked)
  return logs
}
