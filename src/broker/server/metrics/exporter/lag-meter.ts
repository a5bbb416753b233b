/**
 * Measures the lag of the groups that this node coordinates. A coordinator knows the committed
 * offsets, but not the high watermarks of partitions that other brokers lead. While the metrics are
 * being scraped, it polls those leaders with ListOffsets in periodic rounds. For a share group,
 * "committed offset" here means the equivalent measure of its progress.
 *
 * A round caches the lag, not the high watermark: a stale high watermark minus a fresh committed
 * offset would understate the lag of a busy consumer, or be negative. For the same reason a round
 * reads the committed offsets before it sends ListOffsets.
 *
 * Most rounds measure only the groups that fit the cardinality limit of a scrape. One round per
 * minute measures all groups, so that an omitted group gets reported once it falls behind.
 */
import { partitionName } from '#foundation/base'
import { TimeSlice, NetworkError } from '#foundation/io'
import type { Timer } from '#foundation/io'
import type { PartitionImage } from '#kafka/metadata'
import { ConnectionCache, offsetTimestamps, RpcError, sendListOffsets } from '#kafka/rpc'
import type { ConnectTo } from '#broker/partition-leader'
import type { Broker } from '../../services.ts'
import { FULL_SCAN_INTERVAL_MS } from '../stateful-values.ts'
import { leaderOffsets } from './leader-offsets.ts'
import { allGroupOffsets } from './positions.ts'
import type { GroupPartitionOffset } from './positions.ts'

const ROUND_INTERVAL_MS = 5_000
/** A measurement expires after this time, which tolerates one failed round but not two. */
const MEASUREMENT_AGE_MS_MAX = 12_000
/** How often the meter checks whether this node has become the coordinator of more groups. */
const TICK_MS = 250
/**
 * For this long after a coordinator failover, every tick runs a round, because partition leaders
 * may be changing too.
 */
const FAILOVER_WINDOW_MS = 2_000
/**
 * Polling stops after this long without a scrape. Prometheus also marks a series as stale after
 * five minutes.
 */
const IDLE_TIMEOUT_MS = 5 * 60_000
/**
 * Limits the size of a ListOffsets request, because its response is decoded without yielding to the
 * event loop.
 */
const REQUEST_PARTITIONS_MAX = 1_000

interface Measurement {
  readonly lag: number
  readonly atMs: number
}

/**
 * A partition whose high watermark a round must fetch, and the committed offsets whose lag depends
 * on it.
 */
interface EndOffsetLookup {
  readonly topic: string
  readonly partition: number
  readonly leaderEpoch: number
  readonly groupOffsets: GroupPartitionOffset[]
}

export class LagMeter {
  readonly #broker: Broker
  readonly #connectTo: ConnectTo
  readonly #reportedGroupOffsets: () => Iterable<GroupPartitionOffset | null>
  readonly #connections = new ConnectionCache()
  /** The leaders with a ListOffsets in flight. New rounds skip them. */
  readonly #leadersInFlight = new Set<number>()
  /**
   * The last measurements, by group and topic and then by partition. An entry is garbage-collected
   * when the group's offsets are deleted or its coordinator changes.
   */
  #measurements = new WeakMap<GroupPartitionOffset['cacheKey'], Map<number, Measurement>>()
  /**
   * The state objects of the coordinator shards seen so far. A shard is a partition of
   * `__consumer_offsets` or `__share_group_state` that this node leads. A new object means that
   * this node has just loaded a shard, as after a coordinator failover.
   */
  #seenShardStates = new WeakSet<object>()
  /** Null while the meter is idle. */
  #timer: Timer | null = null
  #lastScrapeMs = -Infinity
  #lastRoundMs = -Infinity
  #lastFullRoundMs = -Infinity
  #lastFailoverMs = -Infinity
  #isClosed = false

  constructor(
    broker: Broker,
    connectTo: ConnectTo,
    reportedGroupOffsets: () => Iterable<GroupPartitionOffset | null>,
  ) {
    this.#broker = broker
    this.#connectTo = connectTo
    this.#reportedGroupOffsets = reportedGroupOffsets
  }

  /** Starts the polling, or keeps it from stopping as idle. Call it at each scrape. */
  keepPolling(): void {
    this.#lastScrapeMs = this.#nowMs
    if (this.#timer === null) this.#scheduleTick()
  }

  /**
   * Returns the exact lag if this node leads the partition, otherwise the lag from a recent round,
   * or null if there is none.
   */
  lagOf(groupOffset: GroupPartitionOffset, ageMsMax = MEASUREMENT_AGE_MS_MAX): number | null {
    const { cacheKey, topic, partition, committed } = groupOffset
    if (partition.leader < 0) return null
    const localOffsets = leaderOffsets(this.#broker, topic, partition)
    if (localOffsets !== null) return localOffsets.highWatermark - committed
    const measurement = this.#measurements.get(cacheKey)?.get(partition.index)
    return measurement !== undefined && this.#nowMs - measurement.atMs <= ageMsMax
      ? measurement.lag
      : null
  }

  /**
   * The lag for ranking groups under the cardinality limit. Accepts older measurements, and returns
   * 0 if the lag is unknown.
   */
  approximateLagOf(groupOffset: GroupPartitionOffset): number {
    return this.lagOf(groupOffset, 2 * FULL_SCAN_INTERVAL_MS) ?? 0
  }

  close(): void {
    this.#isClosed = true
    this.#stop()
  }

  get #nowMs(): number {
    return this.#broker.io.clock.monotonicMs()
  }

  #scheduleTick(): void {
    if (!this.#isClosed) this.#timer = this.#broker.io.clock.after(TICK_MS, () => void this.#tick())
  }

  async #tick(): Promise<void> {
    const nowMs = this.#nowMs
    if (nowMs - this.#lastScrapeMs > IDLE_TIMEOUT_MS) return this.#stop()
    const { groups, shareCoordinator } = this.#broker
    // Leave out the shards that another node may have taken over.
    for (const state of [
      ...groups.confirmedShardStates(),
      ...shareCoordinator.confirmedShardStates(),
    ]) {
      if (!this.#seenShardStates.has(state)) this.#lastFailoverMs = nowMs
      this.#seenShardStates.add(state)
    }
    if (
      nowMs - this.#lastRoundMs >= ROUND_INTERVAL_MS ||
      nowMs - this.#lastFailoverMs <= FAILOVER_WINDOW_MS
    ) {
      this.#lastRoundMs = nowMs
      for (const [leader, lookups] of await this.#collectLookups(nowMs)) {
        if (!this.#leadersInFlight.has(leader))
          void this.#measureAtLeader(leader, [...lookups.values()], nowMs)
      }
    }
    this.#scheduleTick()
  }

  #stop(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#measurements = new WeakMap()
    this.#seenShardStates = new WeakSet()
    void this.#connections.dropAll()
  }

  /**
   * Returns the partitions to look up, grouped by leader. Also records the lag in the partitions
   * that this node leads, so that there is a value until the next round if their leadership moves.
   */
  async #collectLookups(atMs: number): Promise<Map<number, Map<PartitionImage, EndOffsetLookup>>> {
    const broker = this.#broker
    const timeSlice = new TimeSlice(broker.io.clock, 'background')
    const byLeader = new Map<number, Map<PartitionImage, EndOffsetLookup>>()
    const isFullRound = atMs - this.#lastFullRoundMs >= FULL_SCAN_INTERVAL_MS
    if (isFullRound) this.#lastFullRoundMs = atMs
    for (const groupOffset of isFullRound
      ? allGroupOffsets(broker)
      : this.#reportedGroupOffsets()) {
      if (timeSlice.isSpent()) await timeSlice.yield()
      if (groupOffset === null) continue
      const { topic, partition } = groupOffset
      const { leader, leaderEpoch, index } = partition
      const localOffsets = leaderOffsets(broker, topic, partition)
      if (localOffsets !== null) this.#recordLag(groupOffset, localOffsets.highWatermark, atMs)
      if (leader >= 0 && leader !== broker.nodeId) {
        const lookups = byLeader.get(leader) ?? new Map<PartitionImage, EndOffsetLookup>()
        const lookup: EndOffsetLookup = lookups.get(partition) ?? {
          topic: topic.name,
          partition: index,
          leaderEpoch,
          groupOffsets: [],
        }
        lookup.groupOffsets.push(groupOffset)
        byLeader.set(leader, lookups.set(partition, lookup))
      }
    }
    return byLeader
  }

  async #measureAtLeader(
    leader: number,
    lookups: readonly EndOffsetLookup[],
    atMs: number,
  ): Promise<void> {
    this.#leadersInFlight.add(leader)
    try {
      for (
        let start = 0;
        start < lookups.length && this.#timer !== null;
        start += REQUEST_PARTITIONS_MAX
      ) {
        const chunk = lookups.slice(start, start + REQUEST_PARTITIONS_MAX)
        await this.#recordAll(chunk, await this.#fetchHighWatermarks(leader, chunk), atMs)
      }
    } catch (error) {
      if (!(error instanceof RpcError || error instanceof NetworkError)) throw error
      // The next round retries. Nothing is logged here, because the replica fetchers already report
      // an unreachable broker.
      void this.#connections.drop(String(leader))
    } finally {
      this.#leadersInFlight.delete(leader)
    }
  }

  /**
   * Returns the high watermarks by partition name, without the partitions for which the leader
   * returned an error.
   */
  async #fetchHighWatermarks(
    leader: number,
    lookups: readonly EndOffsetLookup[],
  ): Promise<Map<string, number>> {
    const connection = await this.#connections.get(String(leader), () => this.#connectTo(leader))
    const query = { partitions: lookups, timestamp: offsetTimestamps.LATEST }
    const results = await sendListOffsets(connection, query, { timeoutMs: ROUND_INTERVAL_MS })
    const valid = results.filter(({ errorCode, offset }) => errorCode === 0 && offset >= 0)
    return new Map(valid.map((result) => [partitionName(result), result.offset]))
  }

  async #recordAll(
    lookups: readonly EndOffsetLookup[],
    highWatermarks: ReadonlyMap<string, number>,
    atMs: number,
  ): Promise<void> {
    const timeSlice = new TimeSlice(this.#broker.io.clock, 'background')
    for (const lookup of lookups) {
      const highWatermark = highWatermarks.get(partitionName(lookup))
      if (highWatermark === undefined) continue
      for (const groupOffset of lookup.groupOffsets) {
        if (timeSlice.isSpent()) await timeSlice.yield()
        this.#recordLag(groupOffset, highWatermark, atMs)
      }
    }
  }

  #recordLag(
    { cacheKey, partition, committed }: GroupPartitionOffset,
    highWatermark: number,
    atMs: number,
  ): void {
    const byPartition = this.#measurements.get(cacheKey) ?? new Map<number, Measurement>()
    byPartition.set(partition.index, { lag: highWatermark - committed, atMs })
    this.#measurements.set(cacheKey, byPartition)
  }
}
