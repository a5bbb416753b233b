import type { LogConfig } from '../log/index.ts'
import type { ProduceRules } from '../records/index.ts'

/** The checks on produced batches that depend only on the topic's configuration. */
export type TopicProduceRules = Omit<ProduceRules, 'nowMs' | 'zstdAllowed'>

/** A topic's configuration in the form that replication and the log use. */
export interface TopicPolicy {
  /** Its `flushBeforeAck` is `flush.before.ack` with `auto` resolved. */
  readonly log: LogConfig
  readonly produceRules: TopicProduceRules
  readonly minInsyncReplicas: number
  /** The topic takes only archived batches, and serves no client: `metadata/restore-mark.ts`. */
  readonly isRestoring?: boolean
}
