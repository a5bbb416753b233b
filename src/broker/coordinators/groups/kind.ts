/**
 * The interface that each kind of group (classic, consumer, share, streams) implements, and the
 * state and the step that a kind works with. The kinds are listed in `kinds.ts`. All other code
 * reaches a group through {@link findGroup}.
 */
import type { Entropy, TimeSliceSource } from '#foundation/io'
import type { Decoded, Draft } from '#kafka/codec'
import { groupTombstone } from '#kafka/coordinator-records'
import { errorCodes } from '#kafka/protocol'
import type {
  DescribeGroupsResponse,
  HeartbeatRequest,
  JoinGroupRequest,
  JoinGroupResponse,
  SyncGroupRequest,
  SyncGroupResponse,
} from '#kafka/protocol'
import { Step } from '../runtime/index.ts'
import type {
  Coordinator,
  CoordinatorOptions,
  Histories,
  LoggedRecord,
  RequestId,
  TopicsView,
} from '../runtime/index.ts'
import type { ShareStateRpcs } from '../share-state/index.ts'
import type { GroupConfig } from './config.ts'
import { StoredOffsets } from './offsets/stored.ts'

export interface GroupKind {
  /** The APIs that only this kind serves. They become part of `groupRequests`. */
  readonly requests: Readonly<Record<string, GroupRequest<never, unknown>>>
  /** Sees every record that is not an offset, and skips those that do not concern it. */
  apply(state: GroupsState, record: LoggedRecord): void
  /** See `Machine.missingCode`. */
  missingCode?(state: GroupsState): Promise<unknown> | null
  /** Sets the kind's timers when the whole log has been applied. See `Machine.loaded`. */
  loaded(step: GroupStep, mayHaveLostRecords: boolean): void
  /** Called when `step.topics` has lost some. */
  topicsDeleted?(step: GroupStep): void
  /** Called at each check for expired offsets, if the kind's groups expire by a rule of its own. */
  expire?(step: GroupStep): void
  /** The ids of the kind's groups. An id may come more than once. */
  ids(state: GroupsState): Iterable<string>
  /**
   * Returns the kind's group with this id, or else `earlier`.
   *
   * @param earlier what the kinds before this one have found
   */
  find(step: GroupStep, groupId: string, earlier: GroupView | null): GroupView | null
  /** Throws AssertionError if the kind's state contradicts itself. May be costly. */
  checkInvariants(state: GroupsState): void
}

/** A group of any kind, as the offset and admin requests see it. Valid for one step. */
export interface GroupView {
  /** `groupType`, `groupState` and `protocolType` of ListGroups. */
  readonly type: string
  readonly state: string
  readonly protocolType: string
  readonly memberCount: number
  /** For a kind that keeps its positions elsewhere: the number of partitions in which it has one. */
  countPositions?(): number
  /** The value of its GroupMetadata record, if it has one. */
  readonly metadata: Buffer | null
  /** Its entry in a DescribeGroups response. */
  describe(apiVersion: number): DescribedGroup

  /** Returns 0 if the caller may commit offsets, otherwise an error code. */
  checkCommit(commit: Commit): number
  /** The same for an OffsetFetch that names a member. Without it, any member may fetch. */
  checkFetch?(memberId: string, memberEpoch: number): number
  /** False if it has members whose topics the coordinator cannot know. */
  readonly knowsTopics: boolean
  /** The offsets of such a topic neither expire nor can be deleted. */
  isSubscribedTo(topic: string): boolean
  /** When the retention of its other offsets begins: at a wall-clock time, or at their commit. */
  readonly retentionStart: number | 'commit' | 'never'

  /** Only a group without members can be deleted. */
  readonly isEmpty: boolean
  /** True if the coordinator deletes the group once it has no offsets. */
  readonly mayExpire: boolean
  /** Appends the tombstones of all its records. The caller has deleted its offsets. */
  delete(): void
  /** Only a group with state outside this log has this. It removes that, and then the group. */
  readonly deleteWithState?: (groups: GroupCoordinator) => Promise<Deletion>
  /** True if a member of the kind `type` may join under its id. */
  admits(type: string): boolean
  /** Called before the kind `type` writes a record under its id. Deletes a group of another kind. */
  makeWayFor(type: string): void

  /** Removes all members, as if their sessions had ended. A kind has this if its members commit. */
  removeMembers?(reason: string): void

  /** Starts a member's session anew. A kind has this if its heartbeats do more than that. */
  renewSession?(memberId: string): void

  /** Only a classic group has this. */
  readonly classic?: ClassicGroupView
  /** Only a group of another kind has this, while it serves classic members. */
  classicHost?(): ClassicHost
}

/** What a change of protocol needs of a classic group. */
export interface ClassicGroupView {
  readonly generation: number
  readonly members: ReadonlyMap<string, ClassicMember>
  /** Starts the sessions and a rebalance of a group whose record another kind has written. */
  restart(reason: string): void
}

export interface ClassicMember {
  readonly memberId: string
  readonly groupInstanceId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly rebalanceTimeoutMs: number
  readonly sessionTimeoutMs: number
  /** Most preferred first. */
  readonly protocols: readonly ClassicProtocol[]
  readonly assignment: Buffer
}

export interface ClassicProtocol {
  readonly name: string
  readonly metadata: Buffer
}

/** Decides the classic protocol's requests. A number is an error code, or 0. */
export interface ClassicHost {
  join(joining: {
    readonly id: RequestId<Draft<typeof JoinGroupResponse>>
    readonly call: Decoded<typeof JoinGroupRequest>
    readonly context: CallContext
    /** For a caller without an id. */
    readonly newMemberId: string
    /** The caller must first be told that id, and join again with it (KIP-394). */
    readonly needsMemberId: boolean
  }): void
  sync(call: Decoded<typeof SyncGroupRequest>): Draft<typeof SyncGroupResponse>
  heartbeat(call: Decoded<typeof HeartbeatRequest>): number
  leave(members: ReadonlyArray<Pick<ClassicMember, 'memberId' | 'groupInstanceId'>>): number[]
}

export type DescribedGroup = Draft<typeof DescribeGroupsResponse>['groups'][number]

export interface Deletion {
  readonly errorCode: number
  readonly errorMessage?: string | null
}

/** An OffsetCommit or a TxnOffsetCommit, as far as a group needs to judge it. */
export interface Commit {
  readonly memberId: string
  readonly groupInstanceId: string | null
  /** Negative if the caller is no member. */
  readonly generationIdOrMemberEpoch: number
  readonly isTransactional: boolean
  /** The version of OffsetCommit whose errors the caller knows. */
  readonly apiVersion: number
  readonly topics: ReadonlyArray<{
    readonly name: string
    readonly partitions: ReadonlyArray<{ readonly partitionIndex: number }>
  }>
}

/** The groups and offsets of one `__consumer_offsets` partition. */
export class GroupsState {
  readonly kinds: readonly GroupKind[]
  readonly offsets = new StoredOffsets()
  readonly #parts: object[] = []

  constructor(kinds: readonly GroupKind[]) {
    this.kinds = kinds
  }

  /** Each kind keeps its state in a class of its own. This returns the partition's instance. */
  of<Part extends object>(Part: new () => Part): Part {
    for (const part of this.#parts) if (part instanceof Part) return part
    const part = new Part()
    this.#parts.push(part)
    return part
  }

  /** The ids of all groups. An id may come more than once. */
  *ids(): Generator<string, void, undefined> {
    for (const kind of this.kinds) yield* kind.ids(this)
    for (const [groupId] of this.offsets.all()) yield groupId
  }
}

export class GroupStep extends Step<GroupsState, never> {
  readonly config: GroupConfig
  readonly topics: TopicsView

  constructor(state: GroupsState, nowMs: number, config: GroupConfig, topics: TopicsView) {
    super(state, nowMs)
    this.config = config
    this.topics = topics
  }
}

/** Returns the group with this id, whatever its kind, or null if there is none. */
export function findGroup(step: GroupStep, groupId: string): GroupView | null {
  const { kinds, offsets } = step.state
  let found: GroupView | null = null
  for (const kind of kinds) found = kind.find(step, groupId, found)
  if (found !== null) return found
  const hasOffsets = offsets.committed.has(groupId) || offsets.hasOpenTransaction(groupId)
  return hasOffsets ? simpleGroup(step, groupId) : null
}

/**
 * A simple group has no members and no record: its clients assign partitions themselves, and only
 * store offsets. Apache Kafka shows and deletes it like an empty classic group.
 */
export function simpleGroup(step: GroupStep, groupId: string): GroupView {
  return {
    type: 'classic',
    state: 'Empty',
    protocolType: '',
    memberCount: 0,
    metadata: null,
    describe: () => describeMemberless(groupId, 'Empty'),
    checkCommit: ({ generationIdOrMemberEpoch }) =>
      generationIdOrMemberEpoch < 0 ? 0 : errorCodes.UNKNOWN_MEMBER_ID,
    knowsTopics: true,
    isSubscribedTo: () => false,
    retentionStart: 'commit',
    isEmpty: true,
    mayExpire: true,
    delete: () => step.append(groupTombstone(groupId)),
    admits: () => true,
    makeWayFor() {},
  }
}

export function describeMemberless(groupId: string, groupState: string): DescribedGroup {
  return { errorCode: 0, groupId, groupState, protocolType: '', protocolData: '', members: [] }
}

/** From this version of DescribeGroups on, a missing group is an error; before, it is dead. */
const GROUP_ID_NOT_FOUND_SINCE = 6

/** The entry of a group that does not exist, or that DescribeGroups cannot show. */
export function describeMissing(groupId: string, apiVersion: number, why: string): DescribedGroup {
  const dead = describeMemberless(groupId, 'Dead')
  if (apiVersion < GROUP_ID_NOT_FOUND_SINCE) return dead
  const errorMessage = `Group ${groupId} ${why}.`
  return { ...dead, errorCode: errorCodes.GROUP_ID_NOT_FOUND, errorMessage }
}

export interface GroupOptions extends CoordinatorOptions {
  readonly entropy: Entropy
  readonly config: GroupConfig
  readonly histories: Histories
  /** For share groups: the way to the share coordinator. */
  readonly shareStates: () => ShareStateRpcs
  /** For share groups: a partition's high watermark, or -1 if its leader does not tell. */
  readonly endOffsetOf: (topic: string, partition: number) => Promise<number>
  /** True while the topic is being restored from a backup. Default: none is. */
  readonly isRestoring?: (topic: string) => boolean
}

export type GroupCoordinator = Coordinator<GroupStep, GroupOptions>

/** The client that sent a request, and the API version it used. */
export interface CallContext {
  /** The time of the event loop that the caller's class has. */
  readonly scheduler?: TimeSliceSource
  /** From the request header; empty if the client sent none. */
  readonly clientId: string
  readonly session: { readonly clientHost: string }
  readonly apiVersion: number
  /** Calls `handler` when the client's connection closes, or at once if it has. */
  readonly onDisconnect?: (handler: () => void) => unknown
  /** Returns 0 if the client may know of the topic. Absent if it may know of all. */
  readonly authorizeTopic?: (topic: string) => number
}

/** An entry of `groupRequests`. It resolves with a response for the caller's version. */
export type GroupRequest<Request, Response> = (
  groups: GroupCoordinator,
  request: Request,
  context: CallContext,
) => Promise<Response>
