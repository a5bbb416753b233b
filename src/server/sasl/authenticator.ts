/**
 * The SASL state machine of one connection (SaslServerAuthenticator in Apache Kafka). It sees each
 * frame before the dispatcher does.
 *
 *     new --SaslHandshake--> exchanging --last message--> open --SaslHandshake (KIP-368)--> exchanging
 *
 * Only `open` lets requests pass, apart from one ApiVersions request in `new`. Every failure closes
 * the connection, so a connection gets one guess.
 */
import type { Clock, Timer } from '../../io/index.ts'
import {
  ApiVersionsRequest,
  encodeResponse,
  errorCodes,
  SaslAuthenticateRequest,
  SaslHandshakeRequest,
  SaslHandshakeResponse,
} from '../../protocol/index.ts'
import type { ListenerSasl, Session } from '../../security/index.ts'
import type { Login, Offer, ServerStep } from '../../security/sasl/index.ts'
import { WireError } from '../../wire/index.ts'
import { bareMessage, illegalStateResponse, openRequest, wrappedMessage } from './sasl-frames.ts'
import type { SaslMessage } from './sasl-frames.ts'

const LOGIN_MS_MAX = 10_000
const RENEWAL_PAUSE_MS = 1_000
/** Some clients pass the lifetime to `setTimeout`, which fires at once above 2^31 ms. */
const LIFETIME_MS_MAX = 24 * 24 * 60 * 60 * 1000
/** A client may repeat ApiVersions if its version was too new for us. */
const API_VERSIONS_TRIES = 3

/** What the authenticator needs of its connection. */
export interface SaslConnection {
  readonly movedBytes: number
  limitFrames(sizeBytesMax: number | null): void
  finish(): void
  destroy(): void
  onceClosed(handler: () => void): void
}

interface Exchanging {
  readonly name: 'exchanging'
  readonly offer: Offer
  readonly isBare: boolean
  readonly step: ServerStep
}

type State = { readonly name: 'new' | 'open' | 'closing' } | Exchanging
type Response = Buffer[] | null

export class Authenticator {
  readonly #sasl: ListenerSasl
  readonly #clock: Clock
  readonly #connection: SaslConnection
  #session: Session
  #state: State = { name: 'new' }
  #apiVersionsLeft = API_VERSIONS_TRIES
  #deadline: Timer
  /** These two use the monotonic clock, so that a clock change cannot extend a session. */
  #sessionEndMs = Infinity
  #renewedMs = -Infinity
  #isReported = false

  /** @param acceptedMs monotonic time of the TCP accept: a TLS handshake counts towards the deadline */
  constructor(
    sasl: ListenerSasl,
    clock: Clock,
    connection: SaslConnection,
    anonymous: Session,
    acceptedMs = clock.monotonicMs(),
  ) {
    this.#sasl = sasl
    this.#clock = clock
    this.#connection = connection
    this.#session = anonymous
    this.#deadline = this.#beginLogin(acceptedMs)
    connection.onceClosed(() => {
      // A refused client that keeps its side open is still cut off at the deadline.
      if (this.#state.name !== 'closing') this.#deadline.cancel()
    })
  }

  get session(): Session {
    return this.#session
  }

  get isOpen(): boolean {
    return this.#state.name === 'open'
  }

  /** Returns the response to a frame, or null if the dispatcher may handle the frame. */
  intercept(frame: Buffer): Promise<Response> | null {
    if (this.#mayDispatch(frame)) return null
    return this.#respond(frame).catch((error: unknown) => {
      if (!(error instanceof WireError)) throw error
      return this.#refuse('it sent a malformed request', null)
    })
  }

  /** Counts and logs a failed login, at most once for a connection. */
  report(reason: string): void {
    if (this.#isReported) return
    this.#isReported = true
    const result = this.#isRenewal ? 'failed_reauthentication_total' : 'failed_authentication_total'
    this.#sasl.report.fail(result, this.#session, reason)
  }

  get #isRenewal(): boolean {
    return this.#session.proof !== 'none'
  }

  #mayDispatch(frame: Buffer): boolean {
    if (this.isOpen) return this.#clock.monotonicMs() < this.#sessionEndMs && !this.#renews(frame)
    const isAllowed = this.#state.name === 'new' && this.#apiVersionsLeft > 0
    if (!isAllowed || apiKeyOf(frame) !== ApiVersionsRequest.key) return false
    const isTooNew = frame.readInt16BE(2) > ApiVersionsRequest.versions[1]
    this.#apiVersionsLeft = isTooNew ? this.#apiVersionsLeft - 1 : 0
    return true
  }

  /** Any other handshake in an open session goes to its handler, which refuses it. */
  #renews(frame: Buffer): boolean {
    if (apiKeyOf(frame) !== SaslHandshakeRequest.key || this.#sessionEndMs === Infinity)
      return false
    return this.#clock.monotonicMs() - this.#renewedMs >= RENEWAL_PAUSE_MS
  }

  async #respond(frame: Buffer): Promise<Response> {
    const state = this.#state
    if (state.name === 'closing') return null
    if (state.name === 'exchanging') {
      if (state.isBare) return this.#exchange(state, bareMessage(frame))
      const request = openRequest(frame)
      if (request.api.key === SaslAuthenticateRequest.key)
        return this.#exchange(state, wrappedMessage(request))
      return this.#refuse(
        `it sent ${request.api.name} during its login`,
        illegalStateResponse(request),
      )
    }
    if (state.name === 'open') {
      if (!this.#renews(frame)) return this.#expire()
      this.#renewedMs = this.#clock.monotonicMs()
      this.#deadline = this.#beginLogin(this.#renewedMs)
    }
    return this.#handshake(frame)
  }

  #beginLogin(startMs: number): Timer {
    this.#connection.limitFrames(this.#sasl.settings().frameBytesMax)
    return this.#clock.after(
      Math.max(0, startMs + LOGIN_MS_MAX - this.#clock.monotonicMs()),
      () => {
        // Health checks and other nodes open connections without sending anything.
        if (this.#connection.movedBytes > 0)
          this.report(`it did not log in within ${LOGIN_MS_MAX} ms`)
        this.#connection.destroy()
      },
    )
  }

  async #handshake(frame: Buffer): Promise<Response> {
    const { api, header, body, version } = openRequest(frame)
    if (api.key !== SaslHandshakeRequest.key) {
      return this.#refuse(
        `it sent ${api.name} before logging in. Check the client's security.protocol`,
        null,
      )
    }
    const { mechanism } = SaslHandshakeRequest.decode(body, version)
    const { offers } = this.#sasl.settings()
    const mechanisms = offers.map((offer) => offer.mechanism)
    const response = (errorCode: number): Response =>
      encodeResponse(SaslHandshakeResponse, version, header.correlationId, {
        errorCode,
        mechanisms,
      })
    const offer = offers.find((it) => it.mechanism === mechanism)
    if (offer === undefined) {
      const reason = `its sasl.mechanism is not one of ${mechanisms.join(', ')}`
      return this.#refuse(reason, response(errorCodes.UNSUPPORTED_SASL_MECHANISM))
    }
    if (this.#isRenewal && mechanism !== this.#session.proof) {
      return this.#refuse('it changed its mechanism', response(errorCodes.NONE))
    }
    // Close without an error code, so that the client tries again.
    if (!this.#sasl.knowsUsers(offer.mechanism))
      return this.#refuse('this node is still starting', null)
    this.#state = { name: 'exchanging', offer, isBare: version === 0, step: offer.firstStep }
    return response(errorCodes.NONE)
  }

  async #exchange(state: Exchanging, message: SaslMessage): Promise<Response> {
    const verdict = await state.step(message.bytes)
    if (verdict.kind === 'unavailable') return this.#refuse(verdict.reason, null)
    if (verdict.kind === 'challenge') {
      this.#state = { ...state, step: verdict.next }
      return message.reply(verdict.reply)
    }
    if (verdict.kind === 'refused') {
      const { reply, ...refusal } = verdict
      if (reply === undefined)
        return this.#refuse(refusal.reason, message.refusal(refusalText(state.offer)))
      this.report(refusal.reason)
      this.#state = { ...state, step: () => refusal }
      return this.#delayed(message.reply(reply))
    }
    if (this.#isRenewal && verdict.login.principal !== this.#session.principal) {
      const text = 'Cannot change principals during re-authentication'
      return this.#refuse('it changed its principal', message.refusal(text))
    }
    return message.reply(verdict.reply, this.#open(verdict.login, state.offer))
  }

  /** Begins the session, and returns its lifetime; 0 means unlimited. */
  #open(login: Login, { sessionMsMax }: Offer): number {
    const result = this.#isRenewal
      ? 'successful_reauthentication_total'
      : 'successful_authentication_total'
    this.#sasl.report.count(result, this.#session)
    const wallMs = this.#clock.wallMs()
    const leftMs = Math.max(1, Math.floor(Math.min(sessionMsMax, login.expiresAtMs - wallMs)))
    const lifetimeMs = leftMs === Infinity ? Infinity : Math.min(leftMs, LIFETIME_MS_MAX)
    this.#session = { ...this.#session, ...login, expiresAtMs: wallMs + lifetimeMs }
    this.#sessionEndMs = this.#clock.monotonicMs() + lifetimeMs
    this.#state = { name: 'open' }
    this.#deadline.cancel()
    this.#connection.limitFrames(null)
    return lifetimeMs === Infinity ? 0 : lifetimeMs
  }

  #expire(): null {
    const reason = `the session of ${this.#session.principal} has expired and was not renewed`
    this.#sasl.report.fail('expired_connections_killed_count', this.#session, reason)
    this.#isReported = true
    this.#close()
    return null
  }

  #refuse(reason: string, response: Response): Promise<Response> {
    this.report(reason)
    this.#close()
    return this.#delayed(response)
  }

  #close(): void {
    this.#state = { name: 'closing' }
    this.#connection.finish()
  }

  #delayed(response: Response): Promise<Response> {
    const { failureDelayMs } = this.#sasl.settings()
    return new Promise((resolve) => this.#clock.after(failureDelayMs, () => resolve(response)))
  }
}

/** -1 if the frame is too short for an API key and a version. */
function apiKeyOf(frame: Buffer): number {
  return frame.length < 4 ? -1 : frame.readInt16BE(0)
}

/** The text is the same for every cause, so that it does not reveal which users exist. */
function refusalText({ mechanism }: Offer): string {
  return `Authentication failed: ${mechanism === 'OAUTHBEARER' ? 'invalid_token' : 'Invalid username or password'}`
}
