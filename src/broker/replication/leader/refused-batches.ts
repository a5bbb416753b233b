/**
 * Keeps an idempotent producer's batches in order after one of them has failed. The producer has
 * several batches in flight. When the broker refuses one, the following batches must get a
 * retriable error. The log's own sequence check would respond wrongly in two ways:
 *
 * - It accepts any sequence number from an unknown producer. If sequence 4 is appended after
 *   sequence 0 was refused, records 0 to 3 can never be appended, and librdkafka reports them as
 *   delivered.
 * - It returns OUT_OF_ORDER_SEQUENCE_NUMBER to a known producer. librdkafka then bumps its producer
 *   epoch and resends the batches that have timed out on other partitions, whose logs can no longer
 *   recognize them as duplicates.
 *
 * So the broker keeps a record of the batches that it has recently refused.
 */
import type { Clock } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { isSequenceBehind } from '#kafka/records'
import type { BatchHeader, CheckedBatch } from '#kafka/records'
import { LogError } from '#storage/log'
import type { Partition } from '../partition.ts'
import type { Acks, AppendOutcome } from './append.ts'

/** A refused batch may never be resent. After this time it no longer blocks later batches. */
const REFUSAL_TTL_MS = 10_000
/** Refused batches kept per producer and partition: the most that a client may have in flight. */
const BATCHES_MAX = 5
/** Bounds the number of (producer, partition) keys, because clients can send arbitrary values. */
const KEYS_MAX = 10_000
/** Kafka's maximum length of a topic name. */
const TOPIC_LENGTH_MAX = 249

type BatchIdentity = Pick<BatchHeader, 'producerId' | 'producerEpoch' | 'baseSequence'>

interface RefusedBatch {
  readonly producerEpoch: number
  readonly baseSequence: number
  readonly expiresMs: number
}

/**
 * One instance per broker, not per partition, because the broker also refuses batches for topics
 * that are not in its metadata yet.
 */
export class ProducerOrderGuard {
  readonly #clock: Pick<Clock, 'monotonicMs'>
  /** Both the keys and the batches are ordered by their last refusal, oldest first. */
  readonly #refused = new Map<string, RefusedBatch[]>()

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock
  }

  /**
   * Records that the batch got an error response. `topic` is the topic's name or id, whichever the
   * request uses.
   */
  recordRefusal(topic: string, index: number, batch: BatchIdentity, errorCode: number): void {
    // Do not track an out-of-order batch. It is not the batch that the log expects next, so later
    // batches need not wait for it, and the error already tells its producer of the gap.
    if (errorCode === errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER) return
    // The same holds for a batch with reused sequence numbers.
    if (errorCode === errorCodes.UNKNOWN_PRODUCER_ID) return
    const { producerId, producerEpoch, baseSequence } = batch
    if (producerId < 0 || topic.length > TOPIC_LENGTH_MAX) return
    const key = keyOf(topic, index, batch)
    const otherRefusals =
      this.#refused.get(key)?.filter((refused) => refused.baseSequence !== baseSequence) ?? []
    const expiresMs = this.#clock.monotonicMs() + REFUSAL_TTL_MS
    this.#refused.delete(key)
    this.#refused.set(
      key,
      [...otherRefusals, { producerEpoch, baseSequence, expiresMs }].slice(-BATCHES_MAX),
    )
    this.#evictOldest()
  }

  /**
   * Like {@link Partition.append}, but returns a retriable error for a batch that would be appended
   * ahead of an earlier, refused batch.
   */
  appendInOrder(partition: Partition, batch: CheckedBatch, acks: Acks): AppendOutcome {
    const { header } = batch
    if (this.#refused.size === 0 || header.producerId < 0) return partition.append(batch, acks)
    this.#evictOldest()
    const { topic, topicId, index } = partition
    const keys = [keyOf(topic, index, header), keyOf(topicId, index, header)]
    const isAfterRefusedBatch = keys.some((key) => this.#hasEarlierRefusal(key, header))
    // If the log knows the producer's next sequence number, let the log decide: another leader may
    // have appended the refused batch in the meantime.
    if (isAfterRefusedBatch && !logKnowsNextSequence(partition, header))
      return retriableRefusal(partition, header)
    const outcome = partition.append(batch, acks)
    if (outcome.ok) for (const key of keys) this.#removeUpTo(key, header)
    const isGap = !outcome.ok && outcome.errorCode === errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER
    return isGap && isAfterRefusedBatch ? retriableRefusal(partition, header) : outcome
  }

  /**
   * Drops the refusals up to `batch`. The log contains that batch, and therefore all earlier ones.
   * Later refused batches must still be resent.
   */
  #removeUpTo(key: string, batch: BatchIdentity): void {
    const later = this.#refused
      .get(key)
      ?.filter(({ baseSequence }) => isSequenceBehind(batch.baseSequence, baseSequence))
    if (later === undefined || later.length === 0) this.#refused.delete(key)
    else this.#refused.set(key, later)
  }

  #hasEarlierRefusal(key: string, batch: BatchIdentity): boolean {
    const nowMs = this.#clock.monotonicMs()
    return (this.#refused.get(key) ?? []).some(
      ({ producerEpoch, baseSequence, expiresMs }) =>
        nowMs < expiresMs &&
        producerEpoch === batch.producerEpoch &&
        isSequenceBehind(baseSequence, batch.baseSequence),
    )
  }

  #evictOldest(): void {
    const nowMs = this.#clock.monotonicMs()
    for (const [key, batches] of this.#refused) {
      if (this.#refused.size <= KEYS_MAX && batches.some(({ expiresMs }) => nowMs < expiresMs))
        return
      this.#refused.delete(key)
    }
  }
}

function keyOf(topic: string, index: number, { producerId }: BatchIdentity): string {
  return `${producerId} ${index} ${topic}`
}

/**
 * Uses NOT_ENOUGH_REPLICAS, because all clients retry that error, and none concludes from it that
 * its sequence numbers are wrong.
 */
function retriableRefusal({ replica }: Partition, { producerId }: BatchIdentity): AppendOutcome {
  const message = `Cannot append to ${replica.name} yet: producer ${producerId} must first resend an earlier batch that was refused`
  return { ok: false, errorCode: errorCodes.NOT_ENOUGH_REPLICAS, message }
}

function logKnowsNextSequence({ log }: Partition, { producerId }: BatchIdentity): boolean {
  try {
    return log.knowsNextSequence(producerId)
  } catch (error) {
    if (error instanceof LogError) return false
    throw error
  }
}
