/**
 * Types of a client's TLS and SASL settings, and the function that runs the client's side of a SASL
 * login.
 */
import type { TlsClientOptions } from '#foundation/io'
import type { Decoded, Message } from '#kafka/codec'
import {
  errorCodes,
  errorName,
  SaslAuthenticateRequest,
  SaslAuthenticateResponse,
  SaslHandshakeRequest,
  SaslHandshakeResponse,
} from '#kafka/protocol'
import type { ActAsUserRequest } from '#kafka/protocol/extensions'

export type ActingUser = Decoded<typeof ActAsUserRequest>

/** How we connect to a node. Read it for each connection, because certificates can be replaced. */
export interface ClientSecurity {
  /** Null: plain text. */
  readonly tls: TlsClientOptions | null
  /** Default: no login. */
  readonly sasl?: ClientSasl | null
  /** The user whose permissions the connection takes instead of its own. */
  readonly actsFor?: ActingUser
}

/** The client's side of a SASL mechanism. */
export interface ClientMechanism {
  readonly mechanism: string
  /** Runs one login. `send` delivers a message and resolves with the server's reply. */
  logIn(send: (message: Buffer) => Promise<Buffer>): Promise<void>
  /** Fetches or renews the credential if that is due, so that a later login need not wait. */
  keepFresh?(): Promise<void>
}

export interface ClientSasl extends ClientMechanism {
  /** Null if a token names the user. */
  readonly user: string | null
  /** The keys that this was read from, secrets included. A worker thread can read them again. */
  readonly settings: Readonly<Record<string, string | undefined>>
  /** The same credential as the value of an HTTP `Authorization` header. */
  readonly httpAuthorization: () => Promise<string>
  onFailure?(error: Error): void
}

type Send = <T, D>(
  request: Message<unknown, D>,
  response: Message<T, unknown>,
  draft: D,
) => Promise<T>

/**
 * Sends SaslHandshake, then the mechanism's messages in SaslAuthenticate.
 *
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
