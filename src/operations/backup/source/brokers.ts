/**
 * The archiver's connections to the cluster: one to each broker, with the node's own credentials.
 */
import { BufferPool } from '#foundation/base'
import { NetworkError } from '#foundation/io'
import type { Io } from '#foundation/io'
import { errorName } from '#kafka/protocol'
import { ConnectionCache, NodeConnection, RpcError } from '#kafka/rpc'
import { readClientSasl } from '#kafka/security/sasl'
import type { LocalBroker } from './local-broker.ts'
import type { ClusterView } from './view.ts'

const TIMEOUT_MS = 5_000
const REUSED_BYTES_MAX = 16 * 1024 * 1024

/** Why a broker told nothing of a partition. It completes "Cannot read the log: ". */
export type Reason = string

export function refusalBy(brokerId: number, errorCode: number): Reason {
  return `broker ${brokerId} answered ${errorName(errorCode)}`
}

export class Brokers {
  /** The memory of responses. */
  readonly buffers = new BufferPool(REUSED_BYTES_MAX)
  readonly #io: Io
  readonly #localBroker: LocalBroker
  readonly #clientId: string
  readonly #connections = new ConnectionCache()
  #isClosed = false

  constructor(io: Io, localBroker: LocalBroker, nodeId: number) {
    this.#io = io
    this.#localBroker = localBroker
    // Brokers know the archiver by this name: see `isArchiver` in server/authorization.ts.
    this.#clientId = `broker-${nodeId}-backup`
  }

  /** Resolves with the result of `send`, or with the reason why there is none. */
  async ask<T extends object>(
    { brokers }: ClusterView,
    brokerId: number,
    send: (connection: NodeConnection) => Promise<T>,
  ): Promise<T | Reason> {
    const address = brokers.get(brokerId)
    if (this.#isClosed) return 'the archiver stops'
    if (address === undefined) return 'it has no leader'
    if (address === null) return `broker ${brokerId} has no inter-broker listener`
    try {
      const key = `${brokerId}@${address.host}:${address.port}`
      return await send(await this.#connections.get(key, () => this.#connect(brokerId, address)))
    } catch (error) {
      if (!(error instanceof RpcError || error instanceof NetworkError)) throw error
      return `broker ${brokerId} did not answer (${error.message})`
    }
  }

  close(): void {
    this.#isClosed = true
    void this.#connections.dropAll()
  }

  async #connect(id: number, address: { host: string; port: number }): Promise<NodeConnection> {
    const { tls, sasl, own } = await this.#localBroker.access(id)
    const { host, port } = own ?? address
    return NodeConnection.connect({
      ...this.#io,
      host,
      port,
      security: {
        tls,
        sasl: sasl && readClientSasl((key) => sasl[key], this.#io),
        ...(own && { actsFor: own.user }),
      },
      clientId: this.#clientId,
      buffers: this.buffers,
      timeoutMs: TIMEOUT_MS,
    })
  }
}
