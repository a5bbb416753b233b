import { NetworkError } from '../../io/index.ts'
import { RpcError } from '../../rpc/index.ts'
import type { NodeConnection } from '../../rpc/index.ts'

/**
 * A connection serves one request at a time, and these requests wait for replication. With several
 * connections, one slow partition does not delay every transaction.
 */
const CONNECTIONS_MAX = 4

export type ConnectTo = (brokerId: number) => Promise<NodeConnection>

/** An API whose request carries many calls, and whose response identifies each result by a key. */
export interface BatchedApi<Call, Key, Result> {
  keyOf(call: Call): Key
  /** Rejects with RpcError. */
  send(connection: NodeConnection, calls: readonly Call[]): Promise<ReadonlyMap<Key, Result>>
}

interface Queued<Call, Result> {
  readonly call: Call
  resolve(result: Result | null): void
}

interface Peer<Call, Result> {
  readonly id: number
  readonly queue: Array<Queued<Call, Result>>
  readonly idle: NodeConnection[]
  busyCount: number
}

/** Sends calls to other brokers. Calls that find all connections busy share the next request. */
export class PeerCalls<Call, Key, Result> {
  readonly #api: BatchedApi<Call, Key, Result>
  readonly #connectTo: ConnectTo
  readonly #peers = new Map<number, Peer<Call, Result>>()
  readonly #connections = new Set<NodeConnection>()
  #isClosed = false

  constructor(api: BatchedApi<Call, Key, Result>, connectTo: ConnectTo) {
    this.#api = api
    this.#connectTo = connectTo
  }

  /** Resolves with null if no result came. The call may have taken effect anyway. */
  ask(id: number, call: Call): Promise<Result | null> {
    const peer = this.#peers.get(id) ?? { id, queue: [], idle: [], busyCount: 0 }
    this.#peers.set(id, peer)
    return new Promise((resolve) => {
      peer.queue.push({ call, resolve })
      if (peer.busyCount < CONNECTIONS_MAX) void this.#drain(peer)
    })
  }

  close(): void {
    this.#isClosed = true
    for (const connection of this.#connections) connection.close()
  }

  async #drain(peer: Peer<Call, Result>): Promise<void> {
    peer.busyCount += 1
    while (peer.queue.length > 0) {
      const batch = this.#takeBatch(peer)
      const calls = Array.from(batch.values(), ({ call }) => call)
      const results = await this.#send(peer, calls)
      for (const [key, queued] of batch) queued.resolve(results?.get(key) ?? null)
    }
    peer.busyCount -= 1
  }

  /** Takes the first call of each key from the queue. */
  #takeBatch(peer: Peer<Call, Result>): Map<Key, Queued<Call, Result>> {
    const batch = new Map<Key, Queued<Call, Result>>()
    for (const queued of peer.queue.splice(0)) {
      const key = this.#api.keyOf(queued.call)
      if (batch.has(key)) peer.queue.push(queued)
      else batch.set(key, queued)
    }
    return batch
  }

  async #send(
    peer: Peer<Call, Result>,
    calls: readonly Call[],
  ): Promise<ReadonlyMap<Key, Result> | null> {
    if (this.#isClosed) return null
    let connection = peer.idle.pop()
    while (connection?.isClosed === true) connection = peer.idle.pop()
    try {
      connection ??= await this.#connect(peer.id)
      const results = await this.#api.send(connection, calls)
      peer.idle.push(connection)
      return results
    } catch (error) {
      if (!(error instanceof RpcError || error instanceof NetworkError)) throw error
      connection?.close()
      // The other connections are probably dead too, and each would cost another timeout.
      for (const idle of peer.idle.splice(0)) idle.close()
      return null
    }
  }

  async #connect(brokerId: number): Promise<NodeConnection> {
    const connection = await this.#connectTo(brokerId)
    this.#connections.add(connection)
    connection.onClosed(() => this.#connections.delete(connection))
    if (this.#isClosed) connection.close()
    return connection
  }
}
