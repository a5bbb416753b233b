/** Authenticates HTTP requests, on every port of a node that speaks HTTP. */
import { isLoopback } from '#foundation/io'
import type { HttpPeer } from '#foundation/io'
import { anonymousSession } from '#kafka/security'
import type { Session } from '#kafka/security'

type Login = Pick<Session, 'principal' | 'authMethod' | 'expiresAtMs'>

/** The users of the Kafka listeners. Each function returns null for a credential that proves nobody. */
export interface Users {
  /** `busy`: too many checks are waiting, so this one was not made. */
  checkPassword(user: string, password: string, host: string): Promise<Login | 'busy' | null>
  /** `busy`: the node has not got the identity provider's keys yet. */
  checkToken(token: string): Promise<Login | 'busy' | null>
  principalOf(certificate: Buffer): string | null
}

/** True if nobody on the network can read what the peer sends. */
export function isPrivate({ isTls, host }: HttpPeer): boolean {
  return isTls || isLoopback(host)
}

/**
 * Checks a password (RFC 7617), a token (RFC 6750) or, without a header, a client certificate.
 * Returns an anonymous session if there is no credential, and null if it is wrong.
 */
export async function logIn(
  users: Users,
  header: string | null,
  peer: HttpPeer,
): Promise<Session | 'busy' | null> {
  const anonymous = anonymousSession('HTTP', peer.host)
  if (header !== null) {
    const login = isPrivate(peer) ? await checkHeader(users, header, peer.host) : null
    return login === null || login === 'busy' ? login : { ...anonymous, ...login }
  }
  if (peer.certificate === null) return anonymous
  const principal = users.principalOf(peer.certificate)
  return principal === null ? null : { ...anonymous, principal, authMethod: 'certificate' }
}

async function checkHeader(
  users: Users,
  header: string,
  host: string,
): Promise<Login | 'busy' | null> {
  const [, scheme = '', value = ''] = /^(Basic|Bearer) +(\S+)$/i.exec(header) ?? []
  if (scheme.toLowerCase() === 'bearer') return users.checkToken(value)
  const pair = Buffer.from(value, 'base64').toString()
  const colon = pair.indexOf(':')
  return colon < 1 ? null : users.checkPassword(pair.slice(0, colon), pair.slice(colon + 1), host)
}
