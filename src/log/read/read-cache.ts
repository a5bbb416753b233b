/**
 * A node's one cache of checked batches. A read that finds its offset in a {@link Piece} gets a view
 * on that buffer, without a system call or a CRC. Pieces come from three sources:
 *
 * - Small appends to a log at whose end a reader waits.
 * - Reads, once two readers of a log have wanted the same bytes, as followers do.
 * - Reading ahead for a consumer that is catching up, while it works on its last response.
 *
 * The piece and each response are users of the buffer, which returns to the pool after the last of
 * them. No reader may write to it.
 */
import { countWhile, POOLED_BYTES_MIN } from '../../base/index.ts'
import type { BufferPool } from '../../base/index.ts'
import type { Clock, Timer } from '../../io/index.ts'
import { LogError } from '../errors.ts'
import { activeSegment } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { Piece } from './piece.ts'
import type { Extent } from './piece.ts'
import type { ReadBatches, ReadOptions, ReadResult } from '../results.ts'

/**
 * A piece goes after at most this long, however much it is used. So an idle node holds none, and
 * readers find damage on the disk at most this much later.
 */
const KEEP_MS = 1_000
const SWEEP_MS = 250
/** A response counts only its own bytes, so it may keep at most this many times as much alive. */
const VIEW_WASTE_MAX = 4
/** Node cuts small buffers from slabs of up to this size. Each keeps its whole slab alive. */
const SLAB_BYTES = 64 * 1024
/** After two readers of a log have wanted the same bytes, so many more of its reads are kept. */
const CREDIT_READS = 16
/** Copying a larger append costs about as much as reading it back from the page cache. */
const APPEND_BYTES_MAX = 16 * 1024
/** After a smaller read, a consumer would gain too little from reading ahead. */
const AHEAD_BYTES_MIN = 128 * 1024

/** The part of a node's memory budget that the cache may use. */
export interface CacheMemory {
  readonly sizeBytesMax: number
  /** Counts this much from now on. Returns false, and changes nothing, if others need the memory. */
  resize(sizeBytes: number): boolean
}

export interface CachedReadOptions extends ReadOptions {
  /** Other readers may then get the same buffer, so the caller must not write to it. */
  readonly cache?: ReadCache | undefined
  /** Set by the cache for its own reads, whose result it keeps. */
  readonly isAhead?: boolean
  /** Set for a read that has waited for another one, so that it waits only once. */
  readonly hasWaited?: boolean
}

/** A `PartitionLog`. */
export interface ReadableLog {
  readonly isUsable: boolean
  readonly state: LogState
  read(offset: number, options: CachedReadOptions): ReadResult | Promise<ReadResult>
}

/** What the cache has of one log. */
class Entry {
  /** Ascending by offset. */
  readonly pieces: Piece[] = []
  /** The reads that wait for the disk, by offset. */
  readonly readings = new Map<
    number,
    { ended: Promise<void>; isBulk: boolean; isAwaited: boolean }
  >()
  /** How many more reads are kept, unless a piece proves useful meanwhile. */
  credit = 0
}

export class ReadCache {
  readonly #clock: Clock
  readonly #buffers: BufferPool
  readonly #memory: CacheMemory
  readonly #entries = new Map<LogState, Entry>()
  /** Oldest first. */
  readonly #pieces = new Set<Piece>()
  #sizeBytes = 0
  /** The part of that which is being read ahead, or waits for its consumer. */
  #aheadBytes = 0
  #sweep: Timer | null = null

  /** @param buffers the pool that the readers name in their options */
  constructor(clock: Clock, buffers: BufferPool, memory: CacheMemory) {
    this.#clock = clock
    this.#buffers = buffers
    this.#memory = memory
  }

  /** Answers a read from memory, or returns null. The caller gives the buffer to the pool. */
  find(source: ReadableLog, offset: number, options: ReadOptions): ReadBatches | null {
    const entry = this.#entries.get(source.state)
    const piece = entry === undefined ? null : this.#pieceAt(entry, offset)
    let part = piece?.partFor(offset, options) ?? null
    if (entry === undefined || piece === null || part === null) return null
    const { buffer } = part
    const isView = piece.blockBytes <= Math.max(SLAB_BYTES, buffer.length * VIEW_WASTE_MAX)
    if (isView) this.#buffers.share(buffer)
    else part = { ...part, buffer: this.#copyOf(buffer, buffer.length) }
    piece.isUsed = true
    if (piece.origin === 'read') entry.credit = CREDIT_READS
    if (piece.origin !== 'ahead') return part
    this.#aheadBytes -= piece.blockBytes
    piece.origin = 'read'
    // A lone reader is a sixth faster with the same few buffers, which stay in the processor's cache.
    if (entry.credit === 0 && part.offsetEnd === piece.offsetEnd) this.#drop(piece)
    this.#readAheadAfter(source, part, options)
    return part
  }

  /**
   * Keeps a copy of batches that were just appended. Successive appends share one piece, so that a
   * reader gets them together. The log stops calling this once a piece has gone unread.
   */
  appended(log: LogState, buffer: Buffer, offset: number): void {
    const segment = activeSegment(log)
    const sizeBytes = buffer.length
    const position = segment.sizeBytes - sizeBytes
    const offsetEnd = log.ends.logEnd
    const last = this.#entries.get(log)?.pieces.at(-1)
    if (last?.extend(segment, position, buffer, offsetEnd) === true) return
    if (sizeBytes > APPEND_BYTES_MAX || (last?.origin === 'append' && !last.isUsed)) {
      log.tailCache = null
      return
    }
    // Blocks grow while they fill before they expire.
    const wantedBytes = Math.max(POOLED_BYTES_MIN, 4 * sizeBytes, 4 * (last?.sizeBytes ?? 0))
    const block = this.#copyOf(buffer, blockBytesOf(Math.min(wantedBytes, SLAB_BYTES)))
    const place = { segment, position, offset, offsetEnd }
    this.#keep(
      new Piece(log, 'append', { ...place, block, sizeBytes, reachBytes: 0, isTail: true }),
    )
    this.#buffers.give(block)
  }

  /**
   * Keeps what a read has just brought and checked, if somebody is likely to ask for it.
   *
   * @param isRepeated another read has lately ended at the same place
   */
  offer(log: LogState, extent: Extent, options: CachedReadOptions, isRepeated: boolean): void {
    const entry = this.#entries.get(log)
    if (options.isAhead === true) return this.#keep(new Piece(log, 'ahead', extent))
    if (options.enoughBytes !== undefined) return this.#keep(new Piece(log, 'read', extent))
    const isShared = isRepeated || entry?.readings.get(extent.offset)?.isAwaited === true
    const credit = isShared ? CREDIT_READS : (entry?.credit ?? 0) - 1
    if (credit < 0) return
    this.#keep(new Piece(log, 'read', extent))
    this.#entryOf(log).credit = credit
  }

  /**
   * Calls `read`, unless the same offset is being read from the disk: then it waits for that, and
   * asks the log again. Only a bulk read waits for another one, which may stand in a long queue.
   */
  readOrJoin(
    source: ReadableLog,
    offset: number,
    options: CachedReadOptions,
    isBulk: boolean,
    read: () => ReadResult | Promise<ReadResult>,
  ): ReadResult | Promise<ReadResult> {
    const earlier = this.#entries.get(source.state)?.readings.get(offset)
    // Wait only once: if that read leaves nothing here, all who have waited read side by side.
    if (earlier !== undefined && options.hasWaited !== true && (isBulk || !earlier.isBulk)) {
      earlier.isAwaited = true
      return earlier.ended.then(() => source.read(offset, { ...options, hasWaited: true }))
    }
    const result = read()
    if (earlier !== undefined || !(result instanceof Promise)) return result
    const { readings } = this.#entryOf(source.state)
    const end = (late: ReadResult | null): void => {
      readings.delete(offset)
      if (late?.kind === 'batches' && !options.isAhead) this.#readAheadAfter(source, late, options)
    }
    readings.set(offset, { ended: result.then(end, () => end(null)), isBulk, isAwaited: false })
    return result
  }

  /** Drops all pieces. */
  clear(): void {
    for (const piece of this.#pieces) this.#drop(piece)
    this.#entries.clear()
    this.#sweep?.cancel()
    this.#sweep = null
  }

  /**
   * Old records must pass the thread pool and their checks before a response can leave, which takes
   * milliseconds. A consumer asks for more only when it has used up the last response.
   */
  #readAheadAfter(source: ReadableLog, last: ReadBatches, options: ReadOptions): void {
    const isLarge = options.isConsumer === true && last.buffer.length >= AHEAD_BYTES_MIN
    if (!isLarge || last.offsetEnd >= options.offsetEndMax) return
    // The response goes first.
    this.#clock.soon(() => void this.#readAhead(source, last.offsetEnd, options))
  }

  async #readAhead(source: ReadableLog, offset: number, last: ReadOptions): Promise<void> {
    if (!source.isUsable) return
    const entry = this.#entryOf(source.state)
    if (entry.readings.has(offset) || this.#pieceAt(entry, offset) !== null) return
    const roomBytes = blockBytesOf(last.maxBytes)
    // What is read ahead in vain holds its room until it expires, which bounds such reads.
    if (this.#aheadBytes + roomBytes > this.#memory.sizeBytesMax / 2) return
    if (!this.#makeRoom(roomBytes)) return
    this.#aheadBytes += roomBytes
    try {
      const own = { minOneBatch: false, abortedTransactions: false, cache: this, isAhead: true }
      const result = await source.read(offset, { ...last, ...own })
      if (result.kind === 'batches') this.#buffers.give(result.buffer)
    } catch (error) {
      // The consumer's own read will meet the same failure.
      if (!(error instanceof LogError)) throw error
    } finally {
      this.#aheadBytes -= roomBytes
      this.#free(roomBytes)
    }
  }

  #pieceAt({ pieces }: Entry, offset: number): Piece | null {
    const piece = pieces[countBefore(pieces, offset + 1) - 1]
    if (piece === undefined || offset >= piece.offsetEnd) return null
    if (piece.isCurrent) return piece
    this.#drop(piece)
    return null
  }

  #entryOf(log: LogState): Entry {
    let entry = this.#entries.get(log)
    if (entry === undefined) this.#entries.set(log, (entry = new Entry()))
    this.#sweep ??= this.#clock.after(SWEEP_MS, () => this.#dropExpired())
    return entry
  }

  #copyOf(bytes: Buffer, blockBytes: number): Buffer {
    const block = this.#buffers.take(blockBytes)
    block.set(bytes)
    return block
  }

  #keep(piece: Piece): void {
    if (piece.blockBytes > this.#memory.sizeBytesMax / 2) return
    const { pieces } = this.#entryOf(piece.log)
    this.#dropReplacedBy(piece.extent, pieces)
    if (!this.#makeRoom(piece.blockBytes)) return
    pieces.splice(countBefore(pieces, piece.extent.offset), 0, piece)
    piece.keptMs = this.#clock.monotonicMs()
    this.#pieces.add(piece)
    this.#buffers.share(piece.extent.block)
    if (piece.origin === 'ahead') this.#aheadBytes += piece.blockBytes
  }

  /**
   * Drops the pieces whose offsets a new one has too, and a former tail of the log that it continues:
   * that is now too short for its readers.
   */
  #dropReplacedBy({ offset, offsetEnd }: Extent, pieces: readonly Piece[]): void {
    let index = countBefore(pieces, offset)
    const before = pieces[index - 1]
    if (before?.extent.isTail === true && before.offsetEnd > offset) index -= 1
    for (let old = pieces[index]; old && old.offsetEnd <= offsetEnd; old = pieces[index]) {
      this.#drop(old)
    }
  }

  /** Counts `neededBytes` more, and drops the oldest pieces for that, but none that is read ahead. */
  #makeRoom(neededBytes: number): boolean {
    const heldBytesMax = this.#memory.sizeBytesMax - neededBytes
    for (const piece of this.#pieces) {
      if (this.#sizeBytes <= heldBytesMax) break
      if (piece.origin !== 'ahead') this.#drop(piece)
    }
    if (this.#sizeBytes > heldBytesMax) return false
    if (!this.#memory.resize(this.#sizeBytes + neededBytes)) return false
    this.#sizeBytes += neededBytes
    return true
  }

  #dropExpired(): void {
    const keptMsMin = this.#clock.monotonicMs() + SWEEP_MS - KEEP_MS
    for (const piece of this.#pieces) {
      if (piece.keptMs > keptMsMin) break
      this.#drop(piece)
    }
    for (const [log, { pieces, readings }] of this.#entries) {
      if (pieces.length === 0 && readings.size === 0) this.#entries.delete(log)
    }
    const isEmpty = this.#entries.size === 0
    this.#sweep = isEmpty ? null : this.#clock.after(SWEEP_MS, () => this.#dropExpired())
  }

  #drop(piece: Piece): void {
    const { pieces } = this.#entries.get(piece.log) as Entry
    const isLast = piece === pieces.at(-1)
    if (isLast && piece.origin === 'append' && !piece.isUsed) piece.log.tailCache = null
    if (piece.origin === 'ahead') this.#aheadBytes -= piece.blockBytes
    pieces.splice(pieces.indexOf(piece), 1)
    this.#pieces.delete(piece)
    this.#free(piece.blockBytes)
    this.#buffers.give(piece.extent.block)
  }

  #free(sizeBytes: number): void {
    this.#sizeBytes -= sizeBytes
    this.#memory.resize(this.#sizeBytes)
  }
}

function countBefore(pieces: readonly Piece[], offset: number): number {
  return countWhile(pieces, (piece) => piece.extent.offset < offset)
}

/** The pool's blocks have sizes that are powers of two. */
function blockBytesOf(sizeBytes: number): number {
  return 2 ** (32 - Math.clz32(sizeBytes - 1))
}
