/**
 * The time axis of the one-hour history behind the web console's charts. A slot is the sequence
 * number of a sampling interval: the wall-clock time divided by {@link SAMPLE_INTERVAL_MS}.
 */
import type { RunLengthSeries } from '#kafka/http-reports'

export const SAMPLE_INTERVAL_MS = 15_000
export const SLOTS_PER_HOUR = 240
/**
 * The length of the ring buffers. Slightly more than an hour, so that a new sample does not
 * overwrite a slot that a report in progress still reads.
 */
export const RING_SLOTS = SLOTS_PER_HOUR + 2

/**
 * Encodes a series as a step function: returns `[slot, value]` for the first slot and for each slot
 * in which the value changes.
 */
export function runLengthEncode<Value>(
  slots: readonly number[],
  valueAt: (slot: number) => Value,
): RunLengthSeries<Value> {
  const runs: Array<[number, Value]> = []
  for (const slot of slots) {
    const value = valueAt(slot)
    if (runs.length === 0 || runs.at(-1)?.[1] !== value) runs.push([slot, value])
  }
  return runs
}
