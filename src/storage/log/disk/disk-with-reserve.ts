/**
 * Retries writes that fail with ENOSPC, after releasing some of the log dir's reserved disk space.
 */
import { DiskError } from '#foundation/io'
import type { Disk, DiskFile } from '#foundation/io'
import type { DiskReserve } from './reserve.ts'

/** How much of the reserve the first retry frees. Each further retry frees twice as much. */
const FIRST_RELEASE_BYTES = 8 * 1024

/**
 * Wraps `disk` so that an operation which fails with ENOSPC shrinks the reserve file and is
 * retried. That is safe, because positional writes are idempotent. An fsync is never retried: its
 * failure means that data was lost.
 */
export function diskWithReserve(
  disk: Disk,
  reserve: Pick<DiskReserve, 'releaseSpace' | 'releaseSpaceAsync'>,
): Disk {
  function withRetry<T>(operation: () => T): T {
    for (let sizeBytes = FIRST_RELEASE_BYTES; ; sizeBytes *= 2) {
      try {
        return operation()
      } catch (error) {
        if (!isNoSpaceError(error) || !reserve.releaseSpace(sizeBytes)) throw error
      }
    }
  }
  async function withRetryAsync<T>(operation: () => Promise<T>): Promise<T> {
    for (let sizeBytes = FIRST_RELEASE_BYTES; ; sizeBytes *= 2) {
      try {
        return await operation()
      } catch (error) {
        if (!isNoSpaceError(error) || !(await reserve.releaseSpaceAsync(sizeBytes))) throw error
      }
    }
  }
  const wrapFile = (file: DiskFile): DiskFile => ({
    path: file.path,
    write: (buffers, position) => withRetry(() => file.write(buffers, position)),
    writeAsync: (buffers, position) => withRetryAsync(() => file.writeAsync(buffers, position)),
    truncate: (sizeBytes) => withRetry(() => file.truncate(sizeBytes)),
    truncateAsync: (sizeBytes) => withRetryAsync(() => file.truncateAsync(sizeBytes)),
    size: () => file.size(),
    read: (target, position) => file.read(target, position),
    readAsync: (target, position) => file.readAsync(target, position),
    sync: () => file.sync(),
    // The blocking form of `sync`.
    syncNow: () => file.syncNow(),
    close: () => file.close(),
    // Not retried: a direct (O_DIRECT) write also acts as an fsync.
    openDirect: async () => file.openDirect?.() ?? null,
  })
  return {
    // True on Windows, where an open file blocks its own rename or removal.
    holdsFiles: disk.holdsFiles ?? false,
    open: (path, mode) => wrapFile(withRetry(() => disk.open(path, mode))),
    openAsync: async (path, mode) =>
      wrapFile(await withRetryAsync(() => disk.openAsync(path, mode))),
    writeFile: (path, data) => withRetry(() => disk.writeFile(path, data)),
    makeDirectory: (path) => withRetry(() => disk.makeDirectory(path)),
    makeDirectoryAsync: (path) => withRetryAsync(() => disk.makeDirectoryAsync(path)),
    rename: (from, to) => withRetry(() => disk.rename(from, to)),
    renameAsync: (from, to, kind) => withRetryAsync(() => disk.renameAsync(from, to, kind)),
    readFile: (path) => disk.readFile(path),
    exists: (path) => disk.exists(path),
    stat: (path) => disk.stat(path),
    list: (path) => disk.list(path),
    removeFile: (path) => disk.removeFile(path),
    removeTree: (path) => disk.removeTree(path),
    removeAsync: (path) => disk.removeAsync(path),
    setModifiedAsync: async (path, modifiedMs) => disk.setModifiedAsync?.(path, modifiedMs),
    syncDirectory: (path) => disk.syncDirectory(path),
    lock: (path) => disk.lock(path),
    space: (path) => disk.space(path),
    spaceAsync: (path) => disk.spaceAsync(path),
  }
}

function isNoSpaceError(error: unknown): boolean {
  return error instanceof DiskError && error.code === 'NO_SPACE'
}
