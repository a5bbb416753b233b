/**
 * Request and response schemas of Envelope, which wraps a client's request and principal when a
 * broker forwards the request to the controller (KIP-590).
 */
import { bytes, field, int16, message, nullable } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const EnvelopeRequest = message(
  { name: 'EnvelopeRequest', key: 58, versions: [0, 0], flexibleSince: 0 },
  {
    /** The forwarded request, header and body. */
    requestData: bytes,
    requestPrincipal: nullable(bytes),
    clientHostAddress: bytes,
  },
)

export const EnvelopeResponse = message(
  { name: 'EnvelopeResponse', key: 58, versions: [0, 0], flexibleSince: 0 },
  {
    /** The response to it, header and body. */
    responseData: field(nullable(bytes), { default: null }),
    errorCode: int16,
  },
)

export const EnvelopeApi = defineApi(EnvelopeRequest, EnvelopeResponse, {
  listeners: ['controller'],
  refuse: (_request, errorCode) => ({ errorCode, responseData: null }),
})
