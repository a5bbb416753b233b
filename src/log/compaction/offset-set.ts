/** A set of offsets with one bit for each. It ignores offsets outside its range. */
export class OffsetSet {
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

  /** The set must cover the offset. */
  has(offset: number): boolean {
    const index = offset - this.#start
    return ((this.#bits[index >>> 3] as number) & (1 << (index & 7))) !== 0
  }

  /** The set must cover `[offset, offsetEnd)`. */
  hasAny(offset: number, offsetEnd: number): boolean {
    for (let at = offset; at < offsetEnd; at++) if (this.has(at)) return true
    return false
  }
}
