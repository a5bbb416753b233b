/** The inputs (events, follow-ups) and outputs (answers) of the group state machine. */
import type { Uuid } from '../../base/index.ts'
import type { RecordsProducer, RequestId } from '../runtime/index.ts'
import type {
  CommittingTopic,
  DeletedGroup,
  DeletingTopic,
  DescribedGroup,
  FetchedGroup,
  FetchedGroupAnswer,
  HeartbeatAnswer,
  JoinAnswer,
  LeaveAnswer,
  ListedGroup,
  OffsetCommit,
  OffsetCommitAnswer,
  OffsetDeleteAnswer,
  SyncAnswer,
} from './api.ts'
import type {
  AssignmentWritten,
  EmptyGroupWritten,
  GroupWritten,
  HeartbeatEvent,
  JoinEvent,
  LeaveEvent,
  StaticMemberWritten,
  SyncEvent,
} from './classic/events.ts'

export interface CommitEvent {
  readonly kind: 'commit'
  readonly request: RequestId
  readonly call: Omit<OffsetCommit, 'topics'>
  readonly topics: readonly CommittingTopic[]
  /** Set for TxnOffsetCommit. */
  readonly producer?: RecordsProducer | undefined
  readonly apiVersion: number
}

export interface FetchEvent {
  readonly kind: 'fetch'
  readonly request: RequestId
  readonly group: FetchedGroup
  readonly requireStable: boolean
}

export interface DeleteOffsetsEvent {
  readonly kind: 'deleteOffsets'
  readonly request: RequestId
  readonly groupId: string
  readonly topics: readonly DeletingTopic[]
}

export interface DescribeEvent {
  readonly kind: 'describe'
  readonly request: RequestId
  readonly groupIds: readonly string[]
  readonly apiVersion: number
}

export interface ListEvent {
  readonly kind: 'list'
  readonly request: RequestId
  /** The states to list, in lower case. Empty means all. */
  readonly states: ReadonlySet<string>
  /** The group types to list, in lower case. Empty means all. */
  readonly types: ReadonlySet<string>
}

export interface DeleteEvent {
  readonly kind: 'delete'
  readonly request: RequestId
  readonly groupIds: readonly string[]
}

/** These topics were deleted. */
export interface TopicsDeletedEvent {
  readonly kind: 'topicsDeleted'
  readonly topics: ReadonlyArray<{ readonly name: string; readonly topicId: Uuid }>
}

/** Events that timers deliver. */
export type TimerEvent =
  | { readonly kind: 'sessionExpired'; readonly groupId: string; readonly memberId: string }
  | {
      readonly kind: 'initialDelayOver'
      readonly groupId: string
      readonly delayMs: number
      /** How much longer the delay may be extended. */
      readonly remainingMs: number
    }
  | { readonly kind: 'joinTimedOut'; readonly groupId: string }
  | { readonly kind: 'syncTimedOut'; readonly groupId: string; readonly generationId: number }
  | { readonly kind: 'expireOffsets' }
  | { readonly kind: 'checkTopics' }
  | { readonly kind: 'removeLeftovers'; readonly groupId: string }

export type GroupEvent =
  | JoinEvent
  | SyncEvent
  | HeartbeatEvent
  | LeaveEvent
  | CommitEvent
  | FetchEvent
  | DeleteOffsetsEvent
  | DescribeEvent
  | ListEvent
  | DeleteEvent
  | TopicsDeletedEvent
  | TimerEvent

/** Tombstones for the offsets of deleted topics were appended. */
export interface TombstonesWritten {
  readonly kind: 'tombstonesWritten'
}

export type GroupFollowUp =
  | AssignmentWritten
  | StaticMemberWritten
  | GroupWritten
  | EmptyGroupWritten
  | TombstonesWritten

export type GroupAnswer =
  | JoinAnswer
  | SyncAnswer
  | HeartbeatAnswer
  | LeaveAnswer
  | OffsetCommitAnswer
  | FetchedGroupAnswer
  | OffsetDeleteAnswer
  | readonly DescribedGroup[]
  | readonly ListedGroup[]
  | readonly DeletedGroup[]
