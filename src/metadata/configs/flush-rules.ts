/**
 * Whether a partition flushes before it acknowledges, and why. Brokers and tools both ask
 * {@link flushOf}. The table in docs/concepts/durability.md lists the same reasons.
 */
import { queueOfTopic } from '../../base/index.ts'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC, TRANSACTIONS_TOPIC } from '../coordinator-topics.ts'

/** A use of a topic that needs flushes, whatever the brokers' default says. */
export interface FlushPurpose {
  readonly reason:
    | 'jobQueue'
    | 'deadLetters'
    | 'shareGroups'
    | 'transactions'
    | 'transactionalOffsets'
  /** The job queue, the dead-letter topic itself, or the flushing topic that an internal topic follows. */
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
  /** The batches whose acknowledgement waits for the disk. Markers count as transactional. */
  readonly batches: 'all' | 'transactional' | 'none'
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

/** True if all batches flush, and not only until an operation ends. */
export function flushesForGood({ batches, reason }: Flush): boolean {
  return batches === 'all' && reason !== 'reassignment' && reason !== 'restore'
}

/** Null for a broker without `broker.rack`. */
type RackOf = (brokerId: number) => string | null

/** Of several reasons, this gives the first. */
export function flushOf(topic: FlushTopic, partition: FlushPartition, rackOf: RackOf): Flush {
  const lasting = lastingFlushOf(topic, partition, rackOf)
  if (lasting.batches === 'all') return lasting
  // These copy records that may have long been on disk, so no setting turns their flushes off.
  const { addingReplicas = [], removingReplicas = [] } = partition
  if (addingReplicas.length + removingReplicas.length > 0)
    return { batches: 'all', reason: 'reassignment' }
  return topic.isInRestore ? { batches: 'all', reason: 'restore' } : lasting
}

function lastingFlushOf(topic: FlushTopic, partition: FlushPartition, rackOf: RackOf): Flush {
  const { flushBeforeAck, flushMessages, purpose } = topic
  if (flushBeforeAck === 'true') return { batches: 'all', reason: 'setting' }
  const placement = flushBeforeAck === 'auto' ? sharedFailureDomain(partition, rackOf) : null
  if (placement !== null) return { batches: 'all', reason: placement }
  if (flushMessages <= 1) return { batches: 'all', reason: 'flushMessages' }
  if (purpose !== null) {
    const { reason } = purpose
    return { batches: reason === 'transactionalOffsets' ? 'transactional' : 'all', reason }
  }
  return { batches: 'none', reason: flushBeforeAck === 'auto' ? 'severalRacks' : 'setting' }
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
  /** Any topic but the coordinators' that has a partition which flushes, for any lasting reason. */
  findFlushingTopic(): string | undefined
}

export function flushPurposeOf(topic: string, facts: FlushFacts): FlushPurpose | null {
  const own = facts.ownSettingOf(topic)
  // A retry, a delay and a dead letter each copy a job, and then give up the original.
  const queue = queueOfTopic(topic, (it) => facts.exists(it))
  if (queue !== null) return own === 'false' ? null : { reason: 'jobQueue', cause: queue }
  // A broker archives a rejected record as soon as its dead letter is acknowledged.
  if (own !== 'false' && facts.takesDeadLetters(topic))
    return { reason: 'deadLetters', cause: topic }
  return own === undefined ? purposeOfCoordinatorTopic(topic, facts) : null
}

/**
 * A power cut would tear a transaction if its data survived, but its outcome or its offsets did
 * not. And a share group would get accepted records again if they survived, but its state did not,
 * or the note in `__consumer_offsets` that it has state.
 *
 * Flushed offsets have a price: a program whose output does not flush resumes after what it has
 * lost. So plain commits flush only if somebody has set `flush.before.ack=true` on a topic.
 */
function purposeOfCoordinatorTopic(topic: string, facts: FlushFacts): FlushPurpose | null {
  const serves = (state: string) =>
    (topic === state || topic === OFFSETS_TOPIC) && facts.exists(state)
  const servesTransactions = serves(TRANSACTIONS_TOPIC)
  if (!servesTransactions && !serves(SHARE_STATE_TOPIC)) return null
  const asking = facts.findAskingTopic()
  if (asking !== undefined)
    return { reason: servesTransactions ? 'transactions' : 'shareGroups', cause: asking }
  const cause = servesTransactions ? facts.findFlushingTopic() : undefined
  if (cause === undefined) return null
  return { reason: topic === OFFSETS_TOPIC ? 'transactionalOffsets' : 'transactions', cause }
}
