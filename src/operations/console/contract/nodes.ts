/**
 * The types for the view of one node, and for the metrics of the last hour. A null figure means
 * "unknown".
 */
import type { PartitionService, Service } from './topics.ts'

export interface Point {
  atMs: number
  value: number | null
  /** A node's part is missing, so the true value may be higher. */
  isPartial?: true
}

/** Why a chart has gaps. If there is a time, the sentence ends with it. */
export type Gaps = ReadonlyArray<{ reason: string; atMs?: number }>

/** Per second. */
export interface Traffic {
  recordsIn: readonly Point[]
  bytesIn: readonly Point[]
  bytesOut: readonly Point[]
  gaps: Gaps
}

export interface PastLag {
  lag: readonly Point[]
  gaps: Gaps
}

export interface NodeReplica {
  topic: string
  partition: number
  role: 'leader' | 'in sync' | 'out of sync' | 'down'
  /** Of the partition, with all its replicas. */
  service: PartitionService
  sizeBytes: number | null
  /** Null: unknown, or the replica was never used and has no files. */
  logDir: string | null
  /** The log dir that the replica is moving to, if any. */
  movesTo: string | null
}

/** All figures count only the topics that the user may describe. */
export interface NodeReplicas {
  replicaCount: number
  leads: number
  outOfSync: number
  /** Of the partitions that have a replica here. */
  service: Service
  /** Null if the node could not be asked. A copy that a move is building counts too. */
  logDirs: ReadonlyArray<{ path: string; replicas: number; sizeBytes: number | null }> | null
  rows: readonly NodeReplica[]
  /** How many rows match the search. */
  total: number
  unknown: readonly string[]
}
