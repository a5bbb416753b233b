/** Records and bytes of each step of the last hour, for the node and by topic. Pure. A topic without traffic has no entry. */
import type { Remembered, TrafficFigure } from '../../http/index.ts'
import { RING_SLOTS } from './slots.ts'

export type Amounts = Readonly<Record<TrafficFigure, number>>

export const FIGURES = ['recordsIn', 'bytesIn', 'bytesOut'] as const

interface Track {
  /** Null while no series is free. */
  values: Float32Array | null
  /** The last slot with traffic. */
  busySlot: number
  /** Traffic before this slot may have been dropped. */
  droppedEnd: number
}

export class TrafficTracks {
  readonly #seriesMax: number
  readonly #total = newSeries()
  readonly #topics = new Map<string, Track>()
  #seriesCount = 0

  constructor(seriesMax: number) {
    this.#seriesMax = seriesMax
  }

  topics(): Iterable<string> {
    return this.#topics.keys()
  }

  /** Sets `slot` to zero, and forgets the topics without traffic since `firstSlot`. Yields at each. */
  *begin(slot: number, firstSlot: number): Generator<void> {
    clear(this.#total, slot)
    for (const [topic, { values, busySlot }] of this.#topics) {
      if (busySlot < firstSlot) {
        this.#topics.delete(topic)
        if (values !== null) this.#seriesCount -= 1
      } else if (values !== null) clear(values, slot)
      yield
    }
  }

  /** Call {@link begin} first. */
  add(topic: string, slot: number, amounts: Amounts): void {
    const track = this.#topics.get(topic) ?? { values: null, busySlot: slot, droppedEnd: 0 }
    this.#topics.set(topic, track)
    track.busySlot = slot
    if (track.values === null && this.#seriesCount < this.#seriesMax) {
      track.values = newSeries()
      this.#seriesCount += 1
    }
    if (track.values === null) track.droppedEnd = slot + 1
    else add(track.values, slot, amounts)
    add(this.#total, slot, amounts)
  }

  /** @param topic null for all topics, also those without a series */
  amountAt(topic: string | null, figure: TrafficFigure, slot: number): Exclude<Remembered, null> {
    const track = topic === null ? { values: this.#total, droppedEnd: 0 } : this.#topics.get(topic)
    if (track !== undefined && slot < track.droppedEnd) return 'dropped'
    return track?.values?.[placeOf(slot) + FIGURES.indexOf(figure)] ?? 0
  }
}

/** Seven digits are enough for a chart. */
function newSeries(): Float32Array {
  return new Float32Array(RING_SLOTS * FIGURES.length)
}

function placeOf(slot: number): number {
  return (slot % RING_SLOTS) * FIGURES.length
}

function clear(values: Float32Array, slot: number): void {
  values.fill(0, placeOf(slot), placeOf(slot) + FIGURES.length)
}

function add(values: Float32Array, slot: number, amounts: Amounts): void {
  for (const [index, figure] of FIGURES.entries()) {
    const place = placeOf(slot) + index
    values[place] = (values[place] ?? 0) + amounts[figure]
  }
}
