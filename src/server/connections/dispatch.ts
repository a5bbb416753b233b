/** Decodes a request frame, calls the handler for its API key, and encodes the response. */
import { Yielder } from '../../io/index.ts'
import {
  ApiVersionsRequest,
  ApiVersionsResponse,
  decodeRequest,
  encodeResponse,
  encodeResponseInSteps,
  errorCodes,
  ProduceApi,
} from '../../protocol/index.ts'
import type { Refusal, RequestFrame } from '../../protocol/index.ts'
import { Reader, WireError } from '../../wire/index.ts'
import type { Exchange } from './client-connection.ts'
import { UnsupportedRequest } from './unsupported-requests.ts'
import { validateRequest } from '../validate-request.ts'
import type { Handler, Origin, RequestContext } from '../handler.ts'
import type { RequestMetrics } from '../metrics/request-metrics.ts'
import type { QuotaLedger } from '../../security/quotas/index.ts'
import type { Admission, Caller } from '../admission/admission.ts'
import { callerOf } from '../admission/caller.ts'
import { ELEMENT_BYTES } from '../admission/request-memory.ts'
import { RESPONSE_ELEMENT_BYTES, FREE_RESPONSE_ELEMENTS } from '../admission/response-memory.ts'
import { requestKeyOf, withCorrelationId } from '../admission/shared-responses.ts'
import type { BuiltResponse } from '../admission/shared-responses.ts'
import { Meter } from '../quotas/meter.ts'
import { isAppend } from '../quotas/throttle.ts'
import type { NodeServices } from '../services.ts'

/** Shorter frames have few elements, so they are decoded in one step. */
const LONG_FRAME_BYTES = 16 * 1024
/**
 * A long frame is also decoded in one step if it has at most this many elements, such as a
 * producer's few large batches.
 */
const FEW_ELEMENTS = 200
/**
 * With this many elements, decoding, handling and encoding each take milliseconds. Each then runs
 * in its own event loop turns.
 */
const LARGE_ELEMENTS = 4_000
/**
 * A request that may wait at least this long is a long poll. A shorter one that takes long is the
 * node's fault, and does not count against the client.
 */
const LONG_POLL_MS = 5_000

/** Starts the request in a frame; throws {@link WireError}. */
export interface Dispatch {
  start(frame: Buffer, origin: Origin): Exchange
}

/** The dependencies that all requests of a dispatcher share. */
interface Shared<Services> {
  readonly services: Services
  readonly metrics: RequestMetrics
  readonly admission: Admission
  readonly quotas: QuotaLedger | undefined
}

export class Dispatcher<Services extends NodeServices> implements Dispatch {
  readonly #handlers: ReadonlyMap<number, Handler<Services>>
  readonly #shared: Shared<Services>

  constructor(
    services: Services,
    handlers: readonly Handler<Services>[],
    metrics: RequestMetrics,
    admission: Admission,
    quotas?: QuotaLedger,
  ) {
    this.#handlers = new Map(handlers.map((handler) => [handler.api.key, handler]))
    this.#shared = { services, metrics, admission, quotas }
  }

  /**
   * Starts one request. Throws {@link WireError} when the bytes are bad or the API is not served:
   * there is no response that the client could read, so its connection is closed, as Kafka does.
   */
  start(frame: Buffer, origin: Origin): Exchange {
    const request = decodeRequest(frame)
    if (!request.ok) return refuse(request, origin)
    const { header, api } = request
    const handler = this.#handlers.get(header.apiKey)
    if (handler === undefined)
      throw new UnsupportedRequest(header, `Cannot serve ${api.name}: it is not served here`)
    return new Call(this.#shared, handler, request, origin).start()
  }
}

/** One request, from the decoding of its body to the encoding of its response. */
class Call<Services extends NodeServices> {
  readonly #shared: Shared<Services>
  readonly #handler: Handler<Services>
  readonly #request: RequestFrame
  /** Where the body begins in the frame. */
  readonly #bodyPosition: number
  #context: RequestContext
  readonly #startedMs: number
  readonly #meter: Meter | null
  #yielder: Yielder
  /** The request or its response has {@link LARGE_ELEMENTS}. */
  #isLarge = false
  #decoded: unknown
  #caller: Caller = 'client'

  constructor(
    shared: Shared<Services>,
    handler: Handler<Services>,
    request: RequestFrame,
    origin: Origin,
  ) {
    const { services, quotas } = shared
    const { clock } = services.io
    this.#shared = shared
    this.#handler = handler
    this.#request = request
    this.#bodyPosition = request.body.position
    this.#context = contextOf(origin, request)
    this.#startedMs = clock.monotonicMs()
    this.#meter =
      quotas?.hasQuotas && origin.throttle
        ? new Meter(quotas, clock, origin.throttle, request.api.key, this.#context)
        : null
    this.#yielder = new Yielder(this.#meter?.time ?? origin.turns)
  }

  start(): Exchange {
    const { message, elementCount, reader } = decodeBody(this.#request, this.#yielder)
    const decodedBytes = elementCount * ELEMENT_BYTES
    this.#isLarge = message instanceof Promise || elementCount >= LARGE_ELEMENTS
    const response = this.#isLarge ? this.#inTurns(message, reader) : this.#respond(message, reader)
    return { decodedBytes, response }
  }

  /** Runs the handler in a later turn than the decoding. */
  async #inTurns(message: unknown, reader: Reader): Promise<readonly Buffer[] | null> {
    const decoded = await message
    return this.#yielder.runInLaterTurn(() => this.#respond(decoded, reader))
  }

  #respond(decoded: unknown, reader: Reader): EncodedResponse {
    const reservationBytes = this.#accept(decoded, reader)
    if (reservationBytes > 0) return this.#respondWithReservation(reservationBytes, reader)
    const handled = this.#handle(reader)
    if (!this.#isLarge) return this.#completeWhenReady(handled)
    return Promise.resolve(handled).then((draft) =>
      this.#yielder.runInLaterTurn(() => this.#complete(draft)),
    )
  }

  /**
   * Stores the decoded request and identifies its caller. Returns the bytes to reserve for its
   * response, or 0.
   */
  #accept(decoded: unknown, reader: Reader): number {
    const { services } = this.#shared
    const { responseElements, pollMs } = this.#handler
    const context = this.#context
    this.#decoded = decoded
    this.#caller = callerOf(services, this.#request.api.key, decoded, context)
    context.identify(this.#caller)
    if (isAppend(this.#request.api.key)) return 0
    if (pollMs !== undefined && pollMs(decoded) >= LONG_POLL_MS) context.memory.isLongPoll = true
    const elementCount =
      responseElements?.(services, decoded, context.apiVersion) ?? reader.elementCount
    if (elementCount <= FREE_RESPONSE_ELEMENTS) return 0
    this.#isLarge ||= elementCount >= LARGE_ELEMENTS
    // Another node must not wait here: it may be forwarding for a client that holds a reservation
    // on that node, which could deadlock.
    if (this.#caller !== 'client' || context.memory.isForNode) return 0
    return elementCount * RESPONSE_ELEMENT_BYTES
  }

  /**
   * Waits for the memory of a long response, and keeps it at least until the response is encoded.
   */
  async #respondWithReservation(
    sizeBytes: number,
    reader: Reader,
  ): Promise<readonly Buffer[] | null> {
    const { sharedResponses } = this.#shared.admission
    const { memory } = this.#context
    const arrival = sharedResponses.arrive()
    const answer = () => (memory.isClosed ? null : this.#buildOrShare(arrival, sizeBytes, reader))
    try {
      const granted = memory.reserveList(sizeBytes)
      if (granted === null && !this.#isLarge) return await answer()
      await granted
      this.#joinHeavyClients()
      return await this.#yielder.runInLaterTurn(answer)
    } finally {
      sharedResponses.leave()
      memory.endBuilding()
    }
  }

  /** Reuses the response to an identical request if it is recent enough, or else builds one. */
  async #buildOrShare(
    arrival: number,
    sizeBytes: number,
    reader: Reader,
  ): Promise<readonly Buffer[]> {
    const { services, admission } = this.#shared
    const { sharedResponses } = admission
    const build = (): Promise<BuiltResponse> => this.#build(reader)
    // Quotas charge each request for its own work, and put its own delay into its response.
    if (this.#handler.sharesResponses !== true || this.#meter !== null) return (await build()).frame
    const { session } = this.#context
    const requestKey = requestKeyOf(
      this.#request,
      this.#bodyPosition,
      session,
      Boolean(services.authorizer),
    )
    const equal = sharedResponses.find(arrival, requestKey)
    if (equal === undefined)
      return (await sharedResponses.build(requestKey, sizeBytes, build)).frame
    const { draft, frame } = await equal
    this.#recordCompletion(draft)
    return withCorrelationId(frame, this.#request.header.correlationId)
  }

  /**
   * Moves the request to the `heavy` traffic class. It is small, but building its large response
   * must not delay light clients.
   */
  #joinHeavyClients(): void {
    const turns = this.#shared.admission.turns.heavy
    if (this.#meter !== null) this.#meter.time.turns = turns
    this.#context = { ...this.#context, turns }
    this.#yielder = new Yielder(this.#meter?.time ?? turns)
  }

  async #build(reader: Reader): Promise<BuiltResponse> {
    const response = await this.#handle(reader)
    const finish = async (): Promise<BuiltResponse> => {
      const draft = this.#recordCompletion(response)
      return { draft, frame: await this.#encode(draft) }
    }
    return this.#isLarge ? this.#yielder.runInLaterTurn(finish) : finish()
  }

  #handle(reader: Reader): Handled {
    const context = this.#context
    if (this.#meter === null || this.#caller !== 'client') return this.#serve(reader, context)
    const frameBytes = this.#request.body.buffer.length
    return this.#meter.run(frameBytes, context, (metered) => this.#serve(reader, metered))
  }

  #serve(reader: Reader, context: RequestContext): Handled {
    const refusal = validateRequest(this.#request.api, this.#decoded, reader)
    return refusal ?? this.#handler.handle(this.#shared.services, this.#decoded, context)
  }

  #completeWhenReady(handled: unknown): EncodedResponse {
    return handled instanceof Promise
      ? handled.then((late) => this.#complete(late))
      : this.#complete(handled)
  }

  #complete(handled: unknown): EncodedResponse {
    const draft = this.#recordCompletion(handled)
    return draft === null ? null : this.#encode(draft)
  }

  /** Counts the request in quotas and metrics. Returns the response with its throttle time. */
  #recordCompletion(handled: unknown): unknown {
    const { services, metrics } = this.#shared
    const { api, version, body } = this.#request
    const response = this.#meter === null ? handled : this.#meter.finish(handled)
    const elapsedMs = services.io.clock.monotonicMs() - this.#startedMs
    const hasError = metrics.observe(api, version, response, elapsedMs)
    if (hasError) this.#context.refusedWrites.note(this.#context, api, this.#decoded, response)
    if (this.#handler.keepsNoBytes === true) this.#context.memory.holdFrame(body.buffer)
    return response
  }

  #encode(draft: unknown): Buffer[] | Promise<Buffer[]> {
    const { api, version, header } = this.#request
    const { correlationId } = header
    const encoded = this.#isLarge
      ? this.#yielder.finish(encodeResponseInSteps(api.response, version, correlationId, draft))
      : encodeResponse(api.response, version, correlationId, draft)
    return this.#meter === null ? encoded : this.#meter.chargeEncoding(encoded)
  }
}

function contextOf(origin: Origin, { version, header }: RequestFrame): RequestContext {
  // Field by field, because V8 is slow to add fields to a spread.
  const { session, onDisconnect, identify, turns, memory, throttle, unsupported, order } = origin
  const clientId = header.clientId ?? ''
  return {
    session,
    onDisconnect,
    identify,
    turns,
    memory,
    throttle,
    unsupported,
    refusedWrites: origin.refusedWrites,
    order,
    routes: origin.routes,
    apiVersion: version,
    clientId,
  }
}

interface Body {
  /** A promise if the decoding goes on in later turns. */
  readonly message: unknown
  /** While the decoding is unfinished, the most elements that the request may have. */
  readonly elementCount: number
  readonly reader: Reader
}

function decodeBody(request: RequestFrame, yielder: Yielder): Body {
  const { api, version, body } = request
  if (body.end < LONG_FRAME_BYTES) return decodeAtOnce(request, body)
  try {
    const trial = new Reader(body.buffer, body.position, body.end)
    trial.elementCountMax = FEW_ELEMENTS
    return decodeAtOnce(request, trial)
  } catch (error) {
    // It has more elements, or it is malformed. Decoding in steps tells which.
    if (!(error instanceof WireError)) throw error
  }
  const message = yielder.finish(api.request.decodeInSteps(body, version))
  const elementCount = message instanceof Promise ? body.elementCountMax : body.elementCount
  return { message, elementCount, reader: body }
}

function decodeAtOnce({ api, version }: RequestFrame, reader: Reader): Body {
  const message = api.request.decode(reader, version)
  return { message, elementCount: reader.elementCount, reader }
}

type Handled = ReturnType<Handler<never>['handle']>
type EncodedResponse = Exchange['response']

/**
 * Handles an undecodable request by closing the connection, except for ApiVersions. A newer client
 * must be able to learn our versions, so it gets a version 0 response that lists only the range of
 * ApiVersions itself (KIP-511).
 */
function refuse({ header, api, message }: Refusal, { session, refusedWrites }: Origin): Exchange {
  if (header === undefined) throw new WireError(message)
  if (header.apiKey === ProduceApi.key)
    refusedWrites.noteUnsupported({ session, clientId: header.clientId }, message)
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
