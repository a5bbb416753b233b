import { DiskError } from '../../io/index.ts'
import type { Disk, DiskFile } from '../../io/index.ts'
import type { Reserve } from './reserve.ts'

/** How much of the reserve the first retry frees. Each further retry frees twice as much. */
const FIRST_DRAW_BYTES = 8 * 1024

/**
 * Wraps `disk` so that a change which finds it full draws on `reserve` and is repeated. That is
 * safe, because each write names its position. A sync is never repeated: its failure has lost data.
 */
export function diskWithReserve(disk: Disk, reserve: Reserve): Disk {
  function now<T>(change: () => T): T {
    for (let sizeBytes = FIRST_DRAW_BYTES; ; sizeBytes *= 2) {
      try {
        return change()
      } catch (error) {
        if (!isFull(error) || !reserve.draw(sizeBytes)) throw error
      }
    }
  }
  async function later<T>(change: () => Promise<T>): Promise<T> {
    for (let sizeBytes = FIRST_DRAW_BYTES; ; sizeBytes *= 2) {
      try {
        return await change()
      } catch (error) {
        if (!isFull(error) || !(await reserve.drawLater(sizeBytes))) throw error
      }
    }
  }
  const drawing = (file: DiskFile): DiskFile => ({
    path: file.path,
    write: (buffers, position) => now(() => file.write(buffers, position)),
    writeLater: (buffers, position) => later(() => file.writeLater(buffers, position)),
    truncate: (sizeBytes) => now(() => file.truncate(sizeBytes)),
    truncateLater: (sizeBytes) => later(() => file.truncateLater(sizeBytes)),
    size: () => file.size(),
    read: (target, position) => file.read(target, position),
    readLater: (target, position) => file.readLater(target, position),
    sync: () => file.sync(),
    syncNow: () => file.syncNow(),
    close: () => file.close(),
    // A direct write is a sync too.
    openDirect: async () => file.openDirect?.() ?? null,
  })
  return {
    holdsFiles: disk.holdsFiles ?? false,
    open: (path, mode) => drawing(now(() => disk.open(path, mode))),
    openLater: async (path, mode) => drawing(await later(() => disk.openLater(path, mode))),
    writeFile: (path, data) => now(() => disk.writeFile(path, data)),
    makeDirectory: (path) => now(() => disk.makeDirectory(path)),
    makeDirectoryLater: (path) => later(() => disk.makeDirectoryLater(path)),
    rename: (from, to) => now(() => disk.rename(from, to)),
    renameLater: (from, to, kind) => later(() => disk.renameLater(from, to, kind)),
    readFile: (path) => disk.readFile(path),
    exists: (path) => disk.exists(path),
    stat: (path) => disk.stat(path),
    list: (path) => disk.list(path),
    removeFile: (path) => disk.removeFile(path),
    removeTree: (path) => disk.removeTree(path),
    removeLater: (path) => disk.removeLater(path),
    syncDirectory: (path) => disk.syncDirectory(path),
    lock: (path) => disk.lock(path),
    space: (path) => disk.space(path),
    spaceLater: (path) => disk.spaceLater(path),
  }
}

function isFull(error: unknown): boolean {
  return error instanceof DiskError && error.code === 'NO_SPACE'
}
