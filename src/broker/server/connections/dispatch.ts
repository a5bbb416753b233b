/** Decodes a request frame, calls the handler for its API key, and encodes the response. */
import { Yielder } from '#foundation/io'
import { Reader, WireError } from '#kafka/codec'
import {
  ApiVersionsRequest,
  ApiVersionsResponse,
  decodeRequest,
  encodeResponse,
  encodeResponseInSteps,
  errorCodes,
  ProduceApi,
} from '#kafka/protocol'
import type { Refusal, RequestFrame } from '#kafka/protocol'
import type { QuotaManager } from '#kafka/security/quotas'
import type { Admission, CallerKind } from '../admission/admission.ts'
import { classifyCaller } from '../admission/caller.ts'
import { DECODED_ELEMENT_BYTES } from '../admission/request-memory.ts'
import {
  RESPONSE_ELEMENT_BYTES,
  UNRESERVED_RESPONSE_ELEMENTS,
} from '../admission/response-memory.ts'
import { requestKeyOf, withCorrelationId } from '../admission/shared-responses.ts'
import type { BuiltResponse } from '../admission/shared-responses.ts'
import type { Handler, ConnectionContext, RequestContext } from '../handler.ts'
import type { RequestMetrics } from '../metrics/request-metrics.ts'
import { QuotaMeter } from '../quotas/meter.ts'
import { isProduceOrRestore } from '../quotas/throttle.ts'
import type { NodeServices } from '../services.ts'
import { validateRequest } from '../validate-request.ts'
import type { StartedRequest } from './client-connection.ts'
import { UnsupportedRequest } from './unsupported-requests.ts'

/**
 * A frame below this size has few array elements, so it is decoded without yielding to the event
 * loop.
 */
const LARGE_FRAME_BYTES = 16 * 1024
/**
 * A larger frame is also decoded without yielding if it has at most this many array elements, such
 * as a Produce with a few large batches.
 */
const SYNC_DECODE_ELEMENTS_MAX = 200
/**
 * From this many array elements on, decoding, handling and encoding each take milliseconds. The
 * request then yields to the event loop between these phases.
 */
const LARGE_ELEMENTS_MIN = 4_000
/**
 * A request whose maximum wait is at least this long is a long poll: the memory that it holds
 * counts against its client when stalled connections are evicted. If any other request is slow, the
 * node is the cause, and the client is not penalized.
 */
const LONG_POLL_MS = 5_000

/** Starts the request that a frame contains. Throws {@link WireError} if it cannot be served. */
export interface Dispatch {
  start(frame: Buffer, origin: ConnectionContext): StartedRequest
}

/** The dependencies that all requests of a dispatcher share. */
interface DispatcherDependencies<Services> {
  readonly services: Services
  readonly metrics: RequestMetrics
  readonly admission: Admission
  readonly quotas: QuotaManager | undefined
}

export class Dispatcher<Services extends NodeServices> implements Dispatch {
  readonly #handlers: ReadonlyMap<number, Handler<Services>>
  readonly #dependencies: DispatcherDependencies<Services>

  constructor(
    services: Services,
    handlers: readonly Handler<Services>[],
    metrics: RequestMetrics,
    admission: Admission,
    quotas?: QuotaManager,
  ) {
    this.#handlers = new Map(handlers.map((handler) => [handler.api.key, handler]))
    this.#dependencies = { services, metrics, admission, quotas }
  }

  /**
   * Starts one request. Throws {@link WireError} when the frame is malformed or the API is not
   * served: there is no response that the client could read, so its connection is closed, as Kafka
   * does.
   */
  start(frame: Buffer, origin: ConnectionContext): StartedRequest {
    const request = decodeRequest(frame)
    if (!request.ok) return rejectUndecodable(request, origin)
    const { header, api } = request
    const handler = this.#handlers.get(header.apiKey)
    if (handler === undefined)
      throw new UnsupportedRequest(
        header,
        `Cannot serve ${api.name}: this listener does not serve that API`,
      )
    return new RequestExecution(this.#dependencies, handler, request, origin).start()
  }
}

/** One request, from the decoding of its body to the encoding of its response. */
class RequestExecution<Services extends NodeServices> {
  readonly #dependencies: DispatcherDependencies<Services>
  readonly #handler: Handler<Services>
  readonly #request: RequestFrame
  /** Where the body begins in the frame. */
  readonly #bodyPosition: number
  #context: RequestContext
  readonly #startedMs: number
  readonly #quotaMeter: QuotaMeter | null
  /** Splits long work across event loop iterations ("turns"), so that other requests can run. */
  #yielder: Yielder
  /** True if the request or its response has at least {@link LARGE_ELEMENTS_MIN} array elements. */
  #isLarge = false
  #decoded: unknown
  #caller: CallerKind = 'client'

  constructor(
    dependencies: DispatcherDependencies<Services>,
    handler: Handler<Services>,
    request: RequestFrame,
    origin: ConnectionContext,
  ) {
    const { services, quotas } = dependencies
    const { clock } = services.io
    this.#dependencies = dependencies
    this.#handler = handler
    this.#request = request
    this.#bodyPosition = request.body.position
    this.#context = contextOf(origin, request)
    this.#startedMs = clock.monotonicMs()
    this.#quotaMeter =
      quotas?.hasQuotas && origin.throttle
        ? new QuotaMeter(quotas, clock, origin.throttle, request.api.key, this.#context)
        : null
    this.#yielder = new Yielder(this.#quotaMeter?.requestTimer ?? origin.scheduler)
  }

  start(): StartedRequest {
    const { message, elementCount, reader } = decodeBody(this.#request, this.#yielder)
    const decodedBytes = elementCount * DECODED_ELEMENT_BYTES
    this.#isLarge = message instanceof Promise || elementCount >= LARGE_ELEMENTS_MIN
    const response = this.#isLarge
      ? this.#respondAfterYield(message, reader)
      : this.#respond(message, reader)
    return { decodedBytes, response }
  }

  /** Yields to the event loop between decoding and handling. */
  async #respondAfterYield(message: unknown, reader: Reader): Promise<readonly Buffer[] | null> {
    const decoded = await message
    return this.#yielder.runAfterYield(() => this.#respond(decoded, reader))
  }

  #respond(decoded: unknown, reader: Reader): EncodedResponse {
    const reservationBytes = this.#admit(decoded, reader)
    if (reservationBytes > 0) return this.#respondWithReservation(reservationBytes, reader)
    const result = this.#handle(reader)
    if (!this.#isLarge) return this.#completeWhenReady(result)
    return Promise.resolve(result).then((message) =>
      this.#yielder.runAfterYield(() => this.#complete(message)),
    )
  }

  /**
   * Stores the decoded request and identifies its caller. Returns the bytes to reserve for its
   * response, or 0.
   */
  #admit(decoded: unknown, reader: Reader): number {
    const { services } = this.#dependencies
    const { estimateResponseElements, longPollMaxWaitMs } = this.#handler
    const context = this.#context
    this.#decoded = decoded
    this.#caller = classifyCaller(services, this.#request.api.key, decoded, context)
    context.identifyCaller(this.#caller)
    if (isProduceOrRestore(this.#request.api.key)) return 0
    if (longPollMaxWaitMs !== undefined && longPollMaxWaitMs(decoded) >= LONG_POLL_MS)
      context.memory.isLongPoll = true
    const elementCount =
      estimateResponseElements?.(services, decoded, context.apiVersion) ?? reader.elementCount
    if (elementCount <= UNRESERVED_RESPONSE_ELEMENTS) return 0
    this.#isLarge ||= elementCount >= LARGE_ELEMENTS_MIN
    // Requests from other nodes never wait for this memory. Such a request may be forwarded for a
    // client that holds a reservation on the sending node, so waiting could deadlock.
    if (this.#caller !== 'client' || context.memory.isInterNode) return 0
    return elementCount * RESPONSE_ELEMENT_BYTES
  }

  /**
   * Waits for the memory of a large response, and holds it at least until the response is encoded.
   */
  async #respondWithReservation(
    sizeBytes: number,
    reader: Reader,
  ): Promise<readonly Buffer[] | null> {
    const { sharedResponses } = this.#dependencies.admission
    const { memory } = this.#context
    const sequence = sharedResponses.beginRequest()
    const respond = () =>
      memory.isConnectionClosed ? null : this.#buildOrReuseResponse(sequence, sizeBytes, reader)
    try {
      const pendingReservation = memory.reserveForLargeResponse(sizeBytes)
      if (pendingReservation === null && !this.#isLarge) return await respond()
      await pendingReservation
      this.#moveToHeavyClass()
      return await this.#yielder.runAfterYield(respond)
    } finally {
      sharedResponses.endRequest()
      memory.endResponseBuild()
    }
  }

  /** Reuses the response to an identical request if it is recent enough, or else builds one. */
  async #buildOrReuseResponse(
    sequence: number,
    sizeBytes: number,
    reader: Reader,
  ): Promise<readonly Buffer[]> {
    const { services, admission } = this.#dependencies
    const { sharedResponses } = admission
    const build = (): Promise<BuiltResponse> => this.#build(reader)
    // Responses are not shared under quotas, because each request is charged for its own work and
    // gets its own throttle time.
    if (this.#handler.coalescesIdenticalRequests !== true || this.#quotaMeter !== null)
      return (await build()).frame
    const { session } = this.#context
    const requestKey = requestKeyOf(
      this.#request,
      this.#bodyPosition,
      session,
      Boolean(services.authorizer),
    )
    const sharedResponse = sharedResponses.find(sequence, requestKey)
    if (sharedResponse === undefined)
      return (await sharedResponses.build(requestKey, sizeBytes, build)).frame
    const { message, frame } = await sharedResponse
    this.#recordCompletion(message)
    return withCorrelationId(frame, this.#request.header.correlationId)
  }

  /**
   * Moves the request to the event loop scheduler for expensive requests (the `heavy` traffic
   * class). Even if the request is small, building its large response must not delay clients with
   * cheap requests.
   */
  #moveToHeavyClass(): void {
    const scheduler = this.#dependencies.admission.scheduler.heavy
    if (this.#quotaMeter !== null) this.#quotaMeter.requestTimer.scheduler = scheduler
    this.#context = { ...this.#context, scheduler }
    this.#yielder = new Yielder(this.#quotaMeter?.requestTimer ?? scheduler)
  }

  async #build(reader: Reader): Promise<BuiltResponse> {
    const response = await this.#handle(reader)
    const finish = async (): Promise<BuiltResponse> => {
      const message = this.#recordCompletion(response)
      return { message, frame: await this.#encode(message) }
    }
    return this.#isLarge ? this.#yielder.runAfterYield(finish) : finish()
  }

  #handle(reader: Reader): HandlerResult {
    const context = this.#context
    if (this.#quotaMeter === null || this.#caller !== 'client')
      return this.#validateAndHandle(reader, context)
    const frameBytes = this.#request.body.buffer.length
    return this.#quotaMeter.run(frameBytes, context, (metered) =>
      this.#validateAndHandle(reader, metered),
    )
  }

  #validateAndHandle(reader: Reader, context: RequestContext): HandlerResult {
    const errorResponse = validateRequest(this.#request.api, this.#decoded, reader)
    return (
      errorResponse ?? this.#handler.handle(this.#dependencies.services, this.#decoded, context)
    )
  }

  #completeWhenReady(result: unknown): EncodedResponse {
    return result instanceof Promise
      ? result.then((response) => this.#complete(response))
      : this.#complete(result)
  }

  #complete(result: unknown): EncodedResponse {
    const message = this.#recordCompletion(result)
    return message === null ? null : this.#encode(message)
  }

  /** Records the request in quotas and metrics. Returns the response with its throttle time set. */
  #recordCompletion(result: unknown): unknown {
    const { services, metrics } = this.#dependencies
    const { api, version, body } = this.#request
    const response = this.#quotaMeter === null ? result : this.#quotaMeter.finish(result)
    const elapsedMs = services.io.clock.monotonicMs() - this.#startedMs
    const hasError = metrics.observe(api, version, response, elapsedMs)
    // Track rejected writes, so that the node can report clients whose writes keep failing.
    if (hasError)
      this.#context.refusedWriteTracker.recordErrors(this.#context, api, this.#decoded, response)
    if (this.#handler.canRecycleFrame === true)
      this.#context.memory.recycleFrameAfterSend(body.buffer)
    return response
  }

  #encode(message: unknown): Buffer[] | Promise<Buffer[]> {
    const { api, version, header } = this.#request
    const { correlationId } = header
    const encoded = this.#isLarge
      ? this.#yielder.finish(encodeResponseInSteps(api.response, version, correlationId, message))
      : encodeResponse(api.response, version, correlationId, message)
    return this.#quotaMeter === null ? encoded : this.#quotaMeter.chargeEncoding(encoded)
  }
}

function contextOf(origin: ConnectionContext, { version, header }: RequestFrame): RequestContext {
  // Copy field by field, because V8 is slow at adding fields to a spread object.
  const {
    session,
    onDisconnect,
    identifyCaller,
    scheduler,
    memory,
    throttle,
    unsupportedRequestLog,
    order,
  } = origin
  const clientId = header.clientId ?? ''
  return {
    session,
    onDisconnect,
    identifyCaller,
    scheduler,
    memory,
    throttle,
    unsupportedRequestLog,
    refusedWriteTracker: origin.refusedWriteTracker,
    order,
    httpHandler: origin.httpHandler,
    apiVersion: version,
    clientId,
  }
}

interface DecodedBody {
  /**
   * The decoded request, or a promise of it if decoding continues in later event loop iterations.
   */
  readonly message: unknown
  /**
   * The number of decoded array elements, or an upper bound while decoding is still in progress.
   */
  readonly elementCount: number
  readonly reader: Reader
}

function decodeBody(request: RequestFrame, yielder: Yielder): DecodedBody {
  const { api, version, body } = request
  if (body.end < LARGE_FRAME_BYTES) return decodeSync(request, body)
  try {
    const boundedReader = new Reader(body.buffer, body.position, body.end)
    boundedReader.elementCountMax = SYNC_DECODE_ELEMENTS_MAX
    return decodeSync(request, boundedReader)
  } catch (error) {
    // The request has too many elements to decode without yielding, or is malformed. The
    // incremental decoding below handles both cases.
    if (!(error instanceof WireError)) throw error
  }
  const message = yielder.finish(api.request.decodeInSteps(body, version))
  const elementCount = message instanceof Promise ? body.elementCountMax : body.elementCount
  return { message, elementCount, reader: body }
}

function decodeSync({ api, version }: RequestFrame, reader: Reader): DecodedBody {
  const message = api.request.decode(reader, version)
  return { message, elementCount: reader.elementCount, reader }
}

type HandlerResult = ReturnType<Handler<never>['handle']>
type EncodedResponse = StartedRequest['response']

/**
 * Handles an undecodable request by closing the connection, except for ApiVersions. A newer client
 * must be able to learn our versions, so it gets a version 0 response that lists only the range of
 * ApiVersions itself (KIP-511).
 */
function rejectUndecodable(
  { header, api, message }: Refusal,
  { session, refusedWriteTracker }: ConnectionContext,
): StartedRequest {
  if (header === undefined) throw new WireError(message)
  if (header.apiKey === ProduceApi.key)
    refusedWriteTracker.recordUnsupportedVersion({ session, clientId: header.clientId }, message)
  if (api === undefined || api.key !== ApiVersionsRequest.key) {
    throw new UnsupportedRequest(header, message)
  }
  const [minVersion, maxVersion] = api.advertised
  const response = encodeResponse(ApiVersionsResponse, 0, header.correlationId, {
    errorCode: errorCodes.UNSUPPORTED_VERSION,
    apiKeys: [{ apiKey: api.key, minVersion, maxVersion }],
  })
  return { response }
}
