/**
 * A disk wrapper that retries renames and removals while another program holds the file open.
 *
 * Windows refuses to rename or remove what somebody holds open, and virus scanners open every new
 * file. Unlike a failed sync, such a refusal has lost nothing, so the disk repeats the call. A
 * missing permission has the same error code: it is reported only after the last attempt.
 * (Microsoft, FILE_RENAME_INFORMATION, "Special rules for renaming open files"; KAFKA-1194.)
 */
import { listAsync, statAsync } from './async-disk.ts'
import { DiskError } from './disk.ts'
import type { Disk } from './disk.ts'

const PATIENCE_MS = 60_000
const PAUSE_MS_MAX = 250

/** Two ways to let time pass. */
export interface Pauses {
  /** Unlike a timer of the Clock seam, this keeps the process alive. */
  sleep(delayMs: number): Promise<void>
  /** Stops the thread. */
  block(delayMs: number): void
}

/** Returns a disk that repeats the renames and removals of `disk` while a file is held. */
export function waitingForHeldFiles(disk: Disk, pauses: Pauses): Disk {
  function now(change: () => void): void {
    for (let waitedMs = 0; ;) {
      try {
        return change()
      } catch (error) {
        const pauseMs = pauseAfter(error, waitedMs)
        pauses.block(pauseMs)
        waitedMs += pauseMs
      }
    }
  }
  async function later(change: () => Promise<void>): Promise<void> {
    for (let waitedMs = 0; ;) {
      try {
        return await change()
      } catch (error) {
        const pauseMs = pauseAfter(error, waitedMs)
        await pauses.sleep(pauseMs)
        waitedMs += pauseMs
      }
    }
  }
  return {
    holdsFiles: true,
    rename: (from, to) => now(() => disk.rename(from, to)),
    renameAsync: (from, to, kind) => later(() => disk.renameAsync(from, to, kind)),
    removeFile: (path) => now(() => disk.removeFile(path)),
    removeTree: (path) => now(() => disk.removeTree(path)),
    removeAsync: (path) => later(() => disk.removeAsync(path)),
    open: (path, mode) => disk.open(path, mode),
    openAsync: (path, mode) => disk.openAsync(path, mode),
    readFile: (path) => disk.readFile(path),
    writeFile: (path, data) => disk.writeFile(path, data),
    exists: (path) => disk.exists(path),
    stat: (path) => disk.stat(path),
    statAsync: (path) => statAsync(disk, path),
    list: (path) => disk.list(path),
    listAsync: (path) => listAsync(disk, path),
    makeDirectory: (path) => disk.makeDirectory(path),
    makeDirectoryAsync: (path) => disk.makeDirectoryAsync(path),
    setModifiedAsync: async (path, modifiedMs) => disk.setModifiedAsync?.(path, modifiedMs),
    syncDirectory: (path) => disk.syncDirectory(path),
    lock: (path) => disk.lock(path),
    space: (path) => disk.space(path),
    spaceAsync: (path) => disk.spaceAsync(path),
    get filesMax() {
      return disk.filesMax ?? Infinity
    },
    get flushWarning() {
      return disk.flushWarning ?? null
    },
  }
}

/** The pause before the next attempt, twice the last one. Throws `error` if there is to be none. */
function pauseAfter(error: unknown, waitedMs: number): number {
  const isHeld = error instanceof DiskError && error.code === 'DENIED'
  if (!isHeld || waitedMs >= PATIENCE_MS) throw error
  return Math.min(waitedMs + 1, PAUSE_MS_MAX)
}
