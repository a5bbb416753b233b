/**
 * Reads and writes Avro's primitive values, as in the section "Binary Encoding" of Avro's
 * specification 1.12. Does no I/O.
 */
import { allocate, fromText, lossyText } from '../bytes.ts'

/** So many bytes of a varint hold 49 bits, which a JavaScript number keeps. */
const SMALL_VARINT_BYTES = 7
const VARINT_BYTES_MAX = 10
/** Twice an integer below this is still exact. */
const SMALL_INTEGER_END = 2 ** 52
/** Up to this length, a loop over ASCII is faster than a call of the encoder. */
const SHORT_TEXT_LENGTH = 64
const FLOAT_BYTES = { float: 4, double: 8 }
/** Floats pass through here, because a new view for each is slow. */
const FLOAT = new DataView(new ArrayBuffer(8))
const [SPACE, QUOTE, BACKSLASH] = [0x20, 0x22, 0x5c]

/** Every method throws if the bytes end too early. */
export class AvroInput {
  position = 0
  readonly #bytes: Uint8Array

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes
  }

  get isAtEnd(): boolean {
    return this.position === this.#bytes.length
  }

  byte(): number {
    const byte = this.#bytes[this.position++]
    if (byte === undefined) throw new Error('truncated buffer')
    return byte
  }

  /** An int or a long. Only a large one is a bigint, because those are slow. */
  integer(): number | bigint {
    let zigzag = 0
    for (let index = 0, factor = 1; index < SMALL_VARINT_BYTES; index++, factor *= 128) {
      const byte = this.byte()
      zigzag += (byte & 127) * factor
      if (byte < 128) return zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2
    }
    let large = BigInt(zigzag)
    for (let index = SMALL_VARINT_BYTES; index < VARINT_BYTES_MAX; index++) {
      const byte = this.byte()
      large = BigInt.asUintN(64, large | (BigInt(byte & 127) << BigInt(7 * index)))
      if (byte < 128) return (large >> 1n) ^ -(large & 1n)
    }
    throw new Error(`an integer has over ${VARINT_BYTES_MAX} bytes`)
  }

  /** A count, a size or an index. */
  count(): number {
    return Number(this.integer())
  }

  float(type: 'float' | 'double'): number {
    for (let at = 0, size = FLOAT_BYTES[type]; at < size; at++) FLOAT.setUint8(at, this.byte())
    return type === 'float' ? FLOAT.getFloat32(0, true) : FLOAT.getFloat64(0, true)
  }

  fixed(size: number): Uint8Array {
    return this.#bytes.subarray(this.#pass(size), this.position)
  }

  bytes(): Uint8Array {
    return this.fixed(this.count())
  }

  /** Reads a string, and writes it as JSON. Returns how many characters that has. */
  quoteTo(output: AvroOutput): number {
    const start = this.#pass(this.count())
    const end = this.position
    if (output.quotePlain(this.#bytes, start, end)) return end - start + 2
    const json = JSON.stringify(lossyText(this.#bytes.subarray(start, end)))
    output.text(json)
    return json.length
  }

  /** Returns the position before. */
  #pass(size: number): number {
    const start = this.position
    if (size < 0) throw new Error(`invalid length: ${size}`)
    if (start + size > this.#bytes.length) throw new Error('truncated buffer')
    this.position += size
    return start
  }
}

/** Gathers the bytes of Avro's values, or those of their JSON. */
export class AvroOutput {
  /** Setting it back drops what was written since. */
  position = 0
  #bytes = new Uint8Array(64)

  /** Returns a copy of what was written. */
  finish(): Uint8Array {
    const bytes = allocate(this.position)
    bytes.set(this.#bytes.subarray(0, this.position))
    return bytes
  }

  byte(value: number): void {
    this.#reserve(1)
    this.#bytes[this.position++] = value
  }

  integer(value: number | bigint): void {
    if (typeof value === 'number' && Math.abs(value) < SMALL_INTEGER_END) {
      let small = value < 0 ? -2 * value - 1 : 2 * value
      for (; small > 127; small = Math.floor(small / 128)) this.byte((small & 127) | 128)
      return this.byte(small)
    }
    let rest = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n)
    for (; rest > 127n; rest >>= 7n) this.byte(Number(rest & 127n) | 128)
    this.byte(Number(rest))
  }

  float(value: number, type: 'float' | 'double'): void {
    if (type === 'float') FLOAT.setFloat32(0, value, true)
    else FLOAT.setFloat64(0, value, true)
    for (let at = 0, size = FLOAT_BYTES[type]; at < size; at++) this.byte(FLOAT.getUint8(at))
  }

  fixed(bytes: Uint8Array): void {
    this.#reserve(bytes.length)
    this.#bytes.set(bytes, this.position)
    this.position += bytes.length
  }

  bytes(bytes: Uint8Array): void {
    this.integer(bytes.length)
    this.fixed(bytes)
  }

  string(text: string): void {
    const start = this.position
    this.integer(text.length)
    if (this.#shortAscii(text)) return
    this.position = start
    this.bytes(fromText(text))
  }

  /** As UTF-8, without its size. */
  text(text: string): void {
    if (!this.#shortAscii(text)) this.fixed(fromText(text))
  }

  /** Removes what was written from this position on, and returns it as text. */
  takeText(start: number): string {
    const text = lossyText(this.#bytes.subarray(start, this.position))
    this.position = start
    return text
  }

  /** Writes the bytes in quotes, if they are ASCII that needs no escape in JSON. Otherwise returns false. */
  quotePlain(source: Uint8Array, start: number, end: number): boolean {
    this.#reserve(end - start + 2)
    const bytes = this.#bytes
    let at = this.position
    bytes[at++] = QUOTE
    for (let index = start; index < end; index++) {
      const byte = source[index] ?? 0
      if (byte < SPACE || byte > 127 || byte === QUOTE || byte === BACKSLASH) return false
      bytes[at++] = byte
    }
    bytes[at++] = QUOTE
    this.position = at
    return true
  }

  /** Writes nothing, and returns false, for any other text. */
  #shortAscii(text: string): boolean {
    const { length } = text
    if (length > SHORT_TEXT_LENGTH) return false
    this.#reserve(length)
    const bytes = this.#bytes
    const at = this.position
    for (let index = 0; index < length; index++) {
      const code = text.charCodeAt(index)
      if (code > 127) return false
      bytes[at + index] = code
    }
    this.position = at + length
    return true
  }

  #reserve(size: number): void {
    if (this.position + size <= this.#bytes.length) return
    const larger = new Uint8Array(2 * (this.position + size))
    larger.set(this.#bytes)
    this.#bytes = larger
  }
}
