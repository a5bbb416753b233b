/**
 * One hour of a broker's time series, for the web console's charts. The broker samples only local
 * state: its traffic, the high watermarks of the partitions that it leads, and the committed
 * offsets of the groups that it coordinates. It sends no request and opens no log.
 * `client/http/history.ts` computes the lag from the high watermarks and committed offsets of all
 * brokers.
 *
 * A slot is the sequence number of a 15-second sampling interval. The generators yield after each
 * small unit of work, so that the caller can let the event loop run.
 */
import { partitionName } from '#foundation/base'
import type {
  CommittedOffsetsReport,
  HighWatermarksReport,
  SampledValue,
  TopicFilter,
  TrafficMetric,
  TrafficReport,
} from '#kafka/http-reports'
import type { PartitionImage, TopicImage } from '#kafka/metadata'
import { consumedTopics } from '#broker/coordinators/groups'
import { leaderOffsets } from '../metrics/exporter/leader-offsets.ts'
import { committedPositions } from '../metrics/exporter/positions.ts'
import type { Broker } from '../services.ts'
import { OffsetHistory } from './offset-history.ts'
import type { SampleLabel } from './offset-history.ts'
import { runLengthEncode, SAMPLE_INTERVAL_MS, SLOTS_PER_HOUR } from './slots.ts'
import { TRAFFIC_METRICS, TrafficHistory } from './traffic-history.ts'
import type { TrafficCounts } from './traffic-history.ts'

/**
 * Limits on the number of time series whose value changes, each of which needs a ring buffer. They
 * keep all series together below 8 MB, and are documented in docs/reference/limits.md.
 */
const ACTIVE_TOPICS_MAX = 500
const ACTIVE_PARTITIONS_MAX = 2_000
const ACTIVE_GROUP_TOPICS_MAX = 1_000

const NO_TRAFFIC: TrafficCounts = { recordsIn: 0, bytesIn: 0, bytesOut: 0 }

export class HourlyHistory {
  readonly #broker: Broker
  readonly #traffic = new TrafficHistory(ACTIVE_TOPICS_MAX)
  readonly #highWatermarks = new OffsetHistory({
    seriesMax: ACTIVE_PARTITIONS_MAX,
    isMonotonic: true,
  })
  /**
   * The sum of each group's committed offsets in each topic. The key is `topic group`, which is
   * unambiguous because topic names contain no spaces. Each sample carries a label: the encoded set
   * of partitions that the sum covers.
   */
  readonly #committedOffsets = new OffsetHistory({
    seriesMax: ACTIVE_GROUP_TOPICS_MAX,
    isMonotonic: false,
  })
  /**
   * The values of each topic's traffic counters at the last sample, keyed by the live counter
   * object. The counters start at 0, and are garbage-collected with their topic.
   */
  readonly #previousCounters = new WeakMap<TrafficCounts, TrafficCounts>()
  /** The slots of the last hour that have a valid sample, oldest first. */
  #slots: readonly number[] = []

  constructor(broker: Broker) {
    this.#broker = broker
  }

  /**
   * Takes the samples for `slot`, and evicts those that are older than an hour.
   *
   * @param coversOneInterval false if a sample was skipped, so that the traffic since the last
   *   sample spans several intervals
   */
  *sample(slot: number, coversOneInterval: boolean): Generator<void> {
    const firstSlot = slot - SLOTS_PER_HOUR + 1
    // Sample the offsets first, so that all nodes read theirs at nearly the same moment.
    yield* this.#sampleCommittedOffsets(slot)
    yield* this.#sampleHighWatermarks(slot)
    yield* this.#traffic.beginSlot(slot, firstSlot)
    yield* this.#sampleTraffic(slot)
    this.#slots = [
      ...this.#slots.filter((sampled) => sampled >= firstSlot),
      ...(coversOneInterval ? [slot] : []),
    ]
    yield* this.#committedOffsets.evictBefore(firstSlot)
    yield* this.#highWatermarks.evictBefore(firstSlot)
  }

  /**
   * Reports the traffic of one topic, or, if `topic` is null, the sum over all visible topics. The
   * report's `figures` holds one time series per metric.
   */
  *traffic(topic: string | null, isTopicVisible: TopicFilter): Generator<void, TrafficReport> {
    const slots = this.#slots
    const visibleTopics: string[] = []
    let areAllVisible = topic === null
    for (const name of topic === null ? this.#traffic.topics() : [topic]) {
      if (isTopicVisible(name)) visibleTopics.push(name)
      else areAllVisible = false
      yield
    }
    const seriesByMetric: Partial<Record<TrafficMetric, TrafficReport['figures'][TrafficMetric]>> =
      {}
    for (const metric of TRAFFIC_METRICS) {
      const sums = new Map<number, SampledValue>()
      for (const slot of slots) {
        sums.set(slot, this.#sumOf(areAllVisible ? [null] : visibleTopics, metric, slot))
        yield
      }
      seriesByMetric[metric] = runLengthEncode(slots, (slot) => sums.get(slot) ?? null)
    }
    return {
      stepMs: SAMPLE_INTERVAL_MS,
      slots,
      figures: seriesByMetric as TrafficReport['figures'],
    }
  }

  /**
   * Reports, for each visible topic, the sum of a group's committed offsets and the partitions that
   * the sum covers.
   */
  *committedOffsetHistory(
    groupId: string,
    isTopicVisible: TopicFilter,
  ): Generator<void, CommittedOffsetsReport> {
    const slots = this.#slots
    const topics: Array<CommittedOffsetsReport['topics'][number]> = []
    for (const key of this.#committedOffsets.keys()) {
      const topic = key.slice(0, key.indexOf(' '))
      if (key === `${topic} ${groupId}` && isTopicVisible(topic)) {
        const partitionSets = runLengthEncode(slots, (slot) =>
          this.#committedOffsets.labelAt(key, slot),
        )
        topics.push({
          topic,
          partitions: partitionSets.map(([slot, encoded]) => [slot, decodePartitionSet(encoded)]),
          sums: runLengthEncode(slots, (slot) => this.#committedOffsets.valueAt(key, slot) ?? null),
        })
      }
      yield
    }
    return { stepMs: SAMPLE_INTERVAL_MS, slots, topics }
  }

  /** Reports the high watermarks of the named topics' partitions, in the report's field `ends`. */
  *highWatermarkHistory(topicNames: readonly string[]): Generator<void, HighWatermarksReport> {
    const slots = this.#slots
    const partitions: Array<HighWatermarksReport['partitions'][number]> = []
    for (const topic of topicNames.flatMap(
      (name) => this.#broker.image().topics.byName(name) ?? [],
    )) {
      for (const image of topic.partitions) {
        const ends = runLengthEncode(slots, this.#highWatermarkReader(topic, image))
        if (ends.some(([, end]) => end !== null))
          partitions.push({ topic: topic.name, partition: image.index, ends })
        yield
      }
    }
    return { stepMs: SAMPLE_INTERVAL_MS, slots, partitions }
  }

  *#sampleCommittedOffsets(slot: number): Generator<void> {
    for (const groupTopic of consumedTopics(this.#broker.groups)) {
      const indexes: number[] = []
      let sum = 0
      for (const { partition, committed } of committedPositions(groupTopic, this.#broker.image())) {
        indexes.push(partition.index)
        sum += committed
      }
      const key = `${groupTopic.topic} ${groupTopic.groupId}`
      if (indexes.length > 0)
        this.#committedOffsets.record(key, slot, sum, encodePartitionSet(indexes))
      yield
    }
  }

  *#sampleHighWatermarks(slot: number): Generator<void> {
    for (const partition of this.#broker.partitions.openPartitions()) {
      if (
        partition.isUsable &&
        partition.leader !== null &&
        !partition.isHighWatermarkUnconfirmed
      ) {
        const { topic, index, highWatermark, logEndAtOpen } = partition
        const key = partitionName(topic, index)
        if (highWatermark !== logEndAtOpen || this.#highWatermarks.has(key))
          this.#highWatermarks.record(key, slot, highWatermark)
      }
      yield
    }
  }

  *#sampleTraffic(slot: number): Generator<void> {
    for (const { id, name } of this.#broker.image().topics) {
      const current = this.#broker.partitions.trafficOf(id) ?? NO_TRAFFIC
      const previous = this.#previousCounters.get(current) ?? NO_TRAFFIC
      if (TRAFFIC_METRICS.some((metric) => current[metric] !== previous[metric])) {
        const { recordsIn, bytesIn, bytesOut } = current
        this.#previousCounters.set(current, { recordsIn, bytesIn, bytesOut })
        this.#traffic.add(name, slot, {
          recordsIn: recordsIn - previous.recordsIn,
          bytesIn: bytesIn - previous.bytesIn,
          bytesOut: bytesOut - previous.bytesOut,
        })
      }
      yield
    }
  }

  #sumOf(topics: ReadonlyArray<string | null>, metric: TrafficMetric, slot: number): SampledValue {
    let sum = 0
    for (const topic of topics) {
      const amount = this.#traffic.countAt(topic, metric, slot)
      if (amount === 'dropped') return amount
      sum += amount
    }
    return sum
  }

  /**
   * Returns a function from slot to high watermark. A partition with a single replica is opened
   * lazily, and has no samples from before that. Its high watermark was constant until then, so the
   * log end offset of the unopened log is used instead.
   */
  #highWatermarkReader(topic: TopicImage, image: PartitionImage): (slot: number) => SampledValue {
    const key = partitionName(topic.name, image.index)
    const openPartition = this.#broker.partitions.getIfOpen(topic.id, image.index)
    if (openPartition === undefined) {
      const unopenedLogEnd = leaderOffsets(this.#broker, topic, image)?.highWatermark ?? null
      return (slot) => this.#highWatermarks.valueAt(key, slot) ?? unopenedLogEnd
    }
    return (slot) => {
      const sampled = this.#highWatermarks.valueAt(key, slot)
      return sampled === undefined ? openPartition.logEndAtOpen : sampled
    }
  }
}

/**
 * Encodes the set of partitions in which a group has committed offsets. The usual set, 0 to n - 1,
 * is encoded as the number n, and any other as a comma-separated list.
 */
function encodePartitionSet(indexes: readonly number[]): SampleLabel {
  const isFromZero = indexes.every((index) => index < indexes.length)
  return isFromZero ? indexes.length : indexes.toSorted((a, b) => a - b).join()
}

function decodePartitionSet(label: SampleLabel): number[] {
  return typeof label === 'number'
    ? Array.from({ length: label }, (_, index) => index)
    : label.split(',').map(Number)
}
