import type { AwaitedDisk, AwaitedFile, Disk, DiskFile } from '../../io/index.ts'
import type { Device } from './device.ts'

/** Wraps `disk` so that `device` sees every sync and limits the calls that wait for it. */
export function watchedDisk(disk: Disk, device: Device): AwaitedDisk {
  const { changes } = device
  // A call that waits for a held file would keep all other changes from their turn.
  const changeName = (change: () => Promise<void>): Promise<void> =>
    disk.holdsFiles === true ? change() : changes.run(change)
  const watched = (file: DiskFile): AwaitedFile => ({
    size: () => file.size(),
    read: (target, position) => file.read(target, position),
    writeLater: (buffers, position) => changes.run(() => file.writeLater(buffers, position)),
    truncateLater: (sizeBytes) => changes.run(() => file.truncateLater(sizeBytes)),
    sync: () => device.sync(() => file.sync()),
    close: () => file.close(),
  })
  return {
    exists: (path) => disk.exists(path),
    stat: (path) => disk.stat(path),
    list: (path) => disk.list(path),
    readFile: (path) => disk.readFile(path),
    space: (path) => disk.space(path),
    open: (path, mode) => watched(disk.open(path, mode)),
    openLater: async (path, mode) => watched(await changes.run(() => disk.openLater(path, mode))),
    makeDirectoryLater: (path) => changes.run(() => disk.makeDirectoryLater(path)),
    renameLater: (from, to, kind) => changeName(() => disk.renameLater(from, to, kind)),
    removeLater: (path) => changeName(() => disk.removeLater(path)),
    syncDirectory: (path) => device.sync(() => disk.syncDirectory(path)),
  }
}
