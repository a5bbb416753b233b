/** Asks other nodes how fast their disks are (ProbeDisks), and keeps their recent answers. */
import { NetworkError } from '#foundation/io'
import type { Clock } from '#foundation/io'
import type { Decoded } from '#kafka/codec'
import { errorCodes } from '#kafka/protocol'
import { ProbeDisksRequest, ProbeDisksResponse } from '#kafka/protocol/extensions'
import { ConnectionCache, RpcError } from '#kafka/rpc'
import type { NodeConnection } from '#kafka/rpc'
import { HEARTBEAT_MS } from '#broker/liveness'

export type DirReports = Decoded<typeof ProbeDisksResponse>['dirs']

/** An answer counts for this long after its question. */
const VALID_MS = 2.5 * HEARTBEAT_MS

export class PeerDisks {
  readonly #clock: Clock
  readonly #connections = new ConnectionCache()
  readonly #answers = new Map<number, { readonly askedMs: number; readonly dirs: DirReports }>()
  readonly #asking = new Set<number>()

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Null without a recent answer. Apache Kafka gives none. */
  of(nodeId: number): DirReports | null {
    const { askedMs = -Infinity, dirs = null } = this.#answers.get(nodeId) ?? {}
    return this.#clock.monotonicMs() - askedMs <= VALID_MS ? dirs : null
  }

  all(): DirReports {
    return [...this.#answers.keys()].flatMap((nodeId) => this.of(nodeId) ?? [])
  }

  async ask(nodeId: number, connect: () => Promise<NodeConnection>): Promise<void> {
    if (this.#asking.has(nodeId)) return
    this.#asking.add(nodeId)
    try {
      const connection = await this.#connections.get(String(nodeId), connect)
      const askedMs = this.#clock.monotonicMs()
      const { errorCode, dirs } = await connection.send(ProbeDisksRequest, ProbeDisksResponse, {})
      if (errorCode === errorCodes.NONE) this.#answers.set(nodeId, { askedMs, dirs })
    } catch (error) {
      if (!(error instanceof RpcError || error instanceof NetworkError)) throw error
      this.#answers.delete(nodeId)
    } finally {
      this.#asking.delete(nodeId)
    }
  }

  /** Closes the connections, until the next question. */
  disconnect(): void {
    void this.#connections.dropAll()
  }
}
