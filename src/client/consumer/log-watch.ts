/**
 * Tells its callers when partitions get new records. All clients of one connection pool share one
 * waiting Fetch for each leader, so a caller that waits costs no connection and no request of its own.
 */
import { partitionName } from '../../base/index.ts'
import { sleep } from '../../io/index.ts'
import type { NodeConnection } from '../../rpc/index.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { fetchOnce } from './fetch.ts'
import type { FetchPosition } from './fetch.ts'

/** A fetch waits only this long while callers come and go, because a new one needs a new fetch. */
const SHORT_WAIT_MS = 250
/** After so long without a new caller, a fetch waits for half of the client's timeout. */
const STABLE_MS = 1_000
/** The pause after a fetch that has woken somebody, who will be back with new positions. */
const PAUSE_MS = 100

export interface WatchedPosition extends FetchPosition {
  readonly leaderId: number
}

interface Waiter {
  readonly client: ClusterClient
  readonly positions: readonly FetchPosition[]
  readonly wake: () => void
}

/** By the pool or the lone client, and then by the id of the leader. */
const watches = new WeakMap<object, Map<number, LeaderWatch>>()

/**
 * Resolves when a partition may have a record at its position, when its leader does not serve it,
 * or at the signal. The caller's own fetch then finds the record or the error. Never rejects.
 */
export async function untilLogsChange(
  client: ClusterClient,
  positions: readonly WatchedPosition[],
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return
  const owner = client.pool
  const byLeader = watches.get(owner) ?? new Map<number, LeaderWatch>()
  watches.set(owner, byLeader)
  const { promise: woken, resolve } = Promise.withResolvers<void>()
  const wake = (): void => resolve()
  const removals = Array.from(
    Map.groupBy(positions, ({ leaderId }) => leaderId),
    ([leaderId, led]) => {
      const watch = byLeader.get(leaderId) ?? new LeaderWatch(leaderId)
      byLeader.set(leaderId, watch)
      return watch.add({ client, positions: led, wake })
    },
  )
  signal.addEventListener('abort', wake)
  await woken
  signal.removeEventListener('abort', wake)
  for (const remove of removals) remove()
}

class LeaderWatch {
  readonly #leaderId: number
  readonly #waiters = new Set<Waiter>()
  #isRunning = false
  #addedMs = 0
  /** The connection, while a fetch with the long wait is on it. */
  #waitingOn: NodeConnection | null = null

  constructor(leaderId: number) {
    this.#leaderId = leaderId
  }

  /** Returns a function that removes the waiter. */
  add(waiter: Waiter): () => void {
    this.#waiters.add(waiter)
    this.#addedMs = waiter.client.nowMs()
    // The protocol has no other way to end a Fetch.
    this.#waitingOn?.close()
    this.#waitingOn = null
    if (!this.#isRunning) void this.#run()
    return () => void this.#waiters.delete(waiter)
  }

  async #run(): Promise<void> {
    this.#isRunning = true
    for (let [first] = this.#waiters; first !== undefined; [first] = this.#waiters) {
      const woken = await this.#fetch(first.client).catch(() => [...this.#waiters])
      for (const { wake } of woken) wake()
      if (woken.length > 0) await sleep(first.client.io.clock, PAUSE_MS)
    }
    this.#isRunning = false
  }

  /** Returns the waiters whose partitions have new records or an error. */
  async #fetch(client: ClusterClient): Promise<Waiter[]> {
    const node = await client.node(this.#leaderId, 'watch')
    const waiters = [...this.#waiters]
    if (waiters.length === 0) return []
    // A request may name a partition only once. The lowest position wins.
    const all = waiters
      .flatMap(({ positions }) => positions)
      .sort((a, b) => b.position - a.position)
    const positions = [...new Map(all.map((it) => [partitionName(it), it])).values()]
    const isLongPoll = client.nowMs() - this.#addedMs >= STABLE_MS
    if (isLongPoll) this.#waitingOn = node
    try {
      const waitMs = isLongPoll ? client.timeoutMs / 2 : SHORT_WAIT_MS
      const fetched = await fetchOnce(node, positions, 'read_uncommitted', 1, waitMs)
      if (fetched.errorCode !== 0) return waiters
      // With a limit of one byte, only the first partition that has records returns any (KIP-74).
      const ends = new Map(
        fetched.partitions.map(({ topic, partitionIndex, errorCode, highWatermark }) => [
          partitionName(topic, partitionIndex),
          errorCode === 0 ? highWatermark : Infinity,
        ]),
      )
      const hasChanged = (it: FetchPosition) => it.position < (ends.get(partitionName(it)) ?? 0)
      return waiters.filter((it) => it.positions.some(hasChanged))
    } catch (error) {
      const isEndedByAdd = isLongPoll && this.#waitingOn === null
      if (isEndedByAdd) return []
      throw error
    } finally {
      this.#waitingOn = null
    }
  }
}
