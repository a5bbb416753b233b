import type { DiskOperation } from './disk-faults.ts'

/** From here on a process must know that its device is slow, and write elsewhere than on its loop. */
const NOTICED_MS = 16
/** They change a file or a directory, be it only the time at which it was written. */
const CHANGING: ReadonlySet<DiskOperation> = new Set([
  'write',
  'writeFile',
  'makeDirectory',
  'rename',
  'remove',
  'truncate',
])

interface Flush {
  readonly startedMs: number
  /** The file system commits its journal for it, on which whoever changes anything may have to wait from the first moment. */
  readonly isCommit: boolean
}

/** The flushes of one process that have not ended. */
export class WaitingFlushes {
  /** By device, oldest first. */
  readonly #flushes = new Map<string, Flush[]>()

  /** Returns what ends it. */
  begin(path: string, flush: Flush): () => void {
    const device = deviceOf(path)
    const flushes = this.#flushes.get(device) ?? []
    this.#flushes.set(device, flushes)
    flushes.push(flush)
    return () => void flushes.splice(flushes.indexOf(flush), 1)
  }

  /** Why a call on the loop might wait for the device; null: it does not. */
  problemOf(
    operation: DiskOperation,
    path: string,
    { nowMs, thawedMs }: { readonly nowMs: number; readonly thawedMs: number },
  ): string | null {
    if (!CHANGING.has(operation)) return null
    const flushes = this.#flushes.get(deviceOf(path)) ?? []
    const [oldest] = flushes
    if (oldest === undefined) return null
    if (flushes.some(({ isCommit }) => isCommit)) return 'the file system commits its journal'
    // While it was frozen it could notice nothing.
    const waitedMs = nowMs - Math.max(oldest.startedMs, thawedMs)
    return waitedMs > NOTICED_MS ? `a flush has waited for ${waitedMs.toFixed(1)} ms` : null
  }
}

/** Every folder on the second level is taken for a device of its own. */
function deviceOf(path: string): string {
  let end = -1
  for (let slashes = 0; slashes < 3; slashes++) {
    end = path.indexOf('/', end + 1)
    if (end < 0) return path
  }
  return path.slice(0, end)
}
