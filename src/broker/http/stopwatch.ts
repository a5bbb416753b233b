/**
 * Records when a log's end offset, high watermark and durable (flushed) end each pass one given
 * record. It polls for a short while, so the write path needs no hooks for the console.
 */
import { machineMs } from '#foundation/io'
import type { Clock, Timer } from '#foundation/io'
import type { LogEnds } from './local-logs.ts'

/** For each end that has passed the record: when that was first seen, by {@link machineMs}. */
export type Sightings = Partial<Record<keyof LogEnds, number>>

/** How long a walk is watched. */
export const WATCH_MS = 60_000
const FAST_FOR_MS = 1_000
const ENDS = ['logEnd', 'highWatermark', 'durableEnd'] as const

export class Stopwatch {
  #offset = -1
  #seen: Sightings = {}
  #timer: Timer | null = null

  /** Forgets the previous record, and watches the one at `offset`. */
  start(clock: Clock, offset: number, readEnds: () => LogEnds | null): void {
    this.#timer?.cancel()
    this.#offset = offset
    this.#seen = {}
    const startedMs = machineMs()
    const look = (): void => {
      const ends = readEnds()
      const nowMs = machineMs()
      for (const end of ENDS) if (ends !== null && ends[end] > offset) this.#seen[end] ??= nowMs
      const ageMs = nowMs - startedMs
      if (ageMs > WATCH_MS || ENDS.every((end) => end in this.#seen)) return
      this.#timer = clock.after(ageMs < FAST_FOR_MS ? 0 : 20, look)
    }
    look()
  }

  sightingsOf(offset: number): Sightings {
    return offset === this.#offset ? this.#seen : {}
  }
}
