/** Facts for tests. */
import type { Setting } from '#client/admin'
import { EVERYTHING } from './exposure.ts'
import type { PartitionExposure } from './exposure.ts'
import type { PartitionFacts, TopicFacts } from './facts/topic-facts.ts'

const NO_LIMIT = '9223372036854775807'

export interface Sketch {
  readonly name?: string
  /** Brokers of partition 0, the leader first. */
  readonly on: readonly number[]
  /** Default: all. */
  readonly inSync?: readonly number[]
  readonly min?: number
  /** `flush.before.ack`; null: a cluster that does not have it. */
  readonly flush?: string | null
  readonly messages?: number
  readonly unclean?: boolean
  readonly cleanup?: string
}

export function setting(key: string, value: string, origin = 'topic'): Setting {
  return { key, value, origin }
}

export function partition(
  number: number,
  replicas: readonly number[],
  inSync: readonly number[] = replicas,
): PartitionFacts {
  return { partition: number, leader: inSync[0] ?? -1, replicas, inSync }
}

export function topicOf(sketch: Sketch): TopicFacts {
  const { name = 't', on, inSync = on, min, flush, messages, unclean = false, cleanup } = sketch
  const fromTopic = (key: string, value: string | undefined, byDefault: string): Setting =>
    setting(key, value ?? byDefault, value === undefined ? 'default' : 'topic')
  return {
    topic: name,
    isInternal: false,
    partitions: [partition(0, on, inSync)],
    minInsyncReplicas: fromTopic('min.insync.replicas', min?.toString(), '1'),
    uncleanElection: fromTopic(
      'unclean.leader.election.enable',
      unclean ? 'true' : undefined,
      'false',
    ),
    flushBeforeAck: flush === null ? null : fromTopic('flush.before.ack', flush, 'auto'),
    flushMessages: fromTopic('flush.messages', messages?.toString(), NO_LIMIT),
    flushMs: fromTopic('flush.ms', undefined, NO_LIMIT),
    cleanupPolicy: fromTopic('cleanup.policy', cleanup, 'delete'),
    retentionMs: fromTopic('retention.ms', undefined, '604800000'),
  }
}

/** Partition t-0 with 90 committed records: 10 are on no disk, and the worst disk lacks 60. */
export function exposureSketch(): PartitionExposure {
  const lostWith = new Map([[EVERYTHING, { records: 10, atWorst: 60 }]])
  const counts = { logStart: 10, highWatermark: 100, onNoDisk: 10, onFewerDisks: 40, disks: 2 }
  return { topic: 't', partition: 0, leader: 1, isr: [1, 2, 3], ...counts, lostWith }
}
