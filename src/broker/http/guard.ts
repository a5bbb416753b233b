/**
 * Authenticates each HTTP request, and rejects callers who may not use the port.
 * docs/operations/security/http.md has these rules as a table.
 */
import { isLoopback, LogLimiter, sleep } from '#foundation/io'
import type { HttpHandler, HttpPeer, Io } from '#foundation/io'
import { anonymousSession } from '#kafka/security'
import type { Authorizer } from '#kafka/security/acls'
import {
  isConsolePath,
  isFromBrowser,
  refusalOf,
  httpCallerOf,
  whyForeignHost,
  whyForeignOrigin,
} from './access.ts'
import type { HostRules, HttpCaller, AuthenticatedHttpHandler } from './access.ts'
import { isPrivate, logIn } from './login.ts'
import type { Users } from './login.ts'
import { asPage, wantsPage } from './refusal-page.ts'
import { errorResponse } from './route.ts'
import type { Who } from './route.ts'
import { ROUTES } from './routes.ts'

export interface GuardOptions extends HostRules {
  readonly io: Pick<Io, 'clock' | 'telemetry'>
  readonly clusterId: string
  readonly users: Users
  readonly authorizer: Authorizer | null
  /** Host and Origin are checked on `/metrics` and `/api` also if the port is not on loopback. */
  readonly checksHost: boolean
  /** The console acts for a user, so it must know who that is. */
  readonly hasConsoleUsers: boolean
  /** A Kafka listener of this node serves clients that prove nothing. */
  readonly admitsAnonymous: boolean
  /** Kafka's clients on other machines must log in, so those of this port must too. */
  readonly clientsLogIn: boolean
  readonly failureDelayMs: number
}

const OPEN_PATHS = pathsFor('anybody')
const LOGIN_PATHS = pathsFor('login')
const OPTIONAL_LOGIN_PATHS = ROUTES.filter((route) => route.usesLogin).map(({ path }) => path)
const UNKNOWN_PEER: HttpPeer = { host: '', isTls: false, certificate: null }
const LOG_EVERY_MS = 60_000
const WITHOUT_LOGIN = '. To show /metrics and /api to everybody, set http.allow.anonymous=true'
const HOW_TO_GET_IN =
  "Every user of this port needs that permission. An administrator grants it with 'highwater acl create --allow User:NAME --operation describe --cluster'. A browser keeps its login until it closes, so use a private window to log in as another user."

export class HttpGuard {
  readonly #options: GuardOptions
  readonly #log: LogLimiter
  #failures = 0

  constructor(options: GuardOptions) {
    const { telemetry, clock } = options.io
    this.#options = options
    this.#log = new LogLimiter(telemetry, clock, LOG_EVERY_MS)
    telemetry.metrics.register({
      name: 'highwater_http_failed_logins_total',
      help: 'HTTP requests with a password, token or certificate that was not accepted',
      kind: 'counter',
      collect: () => [{ value: this.#failures }],
    })
  }

  inFrontOf(routes: AuthenticatedHttpHandler): HttpHandler {
    return async (request, peer = UNKNOWN_PEER) => {
      const response = await this.#serve(routes, request, peer)
      return wantsPage(request) ? asPage(response) : response
    }
  }

  async #serve(
    routes: AuthenticatedHttpHandler,
    request: Request,
    peer: HttpPeer,
  ): Promise<Response> {
    const options = this.#options
    const url = new URL(request.url)
    // Probes and scrapers use any name for a node, but only a browser can be misled by one.
    const isBrowser = isFromBrowser((name) => request.headers.get(name))
    const misled = isBrowser ? whyForeignHost(options, url) : null
    if (misled !== null) return refuse(misled)
    if (OPEN_PATHS.includes(url.pathname)) return routes(request, null)
    const asksWho =
      this.#isLockedFor(peer) || (options.hasConsoleUsers && isConsolePath(url.pathname))
    if (asksWho || options.checksHost || isLoopback(options.boundHost)) {
      const foreign = whyForeignHost(options, url) ?? whyForeignOrigin(request, url)
      if (foreign !== null) return refuse(foreign)
    }
    // The router decodes a path, so one with an escape may be any route.
    const mayUseLogin = OPTIONAL_LOGIN_PATHS.includes(url.pathname) || url.pathname.includes('%')
    const usesLogin = options.authorizer !== null && mayUseLogin
    if (!asksWho && !usesLogin) return routes(request, null)
    const admit = () => this.#admit(request.headers.get('authorization'), peer, url.pathname)
    const visitor = await admit()
    if (!asksWho) {
      if (!(visitor instanceof Response)) return routes(request, { ...visitor, login: 'given' })
      const nobody = httpCallerOf(anonymousSession('HTTP', peer.host), options.authorizer)
      return routes(request, { ...nobody, login: 'missing' })
    }
    if (visitor instanceof Response) return visitor
    const isStillAdmitted = async () => !((await admit()) instanceof Response)
    return routes(request, { ...visitor, isStillAdmitted })
  }

  /** True if every route but the health checks needs a login. */
  #isLockedFor({ host }: HttpPeer): boolean {
    const { boundHost, authorizer, clientsLogIn } = this.#options
    return !isLoopback(boundHost) && (authorizer !== null || (clientsLogIn && !isLoopback(host)))
  }

  async #admit(
    header: string | null,
    peer: HttpPeer,
    path: string,
  ): Promise<HttpCaller | Response> {
    const { users, authorizer, admitsAnonymous } = this.#options
    const session = await logIn(users, header, peer)
    if (session === null) return this.#fail(peer)
    if (session === 'busy') return this.#putOff(peer, header)
    const visitor = httpCallerOf(session, authorizer)
    if (session.authMethod !== 'none') {
      const refusal = refusalOf(visitor, 'DESCRIBE', 'CLUSTER')
      return refusal === null ? visitor : refuseUser(refusal)
    }
    // ANONYMOUS is often a super user, for a plaintext listener that only nodes can reach.
    const mayEnter = admitsAnonymous && !this.#isLockedFor(peer) && !LOGIN_PATHS.includes(path)
    if (mayEnter && visitor.access?.isAuthorizedUnaudited('DESCRIBE', 'CLUSTER') !== false)
      return visitor
    return this.#challenge(peer, "log in with a user's password, token or client certificate")
  }

  async #fail(peer: HttpPeer): Promise<Response> {
    const { host } = peer
    this.#failures += 1
    this.#log.log('warn', 'http.login_failed', `Refused an HTTP login from ${host}`, { host }, host)
    await this.#delay()
    return this.#challenge(peer, 'the credentials are wrong or have expired')
  }

  async #putOff({ host }: HttpPeer, header: string | null): Promise<Response> {
    const reason = /^bearer/i.test(header ?? '')
      ? "the identity provider's keys are not loaded"
      : 'too many passwords are waiting to be checked'
    this.#log.log(
      'warn',
      'http.login_busy',
      `Put off an HTTP login from ${host}: ${reason}`,
      { host },
      host,
    )
    // PLAIN and cached passwords pass even now, so a quick answer would allow quick guesses.
    await this.#delay()
    return refuse(`${reason}; try again`, 503, { 'Retry-After': '1' })
  }

  /** Never makes a browser ask for a password that would travel in the clear. */
  #challenge(peer: HttpPeer, reason: string): Response {
    if (!isPrivate(peer)) {
      const { authorizer, clientsLogIn } = this.#options
      const other = authorizer === null && clientsLogIn ? WITHOUT_LOGIN : ''
      return refuse(
        `it needs a login, and a login needs HTTPS: set http.listener=https://host:port${other}`,
      )
    }
    // A command that tries a port of its own machine must know whose password is wanted.
    const cluster = isLoopback(peer.host) && { clusterId: this.#options.clusterId }
    const headers = { 'WWW-Authenticate': 'Basic realm="Highwater", charset="UTF-8"' }
    return Response.json(
      { error: `Cannot serve the request: ${reason}`, ...cluster },
      { status: 401, headers },
    )
  }

  #delay(): Promise<void> {
    const { io, failureDelayMs } = this.#options
    return sleep(io.clock, failureDelayMs)
  }
}

function pathsFor(who: Who): string[] {
  return ROUTES.filter((route) => route.who.includes(who)).map(({ path }) => path)
}

function refuseUser(reason: string): Response {
  const error = `Cannot serve the request: ${reason}`
  return Response.json({ error, advice: HOW_TO_GET_IN }, { status: 403 })
}

function refuse(reason: string, status = 403, headers = {}): Response {
  return errorResponse(status, `Cannot serve the request: ${reason}`, headers)
}
