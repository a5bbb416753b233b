/** Decodes the requests and encodes the responses of a client during SASL authentication. */
import { WireError } from '#kafka/codec'
import type { Draft } from '#kafka/codec'
import {
  decodeRequest,
  encodeResponse,
  errorCodes,
  SaslAuthenticateApi,
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
} from '#kafka/protocol'
import type { RequestFrame } from '#kafka/protocol'

/**
 * Limits the array elements in a request from an unauthenticated client, because decoded elements
 * take much more memory than their encoding.
 */
const ELEMENTS_MAX = 32

/** A SASL token from the client, with functions that encode the reply in the same framing. */
export interface SaslMessage {
  readonly bytes: Buffer
  reply(bytes: Buffer, sessionLifetimeMs?: number): Buffer[]
  errorResponse(errorMessage: string): Buffer[] | null
}

/** Throws WireError. */
export function decodeAuthRequest(frame: Buffer): RequestFrame {
  const request = decodeRequest(frame)
  if (!request.ok) throw new WireError(request.message)
  request.body.elementCountMax = ELEMENTS_MAX
  return request
}

/**
 * After SaslHandshake version 0, tokens are sent as raw length-prefixed frames, which cannot carry
 * an error code.
 */
export function rawSaslToken(frame: Buffer): SaslMessage {
  const reply = (bytes: Buffer): Buffer[] => {
    const framed = Buffer.concat([Buffer.alloc(4), bytes])
    framed.writeInt32BE(bytes.length)
    return [framed]
  }
  return { bytes: frame, reply, errorResponse: () => null }
}

/** Reads a SaslAuthenticate request. Throws WireError. */
export function saslAuthenticateToken({ header, body, version }: RequestFrame): SaslMessage {
  const encode = (response: Draft<typeof SaslAuthenticateResponse>): Buffer[] =>
    encodeResponse(SaslAuthenticateResponse, version, header.correlationId, response)
  const request = SaslAuthenticateRequest.decode(body, version)
  return {
    bytes: request.authBytes,
    reply: (authBytes, sessionLifetimeMs) =>
      encode({ errorCode: errorCodes.NONE, errorMessage: null, authBytes, sessionLifetimeMs }),
    errorResponse: (errorMessage) =>
      encode(
        SaslAuthenticateApi.refuse(request, errorCodes.SASL_AUTHENTICATION_FAILED, errorMessage),
      ),
  }
}

/** The ILLEGAL_SASL_STATE response to any other request during authentication. Throws WireError. */
export function illegalStateResponse({ api, header, body, version }: RequestFrame): Buffer[] {
  const request = api.request.decode(body, version)
  const response = api.refuse(request, errorCodes.ILLEGAL_SASL_STATE)
  return encodeResponse(api.response, version, header.correlationId, response)
}
