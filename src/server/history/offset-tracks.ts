/**
 * Offsets over the last hour, by key. Pure. An offset at rest is one number. It gets a series at its
 * first change, and gives that back an hour after its last.
 */
import type { SampledValue } from '../../http/index.ts'
import { RING_SLOTS } from './slots.ts'

/** Says what an offset stands for. It is kept with the offset, and rarely changes. */
export type Label = number | string

interface RingBuffer {
  /** By slot, modulo its length. NaN where nothing was noted. */
  readonly values: Float64Array
  /** The earlier labels, oldest first. */
  labels: Array<{ readonly label: Label; readonly slotEnd: number }>
  changedSlot: number
}

interface OffsetEntry {
  firstSlot: number
  lastSlot: number
  value: number
  label: Label
  /** What lay before `firstSlot` was dropped, because no series was free. */
  hasDroppedSamples: boolean
  series: RingBuffer | null
}

export interface OffsetHistoryOptions {
  readonly seriesMax: number
  /** The offsets never go back. So one that is the same after a pause was the same during it. */
  readonly isMonotonic: boolean
}

export class OffsetHistory {
  readonly #options: OffsetHistoryOptions
  readonly #entries = new Map<string, OffsetEntry>()
  #seriesCount = 0

  constructor(options: OffsetHistoryOptions) {
    this.#options = options
  }

  keys(): Iterable<string> {
    return this.#entries.keys()
  }

  has(key: string): boolean {
    return this.#entries.has(key)
  }

  /** Slots must not go back. */
  record(key: string, slot: number, value: number, label: Label = 0): void {
    const entry = this.#entries.get(key)
    if (entry === undefined) {
      const first = {
        firstSlot: slot,
        lastSlot: slot,
        value,
        label,
        hasDroppedSamples: false,
        series: null,
      }
      this.#entries.set(key, first)
      return
    }
    const hasNoGap = this.#options.isMonotonic || slot <= entry.lastSlot + 1
    const isSame = hasNoGap && value === entry.value && label === entry.label
    if (!isSame) this.#recordChange(entry, slot, label)
    const values = entry.series?.values
    if (values !== undefined) {
      for (let gapSlot = Math.max(entry.lastSlot + 1, slot - RING_SLOTS); gapSlot < slot; gapSlot++)
        values[gapSlot % RING_SLOTS] = isSame ? value : Number.NaN
      values[slot % RING_SLOTS] = value
    }
    entry.lastSlot = slot
    entry.value = value
    entry.label = label
  }

  /** Undefined before the key was first noted. */
  valueAt(key: string, slot: number): SampledValue | undefined {
    const entry = this.#entries.get(key)
    if (entry === undefined) return undefined
    if (slot < entry.firstSlot) return entry.hasDroppedSamples ? 'dropped' : undefined
    if (slot > entry.lastSlot) return null
    const value = entry.series?.values[slot % RING_SLOTS] ?? entry.value
    return Number.isNaN(value) ? null : value
  }

  labelAt(key: string, slot: number): Label {
    const entry = this.#entries.get(key)
    return entry?.series?.labels.find(({ slotEnd }) => slot < slotEnd)?.label ?? entry?.label ?? 0
  }

  /** Forgets what lies before `firstSlot`. Yields at each key. */
  *evictBefore(firstSlot: number): Generator<void> {
    for (const [key, entry] of this.#entries) {
      const { series, lastSlot } = entry
      if (series !== null && series.changedSlot <= firstSlot) {
        entry.series = null
        this.#seriesCount -= 1
      } else if (series !== null && series.labels.length > 0) {
        series.labels = series.labels.filter(({ slotEnd }) => slotEnd > firstSlot)
      }
      if (lastSlot < firstSlot) this.#entries.delete(key)
      yield
    }
  }

  #recordChange(entry: OffsetEntry, slot: number, label: Label): void {
    if (entry.series === null) {
      if (this.#seriesCount >= this.#options.seriesMax) {
        entry.firstSlot = slot
        entry.hasDroppedSamples = true
        return
      }
      const values = new Float64Array(RING_SLOTS).fill(entry.value)
      entry.series = { values, labels: [], changedSlot: slot }
      this.#seriesCount += 1
    }
    entry.series.changedSlot = slot
    if (label !== entry.label) entry.series.labels.push({ label: entry.label, slotEnd: slot })
  }
}
