/**
 * Waits for new records in partitions. All clients of a connection pool share one long-polling
 * Fetch for each leader, in a fetch session (KIP-227), so an idle partition costs no extra
 * connection or request.
 *
 * A caller gets one response, and calls again when it wants more. So a slow caller delays no other
 * caller, and nothing is buffered for it. The protocol cannot add a partition to a Fetch that is
 * already waiting. A caller that arrives during that wait is served on a spare connection, until
 * the main Fetch is sent again.
 */
import { AssertionError, INT32_MAX, partitionName, ZERO_UUID } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Clock } from '#foundation/io'
import type { NodeConnection } from '#kafka/rpc'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError } from '../errors.ts'
import { sendFetch } from './fetch.ts'
import type { FetchedPartition, FetchPosition } from './fetch.ts'

/**
 * How long a Fetch waits on the main connection, and on each spare one. The last bounds the delay of
 * a caller that finds all of them busy.
 */
const WAITS_MS = [8_000, 1_000, 1_000, 50]
/** A leader whose answer is this late may be paused or cut off. */
const LATE_MS = 3_000
/** After a failure, so that a caller whose own fetch succeeds does not come back in a tight loop. */
const PAUSE_MS = 100
/** A spare connection is closed after so long without a use. */
const UNUSED_MS = 30_000
/** Fewer partitions are not worth one of the broker's session slots. */
const SESSION_PARTITIONS_MIN = 4

export interface WatchedPosition extends FetchPosition {
  readonly topicId: Uuid
  readonly leaderId: number
  /** If given, a later log start counts as a change. */
  readonly logStart?: number
}

interface Waiter {
  readonly at: WatchedPosition
  readonly connect: (purpose: string) => Promise<NodeConnection>
  /** Gets null if the request has failed. The caller's own fetch then finds out why. */
  readonly wake: (fetched: FetchedPartition | null) => void
}

/** One connection to the leader. */
interface Line {
  readonly purpose: string
  readonly waitMs: number
  /** What its Fetch asks for, by {@link keyOf}. */
  readonly sent: Map<string, WatchedPosition>
  isBusy: boolean
  lastUse?: { readonly node: NodeConnection; readonly atMs: number }
}

/** By the pool, and then by the id of the leader. */
const watches = new WeakMap<object, Map<number, LeaderWatch>>()

/** Calls `wake` once, when the partition has records or an error. Returns a function that cancels. */
export function watchLog({ pool, io }: ClusterClient, waiter: Waiter): () => void {
  const byLeader = watches.get(pool) ?? new Map<number, LeaderWatch>()
  const watch = byLeader.get(waiter.at.leaderId) ?? new LeaderWatch(io.clock)
  watches.set(pool, byLeader.set(waiter.at.leaderId, watch))
  return watch.add(waiter)
}

/** The purpose of the connection on which the first watch waits. */
export const MAIN_WATCH = 'watch 0'

/** Resolves when one of the partitions may have records or an error, or at the signal. */
export async function untilLogsChange(
  client: ClusterClient,
  positions: readonly WatchedPosition[],
  signal: AbortSignal,
): Promise<void> {
  if (signal.aborted) return
  const { promise, resolve: wake } = Promise.withResolvers<FetchedPartition | null>()
  const cancels = positions.map((at) => {
    const connect = (purpose: string) => client.node(at.leaderId, purpose)
    return watchLog(client, { at: { ...at, bytesMax: 1 }, connect, wake })
  })
  const abort = (): void => wake(null)
  signal.addEventListener('abort', abort)
  const fetched = await promise
  signal.removeEventListener('abort', abort)
  for (const cancel of cancels) cancel()
  if (fetched?.errorCode) await sleep(client.io.clock, PAUSE_MS)
}

class LeaderWatch {
  readonly #clock: Clock
  readonly #lines = WAITS_MS.map((waitMs, index): Line => ({
    purpose: `watch ${index}`,
    waitMs,
    sent: new Map(),
    isBusy: false,
  }))
  readonly #waiters = new Map<string, Set<Waiter>>()
  /** The partitions whose waiters may want something else than the main Fetch asks for. */
  readonly #changed = new Set<string>()
  #session = { id: 0, epoch: 0 }
  #isScheduled = false

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(waiter: Waiter): () => void {
    const key = keyOf(waiter.at)
    this.#waiters.set(key, (this.#waiters.get(key) ?? new Set()).add(waiter))
    this.#changed.add(key)
    this.#schedule()
    return () => this.#remove(key, waiter)
  }

  #remove(key: string, waiter: Waiter): void {
    const waiters = this.#waiters.get(key)
    if (!waiters?.delete(waiter)) return
    if (waiters.size === 0) this.#waiters.delete(key)
    this.#changed.add(key)
  }

  /** In the next turn, so that the callers which an answer has woken are in the next request. */
  #schedule(): void {
    if (this.#isScheduled) return
    this.#isScheduled = true
    this.#clock.soon(() => {
      this.#isScheduled = false
      const oldMs = this.#clock.monotonicMs() - UNUSED_MS
      for (const { lastUse, isBusy } of this.#lines)
        if (!isBusy && lastUse && lastUse.atMs < oldMs && !lastUse.node.isClosed)
          lastUse.node.close()
      for (const line of this.#lines) if (!line.isBusy && !this.#start(line)) return
    })
  }

  /** False if no waiter needs the line. */
  #start(line: Line): boolean {
    const [[first] = []] = this.#waiters.values()
    if (first === undefined) return false
    const isMain = line === this.#lines[0]
    const [added, forgotten]: [WatchedPosition[], WatchedPosition[]] = [[], []]
    if (!isMain) line.sent.clear()
    for (const key of this.#changed) {
      const wanted = Array.from(this.#waiters.get(key) ?? [], ({ at }) => at).filter(
        (at) => isMain || !this.#lines.some((it) => it.isBusy && serves(it.sent.get(key), at)),
      )
      // A request may name a partition only once.
      const chosen = wanted.find((it) => (it.lastFetchedEpoch ?? -1) >= 0) ?? wanted[0]
      const before = line.sent.get(key)
      if (chosen !== undefined) {
        line.sent.set(key, chosen)
        added.push(chosen)
      } else if (before !== undefined) {
        line.sent.delete(key)
        forgotten.push(before)
      }
      if (isMain && wanted.every((at) => serves(chosen, at))) this.#changed.delete(key)
    }
    if (line.sent.size === 0) return false
    void this.#fetch(line, first, added, forgotten)
    return true
  }

  async #fetch(
    line: Line,
    { connect }: Waiter,
    added: WatchedPosition[],
    forgotten: WatchedPosition[],
  ): Promise<void> {
    const { sent, waitMs } = line
    const { id, epoch } = this.#session
    const hasSession = line === this.#lines[0] && (id !== 0 || sent.size >= SESSION_PARTITIONS_MIN)
    const isIncremental = hasSession && epoch > 0
    line.isBusy = true
    // After a failure the next request replaces the session.
    if (hasSession) this.#session = { id, epoch: 0 }
    try {
      const node = await connect(line.purpose)
      line.lastUse = { node, atMs: this.#clock.monotonicMs() }
      const positions = isIncremental ? added : [...sent.values()]
      const session = hasSession
        ? { id, epoch, forgotten: isIncremental ? forgotten : [] }
        : undefined
      const options = { waitMs, timeoutMs: waitMs + LATE_MS, session }
      const { errorCode, sessionId, partitions } = await sendFetch(node, positions, options)
      // The broker has evicted the session.
      if (errorCode !== 0 && isIncremental) return
      checkError(errorCode, 'fetch')
      if (hasSession) this.#session = { id: sessionId, epoch: sessionId && (epoch % INT32_MAX) + 1 }
      for (const fetched of partitions) this.#deliver(sent, fetched)
    } catch (error) {
      if (error instanceof AssertionError) throw error
      await sleep(this.#clock, PAUSE_MS)
      for (const at of sent.values()) this.#wake(at, null)
    } finally {
      line.isBusy = false
      this.#schedule()
    }
  }

  #deliver(sent: Line['sent'], fetched: FetchedPartition): void {
    const { topic, topicId, partitionIndex: partition, errorCode, divergingEpoch } = fetched
    const at =
      sent.get(keyOf({ topic, topicId, partition })) ??
      // Before Kafka 3.1, a topic may have an id that Fetch does not use.
      [...sent.values()].find((it) => it.topic === topic && it.partition === partition)
    if (at === undefined) return
    const hasMoved =
      fetched.highWatermark > at.position || fetched.logStartOffset > (at.logStart ?? Infinity)
    if (hasMoved || errorCode !== 0 || divergingEpoch.epoch >= 0) this.#wake(at, fetched)
  }

  #wake(sent: WatchedPosition, fetched: FetchedPartition | null): void {
    const key = keyOf(sent)
    for (const waiter of this.#waiters.get(key) ?? []) {
      if (!serves(sent, waiter.at)) continue
      this.#remove(key, waiter)
      // A caller may change its bytes or keep them, which must not concern the others.
      waiter.wake(
        fetched?.records ? { ...fetched, records: Buffer.from(fetched.records) } : fetched,
      )
    }
  }
}

function keyOf({
  topic,
  topicId,
  partition,
}: Pick<WatchedPosition, 'topic' | 'topicId' | 'partition'>): string {
  return partitionName(topicId === ZERO_UUID ? topic : topicId, partition)
}

/** True if the answer for `sent` holds for `wanted`, with all the checks that it asks for. */
function serves(sent: WatchedPosition | undefined, wanted: WatchedPosition): boolean {
  const { position, currentLeaderEpoch, lastFetchedEpoch = -1 } = wanted
  if (sent?.position !== position || sent.currentLeaderEpoch !== currentLeaderEpoch) return false
  return lastFetchedEpoch < 0 || sent.lastFetchedEpoch === lastFetchedEpoch
}
