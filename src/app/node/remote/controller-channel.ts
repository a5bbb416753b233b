/**
 * One connection to the active controller, which the quorum names. Requests are retried, also
 * across a failover, until they are answered or time out.
 */
import type { Clock, Network } from '#foundation/io'
import { NetworkError, sleep } from '#foundation/io'
import type { Message } from '#kafka/codec'
import { errorCodes } from '#kafka/protocol'
import { ConnectionCache, NodeConnection, RpcError } from '#kafka/rpc'
import type { ClientSecurity } from '#kafka/rpc'
import type { KnownLeader, LocalHealth } from '#broker/quorum'

export interface ControllerChannelOptions {
  readonly network: Network
  /** How to connect to controllers. */
  readonly security?: ClientSecurity
  readonly clock: Clock
  readonly nodeId: number
  leader(): KnownLeader
  /** A slow node gets more time to connect. Default: it is never slow. */
  readonly health?: LocalHealth
}

export interface Question<D, T> {
  readonly request: Message<unknown, D>
  readonly response: Message<T, unknown>
  readonly body: D
  /** Total timeout, including the wait for an active controller. */
  readonly timeoutMs: number
}

/** Delay between attempts. An election takes a few times as long. */
const RETRY_MS = 30
const CONNECT_MS_MAX = 1_000

export class ControllerChannel {
  readonly #options: ControllerChannelOptions
  readonly #connections = new ConnectionCache()
  /** The key of the only connection; see {@link keyOf}. */
  #key = ''
  #isClosed = false

  constructor(options: ControllerChannelOptions) {
    this.#options = options
  }

  /**
   * Asks the active controller. An answer of NOT_CONTROLLER and a lost connection lead to another
   * attempt, so the request may take effect more than once, as with Apache's brokers.
   *
   * @throws RpcError by rejection: `TIMED_OUT` nobody answered in time, `UNSUPPORTED_VERSION`,
   *   `CLOSED`
   */
  async ask<D, T extends { readonly errorCode: number }>(question: Question<D, T>): Promise<T> {
    const { clock } = this.#options
    const endMs = clock.monotonicMs() + question.timeoutMs
    let reason = 'there is no active controller'
    for (;;) {
      const leftMs = endMs - clock.monotonicMs()
      if (this.#isClosed) throw new RpcError('CLOSED', 'The channel to the controller was closed')
      if (leftMs <= 0) throw timedOut(question.request.name, question.timeoutMs, reason)
      try {
        const answer = await this.#attempt(question, leftMs)
        if (answer !== null && answer.errorCode !== errorCodes.NOT_CONTROLLER) return answer
      } catch (error) {
        if (!isRetriable(error)) throw error
        reason = error.message
      }
      await sleep(clock, Math.min(RETRY_MS, leftMs))
    }
  }

  /** Drops the connection to a former leader, so that its unanswered requests are retried. */
  leaderChanged(): void {
    const key = keyOf(this.#options.leader())
    if (key !== this.#key) void this.#connections.drop(this.#key)
    this.#key = key
  }

  close(): void {
    this.#isClosed = true
    void this.#connections.dropAll()
  }

  /** Resolves with null if there is no controller to connect to. */
  async #attempt<D, T>(
    { request, response, body }: Question<D, T>,
    timeoutMs: number,
  ): Promise<T | null> {
    const { network, clock, security, nodeId, health } = this.#options
    const { id, endpoint } = this.#options.leader()
    if (id === null || endpoint === null) return null
    this.leaderChanged()
    const connection = await this.#connections.get(this.#key, () =>
      NodeConnection.connect({
        network,
        clock,
        security,
        ...endpoint,
        clientId: `broker-${nodeId}`,
        timeoutMs: Math.min(timeoutMs, CONNECT_MS_MAX * (health?.timeoutMultiplier ?? 1)),
      }),
    )
    return connection.send(request, response, body, { timeoutMs })
  }
}

/** Empty while no leader is known. */
function keyOf({ id, endpoint }: KnownLeader): string {
  return id === null || endpoint === null ? '' : `${id}@${endpoint.host}:${endpoint.port}`
}

/** True if another attempt may succeed. */
function isRetriable(error: unknown): error is Error {
  if (error instanceof NetworkError) return true
  return error instanceof RpcError && error.code !== 'UNSUPPORTED_VERSION'
}

function timedOut(name: string, timeoutMs: number, reason: string): RpcError {
  return new RpcError(
    'TIMED_OUT',
    `Cannot send ${name} to the controller within ${timeoutMs} ms: ${reason}`,
  )
}
