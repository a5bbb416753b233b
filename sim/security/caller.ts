/** A user's connections to the nodes. It checks that logins are justified and that sessions end. */
import { NetworkError } from '#foundation/io'
import type { SimProcess } from '#foundation/simulated'
import { NodeConnection, RpcError } from '#kafka/rpc'
import type { ClientSasl } from '#kafka/rpc'
import { KAFKA_PORT } from '../cluster/profile.ts'
import { Violation } from '../violation.ts'
import { saslOf } from './users.ts'
import type { Witness } from './witness.ts'

/** A node's clock may be 5 % slow. */
const CLOCK_TOLERANCE = 1.06

export interface CallerPlan {
  readonly user: string
  readonly mechanism: string
  /** If false, it keeps sending requests after its session has expired. */
  readonly renews: boolean
  readonly sessionMs: number
}

export class Caller {
  readonly user: string
  readonly #process: SimProcess
  readonly #plan: CallerPlan
  readonly #witness: Witness
  readonly #sasl: ClientSasl
  readonly #connections = new Map<number, NodeConnection>()
  readonly #logins = new Map<number, { startMs: number; endMs: number }>()

  constructor(process: SimProcess, plan: CallerPlan, witness: Witness) {
    this.user = plan.user
    this.#process = process
    this.#plan = plan
    this.#witness = witness
    this.#sasl = saslOf(process.io, plan.mechanism, plan.user)
  }

  /** Runs one request. Resolves with null if no response came. */
  async ask<T>(
    nodeId: number,
    send: (connection: NodeConnection) => Promise<T>,
  ): Promise<T | null> {
    const sentMs = this.#process.world.nowMs
    try {
      const answer = await send(await this.#connect(nodeId))
      const { startMs = 0, endMs = 0 } = this.#logins.get(nodeId) ?? {}
      if (sentMs - endMs > this.#plan.sessionMs * CLOCK_TOLERANCE) {
        throw new Violation(
          'session',
          `node ${nodeId} served ${this.user} ${Math.round(sentMs - endMs)} ms after the last login`,
        )
      }
      if (this.#plan.mechanism !== 'PLAIN')
        this.#witness.judgeScramLogin(this.user, nodeId, startMs)
      return answer
    } catch (error) {
      const usual = [
        'CLOSED',
        'TIMED_OUT',
        ...(this.#plan.mechanism === 'PLAIN' ? [] : ['LOGIN_FAILED']),
      ]
      if (
        error instanceof NetworkError ||
        (error instanceof RpcError && usual.includes(error.code))
      )
        return null
      throw error
    }
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.#process.io.clock.after(delayMs, resolve))
  }

  async #connect(nodeId: number): Promise<NodeConnection> {
    const open = this.#connections.get(nodeId)
    if (open?.isClosed === false) return open
    const { world, io } = this.#process
    const logIn: ClientSasl['logIn'] = async (send) => {
      const startMs = world.nowMs
      await this.#sasl.logIn(send)
      this.#logins.set(nodeId, { startMs, endMs: world.nowMs })
    }
    const connection = await NodeConnection.connect({
      network: io.network,
      clock: {
        // If its clock stands still, a connection never finds its session due for renewal.
        monotonicMs: () => (this.#plan.renews ? io.clock.monotonicMs() : 0),
        after: (delayMs, callback) => io.clock.after(delayMs, callback),
      },
      host: `node${nodeId}`,
      port: KAFKA_PORT,
      clientId: this.user,
      timeoutMs: 3_000,
      security: { tls: null, sasl: { ...this.#sasl, logIn } },
    })
    this.#connections.set(nodeId, connection)
    return connection
  }
}
