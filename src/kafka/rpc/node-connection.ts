/**
 * One connection to a node: requests leave in order, answers come back in order and are matched by
 * correlation id, versions are agreed once by ApiVersions (KIP-511).
 */

import { INT32_MAX } from '#foundation/base'
import type { BufferPool } from '#foundation/base'
import { tlsOf } from '#foundation/io'
import type { Clock, Connection, Network, Timer } from '#foundation/io'
import { WireError } from '#kafka/codec'
import type { Decoded, Message } from '#kafka/codec'
import {
  ApiVersionsRequest,
  ApiVersionsResponse,
  decodeResponse,
  encodeRequest,
  errorCodes,
  openResponse,
  SaslAuthenticateRequest,
  SaslHandshakeRequest,
} from '#kafka/protocol'
import { ActAsUserRequest, ActAsUserResponse, highwaterApis } from '#kafka/protocol/extensions'
import { logIn } from './client-security.ts'
import type { ClientSasl, ClientSecurity } from './client-security.ts'
import { FrameReader } from './frame-reader.ts'
import { CLIENT_SOFTWARE } from './software.ts'

export type RpcErrorCode =
  | 'CLOSED'
  | 'TIMED_OUT'
  | 'BAD_RESPONSE'
  | 'UNSUPPORTED_VERSION'
  | 'LOGIN_FAILED'

/**
 * A request that got no usable answer. Whether it took effect is unknown, except with
 * UNSUPPORTED_VERSION: nothing was sent.
 */
export class RpcError extends Error {
  override readonly name = 'RpcError'
  readonly code: RpcErrorCode

  constructor(code: RpcErrorCode, message: string, cause?: unknown) {
    super(message, { cause })
    this.code = code
  }
}

export interface NodeConnectionOptions {
  readonly network: Network
  readonly clock: Pick<Clock, 'after' | 'monotonicMs'>
  readonly host: string
  readonly port: number
  readonly clientId: string
  /** Default: plain text, without a login. */
  readonly security?: ClientSecurity | undefined
  /** Timeout for connecting, and the default timeout of requests. */
  readonly timeoutMs: number
  /** Ends the connecting, or closes the connection. */
  readonly signal?: AbortSignal
  /** Largest response that is read. Default 256 MiB. */
  readonly responseBytesMax?: number
  /** The pool for large responses. {@link NodeConnection.sendWithCallback} returns buffers to it. */
  readonly buffers?: BufferPool
  /** The connection adds to these totals, which several may share. */
  readonly traffic?: ConnectionTraffic
  readonly interceptor?: Interceptor | undefined
}

/** Runs around each {@link NodeConnection.send}. `key` is the request's API key, and `send` sends a request of that API. */
export type Interceptor = <T>(
  node: NodeConnection,
  key: number | undefined,
  draft: unknown,
  send: (draft: unknown) => Promise<T>,
) => Promise<T>

export interface ConnectionTraffic {
  requests: number
  responses: number
  bytesOut: number
  bytesIn: number
}

export interface SendOptions {
  readonly timeoutMs?: number
  /** Exactly this version instead of the highest that both sides know. */
  readonly version?: number
  /** The highest version to use. */
  readonly versionMax?: number
}

/**
 * Correlation ids wrap around to 0, which takes a follower weeks. Starting near the maximum makes
 * every connection wrap, so a bug in that case shows at once.
 */
const FIRST_CORRELATION_ID = INT32_MAX - 2

/** The first request after this share of a session's lifetime renews the session (KIP-368). */
const RENEWAL_SHARE = 0.8
const LOGIN_KEYS = new Set([SaslHandshakeRequest.key, SaslAuthenticateRequest.key])

interface Waiting {
  readonly correlationId: number
  readonly timer: Timer
  /** The response's buffer can be reused as soon as `settle` returns. */
  readonly isTransient: boolean
  settle(frame: ReturnType<typeof openResponse>): void
  reject(error: RpcError): void
}

type Versions = ReadonlyMap<number, readonly [first: number, last: number]>

export class NodeConnection {
  readonly host: string
  readonly port: number
  readonly #options: NodeConnectionOptions
  readonly #connection: Connection
  readonly #waiting: Waiting[] = []
  #versions: Versions = new Map()
  #features: Decoded<typeof ApiVersionsResponse> | null = null
  #correlationId = FIRST_CORRELATION_ID
  /** Monotonic time at which the session is due for renewal. */
  #renewAtMs = Infinity
  /** The requests that wait for a renewal; null unless one is running. */
  #held: Array<[frame: Buffer[], waiting: Waiting | null]> | null = null
  #closed: RpcError | null = null
  readonly #closeHandlers = new Set<() => void>()

  private constructor(connection: Connection, options: NodeConnectionOptions) {
    this.#connection = connection
    this.#options = options
    this.host = options.host
    this.port = options.port
    const reader = new FrameReader(
      options.responseBytesMax ?? 256 * 1024 * 1024,
      options.buffers ?? null,
    )
    connection.onData((chunk) => {
      if (options.traffic) options.traffic.bytesIn += chunk.length
      const problem = reader.push(chunk, (frame) => this.#onFrame(frame))
      if (problem !== null) this.#fail(new RpcError('BAD_RESPONSE', problem.message))
    })
    connection.onClose((error) => {
      const reason = error === null ? 'the node closed the connection' : error.message
      this.#fail(new RpcError('CLOSED', `Lost ${this.host}:${this.port}: ${reason}`, error))
    })
  }

  /**
   * Connects, agrees on versions and logs in. Rejects with {@link RpcError} or NetworkError. A node
   * that does not accept `actsFor` is still up, so its connection comes back closed, and each
   * request fails with the reason.
   */
  static async connect(options: NodeConnectionOptions): Promise<NodeConnection> {
    const { network, security } = options
    const tls = security?.tls
    const connection = await (tls ? tlsOf(network).connect(options, tls) : network.connect(options))
    const node = new NodeConnection(connection, options)
    if (options.signal?.aborted) node.close()
    options.signal?.addEventListener('abort', () => node.close())
    try {
      await node.#setUp()
    } catch (error) {
      node.close()
      throw error
    }
    return node
  }

  /** The default timeout of requests. */
  get timeoutMs(): number {
    return this.#options.timeoutMs
  }

  get isClosed(): boolean {
    return this.#closed !== null
  }

  /** Throws the error that has closed the connection, if one has. */
  checkOpen(): void {
    if (this.#closed !== null) throw this.#closed
  }

  /** The DER of the node's certificate; null without TLS. */
  get peerCertificate(): Buffer | null {
    return this.#connection.peerCertificate ?? null
  }

  /** The node's ApiVersions response, including its features. */
  get apiVersions(): Decoded<typeof ApiVersionsResponse> | null {
    return this.#features
  }

  /** True if the node lists an API that only Highwater has. */
  get isHighwater(): boolean {
    return [...highwaterApis.keys()].some((key) => this.#versions.has(key))
  }

  /** Returns a function that removes the handler. */
  onClosed(handler: () => void): () => void {
    this.#closeHandlers.add(handler)
    return () => void this.#closeHandlers.delete(handler)
  }

  /** The highest version of `request` that both sides know, or null when there is none. */
  versionOf(request: Message<unknown, never>, max = Infinity): number | null {
    const theirs = request.key === undefined ? undefined : this.#versions.get(request.key)
    if (theirs === undefined) return null
    const version = Math.min(theirs[1], request.versions[1], max)
    return version >= theirs[0] && version >= request.versions[0] ? version : null
  }

  /**
   * Sends one request and resolves with its answer. One of our own APIs reaches a node that does not
   * list it in its older form. Rejects with {@link RpcError}.
   */
  send<T, D>(
    request: Message<unknown, D>,
    response: Message<T, unknown>,
    draft: D,
    options: SendOptions = {},
  ): Promise<T> {
    const { interceptor } = this.#options
    if (interceptor === undefined) return this.#send(request, response, draft, options, null)
    return interceptor(this, request.key, draft, (sent) =>
      this.#send(request, response, sent as D, options, null),
    )
  }

  /**
   * Like {@link send}, for large responses. Passes the response to `take` as soon as it arrives,
   * and rejects if `take` throws. The buffer is reused afterwards, so `take` must copy any bytes it
   * keeps.
   */
  async sendWithCallback<T, D>(
    request: Message<unknown, D>,
    response: Message<T, unknown>,
    draft: D,
    take: (answer: T) => void,
    options: SendOptions = {},
  ): Promise<void> {
    await this.#send(request, response, draft, options, take)
  }

  #send<T, D>(
    request: Message<unknown, D>,
    response: Message<T, unknown>,
    draft: D,
    options: SendOptions,
    take: ((answer: T) => void) | null,
  ): Promise<T> {
    const version = options.version ?? this.versionOf(request, options.versionMax)
    if (version === null) {
      const message = `Cannot send ${request.name} to ${this.host}:${this.port}: no version in common`
      return Promise.reject(new RpcError('UNSUPPORTED_VERSION', message))
    }
    if (this.#closed !== null) return Promise.reject(this.#closed)
    const correlationId = this.#nextCorrelationId()
    const frame = encodeRequest(
      request,
      version,
      { correlationId, clientId: this.#options.clientId },
      draft,
    )
    return new Promise<T>((resolve, reject) => {
      const timeoutMs = options.timeoutMs ?? this.#options.timeoutMs
      const timer = this.#options.clock.after(timeoutMs, () => {
        const message = `${request.name} to ${this.host}:${this.port} was not answered within ${timeoutMs} ms`
        // Responses arrive in order, so a missing one blocks all later ones. Close the connection.
        this.#fail(new RpcError('TIMED_OUT', message))
      })
      const settle = (opened: ReturnType<typeof openResponse>): void => {
        const answer = decodeResponse(response, version, opened)
        try {
          take?.(answer)
          resolve(answer)
        } catch (error) {
          // `take` failed on a valid response, so the connection stays open.
          reject(error)
        }
      }
      const waiting = { correlationId, timer, isTransient: take !== null, settle, reject }
      if (LOGIN_KEYS.has(request.key)) this.#write(frame, waiting)
      else this.#writeInSession(frame, waiting, timeoutMs)
    })
  }

  /** Sends a request that has no answer (Produce with acks=0). */
  sendUnanswered<D>(request: Message<unknown, D>, draft: D): void {
    const version = this.versionOf(request)
    if (version === null || this.#closed !== null) return
    const header = { correlationId: this.#nextCorrelationId(), clientId: this.#options.clientId }
    this.#writeInSession(
      encodeRequest(request, version, header, draft),
      null,
      this.#options.timeoutMs,
    )
  }

  close(): void {
    this.#fail(
      new RpcError('CLOSED', `The connection to ${this.host}:${this.port} was closed here`),
    )
  }

  async #setUp(): Promise<void> {
    const { security, timeoutMs } = this.#options
    const { sasl, actsFor } = security ?? {}
    await this.#agreeOnVersions()
    // An unformatted voter serves no API, so there is nothing to log in to.
    if (sasl && this.#versions.size > 0) await this.#logIn(sasl, timeoutMs)
    if (actsFor === undefined) return
    if (this.versionOf(ActAsUserRequest) !== null) {
      const { errorCode } = await this.send(ActAsUserRequest, ActAsUserResponse, actsFor)
      if (errorCode === errorCodes.NONE) return
    }
    const message = `${this.host}:${this.port} cannot act for a user of this console: it may be Apache Kafka`
    this.#fail(new RpcError('CLOSED', message))
  }

  #write(frame: Buffer[], waiting: Waiting | null): void {
    if (waiting !== null) this.#waiting.push(waiting)
    const { traffic } = this.#options
    if (traffic) {
      traffic.requests += 1
      for (const { length } of frame) traffic.bytesOut += length
    }
    this.#connection.write(frame)
  }

  /** Renews the session first if that is due. A server accepts no other request during a login. */
  #writeInSession(frame: Buffer[], waiting: Waiting | null, timeoutMs: number): void {
    const { security, clock } = this.#options
    if (this.#held === null && security?.sasl && clock.monotonicMs() >= this.#renewAtMs) {
      this.#held = []
      this.#logIn(security.sasl, timeoutMs).then(
        () => {
          for (const request of this.#held ?? []) this.#write(...request)
          this.#held = null
        },
        (error: RpcError) => this.#fail(error),
      )
    }
    if (this.#held === null) this.#write(frame, waiting)
    else this.#held.push([frame, waiting])
  }

  async #logIn(sasl: ClientSasl, timeoutMs: number): Promise<void> {
    try {
      const lifetimeMs = await logIn(sasl, (request, response, draft) =>
        this.send(request, response, draft, { timeoutMs }),
      )
      // If a renewal came too early for the server, the next request tries again.
      if (lifetimeMs !== null)
        this.#renewAtMs = this.#options.clock.monotonicMs() + lifetimeMs * RENEWAL_SHARE
      else if (this.#held === null)
        throw new Error('the listener does not use SASL. Check security.protocol')
    } catch (error) {
      if (error instanceof RpcError) throw error
      const message = `Cannot log in to ${this.host}:${this.port} with ${sasl.mechanism}: ${(error as Error).message}`
      const failure = new RpcError('LOGIN_FAILED', message)
      sasl.onFailure?.(failure)
      throw failure
    }
  }

  #nextCorrelationId(): number {
    const id = this.#correlationId
    this.#correlationId = id === INT32_MAX ? 0 : id + 1
    return id
  }

  async #agreeOnVersions(): Promise<void> {
    let answer: Decoded<typeof ApiVersionsResponse> | null = null
    // Only version 4 lists the features that can be at level 0 (KAFKA-17011). Older nodes refuse it.
    for (const version of [4, 3, 0]) {
      answer = await this.send(ApiVersionsRequest, versionTolerant(version), CLIENT_SOFTWARE, {
        version,
      })
      if (answer.errorCode !== errorCodes.UNSUPPORTED_VERSION) break
    }
    if (answer === null || answer.errorCode !== 0) {
      throw new RpcError(
        'UNSUPPORTED_VERSION',
        `${this.host}:${this.port} refused ApiVersions: error ${answer?.errorCode}`,
      )
    }
    this.#features = answer
    this.#versions = new Map(
      answer.apiKeys.map((api) => [api.apiKey, [api.minVersion, api.maxVersion] as const]),
    )
  }

  #onFrame(frame: Buffer): void {
    if (this.#options.traffic) this.#options.traffic.responses += 1
    try {
      const opened = openResponse(frame)
      const [waiting] = this.#waiting
      if (waiting === undefined || waiting.correlationId !== opened.correlationId) {
        throw new WireError(
          `Cannot match a response: correlation id ${opened.correlationId} was not next`,
        )
      }
      this.#waiting.shift()
      waiting.timer.cancel()
      try {
        waiting.settle(opened)
      } catch (error) {
        waiting.reject(new RpcError('BAD_RESPONSE', (error as Error).message, error))
        throw error
      }
      if (waiting.isTransient) this.#options.buffers?.release(frame)
    } catch (error) {
      this.#fail(new RpcError('BAD_RESPONSE', (error as Error).message, error))
    }
  }

  #fail(error: RpcError): void {
    if (this.#closed !== null) return
    this.#closed = error
    this.#connection.destroy()
    const held = (this.#held?.splice(0) ?? []).flatMap(([, waiting]) => waiting ?? [])
    for (const waiting of [...this.#waiting.splice(0), ...held]) {
      waiting.timer.cancel()
      waiting.reject(error)
    }
    for (const handler of this.#closeHandlers) handler()
  }
}

/**
 * Returns an ApiVersions response schema that also decodes a refusal. A node that does not support
 * `version` replies with UNSUPPORTED_VERSION in a version 0 body.
 */
function versionTolerant(version: number): typeof ApiVersionsResponse {
  if (version === 0) return ApiVersionsResponse
  return {
    ...ApiVersionsResponse,
    decode(reader, asked) {
      const start = reader.position
      const isRefusal = reader.int16() === errorCodes.UNSUPPORTED_VERSION
      reader.position = start
      return ApiVersionsResponse.decode(reader, isRefusal ? 0 : asked)
    },
  }
}
