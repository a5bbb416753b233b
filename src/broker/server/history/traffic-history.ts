/**
 * One hour of record and byte counts, for the whole node and per topic, in ring buffers. Does no
 * I/O. A slot is the sequence number of a sampling interval. A topic without traffic has no entry.
 */
import type { SampledValue, TrafficMetric } from '#kafka/http-reports'
import { RING_SLOTS } from './slots.ts'

export type TrafficCounts = Readonly<Record<TrafficMetric, number>>

export const TRAFFIC_METRICS = ['recordsIn', 'bytesIn', 'bytesOut'] as const

interface TopicEntry {
  /** The topic's ring buffer. Null while the limit of ring buffers is reached. */
  values: Float32Array | null
  /** The last slot with traffic. */
  lastActiveSlot: number
  /** The counts before this slot may be missing, because the topic had no ring buffer. */
  droppedBeforeSlot: number
}

export class TrafficHistory {
  readonly #seriesMax: number
  readonly #total = newSeries()
  readonly #topics = new Map<string, TopicEntry>()
  #seriesCount = 0

  constructor(seriesMax: number) {
    this.#seriesMax = seriesMax
  }

  topics(): Iterable<string> {
    return this.#topics.keys()
  }

  /**
   * Resets the counts of `slot` to zero, and evicts the topics without traffic since `firstSlot`.
   * Yields after each topic.
   */
  *beginSlot(slot: number, firstSlot: number): Generator<void> {
    clear(this.#total, slot)
    for (const [topic, { values, lastActiveSlot }] of this.#topics) {
      if (lastActiveSlot < firstSlot) {
        this.#topics.delete(topic)
        if (values !== null) this.#seriesCount -= 1
      } else if (values !== null) clear(values, slot)
      yield
    }
  }

  /** Call {@link beginSlot} first. */
  add(topic: string, slot: number, counts: TrafficCounts): void {
    const entry = this.#topics.get(topic) ?? {
      values: null,
      lastActiveSlot: slot,
      droppedBeforeSlot: 0,
    }
    this.#topics.set(topic, entry)
    entry.lastActiveSlot = slot
    if (entry.values === null && this.#seriesCount < this.#seriesMax) {
      entry.values = newSeries()
      this.#seriesCount += 1
    }
    if (entry.values === null) entry.droppedBeforeSlot = slot + 1
    else add(entry.values, slot, counts)
    add(this.#total, slot, counts)
  }

  /** @param topic null for the node's total, which includes the topics without a ring buffer */
  countAt(topic: string | null, metric: TrafficMetric, slot: number): Exclude<SampledValue, null> {
    const entry =
      topic === null ? { values: this.#total, droppedBeforeSlot: 0 } : this.#topics.get(topic)
    if (entry !== undefined && slot < entry.droppedBeforeSlot) return 'dropped'
    return entry?.values?.[ringIndexOf(slot) + TRAFFIC_METRICS.indexOf(metric)] ?? 0
  }
}

/** The seven significant digits of a float32 are enough for a chart. */
function newSeries(): Float32Array {
  return new Float32Array(RING_SLOTS * TRAFFIC_METRICS.length)
}

function ringIndexOf(slot: number): number {
  return (slot % RING_SLOTS) * TRAFFIC_METRICS.length
}

function clear(values: Float32Array, slot: number): void {
  values.fill(0, ringIndexOf(slot), ringIndexOf(slot) + TRAFFIC_METRICS.length)
}

function add(values: Float32Array, slot: number, counts: TrafficCounts): void {
  for (const [index, metric] of TRAFFIC_METRICS.entries()) {
    const ringIndex = ringIndexOf(slot) + index
    values[ringIndex] = (values[ringIndex] ?? 0) + counts[metric]
  }
}
