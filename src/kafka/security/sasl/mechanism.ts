/**
 * The list of supported SASL mechanisms (RFC 4422), the types of a server's step in a login, and
 * helpers that compare secrets and escape user names.
 */
import { createHash, timingSafeEqual } from 'node:crypto'
import type { Session } from '../session.ts'

export const MECHANISMS = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER'] as const
export type Mechanism = (typeof MECHANISMS)[number]

/** What a valid credential proves. `expiresAtMs` is the end of the credential's own life. */
export type Login = Pick<Session, 'principal' | 'authMethod' | 'expiresAtMs'>

/** The server's side of one round: takes the client's message and decides what happens next. */
export type ServerStep = (message: Buffer) => Verdict | Promise<Verdict>

export type Verdict =
  | { readonly kind: 'challenge'; readonly reply: Buffer; readonly next: ServerStep }
  | { readonly kind: 'accepted'; readonly reply: Buffer; readonly login: Login }
  /**
   * `reason` is for the node's log only. It never quotes the client, who may have typed a password
   * as the user name. With a `reply`, the client must acknowledge it before it gets the error.
   */
  | { readonly kind: 'refused'; readonly reason: string; readonly reply?: Buffer }
  /** The node cannot judge now. Clients give up after a refusal, but retry after a disconnect. */
  | { readonly kind: 'unavailable'; readonly reason: string }

export const NO_BYTES: Buffer = Buffer.alloc(0)

export function refused(reason: string): Verdict {
  return { kind: 'refused', reason }
}

export function loginOf(user: string, authMethod: Mechanism, expiresAtMs = Infinity): Login {
  return { principal: `User:${user}`, authMethod, expiresAtMs }
}

/** Compares in a time that does not depend on where the values differ. */
export function isSameSecret(a: string | Buffer, b: string | Buffer): boolean {
  const digest = (value: string | Buffer): Buffer => createHash('sha256').update(value).digest()
  return timingSafeEqual(digest(a), digest(b))
}

/** Decodes a `saslname` (RFC 5801), in which commas and equals signs are escaped. */
export function decodeName(saslName: string): string {
  return saslName.replaceAll('=2C', ',').replaceAll('=3D', '=')
}

export function encodeName(name: string): string {
  return name.replaceAll('=', '=3D').replaceAll(',', '=2C')
}
