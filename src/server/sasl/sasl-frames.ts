/** Reads and answers the frames of a client that is logging in. */
import {
  decodeRequest,
  encodeResponse,
  errorCodes,
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
} from '../../protocol/index.ts'
import type { RequestFrame } from '../../protocol/index.ts'
import { NO_BYTES } from '../../security/sasl/index.ts'
import { WireError } from '../../wire/index.ts'
import type { Draft } from '../../wire/index.ts'
import { errorResponse } from './error-response.ts'

/** Decoded elements are much larger than their bytes, so a stranger gets only a few. */
const ELEMENTS_MAX = 32

/** A mechanism's message, and the ways to answer it. */
export interface SaslMessage {
  readonly bytes: Buffer
  reply(bytes: Buffer, sessionLifetimeMs?: number): Buffer[]
  refusal(errorMessage: string): Buffer[] | null
}

/** Throws WireError. */
export function openRequest(frame: Buffer): RequestFrame {
  const request = decodeRequest(frame)
  if (!request.ok) throw new WireError(request.message)
  request.body.elementCountMax = ELEMENTS_MAX
  return request
}

/** After SaslHandshake version 0, messages are bare frames, which cannot carry an error. */
export function bareMessage(frame: Buffer): SaslMessage {
  const reply = (bytes: Buffer): Buffer[] => {
    const framed = Buffer.concat([Buffer.alloc(4), bytes])
    framed.writeInt32BE(bytes.length)
    return [framed]
  }
  return { bytes: frame, reply, refusal: () => null }
}

/** Reads a SaslAuthenticate request. Throws WireError. */
export function wrappedMessage({ header, body, version }: RequestFrame): SaslMessage {
  const encode = (draft: Draft<typeof SaslAuthenticateResponse>): Buffer[] =>
    encodeResponse(SaslAuthenticateResponse, version, header.correlationId, draft)
  return {
    bytes: SaslAuthenticateRequest.decode(body, version).authBytes,
    reply: (authBytes, sessionLifetimeMs) =>
      encode({ errorCode: errorCodes.NONE, errorMessage: null, authBytes, sessionLifetimeMs }),
    refusal: (errorMessage) =>
      encode({
        errorCode: errorCodes.SASL_AUTHENTICATION_FAILED,
        errorMessage,
        authBytes: NO_BYTES,
      }),
  }
}

/** The response to another request in the middle of a login. Throws WireError. */
export function illegalStateResponse({ api, header, body, version }: RequestFrame): Buffer[] {
  const request = api.request.decode(body, version)
  const response = errorResponse(api.response.shape, request, errorCodes.ILLEGAL_SASL_STATE)
  return encodeResponse(api.response, version, header.correlationId, response)
}
