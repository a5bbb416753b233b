/**
 * Authenticates the registry's requests, and rejects requests that a foreign web page makes from a
 * user's browser.
 */
import { isLoopback, LogLimiter, sleep } from '#foundation/io'
import type { Io, PlainRequest } from '#foundation/io'
import type { Authorizer } from '#kafka/security/acls'
import { isFromBrowser, isPrivate, logIn, httpCallerOf, whyForeignHost } from '#broker/http'
import type { HostRules, Users, HttpCaller } from '#broker/http'
import { RegistryRefusal } from '../errors.ts'

export interface DoorOptions extends HostRules {
  readonly users: Users
  readonly authorizer: Authorizer | null
  /** True if the node has an authorizer, or a Kafka listener that asks its clients who they are. */
  isSecured(): boolean
  /** `schema.registry.allow.anonymous` */
  readonly allowsAnonymous: boolean
  readonly failureDelayMs: number
}

const LOG_EVERY_MS = 60_000

export class Door {
  readonly #clock: Io['clock']
  readonly #options: DoorOptions
  readonly #log: LogLimiter
  /** Nearly all requests repeat it, and checking it takes a URL parser. */
  #goodHost: string | null = null

  constructor({ clock, telemetry }: Io, options: DoorOptions) {
    this.#clock = clock
    this.#options = options
    this.#log = new LogLimiter(telemetry, clock, LOG_EVERY_MS)
  }

  /** Null on a node without security, which ignores credentials. Rejects with Refusal. */
  async admit(request: PlainRequest): Promise<HttpCaller | null> {
    this.#refuseWebPages(request)
    const { users, authorizer, allowsAnonymous, failureDelayMs } = this.#options
    if (!this.#options.isSecured()) return null
    const { peer } = request
    const header = request.header('authorization')
    if (!isPrivate(peer) && (header !== null || !allowsAnonymous)) {
      const message =
        'The registry needs a login, and a login needs HTTPS: set schema.registry.listener=https://host:port'
      throw new RegistryRefusal('forbidden', message)
    }
    const session = await logIn(users, header, peer)
    if (session === null || session === 'busy') {
      // A quick answer would allow quick guesses.
      await sleep(this.#clock, failureDelayMs)
      if (session === 'busy')
        throw new RegistryRefusal('busy', 'Cannot check the login now: try again')
      const { host } = peer
      const message = `Refused a login to the schema registry from ${host}`
      this.#log.log('warn', 'registry.login_failed', message, { host }, host)
      throw new RegistryRefusal('notLoggedIn', 'The credentials are wrong or have expired')
    }
    if (session.authMethod !== 'none' || allowsAnonymous) return httpCallerOf(session, authorizer)
    const message =
      "The cluster is secured: log in with a Kafka user's password, token or client certificate"
    throw new RegistryRefusal('notLoggedIn', message)
  }

  /**
   * A page can also get in by pointing its own name at this machine (DNS rebinding). Beyond loopback,
   * programs use names that the node does not know, so only browsers are checked.
   */
  #refuseWebPages(request: PlainRequest): void {
    const host = request.header('host') ?? 'localhost'
    const origin = request.header('origin')
    // A web interface behind the same proxy sends its own origin.
    if (origin !== null && origin.replace(/^https?:\/\//, '') !== host) {
      throw new RegistryRefusal('forbidden', `The web page at ${origin} may not use the registry`)
    }
    if (host === this.#goodHost) return
    const isBrowser = origin !== null || isFromBrowser((name) => request.header(name))
    if (!isBrowser && !isLoopback(this.#options.boundHost)) return
    const url = `http://${host}`
    const reason = URL.canParse(url)
      ? whyForeignHost(this.#options, new URL(url))
      : 'its Host header is invalid'
    if (reason !== null)
      throw new RegistryRefusal('forbidden', `Cannot serve the request: ${reason}`)
    this.#goodHost = host
  }
}
