/**
 * Files and directories. Paths use '/' and are absolute or relative to the working directory.
 *
 * Writes go to the page cache and survive a crash of the process. They survive a power cut only
 * after a successful {@link DiskFile.sync}. Creating, renaming or removing a name also needs
 * {@link Disk.syncDirectory}. After a failed sync, all writes since the last good one may be lost,
 * even if a later sync succeeds: the kernel marks the pages clean ("fsyncgate").
 *
 * Synchronous calls use the page cache and metadata, and should take microseconds. Calls that wait
 * for a device return a promise. Every failure is a {@link DiskError}.
 */
export interface Disk {
  /**
   * Opens a file. 'read': must exist. 'write': must exist, read and write. 'create': made if it is
   * missing, read and write. 'exclusive': must not exist, read and write.
   */
  open(path: string, mode: OpenMode): DiskFile
  /** {@link open} off the event loop, because a busy device can block directory changes. */
  openAsync(path: string, mode: OpenMode): Promise<DiskFile>
  /** The whole file. Throws NOT_FOUND when it is missing. */
  readFile(path: string): Buffer
  /** Creates or replaces the file, without syncing it. */
  writeFile(path: string, data: Uint8Array): void
  /** May also be false when the disk cannot tell. Use {@link stat} where that would lose data. */
  exists(path: string): boolean
  /** null when the path does not exist. */
  stat(path: string): FileStat | null
  /** {@link stat} off the event loop. Absent where it cannot wait for a server. */
  statAsync?(path: string): Promise<FileStat | null>
  /** Entries in no particular order. Throws NOT_FOUND. */
  list(path: string): DirectoryEntry[]
  /** {@link list} off the event loop. Absent where it cannot wait for a server. */
  listAsync?(path: string): Promise<DirectoryEntry[]>
  /** Creates the directory and its missing parents. Only their owner and group may use them. */
  makeDirectory(path: string): void
  /** {@link makeDirectory} off the event loop. */
  makeDirectoryAsync(path: string): Promise<void>
  /** Replaces `to` if it exists (files). Directories: `to` must not exist. */
  rename(from: string, to: string): void
  /** {@link rename} off the event loop. To say that `from` is a file saves a turn of the loop. */
  renameAsync(from: string, to: string, kind?: 'file'): Promise<void>
  /**
   * Sets a file's {@link FileStat.modifiedMs}, off the event loop. Absent where the disk cannot.
   * Some file systems refuse it.
   */
  setModifiedAsync?(path: string, modifiedMs: number): Promise<void>
  /** Removes a file. Missing is not an error. */
  removeFile(path: string): void
  /** Removes a directory with all that is in it. Missing is not an error. */
  removeTree(path: string): void
  /**
   * Removes a file or a directory with all that is in it, off the loop: freeing a large file takes
   * a while. Missing is not an error.
   */
  removeAsync(path: string): Promise<void>
  /**
   * fsync of a directory: its entries survive a power cut once this resolves, unless the file
   * system does not support the call.
   */
  syncDirectory(path: string): Promise<void>
  /**
   * Takes the lock on the file `path`, which is made if it is missing and stays empty, or throws
   * LOCKED. Released by the returned function or when the process ends, however it ends. Do not
   * open the file otherwise: in a bundle, closing it weakens the lock. `isHeld` turns false
   * for good when the file is removed or replaced before the release.
   */
  lock(path: string): (() => void) & { readonly isHeld?: () => boolean }
  space(path: string): DiskSpace
  /** {@link space} off the event loop, because a network file system asks its server. */
  spaceAsync(path: string): Promise<DiskSpace>
  /** How many files may stay open permanently. Absent or Infinity if no limit is known. */
  readonly filesMax?: number
  /** For the operator, if a sync may not survive a power cut here. Otherwise absent or null. */
  readonly flushWarning?: string | null
  /**
   * True where a rename or removal waits, for up to a minute, while somebody holds a file open:
   * on Windows. The synchronous calls then block the event loop.
   */
  readonly holdsFiles?: boolean
}

/** The capacity of one file system. */
export interface DiskSpace {
  /** Bytes available to this process. */
  readonly freeBytes: number
  readonly totalBytes: number
  /** The number of free inodes. Absent if the file system sets no limit. */
  readonly freeFiles?: number
}

export type OpenMode = 'read' | 'write' | 'create' | 'exclusive'

export interface DiskFile {
  readonly path: string
  /** Current length in bytes, as seen by this process. */
  size(): number
  /**
   * Writes `buffers` one after another at `position`, through the page cache. Writes all of it or
   * throws; after a throw the file may hold any part of it. Returns the bytes written.
   */
  write(buffers: readonly Uint8Array[], position: number): number
  /** {@link write} off the event loop, because a busy device can block writes. */
  writeAsync(buffers: readonly Uint8Array[], position: number): Promise<number>
  /** Fills `target` from `position`; returns the bytes read, fewer only at the end of the file. */
  read(target: Uint8Array, position: number): number
  /** {@link read} off the event loop, for data that may not be in the page cache. */
  readAsync(target: Uint8Array, position: number): Promise<number>
  /** fdatasync: all that was written before this call is on the device when it resolves. */
  sync(): Promise<void>
  /** A {@link sync} that blocks the event loop. A running node must not call it. */
  syncNow(): void
  /** Cuts or zero-extends the file. */
  truncate(sizeBytes: number): void
  /** {@link truncate} off the event loop. */
  truncateAsync(sizeBytes: number): Promise<void>
  /** Closing does not sync. Harmless when closed; any other call after it throws. */
  close(): void
  /** {@link close} off the event loop. Absent where closing cannot wait for a server. */
  closeAsync?(): Promise<void>
  /**
   * Opens a faster way to overwrite this file durably. Absent or null where there is none: use
   * {@link write} and {@link sync} then. The file must be open for writing, and have been synced
   * with its whole length. Never rejects.
   */
  openDirect?(): Promise<DirectFile | null>
}

/** A direct write begins at a multiple of this, and is padded with zeros up to the next one. */
export const DIRECT_PAGE_BYTES = 4096

/**
 * Overwrites whole pages of a file on the device, one write at a time. A write that has succeeded
 * survives a power cut, and reads of the file show it. It makes no other write durable. One that
 * fails or is interrupted may leave any part of its bytes.
 */
export interface DirectFile {
  /** Blocks the event loop until the device has the bytes. A running node must not call it. */
  write(bytes: Uint8Array, position: number): void
  /** {@link write} off the event loop. The caller may reuse `bytes` at once. */
  writeAsync(bytes: Uint8Array, position: number): Promise<void>
  /** Lets a running write finish, and leaves the {@link DiskFile} open. Harmless when closed. */
  close(): void
}

export interface FileStat {
  readonly kind: 'file' | 'directory' | 'other'
  readonly sizeBytes: number
  readonly modifiedMs: number
  /** The same for all paths of one file system. Absent where the disk cannot tell. */
  readonly device?: number
}

export interface DirectoryEntry {
  readonly name: string
  readonly kind: 'file' | 'directory' | 'other'
}

export type DiskErrorCode =
  | 'NOT_FOUND'
  | 'EXISTS'
  | 'NO_SPACE'
  | 'IO'
  | 'LOCKED'
  | 'TOO_MANY_FILES'
  | 'DENIED'
  | 'NAME_TOO_LONG'
  | 'OTHER'

/** Every failure of the Disk seam. `NO_SPACE` may be temporary; `IO` is permanent. */
export class DiskError extends Error {
  override readonly name = 'DiskError'
  readonly code: DiskErrorCode
  readonly path: string

  constructor(code: DiskErrorCode, action: string, path: string, cause?: unknown) {
    super(`Cannot ${action} ${path}: ${cause instanceof Error ? cause.message : code}`, { cause })
    this.code = code
    this.path = path
  }
}
