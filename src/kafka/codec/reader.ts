import { INT64_MAX, readInt64, uuidFromBytes, varint } from '#foundation/base'
import type { Uuid } from '#foundation/base'

/** The bytes do not have the form that the schema says. Always the sender's fault, never ours. */
export class WireError extends Error {
  override readonly name = 'WireError'
}

/** Unlike other WireErrors, our own fault: a value does not fit the field that it is written to. */
export class UnwritableError extends WireError {}

/** Limit on the tagged fields of one struct, as in Kafka 4.4. */
const TAG_COUNT_MAX = 10_000
/**
 * Limit on all array elements and unknown tagged fields of one message. Kafka 4.4 applies it per
 * array. A three-byte struct takes a hundred bytes in memory, so without a total limit a 100 MiB
 * frame of nested arrays would take gigabytes.
 */
const ELEMENT_COUNT_MAX = 1_000_000
/** The largest `number` below INT64_MAX. */
const BELOW_INT64_MAX = INT64_MAX - 1024

/**
 * Reads the protocol's primitive types from a buffer, front to back. Every read checks the end
 * first, so a reader never leaves its bytes and never allocates from a declared length. Byte fields
 * are views on the buffer, not copies.
 */
export class Reader {
  readonly buffer: Buffer
  position: number
  /** Elements that a message may have; lower it where the sender is not trusted. */
  elementCountMax = ELEMENT_COUNT_MAX
  /**
   * True if a `string` had to be cut: see primitives.ts. The message is then not what its sender
   * meant, and a request must be refused.
   */
  hasCutString = false
  #end: number
  #elementCount = 0

  constructor(buffer: Buffer, position = 0, end = buffer.length) {
    this.buffer = buffer
    this.position = position
    this.#end = end
  }

  /** Where the readable bytes end. */
  get end(): number {
    return this.#end
  }

  get remaining(): number {
    return this.#end - this.position
  }

  /** Array elements and unknown tagged fields counted so far in the current message. */
  get elementCount(): number {
    return this.#elementCount
  }

  #take(size: number): number {
    const position = this.position
    if (size < 0 || size > this.#end - position) {
      throw new WireError(`Cannot read ${size} bytes: ${this.#end - position} remain`)
    }
    this.position = position + size
    return position
  }

  int8(): number {
    return this.buffer.readInt8(this.#take(1))
  }

  bool(): boolean {
    return this.buffer[this.#take(1)] !== 0
  }

  int16(): number {
    return this.buffer.readInt16BE(this.#take(2))
  }

  uint16(): number {
    return this.buffer.readUInt16BE(this.#take(2))
  }

  int32(): number {
    return this.buffer.readInt32BE(this.#take(4))
  }

  uint32(): number {
    return this.buffer.readUInt32BE(this.#take(4))
  }

  /**
   * Values beyond ±2^53 are rounded, but never to INT64_MAX or INT64_MIN: callers may rely on those
   * two being exact.
   */
  int64(): number {
    const position = this.#take(8)
    const value = readInt64(this.buffer, position)
    if (Math.abs(value) !== INT64_MAX) return value
    const isExact = this.buffer.readInt32BE(position + 4) === (value > 0 ? -1 : 0)
    return isExact ? value : Math.sign(value) * BELOW_INT64_MAX
  }

  float64(): number {
    return this.buffer.readDoubleBE(this.#take(8))
  }

  /** For users of `highwater/protocol`. Messages have a faster codec. */
  uuid(): Uuid {
    return uuidFromBytes(this.buffer, this.#take(16))
  }

  uvarint(): number {
    const value = varint.readUvarint32(this.buffer, this.position, this.#end)
    if (varint.next < 0) throw new WireError('Cannot read a varint: it is malformed or cut short')
    this.position = varint.next
    return value
  }

  /** `sizeBytes` bytes as a view. */
  bytes(sizeBytes: number): Buffer {
    const start = this.#take(sizeBytes)
    return this.buffer.subarray(start, start + sizeBytes)
  }

  skip(sizeBytes: number): void {
    this.#take(sizeBytes)
  }

  /** @param likely is returned if the bytes spell it, which is cheaper than to decode them */
  utf8(sizeBytes: number, likely = ''): string {
    const start = this.#take(sizeBytes)
    if (likely.length === sizeBytes && isAsciiAt(this.buffer, start, likely)) return likely
    return this.buffer.toString('utf8', start, start + sizeBytes)
  }

  /**
   * Reads an array length (-1 for null). Checks that the elements can fit into the remaining bytes,
   * at `elementSizeMin` bytes each.
   */
  arrayLength(flexible: boolean, elementSizeMin: number): number {
    const length = flexible ? this.uvarint() - 1 : this.int32()
    if (length < -1 || length * elementSizeMin > this.remaining) {
      throw new WireError(
        `Cannot read an array of ${length} elements: ${this.remaining} bytes remain`,
      )
    }
    if (length > 0) this.#countElements(length)
    return length
  }

  /** A new message begins: its elements are counted from zero. */
  beginMessage(): void {
    this.#elementCount = 0
  }

  #countElements(count: number): void {
    this.#elementCount += count
    if (this.#elementCount > this.elementCountMax) {
      throw new WireError(
        `Cannot read a message of ${this.#elementCount} elements: at most ${this.elementCountMax}`,
      )
    }
  }

  /** Ends the readable bytes after the next `sizeBytes`. Returns the old end, for {@link leave}. */
  enter(sizeBytes: number): number {
    if (sizeBytes > this.remaining) {
      throw new WireError(`Cannot read ${sizeBytes} bytes: ${this.remaining} remain`)
    }
    const outer = this.#end
    this.#end = this.position + sizeBytes
    return outer
  }

  /** Undoes {@link enter}; everything inside must have been read. */
  leave(outerEnd: number): void {
    if (this.remaining > 0) {
      throw new WireError(`Cannot read a tagged field: ${this.remaining} bytes left over`)
    }
    this.#end = outerEnd
  }

  /** The number of tagged fields that follow. */
  tagCount(): number {
    const count = this.uvarint()
    if (count > TAG_COUNT_MAX || count * 2 > this.remaining) {
      throw new WireError(`Cannot read ${count} tagged fields: ${this.remaining} bytes remain`)
    }
    if (count > 0) this.#countElements(count)
    return count
  }

  /** Skips a whole tag section without decoding it. */
  skipTags(): void {
    const count = this.tagCount()
    for (let i = 0; i < count; i++) {
      this.uvarint()
      this.#take(this.uvarint())
    }
  }
}

/** Compares to the end, so that its time tells nothing about `value`, which another client has sent. */
function isAsciiAt(buffer: Buffer, start: number, value: string): boolean {
  let difference = 0
  for (let i = 0; i < value.length; i++) {
    const unit = value.charCodeAt(i)
    difference |= (unit ^ (buffer[start + i] as number)) | (unit >> 7)
  }
  return difference === 0
}
