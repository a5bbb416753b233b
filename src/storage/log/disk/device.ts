/**
 * Tracks the I/O in flight on the storage device of a log dir, to decide whether a synchronous
 * write on the event loop is safe right now.
 *
 * Even a write into the page cache can block. It updates the file's mtime, and while the file
 * system commits its journal, that update waits for the device (ext4: `do_get_write_access`). If
 * the device stalls at that moment, so does the event loop. So the event loop does not write while
 * one of our fsyncs is in flight, unless that fsync needs no journal commit and has only just begun
 * (see {@link SyncKind}). We cannot foresee the journal commits that the file system starts by
 * itself or for other processes. A DirWriter with `synchronousWrites` (the embedded log) skips this
 * check.
 */
import { Semaphore } from '#foundation/base'
import type { AsyncDisk, AsyncFile, Clock, Disk, DiskFile } from '#foundation/io'
import { FsyncSize } from './fsync-size.ts'
import type { UnsyncedAppends } from './fsync-size.ts'
import { WaitTracker } from './waits.ts'

/** An `inPlace` fsync ({@link SyncKind}) marks the device busy only after running this long. */
const IN_PLACE_SYNC_GRACE_MS = 8
/** An fsync that runs this long means that the device has stalled. */
const STALLED_MS = 500
/**
 * If a write to the page cache takes this much longer than copying its bytes should, we assume that
 * the kernel has throttled it.
 */
const THROTTLED_WRITE_MS = 30
/** The assumed speed of copying into the page cache. */
const COPIED_BYTES_PER_MS = 100_000
/** After a throttled write, the event loop does not write for this long. */
const THROTTLED_FOR_MS = 1000

/**
 * `inPlace`: the file kept its size and its blocks, so the file system needs no journal commit.
 * `full`: every other fsync.
 */
type SyncKind = 'full' | 'inPlace'

interface RunningSync {
  readonly startedMs: number
  /** The monotonic time from which this fsync blocks writes on the event loop. */
  readonly busyFromMs: number
}

export class StorageDevice {
  // Each blocked call occupies a thread of the libuv pool. These limits leave threads for the other
  // devices.
  readonly readPermits = new Semaphore(4)
  readonly writePermits = new Semaphore(2)
  /**
   * Consumers' large reads take one of these permits first. That leaves one of {@link readPermits}
   * free, so that followers and small reads never queue behind them. It also bounds how many of
   * their bytes one event loop iteration has to validate and send.
   */
  readonly bulkReadPermits = new Semaphore(3)
  readonly waits: WaitTracker
  readonly fsyncSize = new FsyncSize()
  readonly #syncPermits = new Semaphore(4)
  readonly #clock: Clock
  /** Oldest first. */
  readonly #runningSyncs: RunningSync[] = []
  #throttledUntilMs = -Infinity

  constructor(clock: Clock) {
    this.#clock = clock
    this.waits = new WaitTracker(clock)
  }

  /** True when a write on the event loop might block. `nowMs` is monotonic. */
  isBusy(nowMs: number): boolean {
    for (const { busyFromMs } of this.#runningSyncs) if (busyFromMs <= nowMs) return true
    return nowMs < this.#throttledUntilMs
  }

  /**
   * True when an fsync has been running for longer than {@link STALLED_MS}. `nowMs` is monotonic.
   */
  isStalled(nowMs: number): boolean {
    return nowMs - (this.#runningSyncs[0]?.startedMs ?? nowMs) > STALLED_MS
  }

  /** Records that a write on the event loop, begun at `startedMs`, has just returned. */
  recordWrite(startedMs: number, sizeBytes: number): void {
    const nowMs = this.#clock.monotonicMs()
    const waitedMs = nowMs - startedMs - sizeBytes / COPIED_BYTES_PER_MS
    if (waitedMs <= THROTTLED_WRITE_MS) return
    this.#throttledUntilMs = nowMs + THROTTLED_FOR_MS
    this.waits.recordBlocked(waitedMs)
  }

  /**
   * Runs an fsync or fdatasync. Every fsync in the log dir must pass through here, or call
   * `beginSync`. {@link fsyncSize} learns from those that name their `appends`.
   */
  sync(call: () => Promise<void>, appends?: UnsyncedAppends): Promise<void> {
    return this.#syncPermits.run(async () => {
      const startedMs = this.#clock.monotonicMs()
      const endSync = this.beginSync('full')
      try {
        await call()
        if (appends !== undefined)
          this.fsyncSize.record(appends, this.#clock.monotonicMs() - startedMs)
      } finally {
        endSync()
      }
    })
  }

  /**
   * Records that an fsync begins now, without waiting for a permit. Call the returned function when
   * the fsync ends.
   */
  beginSync(kind: SyncKind): () => void {
    const startedMs = this.#clock.monotonicMs()
    const sync = {
      startedMs,
      busyFromMs: kind === 'full' ? startedMs : startedMs + IN_PLACE_SYNC_GRACE_MS,
    }
    this.#runningSyncs.push(sync)
    const waitingSinceMs = this.waits.begin()
    return () => {
      this.#runningSyncs.splice(this.#runningSyncs.indexOf(sync), 1)
      this.waits.endFlush(waitingSinceMs)
    }
  }
}

/**
 * Wraps `disk` so that `device` sees every fsync and limits the concurrency of asynchronous calls.
 */
export function withDeviceLimits(disk: Disk, device: StorageDevice): AsyncDisk {
  const write = <T>(call: () => Promise<T>): Promise<T> =>
    device.writePermits.run(() => device.waits.track(call()))
  // `holdsFiles` is true on Windows, where a rename or removal blocks while another program has the
  // file open. Such a call takes no permit, or it would block all other writes.
  const renameOrRemove = (change: () => Promise<void>): Promise<void> =>
    disk.holdsFiles === true ? change() : write(change)
  const wrapFile = (file: DiskFile): AsyncFile => ({
    size: () => file.size(),
    read: (target, position) => file.read(target, position),
    writeAsync: (buffers, position) => write(() => file.writeAsync(buffers, position)),
    truncateAsync: (sizeBytes) => write(() => file.truncateAsync(sizeBytes)),
    sync: () => device.sync(() => file.sync()),
    close: () => file.close(),
  })
  return {
    exists: (path) => disk.exists(path),
    stat: (path) => disk.stat(path),
    list: (path) => disk.list(path),
    readFile: (path) => disk.readFile(path),
    space: (path) => disk.space(path),
    open: (path, mode) => wrapFile(disk.open(path, mode)),
    openAsync: async (path, mode) => wrapFile(await write(() => disk.openAsync(path, mode))),
    makeDirectoryAsync: (path) => write(() => disk.makeDirectoryAsync(path)),
    renameAsync: (from, to, kind) => renameOrRemove(() => disk.renameAsync(from, to, kind)),
    removeAsync: (path) => renameOrRemove(() => disk.removeAsync(path)),
    setModifiedAsync: (path, modifiedMs) =>
      write(async () => disk.setModifiedAsync?.(path, modifiedMs)),
    syncDirectory: (path) => device.sync(() => disk.syncDirectory(path)),
  }
}
