/**
 * Whether a partition flushes before it acknowledges, and why. Brokers and tools both ask
 * {@link flushOf}. The table in docs/concepts/durability.md lists the same reasons. The batches and
 * markers of transactions flush in the other partitions too: see {@link flushesTransactions}.
 */
import { queueOfTopic } from '../../base/index.ts'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../coordinator-topics.ts'
import type { MetadataImage } from '../image/image.ts'

/** A use of a topic that needs flushes, whatever the brokers' default says. */
export interface FlushPurpose {
  readonly reason: 'jobQueue' | 'deadLetters' | 'shareGroups' | 'transactions' | 'transactionState'
  /** The job queue, the flushing topic that an internal topic follows, or else the topic itself. */
  readonly cause: string
}

export interface FlushTopic {
  /** `flush.before.ack`, of the topic or inherited: `true`, `false` or `auto`. */
  readonly flushBeforeAck: string
  readonly flushMessages: number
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
    | 'oneRack'
    | 'severalRacks'
    | 'reassignment'
    | 'restore'
}

/** Null for a broker without `broker.rack`. */
type RackOf = (brokerId: number) => string | null

/** Of several reasons, this gives the first. */
export function flushOf(topic: FlushTopic, partition: FlushPartition, rackOf: RackOf): Flush {
  const lasting = lastingFlushOf(topic, partition, rackOf)
  if (lasting.isFlushed) return lasting
  // These copy records that may have long been on disk, so no setting turns their flushes off.
  const { addingReplicas = [], removingReplicas = [] } = partition
  if (addingReplicas.length + removingReplicas.length > 0)
    return { isFlushed: true, reason: 'reassignment' }
  return topic.isInRestore ? { isFlushed: true, reason: 'restore' } : lasting
}

function lastingFlushOf(topic: FlushTopic, partition: FlushPartition, rackOf: RackOf): Flush {
  const { flushBeforeAck, flushMessages, purpose } = topic
  if (flushBeforeAck === 'true') return { isFlushed: true, reason: 'setting' }
  const placement = flushBeforeAck === 'auto' ? sharedFailureDomain(partition, rackOf) : null
  if (placement !== null) return { isFlushed: true, reason: placement }
  if (flushMessages <= 1) return { isFlushed: true, reason: 'flushMessages' }
  if (purpose !== null) return { isFlushed: true, reason: purpose.reason }
  return { isFlushed: false, reason: flushBeforeAck === 'auto' ? 'severalRacks' : 'setting' }
}

/**
 * Whether one power cut can hit every copy. A reassignment may be cancelled or complete at any
 * time, so the old and the new replicas each count by themselves.
 */
function sharedFailureDomain(
  { replicas, addingReplicas = [], removingReplicas = [] }: FlushPartition,
  rackOf: RackOf,
): 'oneReplica' | 'oneRack' | null {
  for (const others of [addingReplicas, removingReplicas]) {
    const racks = replicas.filter((id) => !others.includes(id)).map(rackOf)
    if (racks.length <= 1) return 'oneReplica'
    if (racks.every((rack) => rack !== null && rack === racks[0])) return 'oneRack'
  }
  return null
}

/** What {@link flushPurposeOf} needs to know of the cluster. */
export interface FlushFacts {
  exists(topic: string): boolean
  /** The `flush.before.ack` that is set on the topic itself, trimmed and in lower case. */
  ownSettingOf(topic: string): string | undefined
  /** The topic has `errors.deadletterqueue.group.enable=true`. */
  takesDeadLetters(topic: string): boolean
  /** Any topic whose own setting is `true`. */
  findAskingTopic(): string | undefined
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
  return own === undefined ? purposeOfProgressTopic(topic, facts) : null
}

/**
 * After a power cut, a share group would get accepted records again if they survived, but its state
 * did not, or the note in `__consumer_offsets` that it has state.
 *
 * Flushed offsets have a price: a program whose output does not flush resumes after what it has
 * lost. So plain commits flush only if somebody has set `flush.before.ack=true` on a topic.
 */
function purposeOfProgressTopic(topic: string, facts: FlushFacts): FlushPurpose | null {
  if (topic !== OFFSETS_TOPIC && topic !== SHARE_STATE_TOPIC) return null
  const servesTransactions = topic === OFFSETS_TOPIC && facts.exists(TRANSACTIONS_TOPIC)
  if (!servesTransactions && !facts.exists(SHARE_STATE_TOPIC)) return null
  const cause = facts.findAskingTopic()
  if (cause === undefined) return null
  return { reason: servesTransactions ? 'transactions' : 'shareGroups', cause }
}
