/**
 * The subset of the disk interface that changes nothing on the event loop, and helpers that write
 * whole files atomically and durably.
 */
import type { DirectoryEntry, Disk, DiskFile, FileStat, OpenMode } from './disk.ts'

/** The part of {@link DiskFile} that never changes the file on the event loop. */
export type AsyncFile = Pick<
  DiskFile,
  'size' | 'read' | 'writeAsync' | 'truncateAsync' | 'sync' | 'close'
>

/**
 * The part of {@link Disk} that never changes anything on the event loop. Code that writes into a
 * log dir gets this type, so the compiler keeps it from blocking on a stalled device.
 */
export interface AsyncDisk extends Pick<
  Disk,
  | 'exists'
  | 'stat'
  | 'list'
  | 'readFile'
  | 'space'
  | 'makeDirectoryAsync'
  | 'renameAsync'
  | 'setModifiedAsync'
  | 'removeAsync'
  | 'syncDirectory'
> {
  open(path: string, mode: 'read' | 'write'): AsyncFile
  openAsync(path: string, mode: OpenMode): Promise<AsyncFile>
}

/** A file's bytes, or their chunks. */
type Content = Uint8Array | AsyncIterable<Uint8Array>

/** Creates or overwrites a file, and syncs its content if asked to. Rejects with DiskError. */
export async function writeWholeFile(
  disk: AsyncDisk,
  path: string,
  content: Content,
  { sync = false } = {},
): Promise<void> {
  const file = await disk.openAsync(path, 'create')
  try {
    if (file.size() > 0) await file.truncateAsync(0)
    let position = 0
    if (content instanceof Uint8Array) await file.writeAsync([content], 0)
    else for await (const chunk of content) position += await file.writeAsync([chunk], position)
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
  disk: AsyncDisk,
  path: string,
  content: Content,
): Promise<void> {
  await writeWholeFile(disk, `${path}.tmp`, content, { sync: true })
  await disk.renameAsync(`${path}.tmp`, path, 'file')
}

/** {@link replaceAtomically}, and the new content survives a power cut when this resolves. */
export async function writeDurably(
  disk: AsyncDisk,
  dirPath: string,
  name: string,
  content: string | Content,
): Promise<void> {
  const bytes = typeof content === 'string' ? Buffer.from(content) : content
  await replaceAtomically(disk, `${dirPath}/${name}`, bytes)
  await disk.syncDirectory(dirPath)
}

/** Off the event loop, if the disk can. */
export async function statAsync(disk: Disk, path: string): Promise<FileStat | null> {
  return disk.statAsync === undefined ? disk.stat(path) : disk.statAsync(path)
}

/** Off the event loop, if the disk can. */
export async function listAsync(disk: Disk, path: string): Promise<DirectoryEntry[]> {
  return disk.listAsync === undefined ? disk.list(path) : disk.listAsync(path)
}
