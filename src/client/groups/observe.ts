/** Takes one observation of a group: its members, its lag, and the transactions that block it. */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { coordinatorPartition, OFFSETS_TOPIC } from '#kafka/metadata'
import { errorCodes, OffsetFetchRequest } from '#kafka/protocol'
import { askEachLeader, partitionsInBulk, stableEndsInBulk } from '../admin/bulk-offsets.ts'
import type { LedPartition } from '../admin/bulk-offsets.ts'
import { describeConfigs } from '../admin/configs.ts'
import { queueDelayedBy } from '../admin/delay-group.ts'
import { describeGroup, describeInBulk } from '../admin/group-description.ts'
import type { GroupDescription } from '../admin/group-description.ts'
import { groupOffsets } from '../admin/group-offsets.ts'
import { fetchOffsets } from '../admin/groups.ts'
import type { GroupSummary } from '../admin/groups.ts'
import { groupLag, lagsFromStart } from '../admin/lag.ts'
import type { PartitionLag } from '../admin/lag.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { batchesOf, fetchOnce, isUnreadable } from '../consumer/fetch.ts'
import type { FetchedPartition } from '../consumer/fetch.ts'
import { nullOnError } from '../partial.ts'
import { findHolders } from '../transactions/holders.ts'
import type { Holder } from '../transactions/holders.ts'
import type { PartitionPosition } from './commands.ts'
import { oldestUnread } from './oldest-unread.ts'
import { isAssignedByMember, misassignedTopics } from './subscriptions.ts'

/** A partition in which the group has offsets before it. */
export interface Backlog extends TopicPartition {
  /** The committed offset, or without one the start of the log. */
  readonly position: number
  readonly end: number
  /** The last stable offset, at most `end`. Below `end`, an open transaction begins there. */
  readonly stableEnd: number
  /**
   * Whether a read_committed consumer gets a record between `position` and `stableEnd`. Markers and
   * aborted records count as lag, and many clients never commit beyond them. Null: not looked at.
   */
  readonly hasRecords: boolean | null
  /** An open transaction has an offset of the group here, which counts once it commits. */
  readonly isPending: boolean
}

export interface Observation {
  /** When the look began, on the monotonic clock. */
  readonly atMs: number
  /** The same moment on the wall clock. */
  readonly wallMs: number
  readonly group: GroupDescription
  readonly partitions: readonly PartitionLag[]
  readonly backlogs: readonly Backlog[]
  /** The transactions that are open in held partitions, and where the group's offsets are stored. */
  readonly holders: readonly Holder[]
  /** The oldest record that a group without members has not read, if that is known. */
  readonly oldest: PartitionPosition | null
}

/** More offsets than these are taken to hold a record, and are not fetched. */
const PEEKED_OFFSETS_MAX = 100
/** In how many held partitions the transactions are looked up. */
const NAMED_PARTITIONS_MAX = 20
/** The first OffsetFetch version that tells of pending offsets. */
const REQUIRE_STABLE_SINCE = 7

const REBALANCING = new Set([
  'PreparingRebalance',
  'CompletingRebalance',
  'Assigning',
  'Reconciling',
])

const ignore = (): void => {}

export function isRebalancing({ state }: GroupDescription): boolean {
  return REBALANCING.has(state)
}

/** True if the group has read all that it can before an open transaction. */
export function isHeld({ stableEnd, end, hasRecords }: Backlog): boolean {
  return stableEnd < end && hasRecords === false
}

export function mayHaveRecords({ hasRecords }: Backlog): boolean {
  return hasRecords !== false
}

/** True if only markers and aborted records lie before the group. */
export function isRead({ stableEnd, end, hasRecords }: Backlog): boolean {
  return stableEnd === end && hasRecords === false
}

/**
 * Throws KafkaError if the group cannot be described. What cannot be learnt about transactions is
 * left out. A group that is not behind costs no request for them.
 *
 * @param previous the last look, so that records are fetched only where the group has not moved
 */
export async function observeGroup(
  client: ClusterClient,
  name: string,
  previous: Observation | null,
): Promise<Observation> {
  const atMs = client.nowMs()
  const wallMs = client.io.clock.wallMs()
  const group = await describeGroup(client, name)
  const isUnserved = group.kind === 'share' && !group.isServed
  const offsets = isUnserved ? [] : await groupOffsets(client, group)
  const used = [...offsets, ...group.members.flatMap((it) => it.partitions)]
  // The group that moves a queue's delayed jobs commits only when the first one is due.
  const isMover = queueDelayedBy(group, used) !== null
  const others = isMover ? [{ topic: name, partition: 0 }] : lastAssigned(group, previous)
  const misassigned = await partitionsInBulk(client, misassignedTopics(group))
  const lags = await groupLag(client, group.members, offsets, [...others, ...misassigned])
  const partitions = isMover ? lagsFromStart(lags) : lags
  const backlogs = await backlogsOf(client, group, partitions, previous)
  const places = [
    ...backlogs.filter(isHeld).slice(0, NAMED_PARTITIONS_MAX),
    ...(backlogs.some(({ isPending }) => isPending) ? await storeOf(client, name) : []),
  ]
  const holders = await findHolders(client, places)
  // A queue gives up a bad record by itself.
  const mayHaveCrashed = group.members.length === 0 && group.kind !== 'share'
  const oldest = mayHaveCrashed ? await oldestOf(client, backlogs, previous) : null
  return { atMs, wallMs, group, partitions, backlogs, holders, oldest }
}

/** The groups that need a look whatever their lag, because they may leave whole topics unread. Throws KafkaError. */
export async function findMisassigned(
  client: ClusterClient,
  groups: readonly GroupSummary[],
): Promise<Set<string>> {
  const described = await describeInBulk(client, groups.filter(isAssignedByMember))
  const found = [...described.values()].filter((it) => misassignedTopics(it).length > 0)
  return new Set(found.map(({ group }) => group))
}

/**
 * Only its members' assignments tell which topics a group without offsets reads. So those of the
 * last look are kept while nobody has any.
 */
function lastAssigned(group: GroupDescription, previous: Observation | null): TopicPartition[] {
  if (previous === null || group.members.some(({ partitions }) => partitions.length > 0)) return []
  return previous.partitions.filter(({ committed, end }) => committed === null && end !== null)
}

/** Fetches only if the group has moved, or has just lost its members. */
async function oldestOf(
  client: ClusterClient,
  backlogs: readonly Backlog[],
  previous: Observation | null,
): Promise<PartitionPosition | null> {
  const keyOf = (all: readonly Backlog[]): string =>
    all
      .filter(mayHaveRecords)
      .map((it) => `${partitionName(it)} ${it.position}`)
      .join()
  const isSame =
    previous?.group.members.length === 0 && keyOf(previous.backlogs) === keyOf(backlogs)
  return isSame ? previous.oldest : await oldestUnread(client, backlogs.filter(mayHaveRecords))
}

async function backlogsOf(
  client: ClusterClient,
  group: GroupDescription,
  partitions: readonly PartitionLag[],
  previous: Observation | null,
): Promise<Backlog[]> {
  const behind = partitions.flatMap(({ topic, partition, committed, start, end, lag }) => {
    const position = committed ?? start
    if (position === null || end === null || position >= end || lag === 0) return []
    return [{ topic, partition, position, end }]
  })
  if (behind.length === 0) return []
  const [all, pending] = await Promise.all([
    partitionsInBulk(client, [...new Set(behind.map(({ topic }) => topic))]),
    group.kind === 'share' ? null : nullOnError(pendingIn(client, group.group, behind), ignore),
  ])
  const leaders = new Map(all.map((it) => [partitionName(it), it.leader]))
  const led = behind.map((it) => ({ ...it, leader: leaders.get(partitionName(it)) ?? -1 }))
  const stableEnds = (await mayReadCommitted(client, group))
    ? await stableEndsInBulk(client, led)
    : null
  const backlogs = led.map((it) => {
    const stableEnd = Math.min(stableEnds?.get(partitionName(it)) ?? it.end, it.end)
    // Whoever has committed beyond the last stable offset does not read with read_committed.
    const stop = stableEnd < it.position ? it.end : stableEnd
    const hasRecords = it.position === stop ? false : null
    return { ...it, stableEnd: stop, hasRecords, isPending: !!pending?.has(partitionName(it)) }
  })
  return stableEnds === null ? backlogs : withRecords(client, backlogs, previous)
}

/** A queue's isolation level is a setting of the group. That of other consumers is their secret. */
async function mayReadCommitted(client: ClusterClient, group: GroupDescription): Promise<boolean> {
  if (group.kind !== 'share') return true
  const target = { kind: 'group', name: group.group } as const
  const settings = await nullOnError(describeConfigs(client, target), ignore)
  const level = settings?.find(({ name }) => name === 'share.isolation.level')
  return level?.value !== 'read_uncommitted'
}

/** The names of the partitions for which an open transaction has an offset (KIP-447). */
async function pendingIn(
  client: ClusterClient,
  group: string,
  partitions: readonly TopicPartition[],
): Promise<Set<string>> {
  const node = await client.coordinator(group)
  if ((node.versionOf(OffsetFetchRequest) ?? 0) < REQUIRE_STABLE_SINCE) return new Set()
  const answers = await fetchOffsets(node, group, partitions, true)
  const pending = answers.filter((it) => it.errorCode === errorCodes.UNSTABLE_OFFSET_COMMIT)
  return new Set(pending.map(partitionName))
}

/** Fills in `hasRecords` at the first look, shortly before an open transaction, and where the group has not moved. */
async function withRecords(
  client: ClusterClient,
  backlogs: ReadonlyArray<Backlog & LedPartition>,
  previous: Observation | null,
): Promise<Backlog[]> {
  const keyOf = (it: Backlog): string => `${partitionName(it)} ${it.position} ${it.stableEnd}`
  const known = new Map(previous?.backlogs.map((it) => [keyOf(it), it.hasRecords]))
  const open = backlogs.filter((it) => {
    const isWanted = known.has(keyOf(it))
      ? known.get(keyOf(it)) === null
      : previous === null || it.stableEnd < it.end
    return isWanted && it.hasRecords === null && it.stableEnd - it.position <= PEEKED_OFFSETS_MAX
  })
  await askEachLeader(open, async (nodeId, some) => {
    const { partitions } = await fetchOnce(await client.node(nodeId), some, 'read_committed')
    const fetched = new Map(
      partitions.map((it) => [partitionName(it.topic, it.partitionIndex), it]),
    )
    for (const backlog of some) {
      const answer = fetched.get(partitionName(backlog))
      if (answer !== undefined) known.set(keyOf(backlog), hasRecordsIn(answer, backlog, nodeId))
    }
  })
  return backlogs.map((it) => ({
    ...it,
    hasRecords: it.hasRecords ?? known.get(keyOf(it)) ?? null,
  }))
}

/** Null if the answer is a refusal, or ends too early. */
function hasRecordsIn(answer: FetchedPartition, backlog: Backlog, nodeId: number): boolean | null {
  try {
    for (const { records, offsetEnd } of batchesOf(answer, backlog.position, nodeId)) {
      if (records.length > 0) return true
      if (offsetEnd >= backlog.stableEnd) return false
    }
    return null
  } catch (error) {
    // The group's consumers cannot get past this batch either.
    if (isUnreadable(error)) return true
    throw error
  }
}

/** The partition that stores the group's offsets; none if the user may not see that topic. */
async function storeOf(client: ClusterClient, group: string): Promise<TopicPartition[]> {
  const { length } = await partitionsInBulk(client, [OFFSETS_TOPIC])
  if (length === 0) return []
  return [{ topic: OFFSETS_TOPIC, partition: coordinatorPartition(group, length) }]
}
