/** The time axis of the history. */
import type { Steps } from '../../http/index.ts'

export const SAMPLE_INTERVAL_MS = 15_000
/** One hour. */
export const SLOTS_PER_HOUR = 240
/** A little longer than the hour, so that a sample does not overwrite what a report is reading. */
export const RING_SLOTS = SLOTS_PER_HOUR + 2

/** The values of `slots`, without those that equal the one before. */
export function runLengthEncode<Value>(
  slots: readonly number[],
  valueAt: (slot: number) => Value,
): Steps<Value> {
  const runs: Array<[number, Value]> = []
  for (const slot of slots) {
    const value = valueAt(slot)
    if (runs.length === 0 || runs.at(-1)?.[1] !== value) runs.push([slot, value])
  }
  return runs
}
