/**
 * SaslHandshake (17). Logins run in `sasl/authenticator.ts`. A request gets here only if the
 * listener has no SASL, or if the session cannot be renewed now.
 */
import { errorCodes, SaslHandshakeRequest, SaslHandshakeResponse } from '../../protocol/index.ts'
import { defineHandler } from '../handler.ts'
import type { NodeServices } from '../services.ts'

export const saslHandshake = defineHandler(SaslHandshakeRequest, SaslHandshakeResponse, {
  handle: (_services: NodeServices) => ({
    errorCode: errorCodes.ILLEGAL_SASL_STATE,
    mechanisms: [],
  }),
})
