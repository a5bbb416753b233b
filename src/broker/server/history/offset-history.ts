/**
 * One hour of offset samples per key, for the web console's charts. Does no I/O. A slot is the
 * sequence number of a sampling interval.
 *
 * An offset that does not change is stored as a single number. A ring buffer is allocated at its
 * first change, and freed an hour after its last change.
 */
import type { SampledValue } from '#kafka/http-reports'
import { RING_SLOTS } from './slots.ts'

/**
 * Metadata that is stored with an offset and rarely changes, such as the set of partitions that a
 * sum of offsets covers.
 */
export type SampleLabel = number | string

interface RingBuffer {
  /** Indexed by slot modulo the length. NaN for a slot without a sample. */
  readonly values: Float64Array
  /** The earlier labels, oldest first. Each applied to the slots before its `slotEnd`. */
  labels: Array<{ readonly label: SampleLabel; readonly slotEnd: number }>
  /** The last slot in which the offset or its label changed. */
  changedSlot: number
}

interface OffsetEntry {
  firstSlot: number
  lastSlot: number
  /** The latest sample, taken at `lastSlot`. */
  value: number
  label: SampleLabel
  /**
   * True if the samples before `firstSlot` were dropped, because the limit of ring buffers was
   * reached.
   */
  hasDroppedSamples: boolean
  /** Null if the offset is constant from `firstSlot` to `lastSlot`. */
  series: RingBuffer | null
}

export interface OffsetHistoryOptions {
  /** The maximum number of ring buffers. */
  readonly seriesMax: number
  /**
   * True if the offsets never decrease. Then equal values before and after a gap in the samples
   * imply the same value during the gap.
   */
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

  /** Records a sample. `slot` must not be lower than in earlier calls. */
  record(key: string, slot: number, value: number, label: SampleLabel = 0): void {
    const entry = this.#entries.get(key)
    if (entry === undefined) {
      const newEntry = {
        firstSlot: slot,
        lastSlot: slot,
        value,
        label,
        hasDroppedSamples: false,
        series: null,
      }
      this.#entries.set(key, newEntry)
      return
    }
    const hasNoGap = this.#options.isMonotonic || slot <= entry.lastSlot + 1
    const isUnchanged = hasNoGap && value === entry.value && label === entry.label
    if (!isUnchanged) this.#recordChange(entry, slot, label)
    const values = entry.series?.values
    if (values !== undefined) {
      for (let gapSlot = Math.max(entry.lastSlot + 1, slot - RING_SLOTS); gapSlot < slot; gapSlot++)
        values[gapSlot % RING_SLOTS] = isUnchanged ? value : Number.NaN
      values[slot % RING_SLOTS] = value
    }
    entry.lastSlot = slot
    entry.value = value
    entry.label = label
  }

  /**
   * Returns undefined for a slot before the key's first sample, null for a slot without a sample,
   * and `dropped` if the sample was dropped.
   */
  valueAt(key: string, slot: number): SampledValue | undefined {
    const entry = this.#entries.get(key)
    if (entry === undefined) return undefined
    if (slot < entry.firstSlot) return entry.hasDroppedSamples ? 'dropped' : undefined
    if (slot > entry.lastSlot) return null
    const value = entry.series?.values[slot % RING_SLOTS] ?? entry.value
    return Number.isNaN(value) ? null : value
  }

  labelAt(key: string, slot: number): SampleLabel {
    const entry = this.#entries.get(key)
    return entry?.series?.labels.find(({ slotEnd }) => slot < slotEnd)?.label ?? entry?.label ?? 0
  }

  /** Evicts the data from before `firstSlot`. Yields after each key. */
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

  #recordChange(entry: OffsetEntry, slot: number, label: SampleLabel): void {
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
