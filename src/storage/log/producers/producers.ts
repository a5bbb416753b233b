/**
 * The producer state of one log: each producer's epoch and sequence numbers, and the open
 * transactions (org.apache.kafka.storage.internals.log.ProducerStateManager). The state derives
 * from the batches alone: leaders, followers and recovery all pass each batch to
 * {@link ProducerStateManager.apply}, or to {@link ProducerStateManager.replay} if it may be old.
 *
 * Two things differ from Kafka. Old batch timestamps do not expire a producer, but only make it
 * evictable ("stale"). Eviction keeps ranges of producer ids, so that a log scan can reload their
 * state (stale-producers.ts). And the state records the "missing ranges": offsets whose batches
 * could not be replayed.
 */
import { INT32_MAX } from '#foundation/base'
import {
  ABORT,
  COMMIT,
  coordinatorEpochOf,
  isControl,
  isTransactional,
  readControlRecord,
  readRecords,
  RecordsError,
} from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { RefusedAppend } from '../results.ts'
import type { AbortedTxn } from '../segments/txn-index.ts'
import { EvictedProducers } from './evicted-producers.ts'
import type { EvictedRange } from './evicted-producers.ts'
import {
  checkBatch,
  checkMarker,
  mergeOlderEntry,
  applyBatch,
  applyMarker,
  findDuplicate,
  lastOffset,
  newProducerEntry,
  addEarlierBatch,
} from './producer-entry.ts'
import type { BatchMetadata, ProducerEntry } from './producer-entry.ts'
import type { StoredProducer, StoredEvictedRange } from './producer-snapshot.ts'
import { StaleProducers, earliestWriteMs } from './stale-producers.ts'
import type { ProducerExpiryContext } from './stale-producers.ts'

export interface OffsetRange {
  readonly offset: number
  /** Exclusive. */
  readonly offsetEnd: number
}

interface TxnMarker {
  readonly aborted: boolean
  readonly coordinatorEpoch: number
}

const NO_ENTRIES: Map<number, ProducerEntry> = new Map()
const NO_TXNS: Map<number, number> = new Map()
const NO_RANGES: readonly OffsetRange[] = []

/**
 * A snapshot stores each missing range as the "last batch" of this unused producer id, so that the
 * next startup knows that the state is incomplete. Kafka treats the entry as an expired producer.
 */
const MISSING_RANGE_ID = -1

/**
 * The last-seen times in a snapshot depend on the wall clock, which may be wrong. So after a
 * snapshot is loaded, no producer expires for a tenth of `producer.id.expiration.ms`, or for this
 * long if that is less. Clients then have time to send their batches again.
 */
const GRACE_MS_MAX = 10 * 60_000

/**
 * True for the snapshot entries that are needed to replay the transactions after the snapshot:
 * producers with an open transaction, and missing ranges.
 */
export function affectsTransactions({ producerId, currentTxnFirstOffset }: ProducerEntry): boolean {
  return currentTxnFirstOffset !== -1 || producerId === MISSING_RANGE_ID
}

export class ProducerStateManager {
  // The maps are allocated on demand: most logs have no idempotent producers or transactions.
  #entries: Map<number, ProducerEntry> = NO_ENTRIES
  /**
   * First offset -> producer id; in ascending order, because transactions open at the log's end.
   */
  #openTxns: Map<number, number> = NO_TXNS
  /**
   * Completed transactions whose marker is not yet below the high watermark: first offset -> offset
   * of the marker; in the order of the markers.
   */
  #unreplicatedTxns: Map<number, number> = NO_TXNS
  #firstUnstable: number | null = null
  /** Ranges whose batches the state lacks, because they are unreadable or were deleted. */
  #missingRanges = NO_RANGES
  #staleProducers: StaleProducers | null = null
  #evicted: EvictedProducers | null = null
  /** The offset of the snapshot that was loaded; 0 if none was. */
  #snapshotOffset = 0
  /**
   * A lower bound for the wall-clock time at which the next batch was written: the largest
   * timestamp replayed so far, ignoring those far in the future.
   */
  #writeTimeLowerBoundMs = -1
  /**
   * Implements the grace period after loading a snapshot: {@link expire} does nothing while its
   * cutoff, `lastSeenMsMin`, is below this value (the period's end minus the expiration time).
   */
  #expiryCutoffMsMin: number | null = null

  get isEmpty(): boolean {
    return this.#entries.size === 0
  }

  /** See {@link markMissing}. */
  get missingRanges(): readonly OffsetRange[] {
    return this.#missingRanges
  }

  /** Null unless there are evicted producers that may not have expired yet. */
  get evicted(): EvictedProducers | null {
    return this.#evicted
  }

  find(producerId: number): ProducerEntry | undefined {
    return this.#entries.get(producerId)
  }

  entries(): Iterable<ProducerEntry> {
    return this.#entries.values()
  }

  /**
   * The first offset of the oldest transaction that is open, or whose marker is not yet below the
   * high watermark; null if there is none.
   */
  get firstUnstableOffset(): number | null {
    return this.#firstUnstable
  }

  /**
   * If the batch is a retry of one of its producer's last batches, returns the original. A
   * transactional batch is a retry only while the original's transaction is known to be open.
   */
  findDuplicate(header: BatchHeader, firstOffset: number): BatchMetadata | null {
    const entry = this.#entries.get(header.producerId)
    if (entry === undefined) return null
    const original = findDuplicate(entry, header, firstOffset)
    if (original === null || !isTransactional(header)) return original
    const { currentTxnFirstOffset } = entry
    if (currentTxnFirstOffset === -1 || original.lastOffset < currentTxnFirstOffset) return null
    const mayLackMarker = this.#missingRanges.some(
      ({ offsetEnd }) => offsetEnd > original.lastOffset + 1,
    )
    return mayLackMarker ? null : original
  }

  /**
   * Validates a batch before a leader appends it. Returns the error, or null if the batch is valid.
   */
  check(
    header: BatchHeader,
    buffer: Buffer,
    origin: 'client' | 'coordinator',
  ): RefusedAppend | null {
    const entry = this.#entries.get(header.producerId) ?? null
    const rules = {
      checkSequence: origin === 'client',
      mayHaveBatchesInMissingRange: entry !== null && this.#mayHaveBatchesInMissingRange(entry),
    }
    const rejection = checkBatch(entry, header, rules)
    if (rejection !== null || !isControl(header)) return rejection
    const marker = readMarker(header, buffer)
    return marker === null ? null : checkMarker(entry, header, marker.coordinatorEpoch)
  }

  /**
   * Applies a batch that was written at `baseOffset`. `buffer` holds it at `header.position` if it
   * is a control batch.
   *
   * @returns the transaction that the batch aborts, for the transaction index
   */
  apply(header: BatchHeader, baseOffset: number, buffer: Buffer, nowMs: number): AbortedTxn | null {
    if (header.producerId < 0) return null
    const isControlBatch = isControl(header)
    const marker = isControlBatch ? readMarker(header, buffer) : null
    // Ignore a control batch that compaction has emptied: compaction has also removed its
    // transaction's records.
    if (isControlBatch && marker === null) return null

    const entry = this.#getOrCreateEntry(header.producerId, nowMs)
    const txnFirstOffset = entry.currentTxnFirstOffset
    if (marker === null) {
      applyBatch(entry, header, baseOffset)
      if (txnFirstOffset === -1 && entry.currentTxnFirstOffset !== -1) {
        if (this.#openTxns === NO_TXNS) this.#openTxns = new Map()
        this.#openTxns.set(entry.currentTxnFirstOffset, header.producerId)
        this.#firstUnstable ??= entry.currentTxnFirstOffset
      }
      return null
    }
    applyMarker(entry, header, marker.coordinatorEpoch)
    if (txnFirstOffset === -1) return null
    const lastOffset = baseOffset + header.lastOffsetDelta
    this.#completeTxn(txnFirstOffset, lastOffset)
    if (!marker.aborted) return null
    const lastStableOffset = this.#firstOpenTxnOffset ?? lastOffset + 1
    return {
      producerId: header.producerId,
      firstOffset: txnFirstOffset,
      lastOffset,
      lastStableOffset,
    }
  }

  /**
   * Like {@link apply}, for a batch that may have been written long ago: one that a replica copies
   * to catch up, or reads from its own disk. See stale-producers.ts.
   */
  replay(header: BatchHeader, buffer: Buffer, expiry: ProducerExpiryContext): AbortedTxn | null {
    const { producerId, baseOffset, maxTimestamp } = header
    const aborted = this.apply(header, baseOffset, buffer, expiry.monotonicMs)
    this.#writeTimeLowerBoundMs = Math.max(
      this.#writeTimeLowerBoundMs,
      earliestWriteMs(maxTimestamp, expiry),
    )
    const offset = baseOffset + header.lastOffsetDelta
    if (this.#entries.has(producerId))
      this.#markIfStale(producerId, offset, this.#writeTimeLowerBoundMs, expiry)
    return aborted
  }

  /**
   * Marks the producer as stale, unless it is known to have written within
   * `producer.id.expiration.ms`.
   */
  #markIfStale(
    producerId: number,
    offset: number,
    writtenMs: number,
    expiry: ProducerExpiryContext,
  ): void {
    if (expiry.wallMs - writtenMs <= expiry.expirationMs) return
    this.#staleProducers ??= new StaleProducers()
    this.#staleProducers.add(producerId, offset)
    this.evictExcess(expiry.staleProducersMax)
  }

  /**
   * Evicts stale producers, and merges the ranges of evicted producers, until both are within this
   * log's share of the node-wide limit.
   */
  evictExcess(staleProducersMax: number): void {
    this.#staleProducers?.evictOldest(staleProducersMax, (producerId, offset) =>
      this.#evict(producerId, offset),
    )
    this.#evicted?.mergeDownTo(staleProducersMax)
  }

  /**
   * @param lastWrittenOffset the last offset of the producer's last batch or marker; -1 if unknown
   */
  #evict(producerId: number, lastWrittenOffset: number): void {
    const entry = this.#entries.get(producerId)
    // Never evict a producer with an open transaction. It can be marked as stale again when its
    // transaction marker is replayed.
    if (entry?.currentTxnFirstOffset !== -1) return
    this.#entries.delete(producerId)
    const first = entry.batches[0]
    const hasMarker = first === undefined || entry.coordinatorEpoch !== -1
    this.#addEvictedRange({
      idMin: producerId,
      idMax: producerId,
      offset:
        first === undefined ? Math.max(lastWrittenOffset, 0) : first.lastOffset - first.offsetDelta,
      // A snapshot does not say where a producer's last marker lies.
      offsetEnd: Math.max(lastWrittenOffset + 1, hasMarker ? this.#snapshotOffset : 0),
      lastSeenMs: entry.lastSeenMs,
    })
  }

  #addEvictedRange(range: EvictedRange): void {
    this.#evicted ??= new EvictedProducers()
    this.#evicted.add(range)
  }

  /**
   * Restores an evicted producer from the state that a scan of the log's batches in `range` has
   * found. Does nothing if the producer's evicted range has changed during the scan.
   */
  restoreEvicted(
    producerId: number,
    range: EvictedRange,
    restored: ProducerEntry | undefined,
  ): void {
    if (this.#evicted?.rangeOf(producerId) !== range) return
    this.#evicted.markSearched(range, producerId)
    if (restored === undefined) return
    const entry = this.#entries.get(producerId)
    // A producer with an open transaction is never evicted.
    if (entry === undefined) this.#add({ ...restored, currentTxnFirstOffset: -1 })
    else mergeOlderEntry(entry, restored)
  }

  /** Completes a transaction. It stays unstable until the high watermark passes its marker. */
  #completeTxn(firstOffset: number, lastOffset: number): void {
    this.#openTxns.delete(firstOffset)
    if (this.#unreplicatedTxns === NO_TXNS) this.#unreplicatedTxns = new Map()
    this.#unreplicatedTxns.set(firstOffset, lastOffset)
    // Completing a transaction does not change the first unstable offset. Recomputing it here would
    // make a replay take quadratic time.
  }

  /** Remembers a batch from before the loaded snapshot, so that a retry of it is detected. */
  addEarlierBatch(header: BatchHeader): void {
    const entry = this.#entries.get(header.producerId)
    if (entry !== undefined) addEarlierBatch(entry, header)
  }

  /** Records that the state lacks the batches of this range, which are unreadable or deleted. */
  markMissing(range: OffsetRange): void {
    this.#missingRanges = [...this.#missingRanges, range]
  }

  /**
   * Replaces this state with `replayed`, which was rebuilt up to the same log end offset. Keeps the
   * current entries of the producers that `replayed` does not have.
   */
  replaceWithReplayed(replayed: ProducerStateManager, highWatermark: number): void {
    // Close all transactions that the replay did not find: compaction has removed their batches and
    // markers.
    for (const entry of this.#entries.values()) entry.currentTxnFirstOffset = -1
    this.#entries = new Map([...this.#entries, ...replayed.#entries])
    this.#missingRanges = replayed.#missingRanges
    // Re-add all evicted ranges, which clears each range's set of already searched producer ids.
    // Those searches may have missed batches that were corrupt then and are readable now.
    for (const { evicted } of [this, replayed]) {
      for (const range of evicted?.ranges() ?? []) this.#addEvictedRange(range)
    }
    this.#unreplicatedTxns = replayed.#unreplicatedTxns
    this.#indexOpenTxns()
    this.onHighWatermark(highWatermark)
  }

  /**
   * False for an unknown producer, and for one whose last batches may be in a range that cannot be
   * read.
   */
  knowsNextSequence(producerId: number): boolean {
    const entry = this.#entries.get(producerId)
    return entry !== undefined && !this.#mayHaveBatchesInMissingRange(entry)
  }

  /** True if a missing range ends after the producer's last known batch. */
  #mayHaveBatchesInMissingRange(entry: ProducerEntry): boolean {
    return this.#missingRanges.some(({ offsetEnd }) => lastOffset(entry) < offsetEnd)
  }

  #getOrCreateEntry(producerId: number, nowMs: number): ProducerEntry {
    const entry = this.#entries.get(producerId) ?? this.#add(newProducerEntry(producerId, nowMs))
    entry.lastSeenMs = nowMs
    this.#staleProducers?.delete(producerId)
    return entry
  }

  #add(entry: ProducerEntry): ProducerEntry {
    if (this.#entries === NO_ENTRIES) this.#entries = new Map()
    this.#entries.set(entry.producerId, entry)
    return entry
  }

  /**
   * Drops the completed transactions whose marker lies below `highWatermark`, which moves the first
   * unstable offset.
   */
  onHighWatermark(highWatermark: number): void {
    const { size } = this.#unreplicatedTxns
    if (size === 0) return
    for (const [firstOffset, lastOffset] of this.#unreplicatedTxns) {
      if (lastOffset >= highWatermark) break
      this.#unreplicatedTxns.delete(firstOffset)
    }
    if (this.#unreplicatedTxns.size < size) this.#updateFirstUnstable()
  }

  /**
   * Replaces the whole state with that of a snapshot. The `lastSeenMs` of its entries must be
   * `expiry.monotonicMs`.
   */
  load(
    stored: Iterable<StoredProducer>,
    expiry: ProducerExpiryContext,
    snapshot?: { readonly offset: number; readonly evictedRanges: readonly StoredEvictedRange[] },
  ): void {
    this.clear()
    this.#snapshotOffset = snapshot?.offset ?? 0
    for (const { lastSeenWallMs, ...range } of snapshot?.evictedRanges ?? []) {
      const lastSeenMs = expiry.monotonicMs - Math.max(0, expiry.wallMs - lastSeenWallMs)
      this.#addEvictedRange({ ...range, lastSeenMs })
    }
    for (const { entry, lastSeenWallMs } of stored) {
      if (entry.producerId === MISSING_RANGE_ID) {
        this.#missingRanges = [...this.#missingRanges, ...decodeMissingRanges(entry)]
        continue
      }
      this.#add(entry)
      const writtenMs = earliestWriteMs(entry.lastTimestampMs, expiry)
      this.#writeTimeLowerBoundMs = Math.max(this.#writeTimeLowerBoundMs, writtenMs)
      if (lastSeenWallMs !== null) entry.lastSeenMs -= Math.max(0, expiry.wallMs - lastSeenWallMs)
      this.#markIfStale(entry.producerId, lastOffset(entry), lastSeenWallMs ?? writtenMs, expiry)
    }
    if (this.isEmpty && this.#evicted === null) return
    this.evictExcess(expiry.staleProducersMax)
    this.#indexOpenTxns()
    const graceMs = Math.min(expiry.expirationMs / 10, GRACE_MS_MAX)
    this.#expiryCutoffMsMin = expiry.monotonicMs - expiry.expirationMs + graceMs
  }

  #indexOpenTxns(): void {
    const open = [...this.#entries.values()].filter((entry) => entry.currentTxnFirstOffset !== -1)
    open.sort((a, b) => a.currentTxnFirstOffset - b.currentTxnFirstOffset)
    this.#openTxns =
      open.length === 0
        ? NO_TXNS
        : new Map(open.map((entry) => [entry.currentTxnFirstOffset, entry.producerId]))
    this.#updateFirstUnstable()
  }

  /** The entries for a snapshot; the inverse of {@link load}. */
  snapshotEntries(): ProducerEntry[] {
    return [...this.#missingRanges.map(encodeMissingRange), ...this.#entries.values()]
  }

  /** Resets the state to empty. */
  clear(): void {
    this.#entries = NO_ENTRIES
    this.#openTxns = NO_TXNS
    this.#unreplicatedTxns = NO_TXNS
    this.#firstUnstable = null
    this.#missingRanges = NO_RANGES
    this.#staleProducers = null
    this.#evicted = null
    this.#snapshotOffset = 0
    this.#writeTimeLowerBoundMs = -1
    this.#expiryCutoffMsMin = null
  }

  /**
   * Removes the producers that have no open transaction and were last seen before `lastSeenMsMin`.
   */
  expire(lastSeenMsMin: number): void {
    if (lastSeenMsMin < (this.#expiryCutoffMsMin ?? -Infinity)) return
    for (const entry of this.#entries.values()) {
      if (entry.lastSeenMs >= lastSeenMsMin || entry.currentTxnFirstOffset !== -1) continue
      this.#entries.delete(entry.producerId)
      this.#staleProducers?.delete(entry.producerId)
    }
    this.#evicted?.expire(lastSeenMsMin)
    if (this.#evicted?.isEmpty) this.#evicted = null
    if (this.#staleProducers?.size === 0) this.#staleProducers = null
    if (this.#entries.size === 0) this.#entries = NO_ENTRIES
    if (this.#openTxns.size === 0) this.#openTxns = NO_TXNS
    if (this.#unreplicatedTxns.size === 0) this.#unreplicatedTxns = NO_TXNS
  }

  get #firstOpenTxnOffset(): number | null {
    return this.#openTxns.keys().next().value ?? null
  }

  #updateFirstUnstable(): void {
    let first = this.#firstOpenTxnOffset
    for (const firstOffset of this.#unreplicatedTxns.keys()) {
      if (first === null || firstOffset < first) first = firstOffset
    }
    this.#firstUnstable = first
  }
}

function encodeMissingRange({ offset, offsetEnd }: OffsetRange): ProducerEntry {
  const offsetDelta = Math.min(offsetEnd - offset - 1, INT32_MAX)
  const pseudoBatch = { lastSequence: -1, lastOffset: offsetEnd - 1, offsetDelta, timestampMs: -1 }
  return { ...newProducerEntry(MISSING_RANGE_ID, 0), batches: [pseudoBatch] }
}

function decodeMissingRanges({ batches }: ProducerEntry): OffsetRange[] {
  return batches.map(({ lastOffset: last, offsetDelta }) => ({
    offset: last - offsetDelta,
    offsetEnd: last + 1,
  }))
}

/** True for a valid abort marker. Unlike `isAbortMarker`, it throws for no content. */
export function abortsTransaction(header: BatchHeader, buffer: Buffer): boolean {
  return isControl(header) && readMarker(header, buffer)?.aborted === true
}

/**
 * Returns null if compaction emptied the batch, or if its record is not a valid commit or abort
 * marker.
 */
function readMarker(header: BatchHeader, buffer: Buffer): TxnMarker | null {
  try {
    const record = readRecords(buffer, header)[0]
    if (record === undefined) return null
    const { type } = readControlRecord(record)
    if (type !== ABORT && type !== COMMIT) return null
    return { aborted: type === ABORT, coordinatorEpoch: coordinatorEpochOf(record) }
  } catch (error) {
    if (error instanceof RecordsError) return null
    throw error
  }
}
