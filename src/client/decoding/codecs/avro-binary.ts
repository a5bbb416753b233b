/** The primitive values of the section "Binary Encoding" in Avro's specification 1.12. Pure. */

const ENCODER = new TextEncoder()
const DECODER = new TextDecoder('utf-8', { ignoreBOM: true })

/** So many bytes of a varint hold 49 bits, which a JavaScript number keeps. */
const SMALL_VARINT_BYTES = 7
const VARINT_BYTES_MAX = 10
/** Up to this size, a loop over ASCII is faster than a call of the decoder or the encoder. */
const SHORT_TEXT_BYTES = 16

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
    const { buffer, byteOffset } = this.fixed(type === 'float' ? 4 : 8)
    const view = new DataView(buffer, byteOffset)
    return type === 'float' ? view.getFloat32(0, true) : view.getFloat64(0, true)
  }

  fixed(size: number): Uint8Array {
    return this.#bytes.subarray(this.#pass(size), this.position)
  }

  bytes(): Uint8Array {
    return this.fixed(this.count())
  }

  string(): string {
    const size = this.count()
    const start = this.#pass(size)
    let text = ''
    for (let at = start; at < this.position; at++) {
      const byte = this.#bytes[at] ?? 0
      if (byte > 127 || size > SHORT_TEXT_BYTES) {
        return DECODER.decode(this.#bytes.subarray(start, this.position))
      }
      text += String.fromCharCode(byte)
    }
    return text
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

export class AvroOutput {
  /** Setting it back drops what was written since. */
  position = 0
  #bytes = new Uint8Array(64)

  finish(): Uint8Array {
    return this.#bytes.subarray(0, this.position)
  }

  byte(value: number): void {
    this.#reserve(1)
    this.#bytes[this.position++] = value
  }

  integer(value: number | bigint): void {
    let rest = (BigInt(value) << 1n) ^ (BigInt(value) >> 63n)
    for (; rest > 127n; rest >>= 7n) this.byte(Number(rest & 127n) | 128)
    this.byte(Number(rest))
  }

  float(value: number, type: 'float' | 'double'): void {
    this.#reserve(8)
    const view = new DataView(this.#bytes.buffer, this.position)
    if (type === 'float') view.setFloat32(0, value, true)
    else view.setFloat64(0, value, true)
    this.position += type === 'float' ? 4 : 8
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
    if (text.length > SHORT_TEXT_BYTES || /[^ -~]/.test(text))
      return this.bytes(ENCODER.encode(text))
    this.integer(text.length)
    for (let index = 0; index < text.length; index++) this.byte(text.charCodeAt(index))
  }

  #reserve(size: number): void {
    if (this.position + size <= this.#bytes.length) return
    const larger = new Uint8Array(2 * (this.position + size))
    larger.set(this.#bytes)
    this.#bytes = larger
  }
}
