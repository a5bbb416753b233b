/**
 * The state of one producer id, and the rules for its next batch
 * (org.apache.kafka.storage.internals.log.ProducerStateEntry, ProducerAppendInfo; KIP-98, KIP-360).
 * Does no I/O.
 */
import { INT32_MAX } from '#foundation/base'
import {
  isControl,
  isSequenceBehind,
  isTransactional,
  lastSequenceOf,
  offsetEndOf,
} from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { ActiveProducer, RefusedAppend } from '../results.ts'

/** Batches retained per producer: as many as a client may have requests in flight. */
const NUM_BATCHES_TO_RETAIN = 5
const NONE = -1

/** One retained batch. */
export interface BatchMetadata {
  readonly lastSequence: number
  readonly lastOffset: number
  /**
   * The last offset minus the base offset, which equals the last sequence minus the base sequence.
   */
  readonly offsetDelta: number
  readonly timestampMs: number
}

export interface ProducerEntry {
  readonly producerId: number
  epoch: number
  /** From the last transaction marker; -1 if there was none. */
  coordinatorEpoch: number
  lastTimestampMs: number
  /** The first offset of the open transaction; -1 if none is open. */
  currentTxnFirstOffset: number
  /** Oldest first, at most {@link NUM_BATCHES_TO_RETAIN}, all of {@link epoch}. */
  readonly batches: BatchMetadata[]
  /**
   * The monotonic time at which this replica last received a batch of the producer. Expiry uses
   * this time.
   */
  lastSeenMs: number
}

export function newProducerEntry(producerId: number, lastSeenMs: number): ProducerEntry {
  return {
    producerId,
    epoch: NONE,
    coordinatorEpoch: NONE,
    lastTimestampMs: NONE,
    currentTxnFirstOffset: NONE,
    batches: [],
    lastSeenMs,
  }
}

export function describeProducer(entry: ProducerEntry): ActiveProducer {
  return {
    producerId: entry.producerId,
    producerEpoch: entry.epoch,
    lastSequence: lastSequence(entry),
    lastTimestampMs: entry.lastTimestampMs,
    coordinatorEpoch: entry.coordinatorEpoch,
    currentTxnStartOffset: entry.currentTxnFirstOffset,
  }
}

function firstSequenceOf(batch: BatchMetadata): number {
  const first = batch.lastSequence - batch.offsetDelta
  return first < 0 ? first + INT32_MAX + 1 : first
}

export function lastSequence(entry: ProducerEntry): number {
  return entry.batches.at(-1)?.lastSequence ?? NONE
}

/** The last offset of the newest retained batch; -1 if there is none. */
export function lastOffset(entry: ProducerEntry): number {
  return entry.batches.at(-1)?.lastOffset ?? NONE
}

/**
 * Finds the retained batch with the same epoch and sequence numbers. If there is one, the new batch
 * is a retry.
 *
 * @param firstOffset where the first segment begins. An erasure may have shortened the batch there.
 */
export function findDuplicate(
  entry: ProducerEntry,
  header: BatchHeader,
  firstOffset: number,
): BatchMetadata | null {
  if (header.producerEpoch !== entry.epoch) return null
  const last = lastSequenceOf(header)
  for (const batch of entry.batches) {
    if (batch.lastSequence === last && firstSequenceOf(batch) === header.baseSequence) return batch
    if (batch.lastSequence !== last || batch.lastOffset - batch.offsetDelta > firstOffset) continue
    const offsetDelta = header.lastOffsetDelta
    if (batch.offsetDelta < offsetDelta && offsetDelta <= batch.lastOffset)
      return { ...batch, offsetDelta }
  }
  return null
}

export interface SequenceRules {
  /** False for appends by a group or transaction coordinator, which have no sequence numbers. */
  readonly checkSequence: boolean
  /**
   * True if the producer's latest batches may lie in an offset range that could not be replayed
   * (corrupt or deleted). Any later sequence number is then accepted.
   */
  readonly mayHaveBatchesInMissingRange: boolean
}

/**
 * Validates the batch's producer epoch, sequence and transactional flag. Returns the error, or null
 * if the batch may be appended. `entry` is null for an unknown producer.
 */
export function checkBatch(
  entry: ProducerEntry | null,
  header: BatchHeader,
  rules: SequenceRules,
): RefusedAppend | null {
  if (entry !== null && header.producerEpoch < entry.epoch) {
    return refuse(
      'invalidProducerEpoch',
      header,
      `found epoch ${header.producerEpoch}, the last one seen is ${entry.epoch}`,
    )
  }
  if (isControl(header)) return null
  if (rules.checkSequence) {
    if (entry !== null && reusesSequence(entry, header)) {
      const detail = `sequence ${header.baseSequence} was used before, and not for this batch in the open transaction. Abort the transaction, and get a new epoch`
      return refuse('reusedSequence', header, detail)
    }
    const problem = findSequenceError(entry, header, rules)
    if (problem !== null) return refuse('outOfOrderSequence', header, problem)
  }
  if (entry !== null && entry.currentTxnFirstOffset !== NONE && !isTransactional(header)) {
    return refuse(
      'invalidTxnState',
      header,
      'a transaction is open, and the batch is not part of it',
    )
  }
  return null
}

/**
 * Validates the coordinator epoch of a transaction marker. Returns the error, or null if the marker
 * may be appended.
 */
export function checkMarker(
  entry: ProducerEntry | null,
  header: BatchHeader,
  coordinatorEpoch: number,
): RefusedAppend | null {
  if (entry === null || coordinatorEpoch >= entry.coordinatorEpoch) return null
  return refuse(
    'transactionCoordinatorFenced',
    header,
    `found coordinator epoch ${coordinatorEpoch}, the last one seen is ${entry.coordinatorEpoch}`,
  )
}

/**
 * Without KIP-890's epoch for each transaction, a client may give the sequence numbers of a batch
 * that got no answer to a new batch in its next transaction. Nothing tells that batch from a late
 * retry of the old one, so it may be neither stored nor confirmed.
 */
function reusesSequence(entry: ProducerEntry, header: BatchHeader): boolean {
  if (!isTransactional(header) || header.producerEpoch !== entry.epoch) return false
  const { baseSequence } = header
  const last = lastSequence(entry)
  return last !== NONE && (baseSequence === last || isSequenceBehind(baseSequence, last))
}

function findSequenceError(
  entry: ProducerEntry | null,
  header: BatchHeader,
  { mayHaveBatchesInMissingRange }: SequenceRules,
): string | null {
  const { baseSequence, producerEpoch } = header
  // As in Kafka, an unknown producer may start at any number: its state may have expired, or the
  // topic may have been created again.
  if (entry === null) return null
  if (producerEpoch !== entry.epoch) {
    if (baseSequence === 0 || mayHaveBatchesInMissingRange) return null
    return `found sequence ${baseSequence} at the beginning of epoch ${producerEpoch}, need 0`
  }
  const last = lastSequence(entry)
  const expected = last === INT32_MAX ? 0 : last + 1
  if (mayHaveBatchesInMissingRange && isSequenceBehind(last, baseSequence)) return null
  return baseSequence === expected ? null : `found sequence ${baseSequence}, need ${expected}`
}

function refuse(
  reason: RefusedAppend['reason'],
  header: BatchHeader,
  detail: string,
): RefusedAppend {
  const { producerId, producerEpoch } = header
  return {
    kind: 'refused',
    reason,
    message: `Cannot append a batch of producer ${producerId} (epoch ${producerEpoch}): ${detail}`,
  }
}

/** Applies a data batch that was written at `baseOffset`. */
export function applyBatch(entry: ProducerEntry, header: BatchHeader, baseOffset: number): void {
  changeEpoch(entry, header.producerEpoch)
  if (entry.batches.length === NUM_BATCHES_TO_RETAIN) entry.batches.shift()
  entry.batches.push(metadataOf(header, baseOffset))
  entry.lastTimestampMs = header.maxTimestamp
  if (isTransactional(header) && entry.currentTxnFirstOffset === NONE)
    entry.currentTxnFirstOffset = baseOffset
}

/** Applies a transaction marker: the transaction, if one was open, is over. */
export function applyMarker(
  entry: ProducerEntry,
  header: BatchHeader,
  coordinatorEpoch: number,
): void {
  changeEpoch(entry, header.producerEpoch)
  entry.coordinatorEpoch = coordinatorEpoch
  entry.lastTimestampMs = header.maxTimestamp
  entry.currentTxnFirstOffset = NONE
}

/**
 * Adds a batch from before the loaded producer snapshot, to detect retries after a restart. The
 * snapshot itself holds only the last batch.
 */
export function addEarlierBatch(entry: ProducerEntry, header: BatchHeader): void {
  if (offsetEndOf(header) > lastOffset(entry)) return
  if (isControl(header) || header.producerEpoch !== entry.epoch) return
  const { batches } = entry
  const batch = metadataOf(header, header.baseOffset)
  const predecessorIndex = batches.findLastIndex(
    (retained) => retained.lastOffset <= batch.lastOffset,
  )
  if (batches[predecessorIndex]?.lastOffset === batch.lastOffset) return
  batches.splice(predecessorIndex + 1, 0, batch)
  if (batches.length > NUM_BATCHES_TO_RETAIN) batches.shift()
}

/** Merges `older`, the producer's state from before its eviction from memory, into `entry`. */
export function mergeOlderEntry(entry: ProducerEntry, older: ProducerEntry): void {
  const { batches } = entry
  // While the producer was evicted, a delayed marker with an old producer epoch may have been
  // accepted. So keep the higher epoch.
  if (batches.length === 0) entry.epoch = Math.max(entry.epoch, older.epoch)
  entry.coordinatorEpoch = Math.max(entry.coordinatorEpoch, older.coordinatorEpoch)
  if (entry.epoch !== older.epoch) return
  const oldestRetainedOffset = batches[0]?.lastOffset ?? Infinity
  batches.unshift(...older.batches.filter((batch) => batch.lastOffset < oldestRetainedOffset))
  batches.splice(0, batches.length - NUM_BATCHES_TO_RETAIN)
}

function metadataOf(header: BatchHeader, baseOffset: number): BatchMetadata {
  return {
    lastSequence: lastSequenceOf(header),
    lastOffset: baseOffset + header.lastOffsetDelta,
    offsetDelta: header.lastOffsetDelta,
    timestampMs: header.maxTimestamp,
  }
}

function changeEpoch(entry: ProducerEntry, epoch: number): void {
  if (entry.epoch === epoch) return
  entry.epoch = epoch
  entry.batches.length = 0
}
