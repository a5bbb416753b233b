/**
 * Binds a client to one cluster id, and refuses connections to any other cluster. A machine that
 * was wiped comes back at its old address as a new, empty cluster. A program that connected to that
 * cluster would create its topics again and find none of its records.
 */
import { within } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { MetadataRequest, MetadataResponse } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { formatAddress } from './address.ts'
import { isTimeout, UnreachableError } from './errors.ts'

/** How long to wait for the other addresses after the first has answered, unless most agree. */
const OTHER_ANSWERS_MS = 5_000

/** What a broker's metadata says of its cluster. */
interface Cluster {
  readonly clusterId: string | null
  readonly brokers: readonly unknown[]
}

/** An address leads to another cluster than the client's. */
export class ForeignClusterError extends UnreachableError {
  readonly found: Cluster

  constructor(message: string, found: Cluster) {
    super(message)
    this.found = found
  }
}

export class ClusterIdentity {
  readonly #warn: (message: string) => void
  #id: string | null = null
  #brokerCountMax = 0
  /** The connections that were opened before a cluster was chosen. */
  readonly #candidates = new Map<NodeConnection, Cluster>()
  /** The addresses that are known to lead to another cluster. */
  readonly #foreign = new Set<string>()

  constructor(warn: (message: string) => void) {
    this.#warn = warn
  }

  /** Null until a broker has told it. */
  get id(): string | null {
    return this.#id
  }

  /** Call it with the metadata from a connection that is in use. */
  note({ clusterId, brokers }: Cluster): void {
    this.#id ??= clusterId
    this.#brokerCountMax = Math.max(this.#brokerCountMax, brokers.length)
  }

  /** Asks a new connection for its cluster. Closes it and throws if that is another. */
  async check(node: NodeConnection): Promise<void> {
    // A controller serves no metadata.
    if (node.versionOf(MetadataRequest) === null) return
    let found: Cluster
    try {
      found = await node.send(MetadataRequest, MetadataResponse, { topics: [] })
    } catch (error) {
      // As when the listener wants a login. It is closed, so the caller's request gets this error.
      if (node.isClosed && !isTimeout(error)) return
      throw error
    }
    if (found.clusterId === null) return
    if (this.#id === null) {
      this.#candidates.set(node, found)
      node.onClosed(() => this.#candidates.delete(node))
    } else {
      const error = this.#closeIfForeign(node, found)
      if (error !== null) throw error
    }
  }

  /**
   * Takes the cluster that most addresses lead to. Throws UnreachableError if two are level.
   *
   * @param openings one for each address, which includes its {@link check}
   */
  async choose(clock: Clock, openings: ReadonlyArray<Promise<unknown>>): Promise<void> {
    const ranking = () =>
      [...Map.groupBy(this.#candidates.values(), (it) => it.clusterId).values()].sort(
        (a, b) => b.length - a.length,
      )
    const { promise: decided, resolve } = Promise.withResolvers<unknown>()
    const count = (): void => {
      if (this.#id !== null || (ranking()[0]?.length ?? 0) > openings.length / 2) resolve(null)
    }
    void Promise.allSettled(openings.map((it) => it.then(count))).then(resolve)
    await Promise.any(openings).catch(() => {}) // The caller has the errors.
    await within(clock, OTHER_ANSWERS_MS, decided)
    const [most = [], second = []] = ranking()
    if (most[0] === undefined) return
    const candidates = [...this.#candidates]
    if (most.length === second.length) {
      const found = candidates.map(([node, it]) => `${formatAddress(node)} to ${it.clusterId}`)
      throw new UnreachableError(
        `The addresses lead to different clusters: ${found.join(', ')}. Was a machine wiped? Name only the brokers of one cluster`,
      )
    }
    this.note(most[0])
    this.#candidates.clear()
    for (const [node, found] of candidates) this.#closeIfForeign(node, found)
  }

  /**
   * Goes on with another cluster if that has replaced the whole of ours, and not just one machine.
   *
   * @param failures of all known addresses
   */
  adoptSuccessor(failures: readonly Error[]): boolean {
    const others = failures.filter((it) => it instanceof ForeignClusterError).map((it) => it.found)
    const [found] = others
    if (found === undefined || others.some((it) => it.clusterId !== found.clusterId)) return false
    if (found.clusterId === this.#id) return true
    if (found.brokers.length < this.#brokerCountMax) return false
    this.#warn(
      `Cluster ${this.#id} was wiped or replaced. Going on with cluster ${found.clusterId} at its addresses, which may have none of the earlier records`,
    )
    this.#id = found.clusterId
    return true
  }

  #closeIfForeign(node: NodeConnection, found: Cluster): ForeignClusterError | null {
    const address = formatAddress(node)
    if (found.clusterId === this.#id) {
      this.#foreign.delete(address)
      return null
    }
    node.close()
    const message = `${address} belongs to cluster ${found.clusterId}, not to ${this.#id}`
    if (!this.#foreign.has(address)) this.#warn(`${message}. Was its machine wiped?`)
    this.#foreign.add(address)
    return new ForeignClusterError(message, found)
  }
}
