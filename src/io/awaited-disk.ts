import type { DirectoryEntry, Disk, DiskFile, FileStat, OpenMode } from './disk.ts'

/** The part of {@link DiskFile} that never changes the file on the event loop. */
export type AwaitedFile = Pick<
  DiskFile,
  'size' | 'read' | 'writeLater' | 'truncateLater' | 'sync' | 'close'
>

/**
 * The part of {@link Disk} that never changes anything on the event loop. Code that writes into a
 * log dir gets this type, so the compiler keeps it from blocking on a stalled device.
 */
export interface AwaitedDisk extends Pick<
  Disk,
  | 'exists'
  | 'stat'
  | 'list'
  | 'readFile'
  | 'space'
  | 'makeDirectoryLater'
  | 'renameLater'
  | 'removeLater'
  | 'syncDirectory'
> {
  open(path: string, mode: 'read' | 'write'): AwaitedFile
  openLater(path: string, mode: OpenMode): Promise<AwaitedFile>
}

/** Creates or overwrites a file, and syncs its content if asked to. Rejects with DiskError. */
export async function writeWholeFile(
  disk: AwaitedDisk,
  path: string,
  content: Uint8Array,
  { sync = false } = {},
): Promise<void> {
  const file = await disk.openLater(path, 'create')
  try {
    if (file.size() > 0) await file.truncateLater(0)
    await file.writeLater([content], 0)
    if (sync) await file.sync()
  } finally {
    file.close()
  }
}

/**
 * Replaces a file so that a crash at any moment leaves either the old or the new content. Sync the
 * directory afterwards to make sure that it is the new one. Rejects with DiskError.
 */
export async function replaceAtomically(
  disk: AwaitedDisk,
  path: string,
  content: Uint8Array,
): Promise<void> {
  await writeWholeFile(disk, `${path}.tmp`, content, { sync: true })
  await disk.renameLater(`${path}.tmp`, path, 'file')
}

/** {@link replaceAtomically}, and the new content survives a power cut when this resolves. */
export async function writeDurably(
  disk: AwaitedDisk,
  dirPath: string,
  name: string,
  content: string | Uint8Array,
): Promise<void> {
  const bytes = typeof content === 'string' ? Buffer.from(content) : content
  await replaceAtomically(disk, `${dirPath}/${name}`, bytes)
  await disk.syncDirectory(dirPath)
}

/** Off the event loop, if the disk can. */
export async function statLater(disk: Disk, path: string): Promise<FileStat | null> {
  return disk.statLater === undefined ? disk.stat(path) : disk.statLater(path)
}

/** Off the event loop, if the disk can. */
export async function listLater(disk: Disk, path: string): Promise<DirectoryEntry[]> {
  return disk.listLater === undefined ? disk.list(path) : disk.listLater(path)
}
