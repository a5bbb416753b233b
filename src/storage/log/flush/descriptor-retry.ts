import { DiskError, sleep, withProcessKeptAlive } from '#foundation/io'
import { LogError } from '../errors.ts'
import type { LogDirContext } from '../log-state.ts'

const BACKOFF_MS = 10
/** The descriptors may belong to requests that wait for this very flush, so the wait must end. */
const ATTEMPTS_MAX = 3000

/**
 * Repeats a flush that could not open a file, for lack of file descriptors. Unlike a failed fsync,
 * that is safe to retry. Use it for flushes that no caller can repeat: the caller of an embedded
 * log would append the records a second time, and a log that is deleted or set aside has no later
 * flush.
 */
export async function retryWithoutDescriptors(
  { clock, writer }: LogDirContext,
  flush: () => Promise<void>,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await flush()
    } catch (error) {
      const code = error instanceof LogError || error instanceof DiskError ? error.code : null
      if (code !== 'TOO_MANY_FILES' || attempt === ATTEMPTS_MAX) throw error
    }
    if (attempt > 1) await withProcessKeptAlive(() => sleep(clock, BACKOFF_MS))
    writer.files.closeUnused()
  }
}
