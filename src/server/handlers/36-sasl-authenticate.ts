/** SaslAuthenticate (36) outside a login. Logins run in `sasl/authenticator.ts`. */
import {
  errorCodes,
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
} from '../../protocol/index.ts'
import { defineHandler } from '../handler.ts'
import type { NodeServices } from '../services.ts'

export const saslAuthenticate = defineHandler(SaslAuthenticateRequest, SaslAuthenticateResponse, {
  handle: (_services: NodeServices) => ({
    errorCode: errorCodes.ILLEGAL_SASL_STATE,
    errorMessage: 'No SASL login is in progress on this connection',
    authBytes: Buffer.alloc(0),
  }),
})
