/**
 * A bounded cache of open file descriptors. Ten thousand partitions have tens of thousands of
 * files, and a process often gets only a few thousand descriptors. So a file is opened on demand,
 * and the cache closes files that were not used recently.
 */
import { DiskError } from '#foundation/io'
import type { Disk, DiskFile } from '#foundation/io'

/** How many files the cache closes when the process has run out of descriptors. */
const EMERGENCY_EVICTIONS = 64

/** A file that is open only while the cache has room for it. */
export interface CachedFile {
  readonly path: string
  handle: DiskFile | null
  /** The reference bit: the file was used since the last eviction pass. */
  wasRecentlyUsed: boolean
  /** Number of unfinished calls that need the file to stay open. */
  pins: number
}

export class FileCache {
  readonly disk: Disk
  readonly #openFilesMax: number
  /** The next candidate for eviction comes first. */
  readonly #openFiles = new Set<CachedFile>()

  constructor(disk: Disk, openFilesMax: number) {
    this.disk = disk
    this.#openFilesMax = openFilesMax
  }

  get openCount(): number {
    return this.#openFiles.size
  }

  /** Returns the open file. It may be closed again by the next call, unless it is pinned. */
  getOrOpen(cached: CachedFile, mode: 'write' | 'create' = 'write'): DiskFile {
    cached.wasRecentlyUsed = true
    if (cached.handle !== null) return cached.handle
    while (this.#openFiles.size >= this.#openFilesMax && this.#evictOne());
    try {
      cached.handle = this.disk.open(cached.path, mode)
    } catch (error) {
      // EMFILE. Sockets use descriptors too, so close some files and retry once.
      if (!(error instanceof DiskError) || error.code !== 'TOO_MANY_FILES') throw error
      for (let i = 0; i < EMERGENCY_EVICTIONS && this.#evictOne(); i++);
      cached.handle = this.disk.open(cached.path, mode)
    }
    this.#openFiles.add(cached)
    return cached.handle
  }

  close(cached: CachedFile): void {
    cached.handle?.close()
    cached.handle = null
    this.#openFiles.delete(cached)
  }

  closeUnused(): void {
    while (this.#evictOne());
  }

  /** Second-chance eviction: a recently used file moves to the back once. */
  #evictOne(): boolean {
    for (let attemptsLeft = this.#openFiles.size * 2; attemptsLeft > 0; attemptsLeft--) {
      const oldest = this.#openFiles.values().next().value
      if (oldest === undefined) return false
      if (oldest.pins === 0 && !oldest.wasRecentlyUsed) {
        this.close(oldest)
        return true
      }
      oldest.wasRecentlyUsed = false
      this.#openFiles.delete(oldest)
      this.#openFiles.add(oldest)
    }
    return false
  }
}
