/**
 * Request and response schemas of SaslAuthenticate, which carries the tokens of a SASL exchange
 * after version 1 of SaslHandshake.
 *
 * - Version 1 adds the session lifetime, within which the client must authenticate again (KIP-368).
 * - Version 2 switches to the flexible encoding.
 */
import { bytes, field, int16, int64, message, nullable, text } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const SaslAuthenticateRequest = message(
  { name: 'SaslAuthenticateRequest', key: 36, versions: [0, 2], flexibleSince: 2 },
  {
    authBytes: bytes,
  },
)

export const SaslAuthenticateResponse = message(
  { name: 'SaslAuthenticateResponse', key: 36, versions: [0, 2], flexibleSince: 2 },
  {
    errorCode: int16,
    errorMessage: nullable(text),
    authBytes: bytes,
    sessionLifetimeMs: field(int64, { since: 1 }),
  },
)

export const SaslAuthenticateApi = defineApi(SaslAuthenticateRequest, SaslAuthenticateResponse, {
  listeners: ['broker', 'controller'],
  refuse: (_request, errorCode, errorMessage) => ({
    errorCode,
    errorMessage,
    authBytes: Buffer.alloc(0),
  }),
})
