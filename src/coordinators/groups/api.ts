/** Short names for the request and response types of the group APIs. */
import type { Uuid } from '../../base/index.ts'
import type {
  DeleteGroupsRequest,
  DeleteGroupsResponse,
  DescribeGroupsRequest,
  DescribeGroupsResponse,
  HeartbeatRequest,
  HeartbeatResponse,
  JoinGroupRequest,
  JoinGroupResponse,
  LeaveGroupRequest,
  LeaveGroupResponse,
  ListGroupsRequest,
  ListGroupsResponse,
  OffsetCommitRequest,
  OffsetCommitResponse,
  OffsetDeleteRequest,
  OffsetDeleteResponse,
  OffsetFetchRequest,
  OffsetFetchResponse,
  SyncGroupRequest,
  SyncGroupResponse,
  TxnOffsetCommitRequest,
} from '../../protocol/index.ts'
import type { Decoded, Draft } from '../../wire/index.ts'

export type Join = Decoded<typeof JoinGroupRequest>
export type JoinAnswer = Draft<typeof JoinGroupResponse>
export type Sync = Decoded<typeof SyncGroupRequest>
export type SyncAnswer = Draft<typeof SyncGroupResponse>
export type Heartbeat = Decoded<typeof HeartbeatRequest>
export type HeartbeatAnswer = Draft<typeof HeartbeatResponse>
export type Leave = Decoded<typeof LeaveGroupRequest>
export type LeaveAnswer = Draft<typeof LeaveGroupResponse>
export type OffsetCommit = Decoded<typeof OffsetCommitRequest>
export type OffsetCommitAnswer = Draft<typeof OffsetCommitResponse>
export type TxnOffsetCommit = Decoded<typeof TxnOffsetCommitRequest>
export type OffsetFetch = Decoded<typeof OffsetFetchRequest>
export type OffsetFetchAnswer = Draft<typeof OffsetFetchResponse>
export type OffsetDelete = Decoded<typeof OffsetDeleteRequest>
export type OffsetDeleteAnswer = Draft<typeof OffsetDeleteResponse>
export type Describe = Decoded<typeof DescribeGroupsRequest>
export type DescribeAnswer = Draft<typeof DescribeGroupsResponse>
export type List = Decoded<typeof ListGroupsRequest>
export type ListAnswer = Draft<typeof ListGroupsResponse>
export type Delete = Decoded<typeof DeleteGroupsRequest>
export type DeleteAnswer = Draft<typeof DeleteGroupsResponse>

/** One member of a LeaveGroup request, in the form of version 3 and later. */
export type LeavingMember = Leave['members'][number]
export type DescribedGroup = DescribeAnswer['groups'][number]
export type ListedGroup = ListAnswer['groups'][number]
export type DeletedGroup = DeleteAnswer['results'][number]

/** A partition of an OffsetCommit. `refusal` is the error from the topic lookup, or 0. */
export type CommittingPartition = OffsetCommit['topics'][number]['partitions'][number] & {
  readonly refusal: number
}

/** A topic of an OffsetCommit. Both name and id are filled in if this node knows the topic. */
export interface CommittingTopic {
  readonly name: string
  readonly topicId: Uuid
  readonly partitions: readonly CommittingPartition[]
}

/** One group of an OffsetFetch. Versions before 8 ask for one only. */
export interface FetchedGroup {
  readonly groupId: string
  /** null: every topic that has an offset. */
  readonly topics: readonly FetchedTopic[] | null
}

export interface FetchedTopic {
  readonly name: string
  /** All zero in versions before 10. */
  readonly topicId: Uuid
  readonly partitionIndexes: readonly number[]
  /** The error from the topic lookup, or 0. */
  readonly refusal: number
}

/** The result for one group, in the form of version 8 and later. */
export type FetchedGroupAnswer = NonNullable<OffsetFetchAnswer['groups']>[number]
export type FetchedTopicAnswer = FetchedGroupAnswer['topics'][number]
export type FetchedPartitionAnswer = FetchedTopicAnswer['partitions'][number]

/** A topic of an OffsetDelete. `refusal` is the error from the topic lookup, or 0. */
export interface DeletingTopic {
  readonly name: string
  readonly partitions: ReadonlyArray<{
    readonly partitionIndex: number
    readonly refusal: number
  }>
}

/** The client that sent a request, and the API version it used. */
export interface CallContext {
  /** From the request header; empty if the client sent none. */
  readonly clientId: string
  readonly session: { readonly clientHost: string }
  readonly apiVersion: number
}
