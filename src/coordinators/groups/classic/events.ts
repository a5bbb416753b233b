/** The requests and follow-ups of the classic group protocol. */
import type { RequestId } from '../../runtime/index.ts'
import type { CallContext, Heartbeat, Join, LeavingMember, Sync } from '../api.ts'
import type { Protocol } from './group.ts'

export interface JoinEvent {
  readonly kind: 'join'
  readonly request: RequestId
  readonly call: Join
  readonly context: CallContext
  /** A random text that makes the id of a new member unique. */
  readonly uniqueId: string
}

export interface SyncEvent {
  readonly kind: 'sync'
  readonly request: RequestId
  readonly call: Sync
}

export interface HeartbeatEvent {
  readonly kind: 'heartbeat'
  readonly request: RequestId
  readonly call: Heartbeat
}

export interface LeaveEvent {
  readonly kind: 'leave'
  readonly request: RequestId
  readonly groupId: string
  readonly members: readonly LeavingMember[]
}

/** The record of a generation's assignment was appended. */
export interface AssignmentWritten {
  readonly kind: 'assignmentWritten'
  readonly groupId: string
  readonly generationId: number
  /** memberId → assignment */
  readonly assignments: ReadonlyMap<string, Buffer>
}

/** A group's record was appended because a static member got a new member id. */
export interface StaticMemberWritten {
  readonly kind: 'staticMemberWritten'
  readonly groupId: string
  readonly generationId: number
  readonly request: RequestId
  readonly apiVersion: number
  readonly oldMemberId: string
  readonly newMemberId: string
  /** The group's leader before the replacement. */
  readonly oldLeaderId: string | null
  readonly oldProtocols: readonly Protocol[]
  readonly oldRebalanceTimeoutMs: number
  readonly oldSessionTimeoutMs: number
}

/** The first record of a group was appended. */
export interface GroupWritten {
  readonly kind: 'groupWritten'
  readonly groupId: string
}

/** The record of a group that has become empty was appended. */
export interface EmptyGroupWritten {
  readonly kind: 'emptyGroupWritten'
  readonly groupId: string
}
