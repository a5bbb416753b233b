/** Decodes a request frame, calls the handler for its API key, and encodes the response. */
import { Pace } from '../../io/index.ts'
import {
  ApiVersionsRequest,
  ApiVersionsResponse,
  decodeRequest,
  encodeResponse,
  encodeResponseInSteps,
  errorCodes,
} from '../../protocol/index.ts'
import type { Refusal, RequestFrame } from '../../protocol/index.ts'
import { Reader, WireError } from '../../wire/index.ts'
import type { Exchange } from './client-connection.ts'
import { UnsupportedRequest } from './unsupported-requests.ts'
import { refusalAtDoor } from '../door.ts'
import { Staged } from '../handler.ts'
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

export class Dispatcher<Services extends NodeServices> implements Dispatch {
  readonly #handlers: ReadonlyMap<number, Handler<Services>>
  readonly #services: Services
  readonly #metrics: RequestMetrics
  readonly #quotas: QuotaLedger | undefined

  constructor(
    services: Services,
    handlers: readonly Handler<Services>[],
    metrics: RequestMetrics,
    quotas?: QuotaLedger,
  ) {
    this.#quotas = quotas
    this.#handlers = new Map(handlers.map((handler) => [handler.api.key, handler]))
    this.#services = services
    this.#metrics = metrics
  }

  /**
   * Starts one request. Throws {@link WireError} when the bytes are bad or the API is not served:
   * there is no answer that the client could read, so its connection is closed, as Kafka does.
   */
  start(frame: Buffer, origin: Origin): Exchange {
    const request = decodeRequest(frame)
    if (!request.ok) return refuse(request)
    const { header, version, api } = request
    const handler = this.#handlers.get(header.apiKey)
    if (handler === undefined)
      throw new UnsupportedRequest(header, `Cannot serve ${api.name}: it is not served here`)
    const context: RequestContext = {
      ...origin,
      apiVersion: version,
      clientId: header.clientId ?? '',
    }
    const { clock } = this.#services.io
    const startedMs = clock.monotonicMs()
    const meter =
      this.#quotas?.hasQuotas && origin.throttle
        ? new Meter(this.#quotas, clock, origin.throttle, api.key, context)
        : null
    const pace = new Pace(meter?.time ?? origin.turns)
    const { message, elementCount, reader } = decodeBody(request, pace)
    const isLarge = message instanceof Promise || elementCount >= LARGE_ELEMENTS
    const serve = (decoded: unknown, within: RequestContext): Handled =>
      refusalAtDoor(api, decoded, reader) ?? handler.handle(this.#services, decoded, within)
    const handle = (decoded: unknown): Handled => {
      const caller = callerOf(this.#services, api.key, decoded, context)
      origin.identify(caller)
      return meter === null || caller !== 'client'
        ? serve(decoded, context)
        : meter.run(frame.length, context, (metered) => serve(decoded, metered))
    }
    const answer = (handled: unknown): Answer => {
      const response = meter === null ? handled : meter.finish(handled)
      this.#metrics.observe(api, version, response, clock.monotonicMs() - startedMs)
      if (handler.keepsNoBytes === true) origin.memory.holdFrame(frame)
      if (response === null) return null
      const { correlationId } = header
      const encoded =
        isLarge || handler.answersAtLength === true
          ? pace.finish(encodeResponseInSteps(api.response, version, correlationId, response))
          : encodeResponse(api.response, version, correlationId, response)
      return meter === null ? encoded : meter.chargeEncoding(encoded)
    }
    return {
      overlaps: handler.overlaps === true,
      decodedBytes: elementCount * ELEMENT_BYTES,
      ...(isLarge ? inTurns(pace, message, handle, answer) : atOnce(handle(message), answer)),
    }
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

function atOnce(
  response: Handled,
  answer: (response: unknown) => Answer,
): Pick<Exchange, 'started' | 'response'> {
  if (response instanceof Staged) {
    const { started } = response
    return { started, response: response.response.then(answer) }
  }
  return { response: response instanceof Promise ? response.then(answer) : answer(response) }
}

/** Runs the handler in a later turn than the decoding, and encodes in a later turn again. */
function inTurns(
  pace: Pace,
  message: unknown,
  handle: (message: unknown) => Handled,
  answer: (response: unknown) => Answer,
): Pick<Exchange, 'started' | 'response'> {
  const handled = Promise.resolve(message).then(async (decoded) => {
    await pace.turn()
    const response = handle(decoded)
    return response instanceof Staged ? response : { started: undefined, response }
  })
  return {
    started: handled.then(({ started }) => started),
    response: handled
      .then(({ response }) => response)
      .then((response) => pace.turn().then(() => answer(response))),
  }
}

/**
 * Handles an undecodable request by closing the connection, except for ApiVersions. A newer client
 * must be able to learn our versions, so it gets a version 0 response that lists only the range of
 * ApiVersions itself (KIP-511).
 */
function refuse({ header, api, message }: Refusal): Exchange {
  if (header === undefined) throw new WireError(message)
  if (api === undefined || api.key !== ApiVersionsRequest.key) {
    throw new UnsupportedRequest(header, message)
  }
  const [minVersion, maxVersion] = api.advertised
  const response = encodeResponse(ApiVersionsResponse, 0, header.correlationId, {
    errorCode: errorCodes.UNSUPPORTED_VERSION,
    apiKeys: [{ apiKey: api.key, minVersion, maxVersion }],
  })
  return { overlaps: false, response }
}
