/**
 * A disk wrapper that writes to and flushes a locked directory only while the process holds the
 * lease (`dir-lock.ts`).
 */
import type { DirectFile, Disk, DiskFile, OpenMode } from '../disk.ts'
import { ForwardingDisk, ForwardingFile } from '../forwarding-disk.ts'

export interface Fence {
  /** True if a change may begin now. */
  hasLease(): boolean
  /** Resolves when it may. Rejects with DiskError if the lock is lost. */
  whenChecked(): Promise<void>
  throwIfLost(): void
  /** Unlike a descriptor, a path may by now lead into a new directory, whose holder has not waited. */
  beforeUseOfPath(): void
}

export class FencedDisk extends ForwardingDisk {
  readonly #fence: Fence

  constructor(disk: Disk, fence: Fence) {
    super(disk)
    this.#fence = fence
  }

  override open(path: string, mode: OpenMode): DiskFile {
    if (mode === 'read') return super.open(path, mode)
    this.#throwIfLost()
    return new FencedFile(super.open(path, mode), this.#fence)
  }

  override async openAsync(path: string, mode: OpenMode): Promise<DiskFile> {
    if (mode === 'read') return super.openAsync(path, mode)
    return new FencedFile(await this.#change(() => super.openAsync(path, mode)), this.#fence)
  }

  override writeFile(path: string, data: Uint8Array): void {
    this.#throwIfLost()
    super.writeFile(path, data)
  }

  override makeDirectory(path: string): void {
    this.#throwIfLost()
    super.makeDirectory(path)
  }

  override makeDirectoryAsync(path: string): Promise<void> {
    return this.#change(() => super.makeDirectoryAsync(path))
  }

  override rename(from: string, to: string): void {
    this.#throwIfLost()
    super.rename(from, to)
  }

  override renameAsync(from: string, to: string, kind?: 'file'): Promise<void> {
    return this.#change(() => super.renameAsync(from, to, kind))
  }

  override setModifiedAsync(path: string, modifiedMs: number): Promise<void> {
    return this.#change(() => super.setModifiedAsync(path, modifiedMs))
  }

  override removeFile(path: string): void {
    this.#throwIfLost()
    super.removeFile(path)
  }

  override removeTree(path: string): void {
    this.#throwIfLost()
    super.removeTree(path)
  }

  override removeAsync(path: string): Promise<void> {
    return this.#change(() => super.removeAsync(path))
  }

  override syncDirectory(path: string): Promise<void> {
    return confirmed(super.syncDirectory(path), this.#fence)
  }

  #throwIfLost(): void {
    this.#fence.beforeUseOfPath()
    this.#fence.throwIfLost()
  }

  #change<T>(change: () => Promise<T>): Promise<T> {
    this.#fence.beforeUseOfPath()
    return this.#fence.hasLease() ? change() : this.#fence.whenChecked().then(change)
  }
}

class FencedFile extends ForwardingFile {
  readonly #fence: Fence
  /** A caller may close a file while its changes are under way. Those that wait keep it open. */
  #waitingCount = 0
  #isClosed = false

  constructor(file: DiskFile, fence: Fence) {
    super(file)
    this.#fence = fence
  }

  override write(buffers: readonly Uint8Array[], position: number): number {
    this.#fence.throwIfLost()
    return super.write(buffers, position)
  }

  override writeAsync(buffers: readonly Uint8Array[], position: number): Promise<number> {
    return this.#change(() => super.writeAsync(buffers, position))
  }

  override truncate(sizeBytes: number): void {
    this.#fence.throwIfLost()
    super.truncate(sizeBytes)
  }

  override truncateAsync(sizeBytes: number): Promise<void> {
    return this.#change(() => super.truncateAsync(sizeBytes))
  }

  override sync(): Promise<void> {
    return confirmed(super.sync(), this.#fence)
  }

  override syncNow(): void {
    super.syncNow()
    this.#fence.throwIfLost()
  }

  override close(): void {
    this.#isClosed = true
    if (this.#waitingCount === 0) super.close()
  }

  override async closeAsync(): Promise<void> {
    this.#isClosed = true
    if (this.#waitingCount === 0) await super.closeAsync()
  }

  /** A direct write needs no lease to begin: it goes to the commit journal, which the next holder removes. */
  override async openDirect(): Promise<DirectFile | null> {
    const direct = await super.openDirect()
    if (direct === null) return null
    return {
      write: (bytes, position) => {
        direct.write(bytes, position)
        this.#fence.throwIfLost()
      },
      writeAsync: (bytes, position) => confirmed(direct.writeAsync(bytes, position), this.#fence),
      close: () => direct.close(),
    }
  }

  #change<T>(change: () => Promise<T>): Promise<T> {
    if (this.#fence.hasLease()) return change()
    this.#waitingCount += 1
    return this.#fence
      .whenChecked()
      .then(change)
      .finally(() => {
        if (--this.#waitingCount === 0 && this.#isClosed) super.close()
      })
  }
}

/** A flush that ends after the lease may have come too late for the next holder's recovery. */
function confirmed(flush: Promise<void>, fence: Fence): Promise<void> {
  return Promise.resolve(flush).then(() => (fence.hasLease() ? undefined : fence.whenChecked()))
}
