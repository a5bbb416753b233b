/** Decides who may see and do what in the console. Pure. */
import { isLoopback } from '../../io/index.ts'
import { whyForeignHost, whyForeignOrigin } from '../../security/http/index.ts'
import type { HostRules, Visitor } from '../../security/http/index.ts'
import { ANONYMOUS } from '../../security/index.ts'

export interface AccessRules extends HostRules {
  /** The value of `console.access`. */
  readonly access: string
}

const BEYOND_LOOPBACK = 'http.listener is not on loopback, and nobody is logged in'

/** Null if changes are allowed. */
export function whyNoChanges(rules: AccessRules, visitor: Visitor | null): string | null {
  return rules.access === 'full'
    ? whyNoMessages(rules, visitor)
    : `console.access is ${rules.access}`
}

/** Null if messages may be shown. */
export function whyNoMessages({ boundHost }: AccessRules, visitor: Visitor | null): string | null {
  const isLoggedIn = visitor !== null && visitor.session.principal !== ANONYMOUS
  return isLoggedIn || isLoopback(boundHost) ? null : BEYOND_LOOPBACK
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
