/**
 * The cleaner's dedupe buffer: maps each key to the offset of its latest record, in a fixed amount
 * of memory.
 *
 * Apache Kafka's SkimpyOffsetMap stores the MD5 of each key, so a hash collision loses a key. This
 * map stores the keys themselves, so it is exact and needs only a cheap hash.
 */

/**
 * A hash table slot is two uint32: the key's hash, and the key's position in the entries buffer (0
 * for a free slot).
 */
const SLOT_BYTES = 8
/** An entry is the offset (float64), the key's length (uint32), and then the key. */
const ENTRY_HEADER_BYTES = 12
const LENGTH_BYTES = 4
/** The share of the memory for slots. With keys of 16 bytes, slots and entries run out together. */
const SLOT_SHARE = 0.25
/**
 * The largest share of the memory for the bitmap {@link OffsetMap.latestOffsets}. With the default
 * buffer size it covers 16 million offsets.
 */
const BITMAP_SHARE = 1 / 64
const SIZE_BYTES_MAX = 2 ** 31
/** Up to this length a loop is faster than a call into Buffer's native code. */
const SHORT_KEY_BYTES = 64
/** {@link OffsetMap.putAll} works on this many keys at a time, in the two scratch arrays. */
const KEYS_PER_GROUP = 64
const HASHES = new Int32Array(KEYS_PER_GROUP)
const PREFETCHED = new Int32Array(KEYS_PER_GROUP)

/** Where a record's key lies in a buffer, and the offset of that record. */
export interface KeyRef {
  readonly start: number
  readonly length: number
  readonly offset: number
}

export interface OffsetMapOptions {
  readonly sizeBytes: number
  /** The share of the slots that may be used. */
  readonly loadFactor: number
  /** The caller adds at most this many keys. The limit lets a small log use a small hash table. */
  readonly keysMax: number
  /** The lowest offset that the caller adds. */
  readonly offsetMin: number
  /** A random int32, so that the same keys do not collide in every round. */
  readonly seed: number
}

export class OffsetMap {
  /**
   * A bitmap of the offsets that the map holds, within the range that the bitmap covers. A lookup
   * in the bitmap is much cheaper than {@link get}, which causes two CPU cache misses for each key.
   */
  readonly latestOffsets: OffsetBitmap
  readonly #slots: Uint32Array
  readonly #entries: Buffer
  readonly #view: DataView
  readonly #countMax: number
  readonly #seed: number
  #count = 0
  #usedBytes = 0

  constructor({
    sizeBytes: requestedBytes,
    loadFactor,
    keysMax,
    offsetMin,
    seed,
  }: OffsetMapOptions) {
    const sizeBytes = Math.floor(Math.min(requestedBytes, SIZE_BYTES_MAX))
    const load = Math.min(Math.max(loadFactor, 0.01), 0.95)
    const slotsMax = (sizeBytes * SLOT_SHARE) / SLOT_BYTES
    const slotCount = Math.max(2, Math.floor(Math.min(slotsMax, (2 * keysMax) / load)))
    const bitmapBytes = Math.ceil(Math.min(Math.max(0, keysMax) / 8, sizeBytes * BITMAP_SHARE))
    this.latestOffsets = new OffsetBitmap(offsetMin, bitmapBytes)
    // The OS commits the pages of these two allocations lazily, at their first use.
    this.#slots = new Uint32Array(2 * slotCount)
    this.#entries = Buffer.allocUnsafeSlow(
      Math.max(0, sizeBytes - this.#slots.byteLength - bitmapBytes),
    )
    this.#view = new DataView(this.#entries.buffer)
    this.#countMax = Math.max(1, Math.floor(slotCount * load))
    this.#seed = seed
  }

  get isEmpty(): boolean {
    return this.#count === 0
  }

  /** The share of the memory that holds keys, from 0 to 1. */
  get utilization(): number {
    const sizeBytes = this.#entries.length + this.#slots.byteLength
    return (this.#usedBytes + this.#count * SLOT_BYTES) / sizeBytes
  }

  /**
   * Inserts or updates the keys, in order. Stops at the first new key that does not fit and returns
   * it; returns undefined if all fit.
   */
  putAll(bytes: Buffer, keys: readonly KeyRef[]): KeyRef | undefined {
    for (let first = 0; first < keys.length; first += KEYS_PER_GROUP) {
      const count = Math.min(KEYS_PER_GROUP, keys.length - first)
      for (let i = 0; i < count; i++) {
        const { start, length } = keys[first + i] as KeyRef
        HASHES[i] = hashOf(bytes, start, length, this.#seed)
      }
      this.#prefetch(count)
      for (let i = 0; i < count; i++) {
        const key = keys[first + i] as KeyRef
        if (!this.#put(bytes, key, HASHES[i] as number)) return key
      }
    }
    return undefined
  }

  /**
   * Software prefetch: reads the slot and the entry for each hash, only to bring them into the CPU
   * cache. In such short loops the CPU overlaps the cache misses, which halves the time to build
   * the map.
   */
  #prefetch(count: number): void {
    const slots = this.#slots
    const entries = this.#entries
    for (let i = 0; i < count; i++) {
      PREFETCHED[i] = slots[this.#firstSlotOf(HASHES[i] as number) + 1] as number
    }
    for (let i = 0; i < count; i++) {
      const position = PREFETCHED[i] as number
      const header = Math.max(0, position - ENTRY_HEADER_BYTES)
      // Store the result, or V8 would eliminate the reads as dead code.
      PREFETCHED[i] = (entries[header] as number) + (entries[position] as number)
    }
  }

  #put(bytes: Buffer, { start, length, offset }: KeyRef, hash: number): boolean {
    const slot = this.#findSlot(hash, bytes, start, length)
    let position = this.#slots[slot + 1] as number
    if (position === 0) {
      const entries = this.#entries
      position = this.#usedBytes + ENTRY_HEADER_BYTES
      if (this.#count === this.#countMax || position + length > entries.length) return false
      if (length > SHORT_KEY_BYTES) bytes.copy(entries, position, start, start + length)
      else for (let i = 0; i < length; i++) entries[position + i] = bytes[start + i] as number
      this.#view.setUint32(position - LENGTH_BYTES, length)
      this.#slots[slot] = hash
      this.#slots[slot + 1] = position
      this.#usedBytes = position + length
      this.#count += 1
    } else this.latestOffsets.set(this.#view.getFloat64(position - ENTRY_HEADER_BYTES), false)
    this.latestOffsets.set(offset, true)
    this.#view.setFloat64(position - ENTRY_HEADER_BYTES, offset)
    return true
  }

  /** The offset of the key at `bytes[start]`; -1 if the map does not have it. */
  get(bytes: Buffer, start: number, length: number): number {
    const slot = this.#findSlot(hashOf(bytes, start, length, this.#seed), bytes, start, length)
    const position = this.#slots[slot + 1] as number
    return position === 0 ? -1 : this.#view.getFloat64(position - ENTRY_HEADER_BYTES)
  }

  #firstSlotOf(hash: number): number {
    return 2 * (hash % (this.#slots.length >>> 1))
  }

  /** Linear probing: finds the slot that has the key, or the free one where it belongs. */
  #findSlot(hash: number, bytes: Buffer, start: number, length: number): number {
    const slots = this.#slots
    for (let slot = this.#firstSlotOf(hash); ; slot += 2) {
      if (slot === slots.length) slot = 0
      const position = slots[slot + 1] as number
      if (
        position === 0 ||
        (slots[slot] === hash && this.#hasKeyAt(position, bytes, start, length))
      )
        return slot
    }
  }

  #hasKeyAt(position: number, bytes: Buffer, start: number, length: number): boolean {
    const entries = this.#entries
    if (this.#view.getUint32(position - LENGTH_BYTES) !== length) return false
    if (length > SHORT_KEY_BYTES) {
      return bytes.compare(entries, position, position + length, start, start + length) === 0
    }
    for (let i = 0; i < length; i++) if (entries[position + i] !== bytes[start + i]) return false
    return true
  }
}

/**
 * A multiply-and-shift hash. It has 30 bits, so that V8 keeps it as a small integer (Smi) and
 * allocates nothing.
 */
function hashOf(bytes: Buffer, start: number, length: number, seed: number): number {
  let hash = seed
  for (let position = start; position < start + length; position++) {
    hash = Math.imul(hash ^ (bytes[position] as number), 0x9e37_79b1)
    hash ^= hash >>> 15
  }
  return hash >>> 2
}

/** A bitmap with one bit for each offset of a range. It ignores offsets outside that range. */
class OffsetBitmap {
  readonly #start: number
  readonly #end: number
  readonly #bits: Uint8Array

  /** The range begins at `start`, and has eight offsets for each byte. */
  constructor(start: number, sizeBytes: number) {
    this.#start = start
    this.#end = start + 8 * sizeBytes
    this.#bits = new Uint8Array(sizeBytes)
  }

  /** True if `[offset, offsetEnd)` lies within the range. */
  covers(offset: number, offsetEnd = offset + 1): boolean {
    return this.#start <= offset && offsetEnd <= this.#end
  }

  set(offset: number, isMember: boolean): void {
    if (!this.covers(offset)) return
    const index = offset - this.#start
    const byte = this.#bits[index >>> 3] as number
    const bit = 1 << (index & 7)
    this.#bits[index >>> 3] = isMember ? byte | bit : byte & ~bit
  }

  /** The offset must be within the bitmap's range: see {@link covers}. */
  has(offset: number): boolean {
    const index = offset - this.#start
    return ((this.#bits[index >>> 3] as number) & (1 << (index & 7))) !== 0
  }

  /**
   * True if any bit in `[offset, offsetEnd)` is set. These offsets must be within the bitmap's
   * range.
   */
  hasAny(offset: number, offsetEnd: number): boolean {
    for (let position = offset; position < offsetEnd; position++)
      if (this.has(position)) return true
    return false
  }
}
