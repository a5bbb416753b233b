import type { DirWriter } from '../disk/dir-writer.ts'
import { syncPartitionMetadata } from '../dirs/partition-metadata.ts'
import { CoalescingTask } from '../tasks/coalescing-task.ts'

interface ParentLogDir {
  readonly writer: DirWriter
  syncLogDirectory(): Promise<void>
}

/**
 * Tracks whether the file names in a partition's directory survive a power cut. Syncing a file does
 * not make its name durable; that takes a sync of the directory.
 */
export class DirectorySync {
  readonly #parent: ParentLogDir
  readonly #path: string
  #isNew: boolean
  #unsyncedChanges = 0
  #task: CoalescingTask | null = null

  /** @param isNew the directory's own name and its `partition.metadata` need a sync as well */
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
    if (this.#isNew) await parent.syncLogDirectory()
    this.#isNew = false
    this.#unsyncedChanges -= changes
  }
}
