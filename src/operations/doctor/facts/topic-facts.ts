/**
 * Types for a topic's replicas and durability settings, and functions that derive its effective
 * minimum of in-sync replicas, its flush behaviour and its spread over racks. Pure.
 */
import { flushOf, OFFSETS_TOPIC, SHARE_STATE_TOPIC } from '#kafka/metadata'
import type { Flush, FlushPartition, FlushPurpose, Racks } from '#kafka/metadata'
import type { Setting } from '#client/admin'
import type { Acks, Guard } from '../survival.ts'

/** Where share groups keep what they have done. */
export const QUEUE_TOPICS: readonly string[] = [SHARE_STATE_TOPIC, OFFSETS_TOPIC]

export interface PartitionFacts extends FlushPartition {
  readonly partition: number
  /** -1: nobody leads. */
  readonly leader: number
  readonly inSync: readonly number[]
}

export interface TopicFacts {
  /** The caller may not read the topic's settings, so those below are only defaults. */
  readonly areSettingsHidden?: true
  readonly topic: string
  readonly isInternal: boolean
  readonly partitions: readonly PartitionFacts[]
  readonly minInsyncReplicas: Setting
  readonly uncleanElection: Setting
  /** Null: the cluster has no such key, so it is not Highwater's. */
  readonly flushBeforeAck: Setting | null
  /** What makes Highwater's brokers flush the topic, apart from its settings and replicas. */
  readonly flushPurpose?: FlushPurpose
  /** Brokers may write the dead letters of share groups to it. */
  readonly takesDeadLetters?: true
  readonly flushMessages: Setting
  readonly flushMs: Setting
  readonly cleanupPolicy: Setting
  readonly retentionMs: Setting
}

export type { Racks }

/** `min.insync.replicas`, capped at the partition's number of replicas. */
export function effectiveMinIsr(
  { minInsyncReplicas }: TopicFacts,
  { replicas }: PartitionFacts,
): number {
  return Math.max(1, Math.min(Number(minInsyncReplicas.value), replicas.length))
}

/** Whether the topic has time-based retention. */
export function agesOut({ cleanupPolicy, retentionMs }: TopicFacts): boolean {
  return cleanupPolicy.value.includes('delete') && Number(retentionMs.value) >= 0
}

/** The guarantees of one partition. */
export function guardOf(
  topic: TopicFacts,
  partition: PartitionFacts,
  acks: Acks,
  racks: Racks,
): Guard {
  const replicas = partition.replicas.length
  // Only the replicas that are in sync now are sure to have every record and to be electable.
  const copies = Math.min(effectiveMinIsr(topic, partition), partition.inSync.length || 1)
  const isUncleanAllowed = topic.uncleanElection.value === 'true'
  const flushedBy = isFlushedBeforeAck(topic, partition, racks) ? 'all' : 'nobody'
  return { acks, replicas, copies, isUncleanAllowed, flushedBy }
}

/** What the brokers decide. Apache Kafka's obey only `flush.messages`, also as followers (UnifiedLog.append). */
export function flushOfPartition(
  topic: TopicFacts,
  partition: PartitionFacts,
  racks: Racks,
): Flush {
  const facts = {
    name: topic.topic,
    minInsyncReplicas: effectiveMinIsr(topic, partition),
    flushBeforeAck: topic.flushBeforeAck?.value.trim().toLowerCase() ?? 'false',
    flushMessages: Number(topic.flushMessages.value),
    purpose: topic.flushPurpose ?? null,
  }
  return flushOf(facts, partition, racks)
}

export function isFlushedBeforeAck(
  topic: TopicFacts,
  partition: PartitionFacts,
  racks: Racks,
): boolean {
  return flushOfPartition(topic, partition, racks).isFlushed
}

/** The rack that holds all replicas; null if they span racks, or if a rack is unknown. */
export function commonRack({ replicas }: PartitionFacts, racks: Racks): string | null {
  const [first = null] = replicas.map((id) => racks.get(id) ?? null)
  return replicas.every((id) => (racks.get(id) ?? null) === first) ? first : null
}

/**
 * The most replicas that fail together when one rack fails.
 *
 * @returns `known` assumes that brokers without a rack fail alone; `possible` assumes that they all share the fullest rack
 */
export function replicasInOneRack(
  { replicas }: PartitionFacts,
  racks: Racks,
): { readonly known: number; readonly possible: number } {
  const counts = new Map<string, number>()
  let unnamed = 0
  for (const id of replicas) {
    const rack = racks.get(id) ?? null
    if (rack === null) unnamed += 1
    else counts.set(rack, (counts.get(rack) ?? 0) + 1)
  }
  const most = Math.max(0, ...counts.values())
  return { known: Math.max(most, 1), possible: most + unnamed }
}

/** Kafka's Long.MAX_VALUE. */
const NO_LIMIT = '9223372036854775807'

/** `min.insync.replicas=2 (topic)` */
export function settingText({ key, value, origin }: Setting): string {
  return `${key}=${value === NO_LIMIT ? 'no limit' : value} (${origin})`
}
