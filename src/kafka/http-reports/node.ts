/**
 * Types of a node's JSON reports under `/api`: its status, durability, share groups and events.
 * Kafka's protocol has no fields for these. `client/http` reads them.
 */
import type { DiskReading } from '#foundation/base'
import type { LogFields, LogLevel } from '#foundation/io'
import type { SeenCertificate } from '#kafka/security/risks'

/** A node's identity, runtime and log directories. */
export interface NodeReport {
  readonly clusterId: string
  readonly nodeId: number
  /** Where it tells clients that it listens. */
  readonly advertised: readonly { host: string; port: number }[]
  /** The version of Highwater. */
  readonly version: string
  readonly nodeVersion: string
  /** The node's wall clock, in milliseconds since 1970. */
  readonly nowMs: number
  /** The limit on open files; null if the operating system does not report it. */
  readonly openFilesMax: number | null
  readonly logDirs: readonly LogDirDurability[]
  /** The partitions whose compaction fails. */
  readonly uncleanable: readonly { topic: string; partition: number; problem: string }[]
  /** The replicas whose log cannot be created or opened. */
  readonly unopened: readonly { topic: string; partition: number; problem: string }[]
  /** The TLS certificates in use. */
  readonly certificates: readonly SeenCertificate[]
  /** What clients have waited for, and in which part of the last minute. */
  readonly saturation: readonly { resource: string; ratio: number }[]
  /** Of the last ten minutes, the newest first. */
  readonly refusedWrites: readonly RefusedWrite[]
}

/** Requests that one client needs for writing, and that the node has refused for one reason. */
export interface RefusedWrite {
  readonly clientId: string
  readonly host: string
  readonly principal: string
  /** `Produce`, or a request that a producer sends before it. */
  readonly api: string
  /** Null if the request names no topic, or could not be decoded. */
  readonly topic: string | null
  /** The name of the error code, such as `MESSAGE_TOO_LARGE`. */
  readonly error: string
  /** The explanation of the last refusal. */
  readonly message: string
  readonly count: number
  readonly lastAgoMs: number
}

export interface LogDirDurability {
  readonly path: string
  /** Why the directory failed, or null if it works. */
  readonly failure: string | null
  /** Whether its disk hangs or is slow. */
  readonly disk: DiskReading
  /** Flushes of data since the node started. */
  readonly flushes: {
    readonly count: number
    readonly sumMs: number
    readonly lastAtMs: number | null
  }
  /** Subdirectories that are named like partitions but are not replicas of this node. */
  readonly strays: readonly string[]
}

export interface DurabilityReport {
  readonly clusterId: string
  readonly nodeId: number
  readonly replicas: readonly ReplicaDurability[]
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
  /** All records below this offset are on this node's disk. */
  readonly durableEnd: number
  /** Bytes not flushed yet. */
  readonly dirtyBytes: number
  /** Time of the last flush, in milliseconds since 1970. Null if none since the log was opened. */
  readonly flushedAtMs: number | null
  /** Whether an acknowledgement waits for the disk: `flush.before.ack`, with `auto` resolved. */
  readonly flushBeforeAck: boolean
  /** The leader's view of the in-sync replicas; null on followers. */
  readonly leader: LeaderKnowledge | null
  /** Only for a compacted topic. */
  readonly compaction?: ReplicaCompaction
}

/** What the exposure needs of a {@link ReplicaDurability}, in a fraction of its bytes. */
export type BriefReplica = readonly [
  topic: string,
  partition: number,
  leaderEpoch: number,
  logStart: number,
  highWatermark: number,
  logEnd: number,
  durableEnd: number,
  flushBeforeAck: boolean,
  leader: LeaderKnowledge | null,
]

export interface ReplicaCompaction {
  readonly cleanBytes: number
  /** Bytes that were never compacted, including the active segment. */
  readonly dirtyBytes: number
  /** End of the last round, in milliseconds since 1970. Null if none since the log was opened. */
  readonly cleanedAtMs: number | null
  /** Why compaction fails, or null if it works. */
  readonly problem: string | null
}

export interface LeaderKnowledge {
  readonly isr: readonly number[]
  readonly minIsr: number
  readonly hasOpenTransaction: boolean
}

export interface ShareGroupReport {
  readonly clusterId: string
  readonly nodeId: number
  readonly partitions: readonly SharePartitionReport[]
}

/** What the leader of a partition remembers of one share group. The counts are in records. */
export interface SharePartitionReport {
  readonly topic: string
  readonly partition: number
  readonly leaderEpoch: number
  /** All records below this offset are done. */
  readonly startOffset: number
  /** Locked by a member now. */
  readonly inFlight: number
  /** The members that have those records. */
  readonly holders: readonly { readonly memberId: string; readonly records: number }[]
  /** Released or timed out, and waiting to be delivered again. */
  readonly waiting: number
  /** When the leader loaded the group's state, in milliseconds since 1970. */
  readonly sinceMs: number
  /** Deliveries since `sinceMs` that were not a record's first. */
  readonly redelivered: number
  /** Rejected, or out of deliveries, since `sinceMs`. */
  readonly dead: number
  /** Why the last dead letter could not be written; null if none is failing. */
  readonly deadLetterProblem: string | null
}

/** Something that people want to know after an incident. */
export interface NodeEvent {
  /** Counts from 1 with each start of the node. */
  readonly number: number
  /** Milliseconds since 1970. */
  readonly atMs: number
  readonly level: LogLevel
  /** `isr.shrink`, `log.truncated` … */
  readonly event: string
  readonly message: string
  readonly fields: LogFields
}
