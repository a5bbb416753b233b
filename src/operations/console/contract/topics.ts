/**
 * The types for the list of topics, and for the calls that create, grow, purge and delete a topic.
 */
import type { Listed } from './lists.ts'

export interface TopicOwner {
  kind: 'log' | 'queue'
  name: string
  isStore: boolean
}

/**
 * What a partition can do now. `readOnly`: writes with acks=all fail. `endUnknown`: they fail too,
 * and the leader tells no consumer where the log ends. `writesUnknown`: it lacks a
 * replica, and the user may not read how many it needs. The last two can be read and written.
 */
export type PartitionService =
  | 'offline'
  | 'endUnknown'
  | 'readOnly'
  | 'writesUnknown'
  | 'underReplicated'
  | 'whole'

/** How many partitions are in each state. */
export type Service = Record<PartitionService, number>

/** Which consumer groups can neither start nor commit. `some` also stands for an unknown number. */
export type StoppedGroups = 'none' | 'some' | 'all'

/** The nodes that are down, and the topics by their worst partition. */
export interface Outage {
  downNodes: readonly number[]
  lacksController: boolean
  stoppedGroups: StoppedGroups
  offline: Listed<string>
  endUnknown: Listed<string>
  readOnly: Listed<string>
  unknown: Listed<string>
  working: number
}

export interface TopicRow {
  /** In a folded row, the owner's name. */
  topic: string
  owner: TopicOwner | null
  /** The topics that a folded row sums up. Empty in any other. */
  folded: readonly string[]
  partitions: number
  /** The fewest and the most replicas that a partition has. */
  replicas: readonly [min: number, max: number]
  service: Service
  size: TopicSize | null
  /** Records a second, lately. Null until the view has seen the topic twice. */
  rate: number | null
  /** `key=value` of each setting that the topic overrides. */
  overrides: readonly string[] | null
}

/** Summed over the leaders. `appended` is the sum of the log ends. */
export interface TopicSize {
  bytes: number
  records: number
  appended: number
}

export interface TopicDetail {
  owner: TopicOwner | null
  partitions: number
  size: TopicSize | null
  /** Why the console neither grows, purges nor deletes it; null if it does. */
  noChanges: string | null
  /** Why it cannot be purged; null if nothing is known against it. */
  noPurge: string | null
}

export interface MissingTopic {
  /** The cluster does not tell this user whether the topic exists. */
  isDenied: boolean
  /** A topic with a similar name that the user may see. */
  nearest: string | null
}

/** What is left out gets the cluster's default. A value may have a unit, as in `7d`. */
export interface NewTopic {
  topic: string
  partitions?: number | undefined
  replicas?: number | undefined
  settings?: Array<{ key: string; value: string }> | undefined
}

/** What a new topic gets. Null: the cluster does not tell this user. */
export interface TopicDefaults {
  partitions: number | null
  replicas: number | null
  settings: ReadonlyArray<{
    key: string
    doc: string
    byDefault: string | null
    /** The cluster has not told its own default, which may be another. */
    isBuiltIn: boolean
  }>
}

/** What a purge or a deletion would cost. */
export interface TopicPlan {
  /** Pass it to the change, which then spares a newer topic of the same name. */
  topicId: string
  sentences: string[]
}

/** The records from `start` to before `newStart` go. */
export interface PurgeCut {
  partition: number
  start: number
  end: number
  newStart: number
}
