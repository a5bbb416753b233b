/** The types of a topic's effective configuration, as replication and the log use it. */
import type { BatchValidationConfig } from '#kafka/records'
import type { LogConfig } from '#storage/log'

/** The validation rules for produced batches that depend only on the topic's configuration. */
export type TopicValidationConfig = Omit<BatchValidationConfig, 'nowMs' | 'zstdAllowed'>

/** A topic's effective configuration, parsed into the form that replication and the log use. */
export interface EffectiveTopicConfig {
  /** `log.flushBeforeAck` is the setting `flush.before.ack`, with `auto` resolved to a boolean. */
  readonly log: LogConfig
  readonly validationConfig: TopicValidationConfig
  /** The setting, or else the default for this partition's replicas. */
  readonly minInsyncReplicas: number
  /**
   * True while the topic is being restored from a backup. It then accepts only batches from the
   * backup, and serves no client. See `kafka/metadata/restore-mark.ts`.
   */
  readonly isRestoring?: boolean
}
