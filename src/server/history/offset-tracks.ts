/**
 * Offsets over the last hour, by key. Pure. An offset at rest is one number. It gets a series at its
 * first change, and gives that back an hour after its last.
 */
import type { Remembered } from '../../http/index.ts'
import { RING_SLOTS } from './slots.ts'

/** Says what an offset stands for. It is kept with the offset, and rarely changes. */
export type Label = number | string

interface Series {
  /** By slot, modulo its length. NaN where nothing was noted. */
  readonly values: Float64Array
  /** The earlier labels, oldest first. */
  labels: Array<{ readonly label: Label; readonly slotEnd: number }>
  changedSlot: number
}

interface Track {
  firstSlot: number
  lastSlot: number
  value: number
  label: Label
  /** What lay before `firstSlot` was dropped, because no series was free. */
  isCut: boolean
  series: Series | null
}

export interface TrackRules {
  readonly seriesMax: number
  /** The offsets never go back. So one that is the same after a pause was the same during it. */
  readonly isMonotonic: boolean
}

export class OffsetTracks {
  readonly #rules: TrackRules
  readonly #tracks = new Map<string, Track>()
  #seriesCount = 0

  constructor(rules: TrackRules) {
    this.#rules = rules
  }

  keys(): Iterable<string> {
    return this.#tracks.keys()
  }

  has(key: string): boolean {
    return this.#tracks.has(key)
  }

  /** Slots must not go back. */
  note(key: string, slot: number, value: number, label: Label = 0): void {
    const track = this.#tracks.get(key)
    if (track === undefined) {
      const first = { firstSlot: slot, lastSlot: slot, value, label, isCut: false, series: null }
      this.#tracks.set(key, first)
      return
    }
    const isUnbroken = this.#rules.isMonotonic || slot <= track.lastSlot + 1
    const isSame = isUnbroken && value === track.value && label === track.label
    if (!isSame) this.#noteChange(track, slot, label)
    const values = track.series?.values
    if (values !== undefined) {
      for (let at = Math.max(track.lastSlot + 1, slot - RING_SLOTS); at < slot; at++)
        values[at % RING_SLOTS] = isSame ? value : Number.NaN
      values[slot % RING_SLOTS] = value
    }
    track.lastSlot = slot
    track.value = value
    track.label = label
  }

  /** Undefined before the key was first noted. */
  valueAt(key: string, slot: number): Remembered | undefined {
    const track = this.#tracks.get(key)
    if (track === undefined) return undefined
    if (slot < track.firstSlot) return track.isCut ? 'dropped' : undefined
    if (slot > track.lastSlot) return null
    const value = track.series?.values[slot % RING_SLOTS] ?? track.value
    return Number.isNaN(value) ? null : value
  }

  labelAt(key: string, slot: number): Label {
    const track = this.#tracks.get(key)
    return track?.series?.labels.find(({ slotEnd }) => slot < slotEnd)?.label ?? track?.label ?? 0
  }

  /** Forgets what lies before `firstSlot`. Yields at each key. */
  *forgetBefore(firstSlot: number): Generator<void> {
    for (const [key, track] of this.#tracks) {
      const { series, lastSlot } = track
      if (series !== null && series.changedSlot <= firstSlot) {
        track.series = null
        this.#seriesCount -= 1
      } else if (series !== null && series.labels.length > 0) {
        series.labels = series.labels.filter(({ slotEnd }) => slotEnd > firstSlot)
      }
      if (lastSlot < firstSlot) this.#tracks.delete(key)
      yield
    }
  }

  #noteChange(track: Track, slot: number, label: Label): void {
    if (track.series === null) {
      if (this.#seriesCount >= this.#rules.seriesMax) {
        track.firstSlot = slot
        track.isCut = true
        return
      }
      const values = new Float64Array(RING_SLOTS).fill(track.value)
      track.series = { values, labels: [], changedSlot: slot }
      this.#seriesCount += 1
    }
    track.series.changedSlot = slot
    if (label !== track.label) track.series.labels.push({ label: track.label, slotEnd: slot })
  }
}
