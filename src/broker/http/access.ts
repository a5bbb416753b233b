/** Decides what the sender of an HTTP request may see and do. Pure. */
import { isLoopback } from '#foundation/io'
import { ANONYMOUS } from '#kafka/security'
import type { Session } from '#kafka/security'
import type { Access, Authorizer, Permission } from '#kafka/security/acls'

/** The user behind an HTTP request. Routes get null instead where the port asks nobody who they are. */
export interface HttpCaller {
  readonly session: Session
  /** Null on a node without an authorizer. */
  readonly access: Access | null
  /**
   * Set where a node with an authorizer serves the route without a login. Then only the part of the
   * answer that needs one depends on the caller. `missing`: the port would not admit this caller.
   */
  readonly login?: 'given' | 'missing'
  /** For long responses: whether the same request would still be let in. */
  readonly isStillAdmitted?: () => Promise<boolean>
}

export type AuthenticatedHttpHandler = (
  request: Request,
  visitor: HttpCaller | null,
) => Response | Promise<Response>

export function httpCallerOf(session: Session, authorizer: Authorizer | null): HttpCaller {
  return { session, access: authorizer?.accessOf(session, 'HTTP') ?? null }
}

/** Names the permission that the visitor lacks; null if the visitor has it. Audited. */
export function refusalOf(visitor: HttpCaller | null, ...permission: Permission): string | null {
  if (visitor === null || visitor.access?.isAuthorized(...permission) !== false) return null
  const [operation, type, name] = permission
  const resource = name === undefined ? 'the cluster' : `${type.toLowerCase()} '${name}'`
  return `${visitor.session.principal} has no permission to ${operation} ${resource}`
}

/** For filtering lists. */
export function seesTopic(visitor: HttpCaller | null, topic: string): boolean {
  return visitor?.access?.isAuthorizedUnaudited('DESCRIBE', 'TOPIC', topic) !== false
}

/** The topic whose ACLs count for a schema registry's subject: `orders` for `orders-value` and `orders-key`. */
export function topicOfSubject(subject: string): string {
  return subject.replace(/-(key|value)$/, '')
}

/** For filtering lists. */
export function seesSubject(visitor: HttpCaller | null, subject: string): boolean {
  return seesTopic(visitor, topicOfSubject(subject))
}

export interface HostRules {
  /** The address that the HTTP port is bound to. */
  readonly boundHost: string
  /** The host names in this node's configuration. */
  readonly ownNames: readonly string[]
}

export interface AccessRules extends HostRules {
  /** The value of `console.access`. */
  readonly access: string
}

const BEYOND_LOOPBACK = 'http.listener is not on loopback, and nobody is logged in'

/** Null if changes are allowed. */
export function whyNoChanges(rules: AccessRules, visitor: HttpCaller | null): string | null {
  return rules.access === 'full'
    ? whyNoMessages(rules, visitor)
    : `console.access is ${rules.access}`
}

/** Null if messages may be shown. */
export function whyNoMessages(
  { boundHost }: AccessRules,
  visitor: HttpCaller | null,
): string | null {
  const isLoggedIn = visitor !== null && visitor.session.principal !== ANONYMOUS
  return isLoggedIn || isLoopback(boundHost) ? null : BEYOND_LOOPBACK
}

/** The console's page and the routes behind it. */
export function isConsolePath(path: string): boolean {
  return path === '/' || path.startsWith('/console/')
}

/**
 * A foreign site can point its own name at our address (DNS rebinding), so names must be known.
 * The port is not checked, because an SSH tunnel changes it.
 */
export function whyForeignHost({ boundHost, ownNames }: HostRules, url: URL): string | null {
  const host = url.hostname.replaceAll(/^\[|\]$/g, '')
  // The URL parser has checked the host: it accepts these forms only for valid IP addresses.
  const isAddress = host.includes(':') || /^\d+(\.\d+){3}$/.test(host)
  const isOwn = isAddress
    ? isLoopback(host) || !isLoopback(boundHost)
    : host === 'localhost' || ownNames.some((name) => name.toLowerCase() === host)
  if (isOwn) return null
  return `the Host header is '${url.host}', wanted an address or a configured name of this node (see http.allowed.hosts)`
}

/**
 * Browsers send Accept-Language, which a page cannot remove, and monitoring tools do not. Node's
 * `fetch` does, but with Sec-Fetch-Mode alone. A page can set no `Sec-` header.
 */
export function isFromBrowser(header: (name: string) => string | null): boolean {
  const isNodeFetch = header('sec-fetch-mode') !== null && header('sec-fetch-site') === null
  return header('accept-language') !== null && !isNodeFetch
}

/** Only a request that changes nothing may come without an Origin header. */
export function whyForeignOrigin({ headers, method }: Request, url: URL): string | null {
  const origin = headers.get('origin')
  const isRead = method === 'GET' || method === 'HEAD'
  if (origin === null ? isRead : origin.replace(/^https?:\/\//, '') === url.host) return null
  return `the Origin header is ${origin ?? 'missing'}, wanted ${url.origin}`
}

/** Why a request may come from another web site; null if it does not. */
export function whyForeign(rules: AccessRules, request: Request): string | null {
  const { headers, method } = request
  const url = new URL(request.url)
  const foreign = whyForeignHost(rules, url) ?? whyForeignOrigin(request, url)
  if (foreign !== null) return foreign
  const isRead = method === 'GET' || method === 'HEAD'
  // Another site may link to the page, but may not load anything behind it.
  const site = headers.get('sec-fetch-site') ?? 'none'
  if (url.pathname !== '/' && site !== 'none' && site !== 'same-origin') {
    return 'another web site sent the request'
  }
  const isJson = /^application\/json\s*(;|$)/i.test(headers.get('content-type') ?? '')
  return isRead || isJson ? null : 'wanted Content-Type application/json'
}
