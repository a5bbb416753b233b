/**
 * Splits a byte stream into Kafka frames: an int32 length, then that many bytes.
 *
 * The reader does not trust the declared length, or a peer could exhaust memory with a few bytes
 * (compare CVE-2026-111115). A frame's buffer starts small and grows as data arrives. It gets its
 * full size at once only if the connection has already delivered that many bytes.
 */

import type { BufferPool } from '#foundation/base'

/** The most that a new connection can make the reader allocate before it sends a frame's body. */
const FIRST_ALLOCATION_BYTES = 64 * 1024
/**
 * Above this size a buffer grows in larger steps, to reduce copying. The unused part costs only
 * address space, because the kernel allocates a page when it is first written.
 */
const LARGE_FRAME_BYTES = 2 * 1024 * 1024
const LARGE_GROWTH = 8

const NO_BYTES = Buffer.alloc(0)

export interface FrameProblem {
  /** The protocol that the peer seems to speak, judged by four bytes; otherwise `length`. */
  readonly kind: 'http' | 'tls' | 'ssh' | 'length'
  readonly message: string
}

export class FrameReader {
  /** Longer frames are refused. The limit may be raised after the client has authenticated. */
  sizeBytesMax: number
  /** The most that a frame's buffer may exceed the bytes received. If finite, no pool is used. */
  preallocatedBytesMax = Infinity
  #header = Buffer.allocUnsafe(4)
  #headerBytes = 0
  #frame: Buffer | null = null
  #frameBytes = 0
  #frameLength = 0
  #receivedBytes = 0
  #isExpected = false
  readonly #firstBytesMax: number
  readonly #buffers: BufferPool | null

  /**
   * @param buffers the pool that frames are allocated from; the caller may return them to it
   * @param firstBytesMax the most that a frame gets before its bytes have come, for a caller that
   *   decides itself when to {@link expectWholeFrame}
   */
  constructor(sizeBytesMax: number, buffers: BufferPool | null = null, firstBytesMax = Infinity) {
    this.#firstBytesMax = firstBytesMax
    this.sizeBytesMax = sizeBytesMax
    this.#buffers = buffers
  }

  /** True between the first byte of a frame and its last. */
  get isInsideFrame(): boolean {
    return this.#headerBytes > 0
  }

  /** Bytes of the current frame received so far. */
  get frameBytes(): number {
    return this.#frameBytes
  }

  /** The declared size of the current frame. */
  get frameLength(): number {
    return this.#frameLength
  }

  /** The buffer of the current frame, which begins with the {@link frameBytes} received. */
  get frameStart(): Buffer {
    return this.#frame ?? NO_BYTES
  }

  /** Memory taken for the frame that is not complete yet. */
  get heldBytes(): number {
    return this.#frame?.length ?? 0
  }

  /** Total bytes received. */
  get receivedBytes(): number {
    return this.#receivedBytes
  }

  /** The caller has set memory aside for the current frame, so its buffer may grow in one step. */
  expectWholeFrame(): void {
    this.#isExpected = true
  }

  /**
   * Takes the next bytes of the stream and calls `onFrame` for each frame that they complete.
   * `chunk` is copied. If a problem is returned, the frame boundaries are lost and the caller must
   * close the connection. More than `framesMax` frames are such a problem.
   */
  push(chunk: Buffer, onFrame: (frame: Buffer) => void, framesMax = Infinity): FrameProblem | null {
    this.#receivedBytes += chunk.length
    let position = 0
    for (let count = 0; position < chunk.length; count += 1) {
      if (count >= framesMax) return { kind: 'length', message: 'Cannot queue so many requests' }
      if (this.#headerBytes < 4) {
        position = this.#takeHeader(chunk, position)
        if (this.#headerBytes < 4) return null
        const problem = this.#startFrame(chunk.length - position)
        if (problem !== null) return problem
      }
      position = this.#takeBody(chunk, position)
      if (this.#frameBytes < this.#frameLength) return null
      // No buffer is longer than its frame.
      const frame = this.#frame as Buffer
      this.#frame = null
      this.#headerBytes = this.#frameBytes = 0
      onFrame(frame)
    }
    return null
  }

  #takeHeader(chunk: Buffer, position: number): number {
    while (this.#headerBytes < 4 && position < chunk.length) {
      this.#header[this.#headerBytes++] = chunk[position++] as number
    }
    return position
  }

  #startFrame(arrivedBytes: number): FrameProblem | null {
    const length = this.#header.readInt32BE(0)
    if (length <= 0 || length > this.sizeBytesMax) return this.#problem(length)
    this.#frameLength = length
    this.#frameBytes = 0
    const trusted = Math.max(FIRST_ALLOCATION_BYTES, this.#receivedBytes)
    const granted = Math.max(this.#firstBytesMax, arrivedBytes)
    this.#frame = this.#allocate(Math.min(length, trusted, granted, this.preallocatedBytesMax))
    this.#isExpected = false
    return null
  }

  #takeBody(chunk: Buffer, position: number): number {
    const take = Math.min(this.#frameLength - this.#frameBytes, chunk.length - position)
    let frame = this.#frame as Buffer
    if (this.#frameBytes + take > frame.length) {
      const growth = frame.length < LARGE_FRAME_BYTES ? 2 : LARGE_GROWTH
      const needed = this.#frameBytes + take
      const wanted = this.#isExpected ? this.#frameLength : Math.max(frame.length * growth, needed)
      const grown = this.#allocate(
        Math.min(this.#frameLength, wanted, needed + this.preallocatedBytesMax),
      )
      frame.copy(grown, 0, 0, this.#frameBytes)
      this.#buffers?.release(frame)
      frame = this.#frame = grown
    }
    chunk.copy(frame, this.#frameBytes, position, position + take)
    this.#frameBytes += take
    return position + take
  }

  #allocate(sizeBytes: number): Buffer {
    if (this.preallocatedBytesMax !== Infinity) return Buffer.allocUnsafeSlow(sizeBytes)
    return this.#buffers?.take(sizeBytes) ?? Buffer.allocUnsafe(sizeBytes)
  }

  #problem(length: number): FrameProblem {
    const text = this.#header.toString('latin1')
    if (/^(GET |POST|PUT |HEAD|OPTI|DELE|PATC|CONN|PRI )/.test(text)) {
      return {
        kind: 'http',
        message: 'Cannot serve HTTP here: this port speaks the Kafka protocol',
      }
    }
    if (text.startsWith('SSH-')) {
      return { kind: 'ssh', message: 'Cannot serve SSH here: this port speaks the Kafka protocol' }
    }
    if (this.#header[0] === 0x16 && this.#header[1] === 0x03) {
      return {
        kind: 'tls',
        message:
          'Cannot serve TLS here: this listener is PLAINTEXT, so check security.protocol and the port of the client',
      }
    }
    return {
      kind: 'length',
      message: `Cannot read a frame of ${length} bytes: allowed are 1 to ${this.sizeBytesMax}`,
    }
  }
}
