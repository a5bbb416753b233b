/**
 * Types of the queries and results of the console's live views, to which the page subscribes.
 * Offsets named `…End` are exclusive. A null figure means "unknown", unless its comment says
 * something else.
 */

import type { AccessViews } from './access.ts'
import type { Group, GroupRow, StalledGroups } from './groups.ts'
import type { JobQueueDetail, JobQueueRow } from './job-queues.ts'
import type { Listed, ListQuery } from './lists.ts'
import type { LogViews } from './logs.ts'
import type { NodeReplicas, PastLag, Traffic } from './nodes.ts'
import type {
  MissingTopic,
  Outage,
  PartitionService,
  Service,
  TopicDetail,
  TopicRow,
} from './topics.ts'

export type { Listed, ListQuery }

export interface Views extends AccessViews, LogViews {
  session: { query: NoQuery; value: Session }
  findings: { query: NoQuery; value: Findings }
  outage: { query: NoQuery; value: Outage }
  service: { query: { topics: string[] }; value: Service }
  exposure: { query: ListQuery & { disks: number | null }; value: Exposure }
  allDisksLost: { query: NoQuery; value: AllDisksLost }
  plug: { query: Pick<ListQuery, 'order'> & { nodes: number[]; kind: FailureKind }; value: Plug }
  topicNames: { query: ListQuery; value: Listed<Pick<TopicRow, 'topic' | 'service'>> }
  topics: {
    /** `foldsOwned`: one row sums up the topics of each log or queue. */
    query: ListQuery & { hidesInternal?: boolean | undefined; foldsOwned?: boolean | undefined }
    /** `internal`: how many internal topics match the search, whether or not they are hidden. `total` counts rows. */
    value: Listed<TopicRow> & { internal: number; topicCount: number }
  }
  topic: { query: { topic: string }; value: TopicDetail }
  /** Null: the topic exists. */
  missingTopic: { query: { topic: string }; value: MissingTopic | null }
  replicas: { query: ListQuery & { topic: string }; value: TopicReplicas }
  ends: { query: { topic: string; partition: number | null }; value: TopicEnds }
  groups: {
    /** `sort` counts where there is no `order`. With `topic`: its groups, and their lag in it. */
    query: ListQuery & { sort: 'name' | 'lag'; topic?: string | undefined }
    value: Listed<GroupRow> & { unknown: readonly string[] }
  }
  group: { query: ListQuery & { group: string }; value: Group }
  stalledGroups: { query: NoQuery; value: StalledGroups }
  jobQueues: { query: ListQuery; value: Listed<JobQueueRow> }
  jobQueue: { query: { queue: string }; value: JobQueueDetail }
  nodes: { query: NoQuery; value: readonly NodeRow[] }
  nodeReplicas: { query: ListQuery & { node: number }; value: NodeReplicas }
  traffic: { query: { topic: string | null; node: number | null }; value: Traffic }
  pastLag: { query: { group: string }; value: PastLag }
  segments: { query: SegmentsQuery; value: Segments }
  settings: { query: { topic: string }; value: Settings }
  events: { query: ListQuery; value: Listed<ClusterEvent> & { unknown: readonly string[] } }
  walk: { query: NoQuery; value: Walk }
}

type NoQuery = object

export interface Session {
  nodeId: number
  /** Who is logged in. Absent on a node without security. */
  principal?: string
  /** Why the console refuses changes; null if it allows them. */
  noChanges: string | null
  /** Why the console refuses to show messages; null if it shows them. */
  noMessages: string | null
  /** With a node's id at its end, this command starts that node again. Null unless `start --nodes` runs the cluster. */
  startAgain: string | null
  hasRegistry: boolean
}

export interface Findings {
  /** The worst first. */
  findings: ReadonlyArray<{
    check: string
    severity: 'critical' | 'warning' | 'note'
    problem: string
    advice: string
    evidence: Listed<string>
  }>
  unknown: readonly string[]
}

/** Committed records that would be gone, if the best or the worst copy leads afterwards. */
export interface RecordLossView {
  records: number
  atWorst: number
}

export interface Exposure {
  onNoDisk: number
  onFewerDisks: number
  lostWith: ReadonlyArray<RecordLossView & { domain: string; nodes: readonly number[] }>
  /** Partitions with exposed records, the worst first. */
  partitions: Listed<{
    topic: string
    partition: number
    highWatermark: number
    onNoDisk: number
    onFewerDisks: number
    disks: number
  }>
  /** Partitions whose leader could not be asked. */
  uncounted: number
  unknown: readonly string[]
}

export interface AllDisksLost {
  /** `lost`: no backup is known to help. `may lose`: a restore brings back all but the newest records. */
  verdict: 'lost' | 'may lose' | 'unknown'
  sentence: string
}

export type FailureKind = 'process' | 'power' | 'disk'

export interface Outcome extends RecordLossView {
  offline: number
  readOnly: number
  uncounted: number
}

export interface Plug {
  hasTopics: boolean
  total: Outcome
  hasQuorum: boolean | null
  topics: Listed<Outcome & { topic: string }>
  cure: { text: string; flushTopics: readonly string[] } | null
  /** For lost disks: whether the figures count a restore from the backup, as a sentence. */
  restore: string | null
  /** The same failure in each rack alone, and on all nodes. */
  scenarios: ReadonlyArray<Outcome & { domain: string; nodes: readonly number[] }>
  unknown: readonly string[]
}

export interface Replica {
  node: number
  rack: string | null
  state: 'leader' | 'in sync' | 'out of sync' | 'down'
  logEnd: number | null
  durableEnd: number | null
}

export interface PartitionReplicas {
  partition: number
  logStart: number | null
  highWatermark: number | null
  onNoDisk: number | null
  replicas: readonly Replica[]
}

/** What becomes of an acknowledged record in one kind of failure. */
export interface Survival {
  title: string
  verdict: 'kept' | 'may lose' | 'lost' | 'unknown'
  sentence: string
}

export interface TopicReplicas {
  minInSync: number
  flushBeforeAck: boolean
  survival: readonly Survival[]
  service: Service
  partitions: Listed<PartitionReplicas & { service: PartitionService }>
}

export interface TopicEnds {
  /** It changes when the topic is deleted and created again. */
  topicId: string
  partitions: readonly PartitionEnds[]
}

export interface PartitionEnds {
  partition: number
  /** -1: nobody leads. */
  leader: number
  highWatermark: number | null
  uncommitted: number
  /** One for each replica. */
  durableEnds: ReadonlyArray<number | null>
}

export interface NodeRow {
  id: number
  rack: string | null
  /** Null on a node that is only a controller. */
  address: string | null
  state: 'up' | 'down' | 'unknown'
  roles: readonly string[]
  leads: number
  version: string | null
  clockAheadMs: number | null
  logDirs: ReadonlyArray<{
    path: string
    failure: string | null
    /** Null unless its disk hangs or is slow. */
    stall: { isHanging: boolean; text: string } | null
    freeBytes: number | null
    flushes: number
    flushSumMs: number
    flushedAtMs: number | null
  }>
}

export interface SegmentsQuery extends Pick<ListQuery, 'order'> {
  topic: string
  partition: number
  /** Null: the leader. */
  node: number | null
  /** Base offset of the segment whose batches are wanted; null for none. */
  segment: number | null
  limit: number
}

export interface Segment {
  baseOffset: number
  offsetEnd: number
  sizeBytes: number
  indexBytes: number
  timeIndexBytes: number
  cachedBytes: number | null
}

export interface Batch {
  position: number
  baseOffset: number
  recordCount: number
  /** The batch ends a transaction. */
  isMarker: boolean
  sizeBytes: number
  leaderEpoch: number
  codec: string
  maxTimestamp: number
}

/** One replica's log and its files, as its node describes them. */
export interface LogFiles {
  dir: string
  logEnd: number
  durableEnd: number
  /** The newest first. */
  epochs: ReadonlyArray<{ epoch: number; startOffset: number }>
  hasOlderEpochs: boolean
  damage: ReadonlyArray<{ offset: number; offsetEnd: number; problem: string }>
  /** The newest first. */
  segments: Listed<Segment>
  batches: readonly Batch[]
}

export interface Segments {
  node: number
  replicas: readonly number[]
  /** Null: the replica has no files yet. */
  log: LogFiles | null
}

export interface Settings {
  /** The topic, or each node that answered. */
  owners: readonly string[]
  rows: ReadonlyArray<{
    key: string
    /** One for each owner. A null value is unset or secret. */
    values: ReadonlyArray<{ value: string | null; source: string }>
    /** Null: it has no default. */
    byDefault: string | null
    isSecret: boolean
    isReadOnly: boolean
    /** Why the value changes nothing; null if it has an effect. */
    withoutEffect: string | null
    doc: string
  }>
  unknown: readonly string[]
}

export interface ClusterEvent {
  atMs: number
  level: string
  event: string
  message: string
  /** The nodes that reported it. */
  nodes: number[]
}

export type Acks = '0' | '1' | 'all'

export interface WalkSettings {
  acks: Acks
  minInSync: number
  flushBeforeAck: boolean
  /** Null: the broker's default. */
  flushMs: number | null
}

export interface WalkStep {
  kind: 'sent' | 'appended' | 'copied' | 'flushed' | 'committed' | 'acked' | 'failed' | 'read'
  node: number
  /** The step happened no later than this many milliseconds after the send. */
  afterMs: number
}

export interface WalkedRecord {
  /** Milliseconds since 1970. */
  sentAtMs: number
  offset: number
  settings: WalkSettings
  /** The partition just before the send. */
  before: PartitionReplicas
  steps: readonly WalkStep[]
  /** The error that the producer got, if any. */
  error: string | null
}

/** The walk of a record: one real record, and what was measured on its way. */
export interface Walk {
  topic: string
  /** Until the first walk creates the topic, these are empty replicas on the nodes that will get it. */
  now: PartitionReplicas
  record: WalkedRecord | null
}
