/**
 * Encodes and decodes the field types in the bodies of points and claims. The codecs of Kafka's
 * protocol are not used, because their varints end at 32 bits and their arrays at a million
 * elements.
 */
import { assert, varint } from '#foundation/base'
import { damaged } from '../errors.ts'

const UINT_BYTES_MAX = 8
/** A difference below this can be doubled without losing a bit. */
const DIFFERENCE_END = 2 ** 51

/** The bytes are not what the format allows. It completes "The object is damaged: ". */
export class Malformed extends Error {}

export class FieldWriter {
  #buffer = Buffer.allocUnsafe(1024)
  #position = 0

  /** A whole number from 0 to 2^53 - 1. */
  uint(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, 'a count, size or position is a whole number')
    this.#reserve(UINT_BYTES_MAX)
    this.#position = varint.writeUvarint(this.#buffer, value, this.#position)
  }

  /** Any number, and short if it lies near `near`. Producers choose timestamps, up to ±2^63. */
  number(value: number, near: number): void {
    const difference = value - near
    const isWhole = Number.isSafeInteger(value) && Number.isSafeInteger(near)
    if (isWhole && Math.abs(difference) < DIFFERENCE_END) {
      return this.uint(difference >= 0 ? 2 * difference + 1 : -2 * difference)
    }
    this.uint(0)
    this.#reserve(8)
    this.#position = this.#buffer.writeDoubleBE(value, this.#position)
  }

  flag(value: boolean): void {
    this.uint(value ? 1 : 0)
  }

  crc(value: number): void {
    this.#reserve(4)
    this.#position = this.#buffer.writeUInt32BE(value, this.#position)
  }

  text(value: string): void {
    const sizeBytes = Buffer.byteLength(value)
    this.uint(sizeBytes)
    this.#reserve(sizeBytes)
    this.#position += this.#buffer.write(value, this.#position)
  }

  list<T>(items: readonly T[], write: (item: T) => void): void {
    this.uint(items.length)
    for (const item of items) write(item)
  }

  finish(): Buffer {
    return this.#buffer.subarray(0, this.#position)
  }

  #reserve(sizeBytes: number): void {
    if (this.#position + sizeBytes <= this.#buffer.length) return
    const grown = Buffer.allocUnsafe(2 * (this.#position + sizeBytes))
    this.#buffer.copy(grown, 0, 0, this.#position)
    this.#buffer = grown
  }
}

/** Never allocates by a declared size. Throws {@link Malformed}. */
export class FieldReader {
  readonly #buffer: Buffer
  #position = 0

  constructor(buffer: Buffer) {
    this.#buffer = buffer
  }

  get isAtEnd(): boolean {
    return this.#position === this.#buffer.length
  }

  uint(): number {
    let value = 0
    for (let count = 0, scale = 1; count < UINT_BYTES_MAX; count++, scale *= 0x80) {
      const byte = this.#buffer[this.#take(1)] as number
      value += (byte & 0x7f) * scale
      if (byte < 0x80 && value <= Number.MAX_SAFE_INTEGER) return value
    }
    throw new Malformed('a number is too large')
  }

  number(near: number): number {
    const code = this.uint()
    if (code === 0) return this.#buffer.readDoubleBE(this.#take(8))
    return code % 2 === 1 ? near + (code - 1) / 2 : near - code / 2
  }

  flag(): boolean {
    return this.uint() !== 0
  }

  crc(): number {
    return this.#buffer.readUInt32BE(this.#take(4))
  }

  text(): string {
    const start = this.#take(this.uint())
    return this.#buffer.toString('utf8', start, this.#position)
  }

  /** Each item takes at least a byte, so a wrong count soon meets the end. */
  list<T>(read: () => T): T[] {
    const items: T[] = []
    for (let count = this.uint(); count > 0; count--) items.push(read())
    return items
  }

  #take(sizeBytes: number): number {
    const position = this.#position
    if (sizeBytes > this.#buffer.length - position) throw new Malformed('a field passes its end')
    this.#position += sizeBytes
    return position
  }
}

/** Reads a whole body. Throws DAMAGED for the object at `path`. */
export function decode<T>(body: Buffer, path: string, read: (fields: FieldReader) => T): T {
  try {
    const fields = new FieldReader(body)
    const result = read(fields)
    if (!fields.isAtEnd) throw new Malformed('bytes follow its last field')
    return result
  } catch (error) {
    throw error instanceof Malformed ? damaged(path, error.message) : error
  }
}
