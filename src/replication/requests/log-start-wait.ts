import type { Clock } from '../../io/index.ts'
import { LogError } from '../../log/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { Partition } from '../partition.ts'

/**
 * Waits until no replica that is alive has anything in front of `offset` any more: a new leader would show it again (KIP-107). Its leader must be here.
 *
 * @returns 0 or the error code
 */
export function awaitLogStart(
  partition: Partition,
  offset: number,
  clock: Clock,
  timeoutMs: number,
): Promise<number> {
  const { starts, followers } = partition.replica
  return new Promise((resolve) => {
    const finish = (errorCode: number): void => {
      timer.cancel()
      stop()
      resolve(errorCode)
    }
    const look = (): void => {
      const errorCode = progress(partition, offset)
      if (errorCode !== null) finish(errorCode)
    }
    const timer = clock.after(timeoutMs, () => finish(errorCodes.REQUEST_TIMED_OUT))
    const stop = starts.add(look)
    // Fetches that wait for records are answered at once, and tell where the log starts now.
    followers.notify(Infinity)
    look()
  })
}

/** 0: they are gone; null: not yet; else the error code. */
function progress({ leader }: Partition, offset: number): number | null {
  if (leader === null) return errorCodes.NOT_LEADER_OR_FOLLOWER
  try {
    return leader.lowWatermark >= offset ? 0 : null
  } catch (error) {
    if (error instanceof LogError) return errorCodes.KAFKA_STORAGE_ERROR
    throw error
  }
}
