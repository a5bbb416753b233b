/**
 * Manages the producer snapshot files of one log. The log writes a snapshot at each segment roll,
 * when it closes, and when it advances its recovery point after many appends. All methods fail with
 * DiskError.
 */
import { shrinkToFit } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { DirWriter } from '../disk/dir-writer.ts'
import { offsetFileName, SNAPSHOT_SUFFIX } from '../names.ts'
import { CoalescingTask } from '../tasks/coalescing-task.ts'
import type { ProducerEntry } from './producer-entry.ts'
import {
  decodeSnapshot,
  encodeSnapshot,
  readEvictedRanges,
  readSnapshot,
} from './producer-snapshot.ts'
import type { StoredProducer, StoredEvictedRange } from './producer-snapshot.ts'
import type { ProducerStateManager } from './producers.ts'

interface SnapshotFile {
  readonly offset: number
  isSynced: boolean
  /** The file's content, kept while its write may still be in the log dir's write queue. */
  queuedBytes: Buffer | null
}

export class ProducerSnapshots {
  readonly #writer: DirWriter
  readonly #dirPath: string
  /** Ascending by offset. */
  #files: readonly SnapshotFile[]
  #syncing: CoalescingTask | null = null

  /**
   * @param offsets of the existing snapshots, ascending
   * @param recoveryPoint the previous process may not have fsynced the snapshots from here on
   */
  constructor(writer: DirWriter, dirPath: string, offsets: readonly number[], recoveryPoint = 0) {
    this.#writer = writer
    this.#dirPath = dirPath
    this.#files = offsets.map((offset) => ({
      offset,
      isSynced: offset < recoveryPoint,
      queuedBytes: null,
    }))
  }

  /** The offset of the newest snapshot; -1 when there is none. */
  get latestOffset(): number {
    return this.#files.at(-1)?.offset ?? -1
  }

  /**
   * The snapshots, ascending by offset. Rewriting a snapshot creates a new entry, so callers can
   * detect the rewrite by identity.
   */
  get files(): readonly { readonly offset: number }[] {
    return this.#files
  }

  /**
   * Returns an instance for an identical copy of the files in another directory, after a move
   * between log dirs.
   */
  cloneForDir(writer: DirWriter, dirPath: string): ProducerSnapshots {
    const clone = new ProducerSnapshots(writer, dirPath, [])
    clone.#files = this.#files.map((file) => ({ ...file }))
    return clone
  }

  /**
   * Writes the producer state at `offset`, without an fsync. Does nothing if the newest snapshot is
   * at that offset. To replace a snapshot, {@link remove} it first.
   */
  write(offset: number, producers: ProducerStateManager): void {
    if (this.latestOffset === offset) return
    const { clock } = this.#writer
    const wallOffsetMs = clock.wallMs() - clock.monotonicMs()
    const bytes = encodeSnapshot(
      producers.snapshotEntries(),
      wallOffsetMs,
      producers.evicted?.ranges(),
    )
    this.#writer.writeFile(this.#path(offset), bytes)
    const file = { offset, isSynced: false, queuedBytes: this.#writer.queue.isEmpty ? null : bytes }
    this.#files = this.#files.concat(file).sort((a, b) => a.offset - b.offset)
  }

  /** Makes the content of all snapshots written so far durable. */
  async sync(): Promise<void> {
    if (this.#files.every(({ isSynced }) => isSynced)) return
    this.#syncing ??= new CoalescingTask(
      () => this.#syncAll(),
      () => (this.#syncing = null),
    )
    await this.#syncing.request()
  }

  /**
   * Reads the newest valid snapshot at or below `offsetMax`, and removes the corrupt snapshots that
   * it tries first. `evictedRanges` summarizes the producers that were evicted from memory before
   * they expired.
   *
   * @param lastSeenMs the initial last-seen time (monotonic) of the decoded producers
   */
  read(
    offsetMax: number,
    lastSeenMs: number,
  ): {
    offset: number
    producers: Iterable<StoredProducer>
    evictedRanges: StoredEvictedRange[]
  } | null {
    for (const file of this.#files.toReversed()) {
      const { offset } = file
      if (offset > offsetMax) continue
      const bytes = this.#bytesOf(file)
      const producers = bytes === null ? null : readSnapshot(bytes, lastSeenMs)
      if (bytes !== null && producers !== null) {
        return { offset, producers, evictedRanges: readEvictedRanges(bytes) }
      }
      this.remove((other) => other === offset)
    }
    return null
  }

  /**
   * The entries that pass `isWanted` in the snapshot at exactly `offset`; null if that snapshot is
   * missing or corrupt.
   */
  readAt(offset: number, isWanted: (entry: ProducerEntry) => boolean): ProducerEntry[] | null {
    const file = this.#files.find((candidate) => candidate.offset === offset)
    const bytes = file === undefined ? null : this.#bytesOf(file)
    return bytes === null ? null : decodeSnapshot(bytes, 0, isWanted)
  }

  remove(matches: (offset: number) => boolean): void {
    for (const { offset } of this.#files) {
      if (matches(offset)) this.#writer.remove(this.#path(offset))
    }
    this.#files = shrinkToFit(this.#files.filter(({ offset }) => !matches(offset)))
  }

  #bytesOf({ offset, queuedBytes }: SnapshotFile): Buffer | null {
    try {
      return queuedBytes ?? this.#writer.files.disk.readFile(this.#path(offset))
    } catch (error) {
      // EMFILE does not mean that the file is corrupt, so it must not lead to the file's removal.
      if (error instanceof DiskError && error.code !== 'TOO_MANY_FILES') return null
      throw error
    }
  }

  async #syncAll(): Promise<void> {
    for (const file of this.#files) {
      if (file.isSynced) continue
      await this.#writer.syncFile(this.#path(file.offset))
      file.isSynced = true
      file.queuedBytes = null
    }
  }

  #path(offset: number): string {
    return `${this.#dirPath}/${offsetFileName(offset, SNAPSHOT_SUFFIX)}`
  }
}
