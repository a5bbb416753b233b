/** Decides who may see and do what in the console. Pure. */
import { isLoopback } from '../../io/index.ts'

export interface AccessRules {
  /** The value of `console.access`. */
  readonly access: string
  /** The address that the HTTP port is bound to. */
  readonly boundHost: string
  /** The host names in this node's configuration. */
  readonly ownNames: readonly string[]
}

const BEYOND_LOOPBACK = 'http.listener is not on loopback, and the console has no login'

/** Null if changes are allowed. */
export function whyNoChanges(rules: AccessRules): string | null {
  return rules.access === 'full' ? whyNoMessages(rules) : `console.access is ${rules.access}`
}

/** Null if messages may be shown. */
export function whyNoMessages({ boundHost }: AccessRules): string | null {
  return isLoopback(boundHost) ? null : BEYOND_LOOPBACK
}

/** Why a request may come from another web site; null if it does not. */
export function whyForeign(rules: AccessRules, request: Request): string | null {
  const { headers, method } = request
  const url = new URL(request.url)
  if (!isOwnHost(rules, url.hostname.replaceAll(/^\[|\]$/g, ''))) {
    return `the Host header is '${url.host}', wanted an address or a configured name of this node`
  }
  const origin = headers.get('origin')
  const isRead = method === 'GET' || method === 'HEAD'
  if (origin === null ? !isRead : origin.replace(/^https?:\/\//, '') !== url.host) {
    return `the Origin header is ${origin ?? 'missing'}, wanted ${url.origin}`
  }
  // Another site may link to the page, but may not load anything behind it.
  const site = headers.get('sec-fetch-site') ?? 'none'
  if (url.pathname !== '/' && site !== 'none' && site !== 'same-origin') {
    return 'another web site sent the request'
  }
  const isJson = /^application\/json\s*(;|$)/i.test(headers.get('content-type') ?? '')
  return isRead || isJson ? null : 'wanted Content-Type application/json'
}

/**
 * A foreign site can point its own name at our address (DNS rebinding), so names must be known.
 * The port is not checked, because an SSH tunnel changes it.
 */
function isOwnHost({ boundHost, ownNames }: AccessRules, host: string): boolean {
  // The URL parser has checked the host: it accepts these forms only for valid IP addresses.
  const isAddress = host.includes(':') || /^\d+(\.\d+){3}$/.test(host)
  if (isAddress) return isLoopback(host) || !isLoopback(boundHost)
  return host === 'localhost' || ownNames.some((name) => name.toLowerCase() === host)
}
