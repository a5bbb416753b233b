/** The list of topics, and what creates, grows, purges and deletes one. */

export interface TopicOwner {
  kind: 'log' | 'queue'
  name: string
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
  offline: number
  underReplicated: number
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
