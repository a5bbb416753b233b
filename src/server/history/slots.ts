/** The time axis of the history. */
import type { Steps } from '../../http/index.ts'

export const STEP_MS = 15_000
/** One hour. */
export const SLOTS = 240
/** A little longer than the hour, so that a sample does not overwrite what a report is reading. */
export const RING_SLOTS = SLOTS + 2

/** The values of `slots`, without those that equal the one before. */
export function stepsOf<Value>(
  slots: readonly number[],
  valueAt: (slot: number) => Value,
): Steps<Value> {
  const steps: Array<[number, Value]> = []
  for (const slot of slots) {
    const value = valueAt(slot)
    if (steps.length === 0 || steps.at(-1)?.[1] !== value) steps.push([slot, value])
  }
  return steps
}
