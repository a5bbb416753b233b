/**
 * The node's cache of validated batches, shared by all logs. A read that finds its offset in a
 * {@link CachedRange} gets a view on that buffer, without a system call or a CRC. Cached ranges
 * come from three sources:
 *
 * - Small appends to a log that a reader is tailing.
 * - Reads, once two readers of a log have requested the same bytes, as followers do.
 * - Read-ahead for a consumer that is catching up, while the consumer processes its last response.
 *
 * The buffer is reference-counted: the range and each response hold a reference, and it returns to
 * the pool after the last one is released. No reader may write to it.
 */
import { countWhile, POOLED_BYTES_MIN } from '#foundation/base'
import type { BufferPool } from '#foundation/base'
import type { Clock, Timer } from '#foundation/io'
import { LogError } from '../errors.ts'
import { activeSegment } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import type { ReadBatches, ReadOptions, ReadResult } from '../results.ts'
import { CachedRange } from './cached-range.ts'
import type { BatchExtent } from './cached-range.ts'

/**
 * A range is evicted after at most this long, however much it is used. So an idle node holds none,
 * and the cache delays the detection of on-disk corruption by at most this long.
 */
const TTL_MS = 1_000
const EXPIRY_CHECK_INTERVAL_MS = 250
/**
 * A view keeps its entire block (the buffer of a cached range) alive, but the node's memory limit
 * counts only the bytes of the response. So a response gets a view only if the block is at most
 * this many times its size. Otherwise it gets a copy.
 */
const BLOCK_TO_VIEW_RATIO_MAX = 4
/**
 * Node allocates small buffers from slabs of up to this size, and each such buffer keeps its whole
 * slab alive.
 */
const SLAB_BYTES = 64 * 1024
/**
 * After two readers of a log have requested the same bytes, the results of this many further reads
 * of that log are cached.
 */
const READS_CACHED_AFTER_SHARING = 16
/** Copying a larger append costs about as much as reading it back from the page cache. */
const APPEND_BYTES_MAX = 16 * 1024
/**
 * Only a read of at least this size triggers read-ahead. For smaller reads the gain is too small.
 */
const READ_AHEAD_BYTES_MIN = 128 * 1024

/** The part of a node's memory limit that the cache may use. */
export interface CacheMemory {
  readonly sizeBytesMax: number
  /**
   * Sets the cache's reservation to `sizeBytes`. Returns false, and changes nothing, if the memory
   * is needed elsewhere.
   */
  resize(sizeBytes: number): boolean
}

export interface CachedReadOptions extends ReadOptions {
  /** Other readers may then get the same buffer, so the caller must not write to it. */
  readonly cache?: ReadCache | undefined
  /** Set by the cache for its own read-ahead, whose result is always cached. */
  readonly isReadAhead?: boolean
  /**
   * Set on a read that has already waited for another read of the same offset, so that it waits
   * only once.
   */
  readonly hasWaited?: boolean
}

/** The part of `PartitionLog` that the read path needs. */
export interface ReadableLog {
  readonly isUsable: boolean
  readonly state: LogState
  read(offset: number, options: CachedReadOptions): ReadResult | Promise<ReadResult>
}

/** The cached ranges and in-flight reads of one log. */
class LogCacheEntry {
  /** Ascending by offset. */
  readonly ranges: CachedRange[] = []
  /**
   * The in-flight disk reads, by offset. `isBulk`: a large consumer read. `isAwaited`: another read
   * of the same offset waits for this one.
   */
  readonly pendingReads = new Map<
    number,
    { ended: Promise<void>; isBulk: boolean; isAwaited: boolean }
  >()
  /**
   * How many more read results to cache. A hit on a range that came from a read resets the count.
   */
  readsLeftToCache = 0
}

export class ReadCache {
  readonly #clock: Clock
  readonly #buffers: BufferPool
  readonly #memory: CacheMemory
  readonly #entries = new Map<LogState, LogCacheEntry>()
  /** Oldest first. */
  readonly #ranges = new Set<CachedRange>()
  #sizeBytes = 0
  /** The part of `#sizeBytes` that is reserved for read-ahead: in flight, or not yet consumed. */
  #readAheadBytes = 0
  #expiryTimer: Timer | null = null

  /** @param buffers must be the same pool as in the readers' `ReadOptions` */
  constructor(clock: Clock, buffers: BufferPool, memory: CacheMemory) {
    this.#clock = clock
    this.#buffers = buffers
    this.#memory = memory
  }

  /**
   * Serves a read from the cache, or returns null on a miss. The caller must release the buffer to
   * the pool.
   */
  find(source: ReadableLog, offset: number, options: ReadOptions): ReadBatches | null {
    const entry = this.#entries.get(source.state)
    const range = entry === undefined ? null : this.#rangeAt(entry, offset)
    let slice = range?.sliceForRead(offset, options) ?? null
    if (entry === undefined || range === null || slice === null) return null
    const { buffer } = slice
    const isView = range.blockBytes <= Math.max(SLAB_BYTES, buffer.length * BLOCK_TO_VIEW_RATIO_MAX)
    if (isView) this.#buffers.share(buffer)
    else slice = { ...slice, buffer: this.#copyOf(buffer, buffer.length) }
    range.hasServedRead = true
    if (range.origin === 'read') entry.readsLeftToCache = READS_CACHED_AFTER_SHARING
    if (range.origin !== 'readAhead') return slice
    this.#readAheadBytes -= range.blockBytes
    range.origin = 'read'
    // Without other readers, evict a consumed range immediately. Reusing the same few buffers keeps
    // them in the CPU cache, which makes a single reader a sixth faster.
    if (entry.readsLeftToCache === 0 && slice.offsetEnd === range.offsetEnd) this.#evict(range)
    this.#readAheadAfter(source, slice, options)
    return slice
  }

  /**
   * Keeps a copy of batches that were just appended. Successive appends share one range, so that a
   * reader gets them together. The log stops calling this once a range was evicted unread.
   */
  onAppend(log: LogState, buffer: Buffer, offset: number): void {
    const segment = activeSegment(log)
    const sizeBytes = buffer.length
    const position = segment.sizeBytes - sizeBytes
    const offsetEnd = log.offsets.logEnd
    const lastRange = this.#entries.get(log)?.ranges.at(-1)
    if (lastRange?.extend(segment, position, buffer, offsetEnd) === true) return
    if (
      sizeBytes > APPEND_BYTES_MAX ||
      (lastRange?.origin === 'append' && !lastRange.hasServedRead)
    ) {
      // Stop caching this log's appends until a reader tails it again.
      log.cacheForAppends = null
      return
    }
    // Size the new block at four times the bytes of the previous range, so that a busy log gets
    // larger blocks.
    const desiredBlockBytes = Math.max(
      POOLED_BYTES_MIN,
      4 * sizeBytes,
      4 * (lastRange?.sizeBytes ?? 0),
    )
    const block = this.#copyOf(buffer, blockBytesOf(Math.min(desiredBlockBytes, SLAB_BYTES)))
    const location = { segment, position, offset, offsetEnd }
    this.#insert(
      new CachedRange(log, 'append', {
        ...location,
        block,
        sizeBytes,
        scannedBytes: 0,
        isTail: true,
      }),
    )
    this.#buffers.release(block)
  }

  /**
   * Caches the batches that a read has just validated, if another read is likely to request them.
   *
   * @param isRepeated another read has recently ended at the same offset
   */
  offer(log: LogState, extent: BatchExtent, options: CachedReadOptions, isRepeated: boolean): void {
    const entry = this.#entries.get(log)
    if (options.isReadAhead === true) return this.#insert(new CachedRange(log, 'readAhead', extent))
    // A reader that sets `neededNowBytes` uses only a prefix now, and reads the remainder later.
    if (options.neededNowBytes !== undefined)
      return this.#insert(new CachedRange(log, 'read', extent))
    const isShared = isRepeated || entry?.pendingReads.get(extent.offset)?.isAwaited === true
    const readsLeftToCache = isShared
      ? READS_CACHED_AFTER_SHARING
      : (entry?.readsLeftToCache ?? 0) - 1
    if (readsLeftToCache < 0) return
    this.#insert(new CachedRange(log, 'read', extent))
    this.#entryOf(log).readsLeftToCache = readsLeftToCache
  }

  /**
   * Calls `read`, unless a disk read of the same offset is in flight. In that case waits for that
   * read, and then retries, usually with a cache hit. A bulk read (a large consumer read) may sit
   * in a long queue, so only other bulk reads wait for it.
   */
  readOrJoin(
    source: ReadableLog,
    offset: number,
    options: CachedReadOptions,
    isBulk: boolean,
    read: () => ReadResult | Promise<ReadResult>,
  ): ReadResult | Promise<ReadResult> {
    const inFlightRead = this.#entries.get(source.state)?.pendingReads.get(offset)
    // Wait only once: if the earlier read caches nothing, all its waiters then read concurrently.
    if (
      inFlightRead !== undefined &&
      options.hasWaited !== true &&
      (isBulk || !inFlightRead.isBulk)
    ) {
      inFlightRead.isAwaited = true
      return inFlightRead.ended.then(() => source.read(offset, { ...options, hasWaited: true }))
    }
    const result = read()
    if (inFlightRead !== undefined || !(result instanceof Promise)) return result
    const { pendingReads } = this.#entryOf(source.state)
    const onReadSettled = (completed: ReadResult | null): void => {
      pendingReads.delete(offset)
      if (completed?.kind === 'batches' && !options.isReadAhead)
        this.#readAheadAfter(source, completed, options)
    }
    pendingReads.set(offset, {
      ended: result.then(onReadSettled, () => onReadSettled(null)),
      isBulk,
      isAwaited: false,
    })
    return result
  }

  /** Drops all cached ranges. */
  clear(): void {
    for (const range of this.#ranges) this.#evict(range)
    this.#entries.clear()
    this.#expiryTimer?.cancel()
    this.#expiryTimer = null
  }

  /**
   * Schedules read-ahead after a large consumer read. Old records must be read in the thread pool
   * and validated before a response can be sent, which takes milliseconds. A consumer fetches again
   * only after it has processed the last response, so the next range can be read in the meantime.
   */
  #readAheadAfter(source: ReadableLog, lastResult: ReadBatches, options: ReadOptions): void {
    const isLarge = options.isConsumer === true && lastResult.buffer.length >= READ_AHEAD_BYTES_MIN
    if (!isLarge || lastResult.offsetEnd >= options.offsetEndMax) return
    // Defer the read-ahead, so that the current response is sent first.
    this.#clock.soon(() => void this.#readAhead(source, lastResult.offsetEnd, options))
  }

  async #readAhead(source: ReadableLog, offset: number, lastOptions: ReadOptions): Promise<void> {
    if (!source.isUsable) return
    const entry = this.#entryOf(source.state)
    if (entry.pendingReads.has(offset) || this.#rangeAt(entry, offset) !== null) return
    const reservedBytes = blockBytesOf(lastOptions.maxBytes)
    // Read-ahead may take half of the cache. An unused read-ahead counts against that limit until
    // it expires, which bounds the rate of wasted reads.
    if (this.#readAheadBytes + reservedBytes > this.#memory.sizeBytesMax / 2) return
    if (!this.#reserveMemory(reservedBytes)) return
    this.#readAheadBytes += reservedBytes
    try {
      const overrides = {
        minOneBatch: false,
        abortedTransactions: false,
        cache: this,
        isReadAhead: true,
      }
      const result = await source.read(offset, { ...lastOptions, ...overrides })
      if (result.kind === 'batches') this.#buffers.release(result.buffer)
    } catch (error) {
      // The consumer's own read will get the same error, and report it.
      if (!(error instanceof LogError)) throw error
    } finally {
      this.#readAheadBytes -= reservedBytes
      this.#releaseMemory(reservedBytes)
    }
  }

  #rangeAt({ ranges }: LogCacheEntry, offset: number): CachedRange | null {
    const range = ranges[countRangesBelow(ranges, offset + 1) - 1]
    if (range === undefined || offset >= range.offsetEnd) return null
    if (range.isValid) return range
    this.#evict(range)
    return null
  }

  #entryOf(log: LogState): LogCacheEntry {
    let entry = this.#entries.get(log)
    if (entry === undefined) this.#entries.set(log, (entry = new LogCacheEntry()))
    this.#expiryTimer ??= this.#clock.after(EXPIRY_CHECK_INTERVAL_MS, () => this.#evictExpired())
    return entry
  }

  #copyOf(bytes: Buffer, blockBytes: number): Buffer {
    const block = this.#buffers.take(blockBytes)
    block.set(bytes)
    return block
  }

  #insert(range: CachedRange): void {
    if (range.blockBytes > this.#memory.sizeBytesMax / 2) return
    const { ranges } = this.#entryOf(range.log)
    this.#evictReplacedBy(range.extent, ranges)
    if (!this.#reserveMemory(range.blockBytes)) return
    ranges.splice(countRangesBelow(ranges, range.extent.offset), 0, range)
    range.cachedAtMs = this.#clock.monotonicMs()
    this.#ranges.add(range)
    this.#buffers.share(range.extent.block)
    if (range.origin === 'readAhead') this.#readAheadBytes += range.blockBytes
  }

  /**
   * Evicts the ranges that a new extent covers. Also evicts an overlapping earlier range that ended
   * at the former end of the log, because that range is now too short to serve its readers.
   */
  #evictReplacedBy({ offset, offsetEnd }: BatchExtent, ranges: readonly CachedRange[]): void {
    let index = countRangesBelow(ranges, offset)
    const previousRange = ranges[index - 1]
    if (previousRange?.extent.isTail === true && previousRange.offsetEnd > offset) index -= 1
    for (let old = ranges[index]; old && old.offsetEnd <= offsetEnd; old = ranges[index]) {
      this.#evict(old)
    }
  }

  /**
   * Reserves `neededBytes`, and evicts the oldest ranges as necessary, except unconsumed
   * read-ahead. Returns false if the memory is not available.
   */
  #reserveMemory(neededBytes: number): boolean {
    const cachedBytesMax = this.#memory.sizeBytesMax - neededBytes
    for (const range of this.#ranges) {
      if (this.#sizeBytes <= cachedBytesMax) break
      if (range.origin !== 'readAhead') this.#evict(range)
    }
    if (this.#sizeBytes > cachedBytesMax) return false
    if (!this.#memory.resize(this.#sizeBytes + neededBytes)) return false
    this.#sizeBytes += neededBytes
    return true
  }

  #evictExpired(): void {
    const cachedAtMsMin = this.#clock.monotonicMs() + EXPIRY_CHECK_INTERVAL_MS - TTL_MS
    for (const range of this.#ranges) {
      if (range.cachedAtMs > cachedAtMsMin) break
      this.#evict(range)
    }
    for (const [log, { ranges, pendingReads }] of this.#entries) {
      if (ranges.length === 0 && pendingReads.size === 0) this.#entries.delete(log)
    }
    const isEmpty = this.#entries.size === 0
    this.#expiryTimer = isEmpty
      ? null
      : this.#clock.after(EXPIRY_CHECK_INTERVAL_MS, () => this.#evictExpired())
  }

  #evict(range: CachedRange): void {
    const { ranges } = this.#entries.get(range.log) as LogCacheEntry
    const isLast = range === ranges.at(-1)
    if (isLast && range.origin === 'append' && !range.hasServedRead)
      range.log.cacheForAppends = null
    if (range.origin === 'readAhead') this.#readAheadBytes -= range.blockBytes
    ranges.splice(ranges.indexOf(range), 1)
    this.#ranges.delete(range)
    this.#releaseMemory(range.blockBytes)
    this.#buffers.release(range.extent.block)
  }

  #releaseMemory(sizeBytes: number): void {
    this.#sizeBytes -= sizeBytes
    this.#memory.resize(this.#sizeBytes)
  }
}

function countRangesBelow(ranges: readonly CachedRange[], offset: number): number {
  return countWhile(ranges, (range) => range.extent.offset < offset)
}

/** The pool's blocks have sizes that are powers of two. */
function blockBytesOf(sizeBytes: number): number {
  return 2 ** (32 - Math.clz32(sizeBytes - 1))
}
