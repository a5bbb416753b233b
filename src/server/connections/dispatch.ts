/** Decodes a request frame, calls the handler for its API key, and encodes the response. */
import { Pace } from '../../io/index.ts'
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
import { refusalAtDoor } from '../door.ts'
import type { Handler, Origin, RequestContext } from '../handler.ts'
import type { RequestMetrics } from '../metrics/request-metrics.ts'
import type { QuotaLedger } from '../../security/quotas/index.ts'
import { callerOf } from '../admission/caller.ts'
import { ELEMENT_BYTES } from '../admission/request-memory.ts'
import { Meter } from '../quotas/meter.ts'
import type { NodeServices } from '../services.ts'

/** Shorter frames have few elements, so they are decoded in one step. */
const LONG_FRAME_BYTES = 16 * 1024
/** So is a long frame with at most this many elements, such as a producer's few large batches. */
const FEW_ELEMENTS = 200
/**
 * With this many elements, decoding, handling and encoding each take milliseconds. Each then runs
 * in its own event loop turns.
 */
const LARGE_ELEMENTS = 4_000

/** Starts the request in a frame; throws {@link WireError}. */
export interface Dispatch {
  start(frame: Buffer, origin: Origin): Exchange
}

/** What is the same for all requests of a dispatcher. */
interface Shared<Services> {
  readonly services: Services
  readonly metrics: RequestMetrics
  readonly quotas: QuotaLedger | undefined
}

export class Dispatcher<Services extends NodeServices> implements Dispatch {
  readonly #handlers: ReadonlyMap<number, Handler<Services>>
  readonly #shared: Shared<Services>

  constructor(
    services: Services,
    handlers: readonly Handler<Services>[],
    metrics: RequestMetrics,
    quotas?: QuotaLedger,
  ) {
    this.#handlers = new Map(handlers.map((handler) => [handler.api.key, handler]))
    this.#shared = { services, metrics, quotas }
  }

  /**
   * Starts one request. Throws {@link WireError} when the bytes are bad or the API is not served:
   * there is no answer that the client could read, so its connection is closed, as Kafka does.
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
  readonly #context: RequestContext
  readonly #startedMs: number
  readonly #meter: Meter | null
  readonly #pace: Pace
  #isLarge = false
  #decoded: unknown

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
    this.#context = contextOf(origin, request)
    this.#startedMs = clock.monotonicMs()
    this.#meter =
      quotas?.hasQuotas && origin.throttle
        ? new Meter(quotas, clock, origin.throttle, request.api.key, this.#context)
        : null
    this.#pace = new Pace(this.#meter?.time ?? origin.turns)
  }

  start(): Exchange {
    const { message, elementCount, reader } = decodeBody(this.#request, this.#pace)
    const decodedBytes = elementCount * ELEMENT_BYTES
    this.#isLarge = message instanceof Promise || elementCount >= LARGE_ELEMENTS
    if (this.#isLarge) return { decodedBytes, response: this.#inTurns(message, reader) }
    return { decodedBytes, response: this.#answerOnceReady(this.#handle(message, reader)) }
  }

  /** Runs the handler in a later turn than the decoding, and encodes in a later turn again. */
  async #inTurns(message: unknown, reader: Reader): Promise<readonly Buffer[] | null> {
    const decoded = await message
    await this.#pace.turn()
    const response = await this.#handle(decoded, reader)
    await this.#pace.turn()
    return this.#answer(response)
  }

  #handle(decoded: unknown, reader: Reader): Handled {
    const context = this.#context
    const { api, body } = this.#request
    const caller = callerOf(this.#shared.services, api.key, decoded, context)
    context.identify(caller)
    this.#decoded = decoded
    if (this.#meter === null || caller !== 'client') return this.#serve(decoded, reader, context)
    return this.#meter.run(body.buffer.length, context, (metered) =>
      this.#serve(decoded, reader, metered),
    )
  }

  #serve(decoded: unknown, reader: Reader, context: RequestContext): Handled {
    const refusal = refusalAtDoor(this.#request.api, decoded, reader)
    return refusal ?? this.#handler.handle(this.#shared.services, decoded, context)
  }

  #answerOnceReady(handled: unknown): Answer {
    return handled instanceof Promise
      ? handled.then((late) => this.#answer(late))
      : this.#answer(handled)
  }

  #answer(handled: unknown): Answer {
    const { services, metrics } = this.#shared
    const { api, version, header, body } = this.#request
    const meter = this.#meter
    const response = meter === null ? handled : meter.finish(handled)
    const elapsedMs = services.io.clock.monotonicMs() - this.#startedMs
    const hasError = metrics.observe(api, version, response, elapsedMs)
    if (hasError) this.#context.refusedWrites.note(this.#context, api, this.#decoded, response)
    if (this.#handler.keepsNoBytes === true) this.#context.memory.holdFrame(body.buffer)
    if (response === null) return null
    const { correlationId } = header
    const encoded =
      this.#isLarge || this.#handler.answersAtLength === true
        ? this.#pace.finish(encodeResponseInSteps(api.response, version, correlationId, response))
        : encodeResponse(api.response, version, correlationId, response)
    return meter === null ? encoded : meter.chargeEncoding(encoded)
  }
}

function contextOf(origin: Origin, { version, header }: RequestFrame): RequestContext {
  // Field by field, because V8 is slow to add fields to a spread.
  const { session, onceGone, identify, turns, memory, throttle, unsupported, order } = origin
  const clientId = header.clientId ?? ''
  return {
    session,
    onceGone,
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

function decodeBody(request: RequestFrame, pace: Pace): Body {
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
  const message = pace.finish(api.request.decodeInSteps(body, version))
  const elementCount = message instanceof Promise ? body.elementCountMax : body.elementCount
  return { message, elementCount, reader: body }
}

function decodeAtOnce({ api, version }: RequestFrame, reader: Reader): Body {
  const message = api.request.decode(reader, version)
  return { message, elementCount: reader.elementCount, reader }
}

type Handled = ReturnType<Handler<never>['handle']>
type Answer = Exchange['response']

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
