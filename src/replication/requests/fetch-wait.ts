import type { Clock } from '../../io/index.ts'
import type { DataWaiters } from './waiting.ts'

/**
 * Waits until `minBytes` are available across all lists, or `maxWaitMs` has passed. Reads nothing.
 *
 * @param bytesReady bytes that are already available
 * @param onceGone registers a handler for the client's disconnect; returns a function to remove it
 * @returns false if the client has disconnected
 */
export function awaitBytes(
  clock: Clock,
  lists: Iterable<DataWaiters>,
  bytesReady: number,
  minBytes: number,
  maxWaitMs: number,
  onceGone: (handler: () => void) => () => void,
  isReadCommitted = false,
): Promise<boolean> {
  return new Promise((resolve) => {
    let bytes = bytesReady
    const leave: Array<() => void> = []
    const finish = (isWanted: boolean): void => {
      timer.cancel()
      for (const stop of leave) stop()
      resolve(isWanted)
    }
    const timer = clock.after(maxWaitMs, () => finish(true))
    for (const list of lists) {
      leave.push(
        list.add((newBytes, stableBytes) => {
          bytes += isReadCommitted ? stableBytes : newBytes
          if (bytes >= minBytes) finish(true)
        }),
      )
    }
    leave.push(onceGone(() => finish(false)))
  })
}
