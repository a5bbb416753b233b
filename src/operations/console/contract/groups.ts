/**
 * Types of the console's responses about groups: their members, lag and diagnosis. A null figure
 * means "unknown", unless its comment says something else.
 */

export interface Lag {
  /** The sum over the partitions whose lag is known. */
  lag: number | null
  /** Partitions that may hold unread records besides: they have no commit, or no leader answers. */
  uncounted: number
}

export type GroupKind = 'classic' | 'consumer' | 'share' | 'streams'

export interface GroupRow extends Lag {
  group: string
  state: string
  /** As the broker names it; empty if it is too old for that. */
  type: string
  kind: GroupKind
  topics: readonly string[]
  /** Why its offsets are unknown; null if they are known. */
  problem: string | null
}

/** `client/groups` explains these. */
export interface Diagnosis {
  sentence: string
  isProblem: boolean
  needsLongerLook: boolean
  findings: readonly LagCause[]
}

export interface LagCause {
  cause: string
  reason: string
  isSettled: boolean
  advice: string
  commands?: readonly string[]
  place?: GroupOffsetView
  restarts?: number
  transaction?: {
    topic: string
    partition: number
    startOffset: number
    transactionalId: string | null
    sinceMs: number | null
    isHanging: boolean | null
  }
}

export interface StalledGroups {
  problems: ReadonlyArray<{ group: string; sentence: string }>
  /** Groups that have not committed for a while, and may still be at work. */
  quiet: ReadonlyArray<{ group: string; sentence: string }>
  /** The job queues that have some. */
  deadLetters: ReadonlyArray<{ queue: string; count: number }>
  /** These groups are not diagnosed. */
  withoutMembers: { rows: readonly string[]; total: number }
  /** Groups with members that may be behind, but are hidden or lie beyond the limits of this view. */
  unwatched: number
  unknown: readonly string[]
}

export interface GroupOffsetView {
  topic: string
  partition: number
  offset: number
}

/** A record that a group is to skip. */
export interface Skip extends GroupOffsetView {
  group: string
}

export interface PlannedSkip extends Skip {
  timestampMs: number
  /** Null: the record has none. */
  key: string | null
}

export interface Group extends Lag {
  diagnosis: Diagnosis
  /** Why it cannot be moved or deleted now. Null: nothing is in the way. */
  obstacle: string | null
  state: string
  kind: GroupKind
  /** The epoch that the members are to reach. Null in a classic group. */
  epoch: number | null
  /** All that it reads, whatever `partitions` leaves out. */
  topics: readonly string[]
  members: readonly GroupMember[]
  /** Partitions that are on their way to a member of a consumer or streams group. */
  waits: { rows: readonly PartitionWait[]; total: number }
  partitions: { rows: readonly GroupPartition[]; total: number }
  /** Null unless it is a share group. */
  queue: Queue | null
  /** The job queue whose jobs it runs or delays. Null for any other group. */
  jobQueue: string | null
}

export interface GroupMember {
  memberId: string
  clientId: string
  host: string
  partitions: number
  /** Null in a classic group. */
  epoch: number | null
  /** How many partitions lie between it and its target. 0 in a classic or share group. */
  givesUp: number
  waitsFor: number
  /** Only in a share group: the records that it has locked. */
  inFlight?: number | null
  /** Only in a streams group. Each text names its first tasks, and is empty if it has none. */
  tasks?: { active: string; standby: string }
}

export interface PartitionWait {
  topic: string
  partition: number
  memberId: string
  /** The id of the member that has to give it up. Null: it is free. */
  heldBy: string | null
}

export interface GroupPartition {
  topic: string
  partition: number
  /** Null: the group has committed nothing here. Of a share group, the start offset. */
  committed: number | null
  end: number | null
  lag: number | null
  clientId: string | null
  problem: string | null
  /** Only in a share group. `idle`: no member has fetched from this leader lately. */
  deliveries?: Deliveries | 'idle' | 'unknown'
}

/** `SharePartitionReport` explains these. */
export interface Deliveries {
  inFlight: number
  waiting: number
  redelivered: number
  dead: number
  sinceMs: number
}

export interface Queue {
  /** The sum over the partitions, with the earliest `sinceMs`. Null if no leader has figures. */
  deliveries: Deliveries | null
  /** Partitions whose leader could not be asked. */
  unasked: number
  /** Null: the group has no dead-letter topic. Absent: unknown. */
  deadLetters: { topic: string; exists: boolean } | null | undefined
  /** Partitions whose dead letters cannot be written now. */
  failingDeadLetters: number
  /** After which failures an accepted record can be delivered again. */
  accepts: {
    statements: ReadonlyArray<{ title: string; verdict: string; topic: string }>
    advice: readonly string[]
  } | null
  unknown: readonly string[]
}
