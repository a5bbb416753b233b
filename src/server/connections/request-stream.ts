/**
 * The receiving side of a client's connection: splits the bytes into frames, and applies
 * backpressure to the socket.
 */
import type { BufferPool } from '../../base/index.ts'
import type { Clock, Connection } from '../../io/index.ts'
import { FrameReader } from '../../rpc/index.ts'
import type { FrameProblem } from '../../rpc/index.ts'
import type { Admission } from '../admission/admission.ts'
import { BULK_READ_BYTES } from '../admission/bulk-reads.ts'
import { UNRESERVED_REQUEST_BYTES } from '../admission/request-memory.ts'

/**
 * A bulk read into a longer frame would save few system calls, and would copy the frame's start
 * twice.
 */
const SHORT_FRAME_BYTES = 64 * 1024
/** Until a client has logged in, these limit the memory it takes beyond the bytes that it sent. */
const LOGIN_SPARE_BYTES = 32 * 1024
const LOGIN_QUEUE_MAX = 16

export interface StreamOptions {
  readonly connection: Connection
  readonly clock: Clock
  readonly admission: Admission
  readonly buffers: BufferPool
  readonly frameBytesMax: number
}

export class RequestStream {
  readonly reader: FrameReader
  /** Whole frames whose requests have not started. */
  readonly frames: Buffer[] = []
  readonly #options: StreamOptions
  readonly #onFrame = (frame: Buffer): void => void this.frames.push(frame)
  #frameStartedMs = 0
  #isPaused = false
  #pausedAtMs = 0
  #readBytesMax = UNRESERVED_REQUEST_BYTES
  /**
   * The permit for bulk reads. The stream keeps it until none of the requests that were read with
   * it is waiting.
   */
  #hasPermit = false
  #readsInBulk = false

  constructor(options: StreamOptions) {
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

  /** True while an incomplete frame has reached the size beyond which it needs a reservation. */
  get isReceivingLargeFrame(): boolean {
    return this.reader.isInsideFrame && this.reader.frameBytes >= UNRESERVED_REQUEST_BYTES
  }

  /** Applies the memory limits for a client that is logging in, or the usual ones for null. */
  setLoginFrameLimit(sizeBytesMax: number | null): void {
    this.reader.sizeBytesMax = sizeBytesMax ?? this.#options.frameBytesMax
    this.reader.spareBytesMax = sizeBytesMax === null ? Infinity : LOGIN_SPARE_BYTES
  }

  /** Adds the frames that the chunk completes. After a problem, the connection must close. */
  receive(chunk: Buffer, nowMs: number, isLoggingIn: boolean): FrameProblem | null {
    const count = this.frames.length
    const wasInsideFrame = this.reader.isInsideFrame
    const framesMax = isLoggingIn ? LOGIN_QUEUE_MAX - count : Infinity
    const problem = this.reader.push(chunk, this.#onFrame, framesMax)
    if (!wasInsideFrame || this.frames.length > count) this.#frameStartedMs = nowMs
    return problem
  }

  /** Call it after each read, when the requests that could start have started. */
  limitNextRead(lastReadBytes: number, isLoggingIn: boolean): void {
    const { frameLength, frameBytes } = this.reader
    const permits = this.#options.admission.bulkReads
    // A full read has probably left more behind.
    const isPipelining = lastReadBytes >= this.#readBytesMax && frameLength <= SHORT_FRAME_BYTES
    const wantsBulkRead =
      isPipelining && !isLoggingIn && !this.#isPaused && permits.hasMemoryForBulkRead
    this.#readsInBulk = wantsBulkRead && (this.#hasPermit ||= permits.tryAcquire())
    if (!this.#readsInBulk && !this.#isPaused) this.releasePermit()
    // The rest of a large frame is read only once it has a reservation. What follows it has none
    // yet.
    const remainingFrameBytes = this.isReceivingLargeFrame ? frameLength - frameBytes : 0
    this.#readBytesMax = this.#readsInBulk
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
    if (!this.#readsInBulk) this.releasePermit()
    connection.resume()
  }

  releasePermit(): void {
    if (this.#hasPermit) this.#options.admission.bulkReads.release()
    this.#hasPermit = false
  }
}
