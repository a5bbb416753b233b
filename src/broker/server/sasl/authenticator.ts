/**
 * The SASL state machine of one connection (SaslServerAuthenticator in Apache Kafka). It sees each
 * frame (a size-prefixed request) before the request dispatcher does.
 *
 *     awaitingHandshake --SaslHandshake--> authenticating --last token--> authenticated
 *     authenticated --SaslHandshake (re-authentication, KIP-368)--> authenticating
 *
 * Only `authenticated` lets requests pass, apart from one ApiVersions request before the handshake.
 * Every failure closes the connection, so a client gets one authentication attempt per connection.
 */
import type { Clock, Timer } from '#foundation/io'
import { WireError } from '#kafka/codec'
import {
  ApiVersionsRequest,
  encodeResponse,
  errorCodes,
  SaslAuthenticateRequest,
  SaslHandshakeRequest,
  SaslHandshakeResponse,
} from '#kafka/protocol'
import type { ListenerSasl, Session } from '#kafka/security'
import type { Login, EnabledMechanism, ServerStep } from '#kafka/security/sasl'
import {
  rawSaslToken,
  illegalStateResponse,
  decodeAuthRequest,
  saslAuthenticateToken,
} from './sasl-frames.ts'
import type { SaslMessage } from './sasl-frames.ts'

const AUTHENTICATION_TIMEOUT_MS = 10_000
const REAUTH_INTERVAL_MS_MIN = 1_000
/**
 * The longest session lifetime. Some clients pass the lifetime to `setTimeout`, which fires at once
 * above 2^31 ms.
 */
const LIFETIME_MS_MAX = 24 * 24 * 60 * 60 * 1000
/** A client may repeat ApiVersions if its version was too new for us. */
const API_VERSIONS_ATTEMPTS_MAX = 3

/** The operations that the authenticator needs from its connection. */
export interface SaslConnection {
  readonly transferredBytes: number
  /** Limits the request size during authentication. Null restores the normal limit. */
  setAuthFrameLimit(sizeBytesMax: number | null): void
  closeAfterPendingResponses(): void
  destroy(): void
  onceClosed(handler: () => void): void
}

interface AuthenticatingState {
  readonly name: 'authenticating'
  /** The mechanism that the client chose, with the listener's settings for it. */
  readonly mechanism: EnabledMechanism
  /** True after SaslHandshake version 0, whose tokens are not wrapped in SaslAuthenticate. */
  readonly usesRawTokens: boolean
  /** Evaluates the client's next token, like `SaslServer.evaluateResponse` in Java. */
  readonly step: ServerStep
}

type State =
  | { readonly name: 'awaitingHandshake' | 'authenticated' | 'closing' }
  | AuthenticatingState
type EncodedResponse = Buffer[] | null

export class Authenticator {
  readonly #sasl: ListenerSasl
  readonly #clock: Clock
  readonly #connection: SaslConnection
  #session: Session
  #state: State = { name: 'awaitingHandshake' }
  #apiVersionsLeft = API_VERSIONS_ATTEMPTS_MAX
  #authenticationTimer: Timer
  /**
   * This and `#lastReauthMs` use the monotonic clock, so that a clock change cannot extend a
   * session.
   */
  #sessionEndMs = Infinity
  #lastReauthMs = -Infinity
  #isFailureReported = false

  /**
   * @param acceptedMs monotonic time of the TCP accept, so that a TLS handshake counts towards the
   *   authentication timeout
   */
  constructor(
    sasl: ListenerSasl,
    clock: Clock,
    connection: SaslConnection,
    anonymousSession: Session,
    acceptedMs = clock.monotonicMs(),
  ) {
    this.#sasl = sasl
    this.#clock = clock
    this.#connection = connection
    this.#session = anonymousSession
    this.#authenticationTimer = this.#beginAuthentication(acceptedMs)
    connection.onceClosed(() => {
      // After a failed authentication the timer keeps running, so that it disconnects a client that
      // leaves its socket half-open.
      if (this.#state.name !== 'closing') this.#authenticationTimer.cancel()
    })
  }

  get session(): Session {
    return this.#session
  }

  get isAuthenticated(): boolean {
    return this.#state.name === 'authenticated'
  }

  /** Returns the response to a frame, or null if the dispatcher may handle the frame. */
  intercept(frame: Buffer): Promise<EncodedResponse> | null {
    if (this.#mayDispatch(frame)) return null
    return this.#respond(frame).catch((error: unknown) => {
      if (!(error instanceof WireError)) throw error
      return this.#failAuthentication('it sent a malformed request', null)
    })
  }

  /** Counts and logs a failed authentication, at most once for a connection. */
  reportFailure(reason: string): void {
    if (this.#isFailureReported) return
    this.#isFailureReported = true
    const metricName = this.#isReauthentication
      ? 'failed_reauthentication_total'
      : 'failed_authentication_total'
    this.#sasl.report.fail(metricName, this.#session, reason)
  }

  get #isReauthentication(): boolean {
    return this.#session.authMethod !== 'none'
  }

  #mayDispatch(frame: Buffer): boolean {
    if (this.isAuthenticated)
      return this.#clock.monotonicMs() < this.#sessionEndMs && !this.#startsReauthentication(frame)
    const isAllowed = this.#state.name === 'awaitingHandshake' && this.#apiVersionsLeft > 0
    if (!isAllowed || apiKeyOf(frame) !== ApiVersionsRequest.key) return false
    const isVersionTooNew = frame.readInt16BE(2) > ApiVersionsRequest.versions[1]
    this.#apiVersionsLeft = isVersionTooNew ? this.#apiVersionsLeft - 1 : 0
    return true
  }

  /**
   * True if the frame is a SaslHandshake that may start a re-authentication now. Any other
   * SaslHandshake on an authenticated connection is dispatched to a handler that rejects it.
   */
  #startsReauthentication(frame: Buffer): boolean {
    if (apiKeyOf(frame) !== SaslHandshakeRequest.key || this.#sessionEndMs === Infinity)
      return false
    return this.#clock.monotonicMs() - this.#lastReauthMs >= REAUTH_INTERVAL_MS_MIN
  }

  async #respond(frame: Buffer): Promise<EncodedResponse> {
    const state = this.#state
    if (state.name === 'closing') return null
    if (state.name === 'authenticating') {
      if (state.usesRawTokens) return this.#exchange(state, rawSaslToken(frame))
      const request = decodeAuthRequest(frame)
      if (request.api.key === SaslAuthenticateRequest.key)
        return this.#exchange(state, saslAuthenticateToken(request))
      return this.#failAuthentication(
        `it sent ${request.api.name} during the SASL exchange`,
        illegalStateResponse(request),
      )
    }
    if (state.name === 'authenticated') {
      if (!this.#startsReauthentication(frame)) return this.#closeExpiredSession()
      this.#lastReauthMs = this.#clock.monotonicMs()
      this.#authenticationTimer = this.#beginAuthentication(this.#lastReauthMs)
    }
    return this.#handshake(frame)
  }

  #beginAuthentication(startMs: number): Timer {
    this.#connection.setAuthFrameLimit(this.#sasl.settings().frameBytesMax)
    return this.#clock.after(
      Math.max(0, startMs + AUTHENTICATION_TIMEOUT_MS - this.#clock.monotonicMs()),
      () => {
        // Do not log a connection that sent nothing: health checks and other nodes open such
        // connections.
        if (this.#connection.transferredBytes > 0)
          this.reportFailure(`it did not authenticate within ${AUTHENTICATION_TIMEOUT_MS} ms`)
        this.#connection.destroy()
      },
    )
  }

  async #handshake(frame: Buffer): Promise<EncodedResponse> {
    const { api, header, body, version } = decodeAuthRequest(frame)
    if (api.key !== SaslHandshakeRequest.key) {
      return this.#failAuthentication(
        `it sent ${api.name} before the SASL handshake. Check the client's security.protocol`,
        null,
      )
    }
    const { mechanism } = SaslHandshakeRequest.decode(body, version)
    const { enabledMechanisms } = this.#sasl.settings()
    const mechanisms = enabledMechanisms.map((enabled) => enabled.mechanism)
    const response = (errorCode: number): EncodedResponse =>
      encodeResponse(SaslHandshakeResponse, version, header.correlationId, {
        errorCode,
        mechanisms,
      })
    const chosen = enabledMechanisms.find((candidate) => candidate.mechanism === mechanism)
    if (chosen === undefined) {
      const reason = `its sasl.mechanism is not one of ${mechanisms.join(', ')}`
      return this.#failAuthentication(reason, response(errorCodes.UNSUPPORTED_SASL_MECHANISM))
    }
    if (this.#isReauthentication && mechanism !== this.#session.authMethod) {
      return this.#failAuthentication('it changed its mechanism', response(errorCodes.NONE))
    }
    // The node has not loaded the credentials yet. Close the connection without an error code,
    // which clients would treat as fatal, so that the client retries.
    if (!this.#sasl.hasLoadedCredentials(chosen.mechanism))
      return this.#failAuthentication('this node is still starting', null)
    this.#state = {
      name: 'authenticating',
      mechanism: chosen,
      usesRawTokens: version === 0,
      step: chosen.firstStep,
    }
    return response(errorCodes.NONE)
  }

  async #exchange(state: AuthenticatingState, message: SaslMessage): Promise<EncodedResponse> {
    const stepResult = await state.step(message.bytes)
    if (stepResult.kind === 'unavailable') return this.#failAuthentication(stepResult.reason, null)
    if (stepResult.kind === 'challenge') {
      this.#state = { ...state, step: stepResult.next }
      return message.reply(stepResult.reply)
    }
    if (stepResult.kind === 'refused') {
      const { reply, ...refusal } = stepResult
      if (reply === undefined)
        return this.#failAuthentication(
          refusal.reason,
          message.errorResponse(failureMessage(state.mechanism)),
        )
      this.reportFailure(refusal.reason)
      this.#state = { ...state, step: () => refusal }
      return this.#afterFailureDelay(message.reply(reply))
    }
    if (this.#isReauthentication && stepResult.login.principal !== this.#session.principal) {
      const text = 'Cannot change principals during re-authentication'
      return this.#failAuthentication('it changed its principal', message.errorResponse(text))
    }
    return message.reply(stepResult.reply, this.#openSession(stepResult.login, state.mechanism))
  }

  /** Begins the session, and returns its lifetime; 0 means unlimited. */
  #openSession(login: Login, { sessionMsMax }: EnabledMechanism): number {
    const metricName = this.#isReauthentication
      ? 'successful_reauthentication_total'
      : 'successful_authentication_total'
    this.#sasl.report.count(metricName, this.#session)
    const wallMs = this.#clock.wallMs()
    const remainingMs = Math.max(1, Math.floor(Math.min(sessionMsMax, login.expiresAtMs - wallMs)))
    const lifetimeMs = remainingMs === Infinity ? Infinity : Math.min(remainingMs, LIFETIME_MS_MAX)
    this.#session = { ...this.#session, ...login, expiresAtMs: wallMs + lifetimeMs }
    this.#sessionEndMs = this.#clock.monotonicMs() + lifetimeMs
    this.#state = { name: 'authenticated' }
    this.#authenticationTimer.cancel()
    this.#connection.setAuthFrameLimit(null)
    return lifetimeMs === Infinity ? 0 : lifetimeMs
  }

  #closeExpiredSession(): null {
    const reason = `the session of ${this.#session.principal} has expired and was not renewed`
    this.#sasl.report.fail('expired_connections_killed_count', this.#session, reason)
    this.#isFailureReported = true
    this.#close()
    return null
  }

  #failAuthentication(reason: string, response: EncodedResponse): Promise<EncodedResponse> {
    this.reportFailure(reason)
    this.#close()
    return this.#afterFailureDelay(response)
  }

  #close(): void {
    this.#state = { name: 'closing' }
    this.#connection.closeAfterPendingResponses()
  }

  #afterFailureDelay(response: EncodedResponse): Promise<EncodedResponse> {
    const { failureDelayMs } = this.#sasl.settings()
    return new Promise((resolve) => this.#clock.after(failureDelayMs, () => resolve(response)))
  }
}

/** -1 if the frame is too short for an API key and a version. */
function apiKeyOf(frame: Buffer): number {
  return frame.length < 4 ? -1 : frame.readInt16BE(0)
}

/** The text is the same for every cause, so that it does not reveal which users exist. */
function failureMessage({ mechanism }: EnabledMechanism): string {
  return `Authentication failed: ${mechanism === 'OAUTHBEARER' ? 'invalid_token' : 'Invalid username or password'}`
}
