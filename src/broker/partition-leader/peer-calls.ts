/** Sends calls to other brokers, and batches those that wait for a connection into one request. */
import { NetworkError } from '#foundation/io'
import { ConnectionCache, RpcError } from '#kafka/rpc'
import type { NodeConnection } from '#kafka/rpc'

/**
 * A connection serves one request at a time, and these requests wait for replication. With several
 * connections, one slow partition does not delay every transaction.
 */
const CONNECTIONS_MAX = 4

/** The timeout of one request: longer than the other broker waits for its replicas. */
export const PEER_TIMEOUT_MS = 10_000

/** Opens a new connection to a broker. Rejects with NetworkError or RpcError. */
export type ConnectTo = (brokerId: number) => Promise<NodeConnection>

/** An API whose request carries many calls, and whose response identifies each result by a key. */
export interface BatchedApi<Call, Key, Result> {
  /** The calls that are made in one go share a request, even while connections are idle. */
  readonly gathers?: boolean
  keyOf(call: Call): Key
  /** True if two waiting calls of one key may have one result. Otherwise they go one after the other. */
  isSame?(a: Call, b: Call): boolean
  /** Rejects with RpcError. */
  send(connection: NodeConnection, calls: readonly Call[]): Promise<ReadonlyMap<Key, Result>>
}

interface Queued<Call, Result> {
  readonly call: Call
  resolve(result: Promise<Result | null>): void
}

type SameCalls<Call, Result> = [Queued<Call, Result>, ...Array<Queued<Call, Result>>]

interface Peer<Call, Result> {
  readonly id: number
  readonly queue: Array<Queued<Call, Result>>
  /** The keys of the connections that carry no request. The one that was used last is at the end. */
  readonly idle: string[]
}

/** Sends calls to other brokers. Calls that find all connections busy share the next request. */
export class PeerCalls<Call, Key, Result> {
  readonly #api: BatchedApi<Call, Key, Result>
  readonly #connectTo: ConnectTo
  readonly #peers = new Map<number, Peer<Call, Result>>()
  readonly #connections = new ConnectionCache()
  #isClosed = false

  constructor(api: BatchedApi<Call, Key, Result>, connectTo: ConnectTo) {
    this.#api = api
    this.#connectTo = connectTo
  }

  /**
   * Resolves with null if no result came. The call may have taken effect anyway. Rejects only after a
   * bug, which fails the calls of one request and no later ones.
   */
  ask(id: number, call: Call): Promise<Result | null> {
    const peer = this.#peers.get(id) ?? this.#addPeer(id)
    return new Promise((resolve) => {
      peer.queue.push({ call, resolve })
      const lane = peer.idle.pop()
      if (lane !== undefined) void this.#drain(peer, lane)
    })
  }

  close(): void {
    this.#isClosed = true
    void this.#connections.dropAll()
  }

  #addPeer(id: number): Peer<Call, Result> {
    const idle = Array.from({ length: CONNECTIONS_MAX }, (_, lane) => `${id} ${lane}`)
    const peer = { id, queue: [], idle }
    this.#peers.set(id, peer)
    return peer
  }

  async #drain(peer: Peer<Call, Result>, lane: string): Promise<void> {
    if (this.#api.gathers === true) await Promise.resolve()
    while (peer.queue.length > 0) {
      const batch = this.#takeBatch(peer)
      const calls = Array.from(batch.values(), ([{ call }]) => call)
      const sent = this.#send(peer, lane, calls)
      for (const [key, same] of batch) {
        for (const queued of same) queued.resolve(sent.then((results) => results?.get(key) ?? null))
      }
      await sent.catch(() => {}) // The callers have the error.
    }
    peer.idle.push(lane)
  }

  /** Takes the first call of each key from the queue, with those that are the same. */
  #takeBatch(peer: Peer<Call, Result>): Map<Key, SameCalls<Call, Result>> {
    const batch = new Map<Key, SameCalls<Call, Result>>()
    for (const queued of peer.queue.splice(0)) {
      const key = this.#api.keyOf(queued.call)
      const same = batch.get(key)
      if (same === undefined) batch.set(key, [queued])
      else if (this.#api.isSame?.(same[0].call, queued.call)) same.push(queued)
      else peer.queue.push(queued)
    }
    return batch
  }

  async #send(
    peer: Peer<Call, Result>,
    lane: string,
    calls: readonly Call[],
  ): Promise<ReadonlyMap<Key, Result> | null> {
    if (this.#isClosed) return null
    try {
      const connection = await this.#connections.get(lane, () => this.#connectTo(peer.id))
      return await this.#api.send(connection, calls)
    } catch (error) {
      if (!(error instanceof RpcError || error instanceof NetworkError)) throw error
      // The idle connections are probably dead too, and each would cost another timeout.
      for (const key of [lane, ...peer.idle]) void this.#connections.drop(key)
      return null
    }
  }
}
