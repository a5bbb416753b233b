/** As much of each response as its taker gets to see. */
const SAMPLE_BYTES = 128

/**
 * Sees the beginning of a response, without the length prefix, and the size of all of it. The bytes
 * are overwritten after the call.
 */
type Taker = (sample: Buffer, sizeBytes: number) => void

/** Finds the responses in the bytes of a connection, and copies only the beginning of each. */
export class ResponseSampler {
  readonly #taker: Taker
  /** Length prefix and sample of the response that is arriving. */
  readonly #head = Buffer.alloc(4 + SAMPLE_BYTES)
  #arrivedBytes = 0

  constructor(taker: Taker) {
    this.#taker = taker
  }

  push(bytes: Buffer): void {
    for (let position = 0; position < bytes.length;) position += this.#take(bytes, position)
  }

  /** Takes bytes up to the end of one response at most; returns how many. */
  #take(bytes: Buffer, position: number): number {
    const head = this.#head
    if (this.#arrivedBytes < 4) {
      const taken = bytes.copy(
        head,
        this.#arrivedBytes,
        position,
        position + 4 - this.#arrivedBytes,
      )
      this.#arrivedBytes += taken
      return taken
    }
    const sizeBytes = head.readInt32BE(0)
    const taken = Math.min(4 + sizeBytes - this.#arrivedBytes, bytes.length - position)
    if (this.#arrivedBytes < head.length) {
      bytes.copy(head, this.#arrivedBytes, position, position + taken)
    }
    this.#arrivedBytes += taken
    if (this.#arrivedBytes < 4 + sizeBytes) return taken
    this.#arrivedBytes = 0
    this.#taker(head.subarray(4, 4 + Math.min(sizeBytes, SAMPLE_BYTES)), sizeBytes)
    return taken
  }
}
