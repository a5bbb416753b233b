/**
 * HttpCall: a web console calls one of a broker's HTTP routes through the Kafka port, for the user
 * whom ActAsUser has named. So the HTTP port can stay on loopback.
 */
import { bytes, int16, message, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const HttpCallRequest = message(
  { name: 'HttpCallRequest', key: 32_001, versions: [0, 0] },
  { method: string, path: string },
)

export const HttpCallResponse = message(
  { name: 'HttpCallResponse', key: 32_001, versions: [0, 0] },
  {
    status: int16,
    /** JSON. */
    body: bytes,
  },
)

export const HttpCallApi = defineApi(HttpCallRequest, HttpCallResponse, {
  refuse: (_request, _errorCode, error) => ({
    status: 403,
    body: Buffer.from(JSON.stringify({ error })),
  }),
})
