/**
 * The in-memory state of a classic group: its members, its rebalance phase and its waiting
 * requests. Most of this is not in the log. The coordinator writes a group when it is created, when
 * a generation gets its assignment, when it becomes empty, and when a static member is replaced.
 *
 *     Empty ─► PreparingRebalance ─► CompletingRebalance ─► Stable
 *       ▲          │  ▲                      │                │
 *       └──────────┘  └──────────────────────┴────────────────┘
 *
 * - To PreparingRebalance: a member joins, leaves or fails.
 * - To CompletingRebalance: all members have joined, or the rebalance timeout has passed.
 * - To Empty: no member has joined.
 * - To Stable: the leader's assignment is committed.
 *
 * Rules: org.apache.kafka.coordinator.group.classic.ClassicGroup.
 */
import { assert } from '#foundation/base'
import { Reader, WireError } from '#kafka/codec'
import type { Decoded, Draft } from '#kafka/codec'
import { ConsumerProtocolSubscription } from '#kafka/protocol'
import type { JoinGroupRequest, JoinGroupResponse, SyncGroupResponse } from '#kafka/protocol'
import type { RequestId } from '../../runtime/index.ts'
import type { ClassicProtocol } from '../kind.ts'
import type { Asked } from '../request.ts'

export type Join = Decoded<typeof JoinGroupRequest>
export type JoinAnswer = Draft<typeof JoinGroupResponse>
export type SyncAnswer = Draft<typeof SyncGroupResponse>

export interface JoinEvent extends Asked<Join, JoinAnswer> {
  /** A random text that makes the id of a new member unique. */
  readonly uniqueId: string
}

/** Kafka's names, which DescribeGroups and ListGroups show. */
export type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable'

/** The protocol type of consumers. The coordinator can parse subscriptions of this type only. */
export const CONSUMER_PROTOCOL_TYPE = 'consumer'

export const NO_BYTES: Buffer = Buffer.alloc(0)

/**
 * An assignment strategy that a member supports, with its opaque metadata (for consumers: their
 * subscription).
 */
export type Protocol = ClassicProtocol

export interface ClassicGroupMember {
  readonly memberId: string
  /** Set for static members only (KIP-345). */
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly protocolType: string
  rebalanceTimeoutMs: number
  sessionTimeoutMs: number
  /** Most preferred first. */
  protocols: readonly Protocol[]
  assignment: Buffer
  /** The member's JoinGroup request that is parked: it waits for its response. */
  awaitingJoin: RequestId<JoinAnswer> | null
  /** The member's parked SyncGroup request. */
  awaitingSync: RequestId<SyncAnswer> | null
  /** True until the member's first join phase completes. */
  isNew: boolean
}

export interface Group {
  readonly groupId: string
  state: GroupState
  /** The current rebalance began with an empty group, so it waits for the full initial delay. */
  isInitialRebalance: boolean
  /** Members of this generation may hold positions in records that are lost, and must not commit. */
  staleGenerationId: number | null
  /** A member joined during the initial delay, so the delay may be extended. */
  newMemberAdded: boolean
  /** Wall-clock time of the last state change; null if loaded from an old record that lacks it. */
  stateSinceMs: number | null
  /** null: a simple group, which only stores offsets. */
  protocolType: string | null
  protocolName: string | null
  generationId: number
  leaderId: string | null
  /** In the order of joining. Changed only by members.ts. */
  readonly members: Map<string, ClassicGroupMember>
  /** groupInstanceId → memberId */
  readonly staticMembers: Map<string, string>
  /** Member ids that were handed out to clients that have not yet joined with them. */
  readonly pendingJoin: Set<string>
  /** Members of this generation that have not sent SyncGroup. */
  readonly pendingSync: Set<string>
  /** How many members support each protocol. */
  readonly protocolCounts: Map<string, number>
  /** How many members have a JoinGroup parked. */
  awaitingJoinCount: number
  /** Topics of all members; null when unknown. */
  subscribedTopics: ReadonlySet<string> | null
  /** The leader's latest assignment (memberId → bytes), while its record waits for commit. */
  pendingAssignments: ReadonlyMap<string, Buffer> | null
}

export function newGroup(groupId: string, nowMs: number): Group {
  return {
    groupId,
    state: 'Empty',
    isInitialRebalance: false,
    staleGenerationId: null,
    newMemberAdded: false,
    stateSinceMs: nowMs,
    protocolType: null,
    protocolName: null,
    generationId: 0,
    leaderId: null,
    members: new Map(),
    staticMembers: new Map(),
    pendingJoin: new Set(),
    pendingSync: new Set(),
    protocolCounts: new Map(),
    awaitingJoinCount: 0,
    subscribedTopics: null,
    pendingAssignments: null,
  }
}

const MAY_FOLLOW: Readonly<Record<GroupState, readonly GroupState[]>> = {
  Empty: ['PreparingRebalance'],
  PreparingRebalance: ['Stable', 'CompletingRebalance', 'Empty'],
  CompletingRebalance: ['PreparingRebalance'],
  Stable: ['CompletingRebalance'],
}

export function transition(group: Group, to: GroupState, nowMs: number): void {
  assert(
    MAY_FOLLOW[to].includes(group.state),
    `Cannot take group '${group.groupId}' from ${group.state} to ${to}`,
  )
  group.isInitialRebalance = group.state === 'Empty'
  group.state = to
  group.stateSinceMs = nowMs
}

/** True in the states that a rebalance may begin in. */
export function canRebalance(group: Group): boolean {
  return MAY_FOLLOW.PreparingRebalance.includes(group.state)
}

export function isLeader(group: Group, memberId: string): boolean {
  return group.leaderId === memberId
}

/** The longest that a rebalance waits for its members. */
export function rebalanceTimeoutMsOf(group: Group): number {
  let longest = 0
  for (const member of group.members.values())
    longest = Math.max(longest, member.rebalanceTimeoutMs)
  return longest
}

/** True if every member has a parked JoinGroup and no pending member is still expected. */
export function hasAllJoined(group: Group): boolean {
  return group.members.size === group.awaitingJoinCount && group.pendingJoin.size === 0
}

/** True if a member with these protocols may join: all members support at least one of them. */
export function supportsProtocols(
  group: Group,
  protocolType: string,
  protocols: readonly Protocol[],
): boolean {
  if (group.state === 'Empty') return protocolType !== '' && protocols.length > 0
  if (group.protocolType !== protocolType) return false
  const memberCount = group.members.size
  return protocols.some(({ name }) => (group.protocolCounts.get(name) ?? 0) === memberCount)
}

/**
 * Selects the protocol of the next generation. Each member votes for its most preferred protocol
 * among those that all members support. In a tie, the protocol that got a vote first wins.
 */
export function selectProtocol(group: Group): string {
  const memberCount = group.members.size
  assert(memberCount > 0, `Cannot select a protocol for the empty group '${group.groupId}'`)
  const votes = new Map<string, number>()
  for (const { protocols } of group.members.values()) {
    const vote = protocols.find(({ name }) => group.protocolCounts.get(name) === memberCount)
    assert(vote !== undefined, `The members of group '${group.groupId}' have no protocol in common`)
    votes.set(vote.name, (votes.get(vote.name) ?? 0) + 1)
  }
  let best = ''
  let bestVotes = 0
  for (const [name, count] of votes) {
    if (count <= bestVotes) continue
    best = name
    bestVotes = count
  }
  return best
}

/** The member's metadata for the group's protocol. */
export function metadataOf(member: ClassicGroupMember, protocolName: string): Buffer {
  const protocol = member.protocols.find(({ name }) => name === protocolName)
  assert(protocol !== undefined, `Member '${member.memberId}' does not support '${protocolName}'`)
  return protocol.metadata
}

/**
 * Begins the next generation: selects its protocol, or leaves the group empty when it has no
 * members.
 */
export function beginGeneration(group: Group, nowMs: number): void {
  const isEmpty = group.members.size === 0
  const hasLeader = (group.members.get(group.leaderId ?? '')?.awaitingJoin ?? null) !== null
  assert(isEmpty || hasLeader, `The leader of group '${group.groupId}' has not joined again`)
  group.generationId += 1
  group.protocolName = isEmpty ? null : selectProtocol(group)
  group.subscribedTopics = computeSubscribedTopics(group)
  transition(group, isEmpty ? 'Empty' : 'CompletingRebalance', nowMs)
  group.pendingSync.clear()
}

/** The union of the members' topics; null when it cannot be known. */
export function computeSubscribedTopics(group: Group): ReadonlySet<string> | null {
  if (!usesConsumerProtocol(group)) return null
  const all = new Set<string>()
  if (group.members.size === 0) return all
  if (group.protocolName === null) return null
  for (const member of group.members.values()) {
    const topics = subscribedTopicsOf(metadataOf(member, group.protocolName))
    if (topics === null) return null
    for (const topic of topics) all.add(topic)
  }
  return all
}

/**
 * Returns the topics in a consumer's subscription, or null if it cannot be parsed. Decodes it as
 * version 0: later versions only append fields, which the coordinator does not need.
 */
function subscribedTopicsOf(metadata: Buffer): readonly string[] | null {
  const reader = new Reader(metadata)
  try {
    if (reader.int16() < 0) return null
    return ConsumerProtocolSubscription.decode(reader, 0).topics
  } catch (error) {
    if (error instanceof WireError) return null
    throw error
  }
}

export function usesConsumerProtocol(group: Group): boolean {
  return group.protocolType === CONSUMER_PROTOCOL_TYPE
}
