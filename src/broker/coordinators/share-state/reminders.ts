/**
 * Reminds partition leaders to write pending dead letters. A leader loads a share-partition at its
 * first fetch, and only then writes the dead letters that are due. If the group has no member, no
 * fetch comes, and only the share coordinator knows of the dead letters. So the coordinator reminds
 * the leader until they are written. A timer runs only while dead letters are pending.
 */
import type { StateBatch } from '#kafka/coordinator-records/share-state'
import { ARCHIVING, AVAILABLE } from './batches.ts'
import type { ShareStateStep } from './state.ts'

/** A leader that has the share-partition loaded is usually done long before. */
const REMINDER_INTERVAL_MS = 5_000

const TIMER = 'remind'

/** Call this when a share-partition {@link awaitsLetters}. */
export function remindLater(step: ShareStateStep): void {
  if (step.state.isReminding) return
  step.state.isReminding = true
  step.schedule(TIMER, REMINDER_INTERVAL_MS, remind)
}

/**
 * True if a leader that loads these batches would write dead letters. It gives up a record whose last
 * delivery has begun.
 */
export function awaitsLetters(
  { deadLetters }: ShareStateStep,
  groupId: string,
  batches: readonly StateBatch[],
): boolean {
  const open = batches.filter((one) => [AVAILABLE, ARCHIVING].includes(one.deliveryState))
  const deliveriesMax = open.length === 0 ? null : deadLetters.deliveriesMaxOf(groupId)
  if (deliveriesMax === null) return false
  return open.some((one) => one.deliveryState === ARCHIVING || one.deliveryCount >= deliveriesMax)
}

/** The share-partitions whose leaders need a reminder. */
export function awaitingLetters(step: ShareStateStep) {
  return [...step.state.stored.values()].filter(({ key, value }) =>
    awaitsLetters(step, key.groupId, value.stateBatches),
  )
}

function remind(step: ShareStateStep): void {
  step.state.isReminding = false
  const waiting = awaitingLetters(step)
  for (const { key } of waiting) step.emit({ remindOf: key })
  if (waiting.length > 0) remindLater(step)
}
