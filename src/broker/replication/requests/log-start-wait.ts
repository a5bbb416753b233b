import type { Clock, Timer } from '#foundation/io'
import { errorCodes } from '#kafka/protocol'
import { LogError } from '#storage/log'
import type { Partition } from '../partition.ts'

/** A follower needs about this long to make a new log start durable. */
const FIRST_PAUSE_MS = 2
const PAUSE_GROWTH = 1.5

/**
 * Waits until every replica that is alive or may be elected has durably deleted the records before
 * `offset`, so that a new leader cannot serve them again (KIP-107; DelayedDeleteRecords in Apache
 * Kafka). This node must be the leader.
 *
 * @returns 0 or the error code
 */
export function awaitLowWatermark(
  partition: Partition,
  offset: number,
  clock: Clock,
  timeoutMs: number,
): Promise<number> {
  const { logStartWaiters, followerFetchWaiters } = partition.replica
  return new Promise((resolve) => {
    let nextWake: Timer | null = null
    const finish = (errorCode: number): void => {
      timer.cancel()
      nextWake?.cancel()
      logStartWaiters.remove(listener)
      resolve(errorCode)
    }
    const check = (): void => {
      const errorCode = checkLowWatermark(partition, offset)
      if (errorCode !== null) finish(errorCode)
    }
    const timer = clock.after(timeoutMs, () => finish(errorCodes.REQUEST_TIMED_OUT))
    const listener = { notify: check }
    logStartWaiters.add(listener)
    // The followers learn the new log start from a response, and report it in a later fetch, once it
    // is durable. So their waiting fetches are answered now, and again after growing pauses.
    const wake = (pauseMs: number): void => {
      nextWake = clock.after(pauseMs, () => wake(pauseMs * PAUSE_GROWTH))
      followerFetchWaiters.notify(Infinity)
    }
    wake(FIRST_PAUSE_MS)
    check()
  })
}

/** Returns 0 if all those replicas have deleted the records, null if not yet, or an error code. */
function checkLowWatermark({ leader }: Partition, offset: number): number | null {
  if (leader === null) return errorCodes.NOT_LEADER_OR_FOLLOWER
  try {
    return leader.lowWatermark >= offset ? 0 : null
  } catch (error) {
    if (error instanceof LogError) return errorCodes.KAFKA_STORAGE_ERROR
    throw error
  }
}
