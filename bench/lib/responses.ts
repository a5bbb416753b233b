/** As much of each response as its taker gets to see: all of the answer to a produce request for 32 partitions. */
const SAMPLE_BYTES = 2048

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

  push(bytes: Buffer, end = bytes.length): void {
    for (let position = 0; position < end;) {
      position += this.#takeWhole(bytes, position, end) || this.#take(bytes, position, end)
    }
  }

  /** Takes a response that has arrived in one piece, without a copy; returns its bytes, or 0. */
  #takeWhole(bytes: Buffer, position: number, end: number): number {
    const start = position + 4
    if (this.#arrivedBytes > 0 || start > end) return 0
    const sizeBytes = bytes.readInt32BE(position)
    if (start + sizeBytes > end) return 0
    this.#taker(bytes.subarray(start, start + Math.min(sizeBytes, SAMPLE_BYTES)), sizeBytes)
    return 4 + sizeBytes
  }

  /** Takes bytes up to the end of one response at most; returns how many. */
  #take(bytes: Buffer, position: number, end: number): number {
    const head = this.#head
    if (this.#arrivedBytes < 4) {
      const taken = bytes.copy(
        head,
        this.#arrivedBytes,
        position,
        Math.min(end, position + 4 - this.#arrivedBytes),
      )
      this.#arrivedBytes += taken
      return taken
    }
    const sizeBytes = head.readInt32BE(0)
    const taken = Math.min(4 + sizeBytes - this.#arrivedBytes, end - position)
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
