/**
 * Encodes and decodes frames. A frame is a length prefix, a header and a body.
 *
 * A request that cannot be served is a value ({@link Refusal}), not an exception, because the
 * reaction depends on the cause. An ApiVersions request of an unknown version gets
 * UNSUPPORTED_VERSION in the body of version 0 (KIP-511); everything else closes the connection.
 */
import { present } from '#foundation/base'
import { Reader, WireError, Writer } from '#kafka/codec'
import type { Message, Steps } from '#kafka/codec'
import type { Api } from './api.ts'
import { apis } from './apis.ts'
import { highwaterApis } from './extensions/apis.ts'
import {
  RequestHeader,
  requestHeaderVersion,
  ResponseHeader,
  responseHeaderVersion,
} from './headers.ts'

const LENGTH_SIZE = 4
/** Limit on all array elements of one request: several times the partitions that a node holds. */
const REQUEST_ELEMENTS_MAX = 50_000

/** What the header of a request says, whatever the version of the header. */
export interface RequestFrameHeader {
  readonly apiKey: number
  readonly apiVersion: number
  readonly correlationId: number
  readonly clientId: string | null
}

export interface RequestFrame {
  readonly ok: true
  readonly header: RequestFrameHeader
  readonly api: Api
  readonly version: number
  /** Positioned at the first byte of the body; `api.request.decode(body, version)` reads it. */
  readonly body: Reader
}

export interface Refusal {
  readonly ok: false
  /** `malformed`: the header is unreadable. The others: the API key or its version is unknown. */
  readonly reason: 'malformed' | 'unknownApi' | 'unsupportedVersion'
  /** For the log: what was found and what is wanted. */
  readonly message: string
  /** Missing only when malformed. */
  readonly header?: RequestFrameHeader
  /** Only with `unsupportedVersion`. */
  readonly api?: Api
}

/**
 * Reads the header of one request. Bytes after the body are ignored, as in Kafka.
 *
 * @param frame the frame without its length prefix. The body and all byte fields in it stay views
 *   on this buffer.
 */
export function decodeRequest(frame: Buffer): RequestFrame | Refusal {
  const body = new Reader(frame)
  body.elementCountMax = REQUEST_ELEMENTS_MAX
  try {
    const header = readCommonHeader(body)
    const { apiKey, apiVersion } = header
    const api = apis.get(apiKey) ?? highwaterApis.get(apiKey)
    if (api === undefined) {
      const message = `Cannot read a request of API ${apiKey}: there is no such API`
      return { ok: false, reason: 'unknownApi', message, header }
    }
    const [first, last] = api.versions
    if (apiVersion < first || apiVersion > last) {
      const message = `Cannot read ${api.name} version ${apiVersion}: allowed are ${first} to ${last}`
      return { ok: false, reason: 'unsupportedVersion', message, header, api }
    }
    if (requestHeaderVersion(api.request, apiVersion) === 2) body.skipTags()
    return { ok: true, header, api, version: apiVersion, body }
  } catch (error) {
    if (!(error instanceof WireError)) throw error
    return { ok: false, reason: 'malformed', message: error.message }
  }
}

/**
 * The part that all header versions share, so that even an unknown version has a correlation id.
 */
function readCommonHeader(reader: Reader): RequestFrameHeader {
  const { requestApiKey, requestApiVersion, correlationId, clientId } = RequestHeader.decode(
    reader,
    1,
  )
  return { apiKey: requestApiKey, apiVersion: requestApiVersion, correlationId, clientId }
}

export interface OutgoingRequest {
  readonly correlationId: number
  readonly clientId: string | null
}

/**
 * One request as bytes for the socket: length, header, body. Large byte fields of the draft are
 * passed along, not copied.
 *
 * @param request a request message with a key, e.g. `FetchRequest`
 */
export function encodeRequest<D>(
  request: Message<unknown, D>,
  version: number,
  { correlationId, clientId }: OutgoingRequest,
  draft: D,
): Buffer[] {
  const writer = new Writer()
  writer.int32(0)
  RequestHeader.encode(writer, requestHeaderVersion(request, version), {
    requestApiKey: present(request.key, `${request.name} has no API key`),
    requestApiVersion: version,
    correlationId,
    clientId,
  })
  request.encode(writer, version, draft)
  return finishFrame(writer)
}

/**
 * One response as bytes for the socket: length, header, body. Large byte fields of the draft are
 * passed along, not copied.
 */
export function encodeResponse<D>(
  response: Message<unknown, D>,
  version: number,
  correlationId: number,
  draft: D,
): Buffer[] {
  const writer = beginResponse(response, version, correlationId)
  response.encode(writer, version, draft)
  return finishFrame(writer)
}

/** Like {@link encodeResponse}, but yields after each array element. For large responses. */
export function* encodeResponseInSteps<D>(
  response: Message<unknown, D>,
  version: number,
  correlationId: number,
  draft: D,
): Steps<Buffer[]> {
  const writer = beginResponse(response, version, correlationId)
  yield* response.encodeInSteps(writer, version, draft)
  return finishFrame(writer)
}

function beginResponse(
  response: Message<unknown, never>,
  version: number,
  correlationId: number,
): Writer {
  const writer = new Writer()
  writer.int32(0)
  ResponseHeader.encode(writer, responseHeaderVersion(response, version), { correlationId })
  return writer
}

function finishFrame(writer: Writer): Buffer[] {
  writer.patchFirstInt32(writer.size - LENGTH_SIZE)
  return writer.finish()
}

export interface ResponseFrame {
  readonly correlationId: number
  /** Positioned after the correlation id; {@link decodeResponse} continues from there. */
  readonly rest: Reader
}

/** Reads the correlation id, which identifies the request and so the version. Throws WireError. */
export function openResponse(frame: Buffer): ResponseFrame {
  const rest = new Reader(frame)
  return { correlationId: ResponseHeader.decode(rest, 0).correlationId, rest }
}

/** Reads the body of a response that {@link openResponse} opened. Throws WireError. */
export function decodeResponse<T>(
  response: Message<T, unknown>,
  version: number,
  { rest }: ResponseFrame,
): T {
  if (responseHeaderVersion(response, version) === 1) rest.skipTags()
  return response.decode(rest, version)
}
