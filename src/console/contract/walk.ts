/** The walk of a record: one real record, and what was measured on its way. */
import type { PartitionReplicas } from './views.ts'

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

export interface Walk {
  topic: string
  /** Until the first walk creates the topic, these are empty replicas on the nodes that will get it. */
  now: PartitionReplicas
  record: WalkedRecord | null
}
