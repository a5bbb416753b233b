/**
 * Stores snapshots of the application's state next to its embedded log: `<path>/snapshot-<offset>`.
 * Each is written to a temporary file, fsynced, and then renamed, so that after a crash at any
 * moment it is complete or absent. A checksum detects corruption, and the previous snapshot is kept
 * for that case.
 *
 * A snapshot beyond the log's end is installed as in Raft: the log is emptied, and starts at the
 * snapshot's offset. Until then it is named `snapshot-<offset>.pending`
 * ({@link finishSnapshotInstall}).
 */
import { present } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { LogError, offsetFileName } from '#storage/log'
import type { PartitionLog } from '#storage/log'
import { emitOrWarn, keepNothing } from '#libraries/state-machine'
import type {
  OpenLogOptions,
  ReadSnapshot,
  SnapshotData,
  SnapshotReader,
  StateAt,
} from '#libraries/state-machine'
import { decodeSnapshot, readSnapshotFile, writeSnapshotFile } from './snapshot-file.ts'

const PREFIX = 'snapshot-'
const PENDING_SUFFIX = '.pending'
/**
 * The suffix of a snapshot's second file, for a log that has no earlier snapshot to fall back on.
 */
export const COPY_SUFFIX = '.copy'
/**
 * The suffix of a snapshot that was found beyond the log's end. Nothing loads it, but it is kept,
 * because it may be all that is left of the state.
 */
const STRAY_SUFFIX = '.stray'
/** The suffix of a file that is being written. Opening the log removes such files. */
const TEMPORARY_SUFFIX = '.tmp'
const SNAPSHOTS_RETAINED = 2

export class SnapshotStore {
  readonly #disk: Disk
  readonly #path: string
  readonly #onEvent: OpenLogOptions['onEvent']
  /** The offsets of the snapshots, in descending order. */
  #offsets: number[] = []
  #pendingOffset: number | null = null
  #copiedOffsets = new Set<number>()
  /**
   * True until the removals of {@link dropAbove} are fsynced, and so also after it has failed.
   * Meanwhile a power cut could bring a snapshot back.
   */
  #hasUnsyncedDrop = false
  /** Resolves when the removals so far have ended, in whichever way. */
  #removed: Promise<unknown> = Promise.resolve()

  constructor(disk: Disk, path: string, onEvent?: OpenLogOptions['onEvent']) {
    this.#disk = disk
    this.#path = path
    this.#onEvent = onEvent
  }

  /** Lists the snapshots and removes those that a crash left half written. Throws LogError. */
  open(): void {
    withLogErrors(() => {
      const names = this.#disk.list(this.#path).map(({ name }) => name)
      this.#offsets = offsetsIn(names, '')
      this.#copiedOffsets = new Set(offsetsIn(names, COPY_SUFFIX))
      for (const offset of this.#copiedOffsets) this.#register(offset)
      this.#pendingOffset = offsetsIn(names, PENDING_SUFFIX)[0] ?? null
      if (this.#pendingOffset !== null) this.#register(this.#pendingOffset)
      for (const name of names) {
        const isLeftover = name.startsWith(PREFIX) && name.endsWith(TEMPORARY_SUFFIX)
        if (isLeftover) this.#disk.removeFile(`${this.#path}/${name}`)
      }
    })
  }

  /** The newest first. */
  get offsets(): readonly number[] {
    return this.#offsets
  }

  /** The size of all snapshots together. It asks the disk, and throws DiskError. */
  sizeBytes(): number {
    const sizeOf = (offset: number): number => this.#disk.stat(this.#pathOf(offset))?.sizeBytes ?? 0
    return [...this.#offsets, ...this.#copiedOffsets].reduce((sum, it) => sum + sizeOf(it), 0)
  }

  /** The offset of the newest snapshot; null when there is none. */
  get latest(): number | null {
    return this.#offsets[0] ?? null
  }

  /** The offset of the snapshot whose installation is unfinished; null when there is none. */
  get pending(): number | null {
    return this.#pendingOffset
  }

  /**
   * Gives `reader` the snapshots within `[offsetMin, offsetMax]`, the newest first, until one is
   * whole. Null if none is. Rejects with LogError.
   */
  async read<T>(
    offsetMin: number,
    offsetMax: number,
    reader: SnapshotReader<T>,
  ): Promise<ReadSnapshot<T> | null> {
    // Snapshots may be stored and removed during a read, so each choice is made anew.
    for (const tried = new Set<number>(); ;) {
      const offset = this.#offsets.find(
        (it) => it >= offsetMin && it <= offsetMax && !tried.has(it),
      )
      if (offset === undefined) return null
      tried.add(offset)
      let found = await this.#readFile(offset, reader)
      if (found === null && this.#offsets.includes(offset)) this.#warnOfDamage(offset)
      if (this.#copiedOffsets.has(offset))
        found ??= await this.#readFile(offset, reader, COPY_SUFFIX)
      if (found !== null && this.#offsets.includes(offset)) return found
    }
  }

  /** The offset of the newest whole snapshot in this range, or null. Rejects with LogError. */
  async findWhole(offsetMin: number, offsetMax: number): Promise<number | null> {
    return (await this.read(offsetMin, offsetMax, keepNothing))?.offset ?? null
  }

  /** Like {@link read}, for `loadSnapshot`, which blocks and returns one Buffer. Throws LogError. */
  readAtOnce(offsetMin: number, offsetMax: number): StateAt | null {
    for (const offset of this.#offsets) {
      if (offset < offsetMin || offset > offsetMax) continue
      const snapshot = this.#readFileAtOnce(offset)
      if (snapshot !== null) return snapshot
      this.#warnOfDamage(offset)
      const copy = this.#copiedOffsets.has(offset) && this.#readFileAtOnce(offset, COPY_SUFFIX)
      if (copy) return copy
    }
    return null
  }

  /**
   * Resolves with the size of its file when the snapshot survives a power cut.
   * Rejects with LogError. If {@link pending} is set after a rejection, the snapshot may be on
   * disk.
   */
  async write(
    offset: number,
    data: SnapshotData,
    { isPending = false, isCopy = false, disk = this.#disk } = {},
  ): Promise<{ sizeBytes: number }> {
    const temporary = this.#pathOf(offset, TEMPORARY_SUFFIX)
    try {
      const sizeBytes = await writeSnapshotFile(disk, temporary, offset, data)
      await this.#removed
      if (isPending) this.#pendingOffset = offset
      const path = this.#pathOf(offset, isCopy ? COPY_SUFFIX : undefined)
      // To replace a file frees it, which takes a while if it is large.
      if (this.#disk.exists(path)) await this.#disk.renameAsync(temporary, path, 'file')
      else this.#disk.rename(temporary, path)
      // Register the snapshot before the directory fsync, which may fail: a later truncation must
      // still find and remove it.
      this.#register(offset)
      await this.sync()
      return { sizeBytes }
    } catch (error) {
      // Free the space of the partial file. If that fails, the next startup removes it.
      await this.#disk.removeAsync(temporary).catch(throwAsLogError)
      throw asLogError(error)
    }
  }

  /**
   * Stores a second file of the newest snapshot. Checks both, and lets `reader` read the second.
   * Rejects with LogError.
   */
  async copyLatest(
    diskFor: (sizeBytes: number) => Disk,
    reader: SnapshotReader<void>,
  ): Promise<void> {
    const offset = present(this.latest, 'a snapshot is stored before it is copied')
    const readBack = async (suffix: string, use: SnapshotReader<unknown>): Promise<void> => {
      if ((await this.#readFile(offset, use, suffix)) !== null) return
      const message = `Cannot read ${this.#pathOf(offset, suffix)} back: it is damaged`
      throw new LogError('SNAPSHOT_FAILED', message)
    }
    this.#copiedOffsets.add(offset)
    await readBack('', (it) =>
      this.write(offset, it, { isCopy: true, disk: diskFor(it.sizeBytes) }),
    )
    await readBack(COPY_SUFFIX, reader)
  }

  /** Durably removes the snapshots below `offset`. Rejects with LogError. */
  async dropBelow(offset: number): Promise<void> {
    await this.#removed
    await this.#remove(this.#offsets.filter((candidate) => candidate < offset))
    await this.sync()
  }

  /** True if the newest snapshot has an older one beside it, or a second file. */
  get hasFallback(): boolean {
    return this.#offsets.length + this.#copiedOffsets.size > 1
  }

  /**
   * Removes all that is older than the newest snapshot, and its second file. Does nothing and resolves
   * with null unless that snapshot is whole, and otherwise with its offset. Rejects with LogError.
   */
  async keepOnlyLatest(): Promise<number | null> {
    const offset = this.latest
    if (offset === null || (await this.#readFile(offset, keepNothing)) === null) return null
    // The flush of its name may have failed, or a killed process has left it out.
    await this.sync()
    if (this.#copiedOffsets.has(offset))
      await this.#disk.removeAsync(this.#pathOf(offset, COPY_SUFFIX)).catch(throwAsLogError)
    this.#copiedOffsets.delete(offset)
    await this.#remove(this.#offsets.filter((other) => other < offset))
    return offset
  }

  /** Durably makes the pending snapshot an ordinary one. Rejects with LogError. */
  async promotePending(): Promise<void> {
    const offset = present(this.#pendingOffset, 'a snapshot is pending')
    withLogErrors(() => this.#disk.rename(this.#pathOf(offset), this.#pathOf(offset, '')))
    this.#pendingOffset = null
    await this.sync()
  }

  /** Makes all renames and removals of snapshots durable. Rejects with LogError. */
  async sync(): Promise<void> {
    try {
      await this.#disk.syncDirectory(this.#path)
    } catch (error) {
      throw asLogError(error)
    }
  }

  /**
   * Removes all snapshots but the newest two. If `logStart` is above 0, the oldest snapshot at or
   * above it is kept too: it covers the deleted records, and a truncation may remove the newer
   * snapshots. So are all from `heldStart` on. Rejects with LogError.
   */
  prune(logStart: number, heldStart = Infinity): Promise<void> {
    const oldestCovering =
      logStart > 0 ? this.#offsets.findLast((candidate) => candidate >= logStart) : undefined
    const obsolete = this.#offsets
      .slice(SNAPSHOTS_RETAINED)
      .filter((candidate) => candidate !== oldestCovering && candidate < heldStart)
    return this.#remove(obsolete)
  }

  /**
   * Durably removes the snapshots above `offset`, and returns their offsets. Rejects with LogError.
   */
  async dropAbove(offset: number): Promise<number[]> {
    await this.#removed
    const obsolete = this.#offsets.filter((candidate) => candidate > offset)
    if (obsolete.length === 0 && !this.#hasUnsyncedDrop) return obsolete
    this.#hasUnsyncedDrop = true
    await this.#remove(obsolete)
    await this.sync()
    this.#hasUnsyncedDrop = false
    return obsolete
  }

  /** As {@link dropAbove}, but keeps the files under another name. */
  async setAsideAbove(offset: number): Promise<number[]> {
    const disk = this.#disk
    const paths = this.#offsets
      .filter((candidate) => candidate > offset)
      .flatMap((it) => [this.#pathOf(it), this.#pathOf(it, COPY_SUFFIX)])
    withLogErrors(() => {
      for (const path of paths.filter((it) => disk.stat(it) !== null)) {
        let target = path + STRAY_SUFFIX
        while (disk.exists(target)) target += STRAY_SUFFIX
        disk.rename(path, target)
        const message = `A snapshot lies beyond the log's end at ${offset}. It stays as ${target} until erase()`
        emitOrWarn({ level: 'warn', event: 'log.stray', message }, this.#onEvent)
      }
    })
    return this.dropAbove(offset)
  }

  /** Removes what {@link setAsideAbove} has kept, or a failure has left, without a sync. Throws LogError. */
  removeStrays(): void {
    withLogErrors(() => {
      for (const { name } of this.#disk.list(this.#path)) {
        const isStray = name.endsWith(STRAY_SUFFIX) || name.endsWith(TEMPORARY_SUFFIX)
        if (name.startsWith(PREFIX) && isStray) this.#disk.removeFile(`${this.#path}/${name}`)
      }
    })
  }

  #register(offset: number): void {
    const otherOffsets = this.#offsets.filter((other) => other !== offset)
    this.#offsets = [offset, ...otherOffsets].sort((a, b) => b - a)
  }

  /**
   * Off the event loop. The snapshots leave the list at once, so that no reader chooses one of them.
   * A file is only unlinked, so that whoever has it open can read it to its end.
   */
  #remove(offsets: readonly number[]): Promise<void> {
    this.#offsets = this.#offsets.filter((it) => !offsets.includes(it))
    const removing = this.#removed.then(async () => {
      for (const [index, offset] of offsets.entries()) {
        try {
          if (this.#copiedOffsets.has(offset))
            await this.#disk.removeAsync(this.#pathOf(offset, COPY_SUFFIX))
          this.#copiedOffsets.delete(offset)
          await this.#disk.removeAsync(this.#pathOf(offset))
        } catch (error) {
          // A later truncation or erasure must still find them.
          for (const remaining of offsets.slice(index)) this.#register(remaining)
          throw asLogError(error)
        }
      }
    })
    this.#removed = removing.catch(() => undefined)
    return removing
  }

  #warnOfDamage(offset: number): void {
    const message = `Cannot use ${this.#pathOf(offset)}: it is damaged or missing`
    emitOrWarn({ level: 'warn', event: 'log.snapshot.damaged', message }, this.#onEvent)
  }

  #readFile<T>(offset: number, reader: SnapshotReader<T>, suffix?: string) {
    const path = this.#pathOf(offset, suffix)
    const how = { isUnreadableDamaged: true }
    return readSnapshotFile(this.#disk, path, offset, reader, how).catch(throwAsLogError)
  }

  #readFileAtOnce(offset: number, suffix?: string): StateAt | null {
    try {
      return decodeSnapshot(this.#disk.readFile(this.#pathOf(offset, suffix)), offset)
    } catch (error) {
      if (!(error instanceof DiskError)) throw error
      if (error.code === 'NOT_FOUND' || error.code === 'IO') return null
      throw asLogError(error)
    }
  }

  #pathOf(offset: number, suffix = offset === this.#pendingOffset ? PENDING_SUFFIX : ''): string {
    return `${this.#path}/${PREFIX}${offsetFileName(offset, suffix)}`
  }
}

/** The offsets of the snapshot files with this suffix, the highest first. */
function offsetsIn(names: readonly string[], suffix: string): number[] {
  return names
    .flatMap((name) => {
      const [, digits, nameSuffix] = /^snapshot-(\d{20})(.*)$/.exec(name) ?? []
      return nameSuffix === suffix ? [Number(digits)] : []
    })
    .sort((a, b) => b - a)
}

/** Null unless `name` is that of a complete snapshot's file. */
export function snapshotOffsetOf(name: string): number | null {
  return offsetsIn([name], '')[0] ?? null
}

function throwAsLogError(error: unknown): never {
  throw asLogError(error)
}

function withLogErrors(work: () => void): void {
  try {
    work()
  } catch (error) {
    throw asLogError(error)
  }
}

/** For a failure to write a file beside the log, which leaves the log itself usable. */
export function asLogError(error: unknown): unknown {
  if (!(error instanceof DiskError)) return error
  const { code, message } = error
  const isRetriable = code === 'NO_SPACE' || code === 'TOO_MANY_FILES'
  return new LogError(isRetriable ? code : 'SNAPSHOT_FAILED', message, error)
}

// Installs a snapshot beyond the log's end, as a Raft follower must with its leader's snapshot. The
// snapshot and the records are separate files, so it takes three durable steps:
//
// 1. Store the snapshot as pending. This is the commit point.
// 2. Remove all records, and start the log at the snapshot's offset.
// 3. Give the snapshot its usual name.
//
// A crash before the first step leaves the old log. After it, opening the log completes steps 2 and
// 3. Step 1 needs the special name because opening the log sets aside every ordinary snapshot beyond
// the end: such a snapshot may reflect records that the log no longer has.

/**
 * The highest offset at which a snapshot may be installed. It is half of the largest safe integer,
 * so that the offsets of later records stay exact.
 */
export const SNAPSHOT_INSTALL_OFFSET_MAX = 2 ** 52

/** Performs steps 2 and 3 if a snapshot is pending. Rejects with LogError. */
export async function finishSnapshotInstall(
  partition: PartitionLog,
  snapshots: SnapshotStore,
): Promise<void> {
  const offset = snapshots.pending
  if (offset === null) return
  // The old log ended below the snapshot, so records beyond it were appended after step 2, and
  // must be kept. Such records coexist with a pending snapshot if a killed process did not fsync
  // step 3, and a later power cut undid the rename.
  if (partition.logEnd <= offset) {
    // A killed process may not have fsynced step 1 either.
    await snapshots.sync()
    await partition.truncateFully(offset)
  }
  await snapshots.promotePending()
  await snapshots.prune(partition.logStart)
}
