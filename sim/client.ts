import type { SimProcess } from '#foundation/simulated'
import type { Message } from '#kafka/codec'
import { NodeConnection, RpcError } from '#kafka/rpc'
import type { SendOptions } from '#kafka/rpc'

const PORT = 9092

export type Reply<A> =
  | { readonly kind: 'answer'; readonly answer: A }
  /** The client could not connect. */
  | { readonly kind: 'notSent' }
  /** No response came. The request may have taken effect. */
  | { readonly kind: 'unsure' }

export interface ClientOptions {
  readonly hostOf: (nodeId: number) => string
  readonly connectMs: number
  readonly requestMs: number
}

/** A Kafka client with one connection to each node. It connects on demand, and never retries. */
export class SimClient {
  readonly process: SimProcess
  /** Tests of the checkers use this to falsify responses. */
  onAnswer: <A>(answer: A) => A = (answer) => answer
  onAnswered: (nodeId: number) => void = () => {}
  readonly #options: ClientOptions
  readonly #connections = new Map<number, NodeConnection>()

  constructor(process: SimProcess, options: ClientOptions) {
    this.process = process
    this.#options = options
  }

  async send<A, Q>(
    nodeId: number,
    request: Message<unknown, Q>,
    response: Message<A, unknown>,
    draft: Q,
    options: SendOptions = {},
  ): Promise<Reply<A>> {
    const connection = await this.#connected(nodeId)
    if (connection === null) return { kind: 'notSent' }
    try {
      const answer = await connection.send(request, response, draft, {
        timeoutMs: this.#options.requestMs,
        ...options,
      })
      this.onAnswered(nodeId)
      return { kind: 'answer', answer: this.onAnswer(answer) }
    } catch (error) {
      if (!(error instanceof RpcError) || error.code === 'BAD_RESPONSE') throw error
      if (error.code === 'UNSUPPORTED_VERSION') throw error
      // As Kafka's clients do after a timeout, send the next request over a new connection.
      connection.close()
      return { kind: 'unsure' }
    }
  }

  /** For Produce with acks=0. */
  async sendUnanswered<Q>(
    nodeId: number,
    request: Message<unknown, Q>,
    draft: Q,
  ): Promise<Reply<never>> {
    const connection = await this.#connected(nodeId)
    connection?.sendUnanswered(request, draft)
    return { kind: connection === null ? 'notSent' : 'unsure' }
  }

  /** Resolves with true if there is a connection to the node. */
  async connect(nodeId: number): Promise<boolean> {
    return (await this.#connected(nodeId)) !== null
  }

  /** Closes the connection to one node, or to all. Requests on their way end as `unsure`. */
  disconnect(nodeId?: number): void {
    for (const [id, connection] of this.#connections) if (id === (nodeId ?? id)) connection.close()
  }

  sleep(delayMs: number): Promise<void> {
    return new Promise((resolve) => this.process.io.clock.after(delayMs, resolve))
  }

  async #connected(nodeId: number): Promise<NodeConnection | null> {
    const open = this.#connections.get(nodeId)
    if (open !== undefined && !open.isClosed) return open
    const { network, clock } = this.process.io
    try {
      const connection = await NodeConnection.connect({
        network,
        clock,
        host: this.#options.hostOf(nodeId),
        port: PORT,
        clientId: this.process.name,
        timeoutMs: this.#options.connectMs,
      })
      this.#connections.set(nodeId, connection)
      return connection
    } catch {
      return null
    }
  }
}
