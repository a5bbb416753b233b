/** The JSON that a node serves at `/api/node` and `/api/durability`. The server uses these types too. */

/** Which node answers, how it runs, and how its log dirs are. */
export interface NodeReport {
  readonly clusterId: string
  readonly nodeId: number
  /** Of this package. */
  readonly version: string
  readonly nodeVersion: string
  /** Time of day here: milliseconds since 1970. */
  readonly nowMs: number
  /** Null: the system does not say. */
  readonly openFilesMax: number | null
  readonly logDirs: readonly LogDirDurability[]
}

export interface LogDirDurability {
  readonly path: string
  /** Why it failed; null: it works. */
  readonly failure: string | null
  /** Flushes of data since the node started. */
  readonly flushes: {
    readonly count: number
    readonly sumMs: number
    readonly lastAtMs: number | null
  }
  /** Names of directories in it that look like partitions and are no replicas of this node. */
  readonly strays: readonly string[]
}

/** A replica on this node. Offsets are exclusive ends. */
export interface ReplicaDurability {
  readonly topic: string
  readonly partition: number
  readonly logDir: string
  readonly leaderEpoch: number
  readonly logStart: number
  readonly highWatermark: number
  readonly logEnd: number
  /** All below is on this node's disk. */
  readonly durableEnd: number
  /** Bytes that no flush has covered. */
  readonly dirtyBytes: number
  /** Milliseconds since 1970; null: not since the node opened the log. */
  readonly flushedAtMs: number | null
  /** Whether an acknowledgement waits for the disk: `flush.before.ack`, with `auto` resolved. */
  readonly flushBeforeAck: boolean
  /** What the leader knows; null on followers. */
  readonly leader: LeaderKnowledge | null
}

export interface LeaderKnowledge {
  readonly isr: readonly number[]
  readonly minIsr: number
}
