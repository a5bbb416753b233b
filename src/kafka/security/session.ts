/**
 * How a principal was authenticated. `envelope`: a broker asserts the principal of a client whose
 * request it forwards, or of its console's user.
 */
export type AuthMethod =
  | 'none'
  | 'certificate'
  | 'PLAIN'
  | 'SCRAM-SHA-256'
  | 'SCRAM-SHA-512'
  | 'OAUTHBEARER'
  | 'envelope'

/**
 * Who sent a request. Only a connection's authentication, the HTTP login and an authorized Envelope
 * create a session. No other field of a request says who the caller is.
 */
export interface Session {
  /** The listener that accepted the connection. Addresses in responses belong to the same one. */
  readonly listenerName: string
  /** The client's IP address, such as `127.0.0.1` or `::1`. */
  readonly clientHost: string
  /** Type and name, such as `User:alice`. */
  readonly principal: string
  readonly authMethod: AuthMethod
  /** Wall-clock time from which the client must authenticate again; Infinity for never. */
  readonly expiresAtMs: number
  /** The user for whom a console says it acts, where no node can check that. Only for the log. */
  readonly claimedUser?: Pick<Session, 'principal' | 'clientHost'>
}

/** The principal of a client that has proven nothing. */
export const ANONYMOUS = 'User:ANONYMOUS'

export function anonymousSession(listenerName: string, clientHost: string): Session {
  return {
    listenerName,
    clientHost,
    principal: ANONYMOUS,
    authMethod: 'none',
    expiresAtMs: Infinity,
  }
}
