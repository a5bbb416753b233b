import type { DirWriter } from '../disk/dir-writer.ts'
import { syncPartitionMetadata } from '../dirs/partition-metadata.ts'
import { CoalescingTask } from '../tasks/coalescing-task.ts'

interface ParentLogDir {
  readonly writer: DirWriter
  syncLogDirEntries(): Promise<void>
}

/**
 * Tracks whether a partition's directory needs an fsync. An fsync of a file does not make its
 * directory entry durable, so a created, renamed or removed file needs an fsync of the directory as
 * well.
 */
export class DirectorySync {
  readonly #parent: ParentLogDir
  readonly #path: string
  #isNew: boolean
  #unsyncedChanges = 0
  #task: CoalescingTask | null = null

  /**
   * @param isNew the directory was just created, so its `partition.metadata` and the parent log dir
   *   need an fsync as well
   */
  constructor(parent: ParentLogDir, path: string, isNew: boolean) {
    this.#parent = parent
    this.#path = path
    this.#isNew = isNew
  }

  get isDurable(): boolean {
    return !this.#isNew && this.#unsyncedChanges === 0
  }

  /** Call this after creating, renaming or removing a file that recovery depends on. */
  markDirty(): void {
    this.#unsyncedChanges += 1
  }

  /** Makes all earlier changes durable. Rejects with DiskError. */
  async sync(): Promise<void> {
    if (this.isDurable) return
    this.#task ??= new CoalescingTask(
      () => this.#sync(),
      () => (this.#task = null),
    )
    await this.#task.request()
  }

  async #sync(): Promise<void> {
    if (this.isDurable) return
    const parent = this.#parent
    const changes = this.#unsyncedChanges
    if (this.#isNew) await syncPartitionMetadata(parent.writer, this.#path)
    await parent.writer.syncDirectory(this.#path)
    if (this.#isNew) await parent.syncLogDirEntries()
    this.#isNew = false
    this.#unsyncedChanges -= changes
  }
}
