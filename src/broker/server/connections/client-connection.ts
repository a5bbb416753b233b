/**
 * One client connection: receives request frames, and sends the responses in request order.
 *
 * As in Kafka, a connection has one request in flight at a time, so a client never sees the effect
 * of a later request before that of an earlier one. Produce, WriteShareGroupState and RestoreAppend
 * (our private API for restoring a backup) are pipelined instead: the next request need not wait
 * for their response (`in-flight-request.ts`). They wait for replication or the disk concurrently,
 * so that the requests of a pipelining producer share one flush.
 */
import { Fifo } from '#foundation/base'
import type { BufferPool } from '#foundation/base'
import type { Connection, TimeSliceScheduler } from '#foundation/io'
import { WireError } from '#kafka/codec'
import {
  AddOffsetsToTxnRequest,
  EndTxnRequest,
  JoinGroupRequest,
  SyncGroupRequest,
} from '#kafka/protocol'
import type { FrameProblem } from '#kafka/rpc'
import type { Session } from '#kafka/security'
import type { CallerKind, SaturableResource, TrafficClass } from '../admission/admission.ts'
import type { MemoryBudget } from '../admission/memory-budget.ts'
import { UNRESERVED_REQUEST_BYTES, RequestMemory } from '../admission/request-memory.ts'
import { ResponseMemory, UNRESERVED_RESPONSE_BYTES } from '../admission/response-memory.ts'
import type { ResponseOwner } from '../admission/response-memory.ts'
import { isProduceOrRestore, isFetch, Throttle } from '../quotas/throttle.ts'
import type { Authenticator, SaslConnection } from '../sasl/authenticator.ts'
import { InFlightRequest } from './in-flight-request.ts'
import { RequestStream } from './request-stream.ts'
import type { RequestStreamOptions } from './request-stream.ts'

/** How many requests of one connection may be in flight at once. */
const IN_FLIGHT_MAX = 64
/**
 * The largest frame of the `light` traffic class. (Each traffic class has its own share of event
 * loop time, see `../admission/admission.ts`.) It is enough for a heartbeat, a small record, or a
 * commit of twenty offsets.
 */
const LIGHT_FRAME_BYTES = 512
/**
 * A small frame can decompress to megabytes. Beyond this size, which takes less than a millisecond
 * to decompress, the connection moves to the `heavy` traffic class.
 */
const LIGHT_DECOMPRESSED_BYTES = 256 * 1024
/** The close reason when the authenticator ends the connection. */
const CLOSED_BY_AUTHENTICATOR = new WireError('Authentication has failed or expired')
/** The close reason when the node shuts down. */
const CLOSED_BY_SHUTDOWN = new WireError('The node is shutting down')

/** A started request, as the dispatcher returns it to the connection. */
export interface StartedRequest {
  /**
   * The encoded response, or null if the request has none (acks=0). A rejection closes the
   * connection.
   */
  readonly response: readonly Buffer[] | null | Promise<readonly Buffer[] | null>
  /** Memory that the decoded request uses until it is answered, in addition to its frame. */
  readonly decodedBytes?: number
}

/** Starts one request of a connection. Throws when the connection must be closed. */
type StartRequest = (frame: Buffer, request: InFlightRequest) => StartedRequest

export interface ClientConnectionOptions extends RequestStreamOptions {
  /** The session before any SASL authentication. */
  readonly session: Session
  /** Creates the connection's authenticator. Only on SASL listeners. */
  readonly authenticate?: ((connection: SaslConnection) => Authenticator) | null | undefined
  /** The connection came in on a controller's listener. */
  readonly isControllerListener: boolean
  readonly createRequestDispatcher: (client: ClientConnection) => StartRequest
  /**
   * Called when a frame or request is malformed, or a handler has thrown. The connection then
   * closes.
   */
  onProblem(client: ClientConnection, problem: FrameProblem | Error): void
  onClosed(client: ClientConnection): void
}

export class ClientConnection implements ResponseOwner {
  readonly remoteHost: string
  readonly remotePort: number
  readonly throttle: Throttle
  readonly stream: RequestStream
  /** Monotonic time of the last byte in either direction. */
  lastActiveMs: number
  /** True from an AddOffsetsToTxn until the next EndTxn. */
  isSendingOffsets = false
  readonly #options: ClientConnectionOptions
  readonly #connection: Connection
  readonly #startRequest: StartRequest
  readonly #authenticator: Authenticator | undefined
  readonly #memory: RequestMemory
  /** Requests in flight, oldest first. */
  readonly #inFlight = new Fifo<InFlightRequest>()
  /**
   * Not a Set: when a Set is rehashed, its old table keeps its entries, and with them whole
   * requests, alive until the next full garbage collection.
   */
  readonly #closeHandlers: Array<() => void> = []
  /** Why the connection will close, once the earlier requests are answered. */
  #closeReason: FrameProblem | Error | null = null
  /** The responses that are not yet completely written to the socket, oldest first. */
  readonly #unsentResponses = new Fifo<ResponseMemory>()
  #unsentBytes = 0
  #writtenBytes = 0
  /** True if the last request came from a follower. */
  #isFollower = false
  /**
   * True if the last request, its records or its response were large, or if another request was
   * queued behind it.
   */
  #wasLastRequestHeavy = false
  #wasLastRequestFetch = false
  #lastFrameBytes = 0
  /** No more requests or responses are handled. The socket may still be sending earlier writes. */
  #isClosing = false
  #isClosed = false
  #hasPeerClosed = false
  #isWaitingForEventLoop = false
  #areAppendsPaused = false

  constructor(options: ClientConnectionOptions) {
    this.#options = options
    this.#connection = options.connection
    this.#memory = new RequestMemory(options.admission.budget, () => this.#scheduleProcessing())
    this.stream = new RequestStream(options)
    this.remoteHost = options.connection.remoteHost
    this.remotePort = options.connection.remotePort
    this.lastActiveMs = options.clock.monotonicMs()
    this.throttle = new Throttle(options.clock, () => this.#processRequests())
    this.#startRequest = options.createRequestDispatcher(this)
    this.#authenticator = options.authenticate?.(this)
    options.connection.onData((chunk) => this.#onData(chunk))
    options.connection.onClose(() => {
      // Requests that were received but wait for event loop time still run, because a producer with
      // acks=0 may disconnect right after sending.
      if (this.stream.frames.length > 0 && !this.stream.isPaused) this.#hasPeerClosed = true
      else this.#onClose()
    })
  }

  get session(): Session {
    return this.#authenticator?.session ?? this.#options.session
  }

  /** On a SASL listener, true until authentication has completed. */
  get isAuthenticating(): boolean {
    return this.#authenticator?.isAuthenticated === false
  }

  /** The bytes received from the client and sent to it so far. */
  get transferredBytes(): number {
    return this.stream.reader.receivedBytes + this.#writtenBytes - this.#connection.bufferedBytes
  }

  get budget(): MemoryBudget {
    return this.#options.admission.budget
  }

  get buffers(): BufferPool {
    return this.#options.buffers
  }

  /** True if the peer is a follower, or is connected to a controller listener. */
  get isInterNode(): boolean {
    return this.#options.isControllerListener || this.#isFollower
  }

  /** The event loop scheduler of the connection's traffic class. */
  get scheduler(): TimeSliceScheduler {
    return this.#options.admission.scheduler[this.#trafficClass]
  }

  /** The saturated resource for which the connection is waiting, if any. */
  get awaitedResource(): SaturableResource | null {
    const pool = this.#memory.awaitedPool ?? this.#inFlight.last?.memory.awaitedPool ?? null
    if (pool !== null) return `memory-${pool}`
    return this.#isWaitingForEventLoop ? 'cpu' : null
  }

  /**
   * The memory that other connections are waiting for and that only this client can release: by
   * sending the rest of a frame, by reading a response, or by ending its long poll.
   */
  get bytesBlockingOthers(): number {
    const isWaitingForClient =
      this.stream.frameStartedMs !== null ||
      this.throttle.isDelayingRequest ||
      this.#hasWriteBackpressure
    const lastRequest = this.#inFlight.last
    const isPolling =
      lastRequest?.memory.isLongPoll === true && lastRequest.memory.awaitedPool === null
    return (
      (isWaitingForClient ? this.#memory.bytesBlockingOthers : 0) +
      (isPolling ? (lastRequest.reservation?.bytesBlockingOthers ?? 0) : 0) +
      this.#unsentResponses
        .toArray()
        .reduce((sum, { bytesBlockingOthers }) => sum + bytesBlockingOthers, 0)
    )
  }

  /**
   * Records whether a follower sent the current request. That decides the traffic class until the
   * next request is decoded.
   */
  identifyCaller(caller: CallerKind): void {
    this.#isFollower = caller === 'follower'
  }

  /**
   * Calls `handler` when the connection closes, or at once if it has. Returns a function that
   * removes the handler.
   */
  onceClosed(handler: () => void): () => void {
    if (this.#isClosing) handler()
    else this.#closeHandlers.push(handler)
    return () => {
      const index = this.#closeHandlers.indexOf(handler)
      if (index === 0) this.#closeHandlers.shift()
      else if (index > 0) this.#closeHandlers.splice(index, 1)
    }
  }

  /** Limits the frame size during SASL authentication. Null restores the normal limit. */
  setAuthFrameLimit(sizeBytesMax: number | null): void {
    this.stream.setAuthFrameLimit(sizeBytesMax)
  }

  /** Starts no more requests, and closes after the pending responses. */
  closeAfterPendingResponses(): void {
    this.#closeAfterResponses(CLOSED_BY_AUTHENTICATOR)
  }

  /** True while a request that appends records is unanswered. */
  get isAppending(): boolean {
    return this.#inFlight.toArray().some(({ apiKey }) => isProduceOrRestore(apiKey))
  }

  /** True while any request is unanswered. */
  get hasRequestsInFlight(): boolean {
    return this.#inFlight.length > 0
  }

  /** The request for whose response all others of this connection wait. */
  get oldestRequest(): InFlightRequest | undefined {
    return this.#inFlight.first
  }

  /**
   * While appends are paused, no request that appends records starts, nor does any request queued
   * behind one.
   */
  setAppendsPaused(isPaused: boolean): void {
    this.#areAppendsPaused = isPaused
    this.#processRequests()
  }

  /**
   * Graceful shutdown: starts no more requests, and closes the connection after the pending
   * responses. A pending long poll is dropped without a response.
   */
  drain(): void {
    const last = this.#inFlight.last
    if (last !== undefined && isLongPoll(last.apiKey)) return this.#fail(last, CLOSED_BY_SHUTDOWN)
    this.#closeAfterResponses(this.#closeReason ?? CLOSED_BY_SHUTDOWN)
    this.#processRequests()
  }

  /** Ends the connection at once; nothing more is sent. */
  destroy(): void {
    this.#connection.destroy()
    this.#onClose()
  }

  #onData(chunk: Buffer): void {
    if (this.#isClosing || this.#closeReason !== null) return
    this.lastActiveMs = this.#options.clock.monotonicMs()
    this.#closeReason = this.stream.receive(chunk, this.lastActiveMs, this.isAuthenticating)
    this.#processRequests()
    if (!this.#isClosing) this.stream.limitNextRead(chunk.length, this.isAuthenticating)
  }

  /** Starts the queued requests that may run, then pauses or resumes reading from the socket. */
  #processRequests(): void {
    const { frames } = this.stream
    while (!this.#isClosing && frames.length > 0 && this.#mayStart(frames.first as Buffer)) {
      this.#start(frames.shift() as Buffer)
    }
    if (this.#isClosing) return
    if (this.#hasPeerClosed && (frames.length === 0 || this.#hasWriteBackpressure))
      return this.#onClose()
    if (this.#closeReason !== null && frames.length === 0 && this.#inFlight.length === 0) {
      return this.#close(this.#closeReason)
    }
    this.stream.setPaused(this.#closeReason !== null || !this.#mayReceive())
  }

  /**
   * True if the next request may start now.
   *
   * @param frame the request's frame, or the part of it that has been received
   */
  #mayStart(frame: Buffer, sizeBytes = frame.length): boolean {
    if (this.#isWaitingForEventLoop || this.#hasWriteBackpressure) return false
    const last = this.#inFlight.last
    const apiKey = apiKeyOf(frame)
    if (last !== undefined && !this.#mayPipeline(last, apiKey)) return false
    if (this.#areAppendsPaused && isProduceOrRestore(apiKey)) return false
    if (this.throttle.mustDelay(this.session, apiKey)) return false
    const next = {
      apiKey,
      sizeBytes,
      isInterNode: this.isInterNode,
      isOnlyInFlight: last === undefined,
    }
    if (!this.#memory.tryAdmit(next)) return false
    if (this.scheduler.hasTimeLeft()) return true
    this.#scheduleProcessing()
    return false
  }

  #mayPipeline(last: InFlightRequest, apiKey: number): boolean {
    if (this.#inFlight.length >= IN_FLIGHT_MAX) return false
    // A request may start once all earlier ones are applied: they have taken effect, though their
    // responses may still wait for an fsync or for replication. An append (Produce or
    // RestoreAppend) may start behind another append even before that, because their handlers
    // enforce request order themselves (`in-flight-request.ts`). That must not happen during
    // authentication, when the first bytes of a raw SASL token may equal the API key of an append.
    return (
      last.isAppliedWithPredecessors ||
      (isProduceOrRestore(last.apiKey) && isProduceOrRestore(apiKey) && !this.isAuthenticating)
    )
  }

  /**
   * True if the socket should be read. Beyond its first bytes, a frame is read only when its
   * request could start. Until then TCP flow control applies backpressure to the client.
   */
  #mayReceive(): boolean {
    const { frames, reader, isReceivingLargeFrame } = this.stream
    if (frames.length > 0) {
      // Keep reading if a single small request only waits for event loop time. Pausing and resuming
      // cost system calls, and most clients send nothing more until they have the response.
      const isOnlyFrame = frames.length === 1 && !reader.isInsideFrame
      return (
        this.#isWaitingForEventLoop &&
        isOnlyFrame &&
        (frames.first as Buffer).length <= UNRESERVED_REQUEST_BYTES
      )
    }
    if (!isReceivingLargeFrame) return true
    if (!this.#mayStart(reader.frameStart, reader.frameLength)) return false
    reader.expectWholeFrame()
    return true
  }

  /** True while the client does not read its responses. */
  get #hasWriteBackpressure(): boolean {
    return this.#unsentBytes > UNRESERVED_RESPONSE_BYTES
  }

  get #trafficClass(): TrafficClass {
    if (this.#options.isControllerListener) return 'cluster'
    if (this.#isFollower) return 'replication'
    const isPipelining = this.#inFlight.length > 0 || this.stream.frames.length > 1
    if (this.#wasLastRequestHeavy || isPipelining || this.stream.isReceivingLargeFrame)
      return 'heavy'
    // Small fetches with small responses, as from a consumer that reads the tail of the log.
    if (this.#wasLastRequestFetch) return 'tailing'
    return (this.stream.frames.first?.length ?? this.#lastFrameBytes) > LIGHT_FRAME_BYTES
      ? 'medium'
      : 'light'
  }

  /** Schedules `#processRequests` for a later event loop iteration. */
  #scheduleProcessing(): void {
    if (this.#isWaitingForEventLoop) return
    this.#isWaitingForEventLoop = true
    this.scheduler.wait(() => {
      this.#isWaitingForEventLoop = false
      this.#processRequests()
    })
  }

  #start(frame: Buffer): void {
    const isHeavy = frame.length > UNRESERVED_REQUEST_BYTES || this.stream.frames.length > 0
    this.#wasLastRequestHeavy ||= isHeavy
    const apiKey = apiKeyOf(frame)
    this.#wasLastRequestFetch = isFetch(apiKey)
    if (apiKey === AddOffsetsToTxnRequest.key) this.isSendingOffsets = true
    else if (apiKey === EndTxnRequest.key) this.isSendingOffsets = false
    this.#lastFrameBytes = frame.length
    const memory = new ResponseMemory(this)
    const request = new InFlightRequest(
      apiKey,
      this.#memory.takeReservation(),
      memory,
      this.#inFlight.last,
    )
    let started: StartedRequest
    try {
      const response = this.#authenticator?.intercept(frame)
      started = response ? { response } : this.#startRequest(frame, request)
    } catch (error) {
      request.discard()
      return this.#closeAfterResponses(toError(error))
    }
    const { response, decodedBytes = 0 } = started
    this.#wasLastRequestHeavy = isHeavy
    this.#inFlight.push(request)
    if (!(response instanceof Promise)) return this.#sendResponse(request, response)
    request.reservation?.resize(frame.length + decodedBytes)
    response.then(
      (encoded) => {
        this.#sendResponse(request, encoded)
        this.#processRequests() // Requests that had to wait for this one may start.
      },
      (error: unknown) => this.#fail(request, error),
    )
  }

  #closeAfterResponses(problem: FrameProblem | Error): void {
    this.stream.frames.removeFrom(0)
    this.#closeReason = problem
  }

  /** Handles a failed request: answers the earlier ones, then closes the connection. */
  #fail(request: InFlightRequest, error: unknown): void {
    const index = this.#inFlight.toArray().indexOf(request)
    if (index === -1) return
    for (const dropped of this.#inFlight.removeFrom(index)) dropped.discard()
    this.#closeAfterResponses(toError(error))
    this.#processRequests()
  }

  /**
   * Stores the response, and writes all completed responses at the head of the queue, in request
   * order.
   */
  #sendResponse(completed: InFlightRequest, response: readonly Buffer[] | null): void {
    completed.allowNextRequest()
    if (this.#isClosing) return
    completed.response = response
    this.#wasLastRequestHeavy ||= completed.memory.decompressedBytes > LIGHT_DECOMPRESSED_BYTES
    completed.memory.accountEncodedSize(response === null ? 0 : sizeOf(response))
    for (
      let request = this.#inFlight.first;
      request?.response !== undefined;
      request = this.#inFlight.first
    ) {
      this.#inFlight.shift()
      request.reservation?.release()
      if (request.response === null) request.memory.releaseAndRecycle()
      else this.#write(request.response, request.memory)
    }
  }

  #write(response: readonly Buffer[], memory: ResponseMemory): void {
    const sizeBytes = memory.encodedBytes
    this.lastActiveMs = this.#options.clock.monotonicMs()
    this.#wasLastRequestHeavy ||= sizeBytes > UNRESERVED_RESPONSE_BYTES
    this.#writtenBytes += sizeBytes
    this.#unsentBytes += sizeBytes
    this.#unsentResponses.push(memory)
    const isLast = this.#inFlight.length + this.stream.frames.length === 0
    this.#connection.write(response, this.#onSent, isLast)
  }

  /** The kernel has taken the oldest unsent response. */
  readonly #onSent = (): void => {
    const wasBackpressured = this.stream.isPaused && this.#hasWriteBackpressure
    const memory = this.#unsentResponses.shift()
    this.#unsentBytes -= memory?.encodedBytes ?? 0
    memory?.releaseAndRecycle()
    if (wasBackpressured) this.#scheduleProcessing()
  }

  /** Closes the connection. Responses that have already been written are still flushed. */
  #close(problem: FrameProblem | Error): void {
    if (this.#isClosing) return
    const isBug = problem instanceof Error && !(problem instanceof WireError)
    if (problem !== CLOSED_BY_SHUTDOWN) {
      if (this.isAuthenticating && !isBug) this.#authenticator?.reportFailure(problem.message)
      else this.#options.onProblem(this, problem)
    }
    // Closing a socket with unread input sends a TCP RST, which can discard the last responses.
    const isGraceful = problem === CLOSED_BY_AUTHENTICATOR || problem === CLOSED_BY_SHUTDOWN
    if (!isGraceful && this.#connection.bufferedBytes === 0) return this.destroy()
    this.#beginClose()
    this.#connection.end()
  }

  #beginClose(): void {
    if (this.#isClosing) return
    this.#isClosing = true
    this.stream.frames.removeFrom(0)
    this.throttle.close()
    this.#memory.close()
    this.stream.releasePermit()
    for (const request of this.#inFlight.removeFrom(0)) request.discard()
    for (const handler of this.#closeHandlers.splice(0)) handler()
  }

  #onClose(): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#beginClose()
    for (const memory of this.#unsentResponses.removeFrom(0)) memory.close()
    this.#options.onClosed(this)
  }
}

/**
 * True for the APIs that wait for records or for a group's other members, with a timeout that the
 * sender chooses.
 */
function isLongPoll(apiKey: number): boolean {
  return isFetch(apiKey) || apiKey === JoinGroupRequest.key || apiKey === SyncGroupRequest.key
}

function apiKeyOf(frame: Buffer): number {
  return frame.length >= 2 ? frame.readInt16BE(0) : -1
}

function sizeOf(buffers: readonly Buffer[]): number {
  let sizeBytes = 0
  for (const { length } of buffers) sizeBytes += length
  return sizeBytes
}

function toError(error: unknown): Error {
  return error instanceof Error ? error : new WireError(String(error))
}
