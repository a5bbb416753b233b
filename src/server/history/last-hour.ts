/**
 * The last hour of a broker. It notes only what it knows by itself: its traffic, the ends of the
 * partitions that it leads, and the offsets of the groups that it coordinates. It asks nobody and
 * opens no log. Lag is the difference of the last two, which `client/http/history.ts` works out.
 *
 * The generators yield between small steps, so that the caller can let the event loop run.
 */
import { partitionName } from '../../base/index.ts'
import { consumedTopics } from '../../coordinators/groups/index.ts'
import type {
  CommitsReport,
  EndsReport,
  Remembered,
  TopicFilter,
  TrafficFigure,
  TrafficReport,
} from '../../http/index.ts'
import type { PartitionImage, TopicImage } from '../../metadata/index.ts'
import { ledOffsets } from '../metrics/exporter/led-offsets.ts'
import { positionsIn } from '../metrics/exporter/positions.ts'
import type { Broker } from '../services.ts'
import { OffsetTracks } from './offset-tracks.ts'
import type { Label } from './offset-tracks.ts'
import { SLOTS, STEP_MS, stepsOf } from './slots.ts'
import { FIGURES, TrafficTracks } from './traffic-tracks.ts'
import type { Amounts } from './traffic-tracks.ts'

/** With these, all series together take at most 8 MB. docs/reference/limits.md names them. */
const BUSY_TOPICS_MAX = 500
const BUSY_PARTITIONS_MAX = 2_000
const BUSY_GROUP_TOPICS_MAX = 1_000

const NO_TRAFFIC: Amounts = { recordsIn: 0, bytesIn: 0, bytesOut: 0 }

export class LastHour {
  readonly #broker: Broker
  readonly #traffic = new TrafficTracks(BUSY_TOPICS_MAX)
  readonly #ends = new OffsetTracks({ seriesMax: BUSY_PARTITIONS_MAX, isMonotonic: true })
  /** By `topic group`. A topic's name has no space. */
  readonly #commits = new OffsetTracks({ seriesMax: BUSY_GROUP_TOPICS_MAX, isMonotonic: false })
  /** Each topic's counters at the last sample. They count from 0, and go with their topic. */
  readonly #counted = new WeakMap<Amounts, Amounts>()
  #slots: readonly number[] = []

  constructor(broker: Broker) {
    this.#broker = broker
  }

  /** @param isWhole false if the traffic since the last sample is not that of one step */
  *sample(slot: number, isWhole: boolean): Generator<void> {
    const firstSlot = slot - SLOTS + 1
    // Offsets first: they must be read at the moment at which the other nodes read theirs.
    yield* this.#noteCommits(slot)
    yield* this.#noteEnds(slot)
    yield* this.#traffic.begin(slot, firstSlot)
    yield* this.#noteTraffic(slot)
    this.#slots = [...this.#slots.filter((it) => it >= firstSlot), ...(isWhole ? [slot] : [])]
    yield* this.#commits.forgetBefore(firstSlot)
    yield* this.#ends.forgetBefore(firstSlot)
  }

  *traffic(topic: string | null, sees: TopicFilter): Generator<void, TrafficReport> {
    const slots = this.#slots
    const seen: string[] = []
    let seesAll = topic === null
    for (const name of topic === null ? this.#traffic.topics() : [topic]) {
      if (sees(name)) seen.push(name)
      else seesAll = false
      yield
    }
    const figures: Partial<Record<TrafficFigure, TrafficReport['figures'][TrafficFigure]>> = {}
    for (const figure of FIGURES) {
      const sums = new Map<number, Remembered>()
      for (const slot of slots) {
        sums.set(slot, this.#sumOf(seesAll ? [null] : seen, figure, slot))
        yield
      }
      figures[figure] = stepsOf(slots, (slot) => sums.get(slot) ?? null)
    }
    return { stepMs: STEP_MS, slots, figures: figures as TrafficReport['figures'] }
  }

  *commits(groupId: string, sees: TopicFilter): Generator<void, CommitsReport> {
    const slots = this.#slots
    const topics: Array<CommitsReport['topics'][number]> = []
    for (const key of this.#commits.keys()) {
      const topic = key.slice(0, key.indexOf(' '))
      if (key === `${topic} ${groupId}` && sees(topic)) {
        const labels = stepsOf(slots, (slot) => this.#commits.labelAt(key, slot))
        topics.push({
          topic,
          partitions: labels.map(([slot, label]) => [slot, partitionsOf(label)]),
          sums: stepsOf(slots, (slot) => this.#commits.valueAt(key, slot) ?? null),
        })
      }
      yield
    }
    return { stepMs: STEP_MS, slots, topics }
  }

  *ends(names: readonly string[]): Generator<void, EndsReport> {
    const slots = this.#slots
    const partitions: Array<EndsReport['partitions'][number]> = []
    for (const topic of names.flatMap((name) => this.#broker.image().topics.byName(name) ?? [])) {
      for (const image of topic.partitions) {
        const ends = stepsOf(slots, this.#endsOf(topic, image))
        if (ends.some(([, end]) => end !== null))
          partitions.push({ topic: topic.name, partition: image.index, ends })
        yield
      }
    }
    return { stepMs: STEP_MS, slots, partitions }
  }

  *#noteCommits(slot: number): Generator<void> {
    for (const consumed of consumedTopics(this.#broker.groups)) {
      const indexes: number[] = []
      let sum = 0
      for (const { partition, committed } of positionsIn(consumed, this.#broker.image())) {
        indexes.push(partition.index)
        sum += committed
      }
      const key = `${consumed.topic} ${consumed.groupId}`
      if (indexes.length > 0) this.#commits.note(key, slot, sum, labelOf(indexes))
      yield
    }
  }

  *#noteEnds(slot: number): Generator<void> {
    for (const partition of this.#broker.partitions.active()) {
      if (partition.isUsable && partition.leader !== null && !partition.isEndUnknown) {
        const { topic, index, highWatermark, endWhileClosed } = partition
        const key = partitionName(topic, index)
        if (highWatermark !== endWhileClosed || this.#ends.has(key))
          this.#ends.note(key, slot, highWatermark)
      }
      yield
    }
  }

  *#noteTraffic(slot: number): Generator<void> {
    for (const { id, name } of this.#broker.image().topics) {
      const now = this.#broker.partitions.trafficOf(id) ?? NO_TRAFFIC
      const then = this.#counted.get(now) ?? NO_TRAFFIC
      if (FIGURES.some((figure) => now[figure] !== then[figure])) {
        const { recordsIn, bytesIn, bytesOut } = now
        this.#counted.set(now, { recordsIn, bytesIn, bytesOut })
        this.#traffic.add(name, slot, {
          recordsIn: recordsIn - then.recordsIn,
          bytesIn: bytesIn - then.bytesIn,
          bytesOut: bytesOut - then.bytesOut,
        })
      }
      yield
    }
  }

  #sumOf(topics: ReadonlyArray<string | null>, figure: TrafficFigure, slot: number): Remembered {
    let sum = 0
    for (const topic of topics) {
      const amount = this.#traffic.amountAt(topic, figure, slot)
      if (amount === 'dropped') return amount
      sum += amount
    }
    return sum
  }

  /** A log with one replica opens at its first use. Until then its end stood still, and nothing was noted. */
  #endsOf(topic: TopicImage, image: PartitionImage): (slot: number) => Remembered {
    const key = partitionName(topic.name, image.index)
    const open = this.#broker.partitions.peek(topic.id, image.index)
    if (open === undefined) {
      const end = ledOffsets(this.#broker, topic, image)?.highWatermark ?? null
      return (slot) => this.#ends.valueAt(key, slot) ?? end
    }
    return (slot) => {
      const end = this.#ends.valueAt(key, slot)
      return end === undefined ? open.endWhileClosed : end
    }
  }
}

/** Usually a group has committed in the partitions from 0 on. Then their number is enough. */
function labelOf(indexes: readonly number[]): Label {
  const isFromZero = indexes.every((index) => index < indexes.length)
  return isFromZero ? indexes.length : indexes.toSorted((a, b) => a - b).join()
}

function partitionsOf(label: Label): number[] {
  return typeof label === 'number'
    ? Array.from({ length: label }, (_, index) => index)
    : label.split(',').map(Number)
}
