/**
 * Request and response schemas of SaslHandshake, which selects the SASL mechanism of a connection.
 *
 * - Version 0 is followed by SASL tokens as bare length-prefixed bytes.
 * - Version 1 is followed by SASL tokens in SaslAuthenticate requests.
 *
 * No version will be flexible: clients before 2.5 would choose a wrong version (KAFKA-9577).
 */
import { array, int16, message, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const SaslHandshakeRequest = message(
  { name: 'SaslHandshakeRequest', key: 17, versions: [0, 1] },
  {
    mechanism: string,
  },
)

export const SaslHandshakeResponse = message(
  { name: 'SaslHandshakeResponse', key: 17, versions: [0, 1] },
  {
    errorCode: int16,
    mechanisms: array(string),
  },
)

export const SaslHandshakeApi = defineApi(SaslHandshakeRequest, SaslHandshakeResponse, {
  listeners: ['broker', 'controller'],
  refuse: (_request, errorCode) => ({ errorCode, mechanisms: [] }),
})
