/**
 * Decides whether a partition flushes before it acknowledges, and why. Brokers and tools both ask
 * {@link flushOf}. The table in docs/concepts/durability.md lists the same reasons. The batches and
 * markers of transactions flush in the other partitions too: see {@link flushesTransactions}.
 */
import { queueOfTopic } from '#foundation/base'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../coordinator-topics.ts'
import type { MetadataImage } from '../image/image.ts'
import { minIsrOf } from './replica-defaults.ts'

/** A cluster with fewer racks cannot lose one and go on, so they are no independent sites. */
const RACKS_MIN = 3

/** A use of a topic that needs flushes, whatever the brokers' default says. */
export interface FlushPurpose {
  readonly reason: 'jobQueue' | 'deadLetters' | 'transactionState'
  /** The job queue, or else the topic itself. */
  readonly cause: string
}

export interface FlushTopic {
  readonly name: string
  /** `flush.before.ack`, of the topic or inherited: `true`, `false` or `auto`. */
  readonly flushBeforeAck: string
  readonly flushMessages: number
  /** Null if it is set nowhere. */
  readonly minInsyncReplicas: number | null
  /** From {@link flushPurposeOf}. */
  readonly purpose: FlushPurpose | null
  /** A restore writes to the topic: its records, or its groups' progress. */
  readonly isInRestore?: boolean
}

export interface FlushPartition {
  /** During a reassignment, both the old and the new replicas. */
  readonly replicas: readonly number[]
  readonly addingReplicas?: readonly number[]
  readonly removingReplicas?: readonly number[]
}

export interface Flush {
  /** The acknowledgement of every batch waits for the disk. */
  readonly isFlushed: boolean
  readonly reason:
    | FlushPurpose['reason']
    | 'setting'
    | 'flushMessages'
    | 'oneReplica'
    | 'fewRacks'
    | 'oneRack'
    | 'severalRacks'
    | 'reassignment'
    | 'restore'
}

/** The rack of each registered broker, fenced ones too; null if it has no `broker.rack`. */
export type Racks = ReadonlyMap<number, string | null>

/** Of several reasons, this gives the first. */
export function flushOf(topic: FlushTopic, partition: FlushPartition, racks: Racks): Flush {
  // A reassignment and a restore copy records that may have long been on disk, so no setting turns
  // their flushes off.
  const { addingReplicas = [], removingReplicas = [] } = partition
  if (addingReplicas.length + removingReplicas.length > 0)
    return { isFlushed: true, reason: 'reassignment' }
  if (topic.isInRestore) return { isFlushed: true, reason: 'restore' }
  const { flushBeforeAck, flushMessages, purpose } = topic
  if (flushBeforeAck === 'true') return { isFlushed: true, reason: 'setting' }
  const placement = flushBeforeAck === 'auto' ? sharedFailureDomain(topic, partition, racks) : null
  if (placement !== null) return { isFlushed: true, reason: placement }
  if (flushMessages <= 1) return { isFlushed: true, reason: 'flushMessages' }
  if (purpose !== null) return { isFlushed: true, reason: purpose.reason }
  return { isFlushed: false, reason: flushBeforeAck === 'auto' ? 'severalRacks' : 'setting' }
}

/** Why one power cut may hit every copy of an acknowledged record. Null if the racks rule it out. */
function sharedFailureDomain(
  { name, minInsyncReplicas }: FlushTopic,
  { replicas }: FlushPartition,
  racks: Racks,
): 'oneReplica' | 'fewRacks' | 'oneRack' | null {
  if (replicas.length <= 1) return 'oneReplica'
  if (!hasEnoughRacks(racks)) return 'fewRacks'
  // If a group's progress flushed and its output did not, it would resume after what it has lost.
  if (name === OFFSETS_TOPIC || name === SHARE_STATE_TOPIC) return null
  const minIsr = minIsrOf(minInsyncReplicas, { replicas })
  const byRack = Map.groupBy(replicas, (id) => racks.get(id))
  return [...byRack.values()].some(({ length }) => length >= minIsr) ? 'oneRack' : null
}

/** Whether all brokers name a rack, three or more in all. Otherwise `auto` flushes everywhere. */
export function hasEnoughRacks(racks: Racks): boolean {
  const names = new Set(racks.values())
  return names.size >= RACKS_MIN && !names.has(null) && !names.has('')
}

export function racksIn({ cluster }: MetadataImage): Racks {
  return new Map(Array.from(cluster.brokers.values(), ({ id, rack }) => [id, rack]))
}

/** What {@link flushPurposeOf} needs to know of the cluster. */
export interface FlushFacts {
  exists(topic: string): boolean
  /** The `flush.before.ack` that is set on the topic itself, trimmed and in lower case. */
  ownSettingOf(topic: string): string | undefined
  /** The topic has `errors.deadletterqueue.group.enable=true`. */
  takesDeadLetters(topic: string): boolean
}

/**
 * Whether the records, markers, offsets and state of transactions flush, on every topic. It is one
 * answer for the whole cluster, because a power cut tears a transaction that flushes in part.
 */
function flushesTransactions(ownSettingOf: (topic: string) => string | undefined): boolean {
  return ownSettingOf(TRANSACTIONS_TOPIC) !== 'false' || ownSettingOf(OFFSETS_TOPIC) !== 'false'
}

/** {@link flushesTransactions} by a node's metadata. */
export function flushesTransactionsIn({ configs }: MetadataImage): boolean {
  return flushesTransactions((it) =>
    configs.ofTopic(it).get('flush.before.ack')?.trim().toLowerCase(),
  )
}

export function flushPurposeOf(topic: string, facts: FlushFacts): FlushPurpose | null {
  if (topic === TRANSACTIONS_TOPIC && flushesTransactions((it) => facts.ownSettingOf(it)))
    return { reason: 'transactionState', cause: topic }
  const own = facts.ownSettingOf(topic)
  // A retry, a delay and a dead letter each copy a job, and then give up the original.
  const queue = queueOfTopic(topic, (it) => facts.exists(it))
  if (queue !== null) return own === 'false' ? null : { reason: 'jobQueue', cause: queue }
  // A broker archives a rejected record as soon as its dead letter is acknowledged.
  if (own !== 'false' && facts.takesDeadLetters(topic))
    return { reason: 'deadLetters', cause: topic }
  return null
}
