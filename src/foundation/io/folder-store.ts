/**
 * An {@link ObjectStore} in a folder: each object is a file. It is written under a temporary name,
 * synced, and renamed.
 *
 * Nothing asks the file system on the event loop, so a mount that hangs does not stop the program.
 * A call takes as long as the file system does. Giving up on a call that hangs would free no
 * thread, and each new attempt would take another thread from the pool that also flushes the logs.
 */
import { Semaphore } from '#foundation/base'
import { listAsync, statAsync } from './async-disk.ts'
import { DiskError } from './disk.ts'
import type { DirectoryEntry, Disk, DiskErrorCode, DiskFile } from './disk.ts'
import type { Entropy } from './entropy.ts'
import { ObjectStoreError } from './object-store.ts'
import type {
  ByteRange,
  ListCursor,
  ObjectPage,
  ObjectStore,
  StoreErrorCode,
} from './object-store.ts'
import { isKeyPart, StoreCalls } from './store-calls.ts'

/** Each page reads the whole directory, so pages are large. */
const PAGE_OBJECTS_MAX = 10_000
/** How many threads of the pool a file system that hangs can hold. */
const CALLS_AT_ONCE = 2
/** No key holds a `~`. */
const TEMPORARY = /~[\da-f]{16}$/
/** A temporary file of this age belongs to a writer that died. */
const ABANDONED_MS = 24 * 3_600_000
const PUTS_BETWEEN_SWEEPS = 10_000

const CODES: Partial<Record<DiskErrorCode, StoreErrorCode>> = {
  DENIED: 'DENIED',
  NOT_FOUND: 'NO_STORE',
  NAME_TOO_LONG: 'INVALID',
}

/** @param path a folder that exists */
export function folderStore(disk: Disk, entropy: Entropy, path: string): ObjectStore {
  return new FolderStore(disk, entropy, path.replace(/\/+$/, ''))
}

class FolderStore implements ObjectStore {
  readonly url: string
  readonly #disk: Disk
  readonly #entropy: Entropy
  readonly #root: string
  readonly #calls: StoreCalls
  /** By folder. A folder that is listed here survives a power cut. */
  readonly #putCounts = new Map<string, number>()
  readonly #permits = new Semaphore(CALLS_AT_ONCE)

  constructor(disk: Disk, entropy: Entropy, root: string) {
    this.url = `file://${root.startsWith('/') ? '' : '/'}${root}`
    this.#disk = disk
    this.#entropy = entropy
    this.#root = root
    this.#calls = new StoreCalls(this.url)
  }

  put(key: string, parts: readonly Uint8Array[]): Promise<void> {
    return this.#run('write', key, async () => {
      const path = `${this.#root}/${key}`
      const folder = parentOf(path)
      await this.#prepare(folder)
      const temporary = `${path}~${this.#entropy.randomBytes(8).toString('hex')}`
      const file = await this.#disk.openAsync(temporary, 'exclusive')
      try {
        try {
          await file.writeAsync(parts, 0)
          await file.sync()
        } finally {
          await close(file)
        }
        await this.#disk.renameAsync(temporary, path)
      } catch (error) {
        await this.#disk.removeAsync(temporary).catch(ignoreDiskError)
        throw error
      }
      await this.#disk.syncDirectory(folder)
      const count = this.#putCounts.get(folder) ?? 0
      this.#putCounts.set(folder, count + 1)
      if (count % PUTS_BETWEEN_SWEEPS === 0) await this.#sweep(path).catch(ignoreDiskError)
    })
  }

  get(key: string, range?: ByteRange): Promise<Buffer | null> {
    return this.#run('read', key, async () => {
      const path = `${this.#root}/${key}`
      const file = await this.#disk
        .openAsync(path, 'read')
        .catch((error: unknown) => this.#missing(error))
      if (file === null) return null
      try {
        // No key gets two contents, so the path tells the size of the open file.
        const stat = await statAsync(this.#disk, path)
        if (stat === null) return await this.#mustExist(this.#root).then(() => null)
        const { position = 0, sizeBytes = Infinity } = range ?? {}
        const bytes = Buffer.allocUnsafe(
          Math.max(0, Math.min(sizeBytes, stat.sizeBytes - position)),
        )
        return bytes.subarray(0, await file.readAsync(bytes, position))
      } finally {
        await close(file)
      }
    })
  }

  list(folder: string, cursor?: ListCursor): Promise<ObjectPage> {
    return this.#run('list', folder, async () => {
      const after = cursor === undefined ? '' : 'after' in cursor ? cursor.after : cursor.token
      const keys = (await this.#names(folder, 'file'))
        .map((name) => folder + name)
        .filter((key) => key > after)
      const page = keys.slice(0, PAGE_OBJECTS_MAX)
      const objects: Array<ObjectPage['objects'][number]> = []
      for (const key of page) {
        const stat = await statAsync(this.#disk, `${this.#root}/${key}`)
        if (stat !== null) objects.push({ key, sizeBytes: stat.sizeBytes })
      }
      return { objects, next: keys.length > page.length ? { after: page.at(-1) ?? after } : null }
    })
  }

  folders(): Promise<string[]> {
    return this.#run('list', '', () => this.#names('', 'directory'))
  }

  delete(key: string): Promise<void> {
    return this.#run('delete', key, async () => {
      const path = `${this.#root}/${key}`
      if ((await statAsync(this.#disk, path))?.kind === 'file') await this.#disk.removeAsync(path)
      // Callers delete in an order that keeps the rest whole, and a power cut must not change it.
      await this.#disk.syncDirectory(parentOf(path)).catch((error: unknown) => this.#missing(error))
    })
  }

  close(): void {
    this.#calls.close()
  }

  #run<T>(
    action: Parameters<StoreCalls['run']>[0],
    key: string,
    work: () => Promise<T>,
  ): Promise<T> {
    return this.#calls.run(action, key, async () => {
      const waiting = this.#permits.acquire()
      if (waiting !== null) await waiting
      try {
        if (this.#calls.isClosed) throw new ObjectStoreError('CLOSED', 'the store is closed')
        return await work()
      } catch (error) {
        if (!(error instanceof DiskError)) throw error
        const cause = error.cause instanceof Error ? error.cause.message : error.code
        throw new ObjectStoreError(CODES[error.code] ?? 'UNAVAILABLE', cause)
      } finally {
        this.#permits.release()
      }
    })
  }

  /** Makes `folder`, but none above it. */
  async #prepare(folder: string): Promise<void> {
    if (folder === this.#root) return this.#mustExist(folder)
    if (this.#putCounts.has(folder) && (await this.#isFolder(folder))) return
    this.#putCounts.delete(folder)
    await this.#mustExist(this.#root)
    await this.#mustExist(parentOf(folder))
    await this.#disk.makeDirectoryAsync(folder)
    await this.#disk.syncDirectory(parentOf(folder))
  }

  /** Removes abandoned temporary files beside `newPath`, whose time is the file system's "now". */
  async #sweep(newPath: string): Promise<void> {
    const folder = parentOf(newPath)
    const nowMs = (await statAsync(this.#disk, newPath))?.modifiedMs ?? 0
    for (const { name, kind } of await listAsync(this.#disk, folder)) {
      if (kind !== 'file' || !TEMPORARY.test(name)) continue
      const modifiedMs = (await statAsync(this.#disk, `${folder}/${name}`))?.modifiedMs ?? nowMs
      if (nowMs - modifiedMs > ABANDONED_MS) await this.#disk.removeAsync(`${folder}/${name}`)
    }
  }

  /** Sorted. */
  async #names(folder: string, kind: DirectoryEntry['kind']): Promise<string[]> {
    try {
      return (await listAsync(this.#disk, `${this.#root}/${folder}`))
        .filter((entry) => entry.kind === kind && isKeyPart(entry.name))
        .map(({ name }) => name)
        .sort()
    } catch (error) {
      return (await this.#missing(error)) ?? []
    }
  }

  /** Null if `error` means that something in the store is missing, but not the store itself. */
  async #missing(error: unknown): Promise<null> {
    if (!(error instanceof DiskError) || error.code !== 'NOT_FOUND') throw error
    await this.#mustExist(this.#root)
    return null
  }

  async #isFolder(path: string): Promise<boolean> {
    return (await statAsync(this.#disk, `${path}/`))?.kind === 'directory'
  }

  async #mustExist(folder: string): Promise<void> {
    if (await this.#isFolder(folder)) return
    const advice = folder === this.#root ? 'create it, or mount its file system' : 'is it mounted?'
    throw new ObjectStoreError('NO_STORE', `there is no folder ${folder}; ${advice}`)
  }
}

async function close(file: DiskFile): Promise<void> {
  if (file.closeAsync === undefined) file.close()
  else await file.closeAsync()
}

function parentOf(path: string): string {
  return path.slice(0, path.lastIndexOf('/'))
}

function ignoreDiskError(error: unknown): void {
  if (!(error instanceof DiskError)) throw error
}
