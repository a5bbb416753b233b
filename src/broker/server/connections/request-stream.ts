/**
 * The receiving side of a client's connection: splits the bytes into frames, and applies
 * backpressure to the socket.
 */
import { Fifo } from '#foundation/base'
import type { BufferPool } from '#foundation/base'
import type { Clock, Connection } from '#foundation/io'
import { FrameReader } from '#kafka/rpc'
import type { FrameProblem } from '#kafka/rpc'
import type { Admission } from '../admission/admission.ts'
import { BULK_READ_BYTES } from '../admission/bulk-reads.ts'
import { UNRESERVED_REQUEST_BYTES } from '../admission/request-memory.ts'

/**
 * Bulk reads, which fetch many pipelined requests with one system call, are used only for frames up
 * to this size. For a larger frame they would save few system calls, and would copy the start of
 * the frame twice.
 */
const BULK_READ_FRAME_BYTES_MAX = 64 * 1024
/**
 * Limits for unauthenticated clients: the bytes that may be allocated ahead of what was received,
 * and the number of queued frames.
 */
const UNAUTHENTICATED_PREALLOCATED_BYTES_MAX = 32 * 1024
const UNAUTHENTICATED_FRAMES_MAX = 16

export interface RequestStreamOptions {
  readonly connection: Connection
  readonly clock: Clock
  readonly admission: Admission
  readonly buffers: BufferPool
  readonly frameBytesMax: number
}

export class RequestStream {
  readonly reader: FrameReader
  /** Completely received frames whose requests have not started. */
  readonly frames = new Fifo<Buffer>()
  readonly #options: RequestStreamOptions
  readonly #onFrame = (frame: Buffer): void => this.frames.push(frame)
  #frameStartedMs = 0
  #isPaused = false
  #pausedAtMs = 0
  #readBytesMax = UNRESERVED_REQUEST_BYTES
  /**
   * True while the stream holds one of the node's few permits for bulk reads. It keeps the permit
   * until all requests that were read with it have started.
   */
  #hasPermit = false
  #isReadingInBulk = false

  constructor(options: RequestStreamOptions) {
    this.#options = options
    this.reader = new FrameReader(options.frameBytesMax, options.buffers, UNRESERVED_REQUEST_BYTES)
  }

  get isPaused(): boolean {
    return this.#isPaused
  }

  /** Monotonic start time of the incomplete frame. Null if there is none or reading is paused. */
  get frameStartedMs(): number | null {
    return this.reader.isInsideFrame && !this.#isPaused ? this.#frameStartedMs : null
  }

  /**
   * True while an incomplete frame is so large that reading the rest requires a memory reservation.
   */
  get isReceivingLargeFrame(): boolean {
    return this.reader.isInsideFrame && this.reader.frameBytes >= UNRESERVED_REQUEST_BYTES
  }

  /**
   * Applies the frame size limit for an unauthenticated client. Null restores the normal limits.
   */
  setAuthFrameLimit(sizeBytesMax: number | null): void {
    this.reader.sizeBytesMax = sizeBytesMax ?? this.#options.frameBytesMax
    this.reader.preallocatedBytesMax =
      sizeBytesMax === null ? Infinity : UNAUTHENTICATED_PREALLOCATED_BYTES_MAX
  }

  /**
   * Queues the frames that the chunk completes. If this returns a framing error, the connection
   * must close.
   */
  receive(chunk: Buffer, nowMs: number, isAuthenticating: boolean): FrameProblem | null {
    const queuedBefore = this.frames.length
    const wasInsideFrame = this.reader.isInsideFrame
    const framesMax = isAuthenticating ? UNAUTHENTICATED_FRAMES_MAX - queuedBefore : Infinity
    const problem = this.reader.push(chunk, this.#onFrame, framesMax)
    if (!wasInsideFrame || this.frames.length > queuedBefore) this.#frameStartedMs = nowMs
    return problem
  }

  /**
   * Sets the maximum size of the next socket read. Call it after each read, once all startable
   * requests have started.
   */
  limitNextRead(lastReadBytes: number, isAuthenticating: boolean): void {
    const { frameLength, frameBytes } = this.reader
    const permits = this.#options.admission.bulkReads
    // A read that filled its limit has probably left more data in the socket.
    const isPipelining =
      lastReadBytes >= this.#readBytesMax && frameLength <= BULK_READ_FRAME_BYTES_MAX
    const wantsBulkRead =
      isPipelining && !isAuthenticating && !this.#isPaused && permits.hasMemoryForBulkRead
    this.#isReadingInBulk = wantsBulkRead && (this.#hasPermit ||= permits.tryAcquire())
    if (!this.#isReadingInBulk && !this.#isPaused) this.releasePermit()
    // The rest of a large frame is read only once its memory is reserved. The frames after it have
    // no reservation yet, so only a small amount beyond it may be read.
    const remainingFrameBytes = this.isReceivingLargeFrame ? frameLength - frameBytes : 0
    this.#readBytesMax = this.#isReadingInBulk
      ? BULK_READ_BYTES
      : remainingFrameBytes + UNRESERVED_REQUEST_BYTES
    this.#options.connection.limitReads?.(this.#readBytesMax)
  }

  setPaused(isPaused: boolean): void {
    if (isPaused === this.#isPaused) return
    const { clock, connection } = this.#options
    this.#isPaused = isPaused
    if (isPaused) {
      this.#pausedAtMs = clock.monotonicMs()
      return connection.pause()
    }
    // Time spent paused does not count against the client's deadline for the frame.
    this.#frameStartedMs += clock.monotonicMs() - this.#pausedAtMs
    if (!this.#isReadingInBulk) this.releasePermit()
    connection.resume()
  }

  releasePermit(): void {
    if (this.#hasPermit) this.#options.admission.bulkReads.release()
    this.#hasPermit = false
  }
}
