/** The client's side of a login: SaslHandshake, then the mechanism's messages in SaslAuthenticate. */
import {
  errorCodes,
  errorName,
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
  SaslHandshakeRequest,
  SaslHandshakeResponse,
} from '../protocol/index.ts'
import type { Message } from '../wire/index.ts'
import type { ClientMechanism } from './client-security.ts'

type Send = <T, D>(
  request: Message<unknown, D>,
  response: Message<T, unknown>,
  draft: D,
) => Promise<T>

/**
 * Resolves with the session's lifetime in milliseconds, which may be Infinity, or with null if the
 * server expects no login now. Rejects with the reason for a refusal.
 */
export async function logIn(client: ClientMechanism, send: Send): Promise<number | null> {
  const { mechanism } = client
  const { errorCode, mechanisms } = await send(SaslHandshakeRequest, SaslHandshakeResponse, {
    mechanism,
  })
  if (errorCode === errorCodes.ILLEGAL_SASL_STATE) return null
  if (errorCode !== errorCodes.NONE)
    throw new Error(`the listener offers only ${mechanisms.join(', ')}. Check sasl.mechanism`)
  let lifetimeMs = 0
  await client.logIn(async (authBytes) => {
    const answer = await send(SaslAuthenticateRequest, SaslAuthenticateResponse, { authBytes })
    if (answer.errorCode !== errorCodes.NONE)
      throw new Error(answer.errorMessage ?? errorName(answer.errorCode))
    lifetimeMs = answer.sessionLifetimeMs
    return answer.authBytes
  })
  return lifetimeMs > 0 ? lifetimeMs : Infinity
}
