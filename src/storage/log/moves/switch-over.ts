/**
 * The last phase of a move between log dirs: appends pause, the remaining bytes are copied, and the
 * copy replaces the log.
 *
 * 1. The source is fully flushed, so that it no longer depends on its log dir's commit journal (the
 *    shared write-ahead file). The remaining bytes are copied, and the target log dir gets the
 *    checkpoint entries. All of that is fsynced. On a timeout, the log continues in the source.
 * 2. The commit point: the source directory is renamed to `…-delete`, with the same unique id as in
 *    the name of the `…-future` directory.
 * 3. The future directory is renamed to `topic-partition`. If a crash prevents that, the next
 *    startup finds the `…-delete` and `…-future` directories with the same id, and does the rename
 *    (move-dir-registry.ts).
 *
 * Nothing is appended from step 1 until step 3 is durable. So both directories have the same
 * records whenever a crash could leave either of them as the log.
 */
import { sleep } from '#foundation/io'
import type { LogRegistry } from '../dirs/catalog.ts'
import type { LogDir } from '../dirs/log-dir.ts'
import { writeDataLossMarker } from '../dirs/markers.ts'
import { renamePartitionDir } from '../dirs/rename-dir.ts'
import type { StoredLog } from '../dirs/stored-log.ts'
import { LogError } from '../errors.ts'
import { flushFullyExclusive, whenDurable } from '../flush/log-flush.ts'
import type { LogState } from '../log-state.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { FutureCopy } from './future-copy.ts'
import { MovePause } from './relocate.ts'

/**
 * After the commit point, a step that fails with ENOSPC or EMFILE is retried for 30 seconds.
 */
const RETRIES_MAX = 300
const RETRY_MS = 100

export interface SwitchContext {
  readonly catalog: LogRegistry
  readonly stored: StoredLog
  readonly log: PartitionLog
  readonly target: LogDir
  readonly copy: FutureCopy
  /** The id in the name of the future directory. */
  readonly id: string
  /** Throws LogError if the move was cancelled. */
  readonly throwIfCancelled: () => void
}

/** One attempt to switch to the copy. */
export class SwitchOver {
  /** True once the source may have been renamed. From then on nobody may remove the copy. */
  mayBeCommitted = false
  readonly #context: SwitchContext
  readonly #source: LogDir
  #pendingPrepare: Promise<unknown> = Promise.resolve()

  constructor(context: SwitchContext) {
    this.#context = context
    this.#source = context.stored.parentDir
  }

  /**
   * Tries the switch. Returns false if the log has changed meanwhile, or step 1 has timed out.
   * Rejects with LogError.
   */
  async run(pauseMsMax: number): Promise<boolean> {
    const { catalog, stored } = this.#context
    const hasSwitched = await catalog.runExclusively(stored, async () => {
      // The directory must not be renamed while its `highwater.lost` file, the marker of a log that
      // has lost records, is being written.
      if (!(await stored.withDataLossMarkerLock(() => this.#pauseAndSwitch(pauseMsMax))))
        return false
      // If this fails, the next startup removes the source's checkpoint entries.
      await Promise.allSettled([this.#source.checkpoints.remove(stored.name)])
      return true
    })
    await this.#pendingPrepare
    return hasSwitched
  }

  async #pauseAndSwitch(pauseMsMax: number): Promise<boolean> {
    const { log, target, copy, throwIfCancelled } = this.#context
    const { state } = log
    throwIfCancelled()
    checkNameIsFree(target, state.name)
    if (!isMaintenanceIdle(state)) return false
    const pause = new MovePause(target.clock, pauseMsMax)
    log.pauseForMove(pause)
    try {
      const fingerprintBefore = checkpointFingerprintOf(state)
      const preparing = this.#prepare(state, pause)
      this.#pendingPrepare = preparing
      if ((await Promise.race([preparing, pause.timedOut])) !== true) return false
      throwIfCancelled()
      // Work that began before the pause, such as retention or a repair, may have changed the log.
      const isCopyCurrent = copy.isUpToDate && checkpointFingerprintOf(state) === fingerprintBefore
      if (!isCopyCurrent || !isMaintenanceIdle(state)) return false
      // A flush that was requested before the pause has nothing left to write, but may still hold
      // the log's lock, which the switch needs in the mode `exclusive`.
      if (!state.lock.isAvailable('exclusive')) return false
      pause.isRenaming = true
      await this.#commit()
      await this.#renameFutureToLog()
      return true
    } finally {
      log.resume()
    }
  }

  /**
   * Step 1. Returns false if appends have resumed meanwhile. `pause.requestsResumed` is the promise
   * that blocks them, and is null once they have resumed.
   */
  async #prepare(state: LogState, pause: MovePause): Promise<boolean> {
    const { stored, target, copy } = this.#context
    const { name, offsets, compaction } = state
    // No test can see this flush in what survives: the next one covers the same records. It lets
    // the waiting commits finish first.
    await whenDurable(state, offsets.logEnd).catch(ignoreTruncation)
    await flushFullyExclusive(state)
    if (pause.requestsResumed === null) return false
    // Copy the remaining bytes without throttling.
    await copy.catchUp(async (sizeBytes) => sizeBytes)
    // If the log has lost records, carry over the `highwater.lost` file, which holds the log end
    // offset from before the loss.
    await target.health.withErrorHandling(() =>
      writeDataLossMarker(
        target.disk,
        copy.path,
        stored.endsBeforeLoss.logEnd,
        stored.endsBeforeLoss.flushedCommittedEnd,
      ),
    )
    await copy.finish()
    if (pause.requestsResumed === null) return false
    // The target's commit journal may still have entries of an earlier log with this name.
    await target.journal?.invalidate(name)
    if (pause.requestsResumed === null) return false
    const { logStart, highWatermark, logEnd } = offsets
    await target.checkpoints.add({
      name,
      offsets: { checkpointLogStart: logStart || null, highWatermark, recoveryPoint: logEnd },
      compaction: { firstDirtyOffset: compaction.firstDirtyOffset },
    })
    return true
  }

  /** Step 2. If the source cannot be renamed, the log continues there. */
  async #commit(): Promise<void> {
    const { catalog, stored, log, target, id } = this.#context
    const source = this.#source
    target.health.throwIfFailed()
    // Relocating the log to its own log dir closes its files. Windows cannot rename a directory
    // that has open files.
    log.switchToLogDir(source)
    await source.health.awaitOrTakeOffline(source.writer.whenQueueDrained())
    this.mayBeCommitted = true
    const renamedSourceDir = await renamePartitionDir(source, stored, 'delete', id).catch(
      (error: unknown) => {
        this.mayBeCommitted = source.failure !== null
        throw error
      },
    )
    await retryOrTakeOffline(source, () =>
      source.health.awaitOrTakeOffline(source.syncLogDirEntries()),
    )
    log.switchToLogDir(target)
    catalog.changeLogDir(stored, target, renamedSourceDir)
  }

  /** Step 3. */
  async #renameFutureToLog(): Promise<void> {
    const { stored, target, copy } = this.#context
    const { disk, health } = target
    await retryOrTakeOffline(target, () =>
      health.withErrorHandling(() => disk.renameAsync(copy.path, stored.dir)),
    )
    await retryOrTakeOffline(target, () => health.awaitOrTakeOffline(target.syncLogDirEntries()))
  }
}

/**
 * Throws LogError if the log dir has an entry with this name, or with a name that its file system
 * treats as equal, such as one that differs only in case.
 */
export function checkNameIsFree({ disk, path }: LogDir, name: string): void {
  if (!disk.exists(`${path}/${name}`)) return
  throw new LogError('INVALID', `${path}/${name} already exists. Move it elsewhere first`)
}

/**
 * False during a truncation, a deletion of old records (retention, DeleteRecords) or a compaction.
 */
function isMaintenanceIdle({ lock, flushState, compaction }: LogState): boolean {
  return (
    lock.isAvailable('removeSegments') &&
    !flushState.isTruncationIncomplete &&
    !compaction.isRewriting
  )
}

/**
 * A string that changes when the log's checkpoint entries become outdated. It omits the high
 * watermark, because a checkpointed high watermark may safely lag.
 */
function checkpointFingerprintOf({ offsets, compaction }: LogState): string {
  return [
    offsets.logStart,
    offsets.logEnd,
    offsets.truncationCount,
    compaction.firstDirtyOffset,
  ].join()
}

/**
 * Runs a step after the commit point, and retries it if the error is retriable. If it still fails,
 * this takes the log dir offline, because only a restart can finish the move.
 */
async function retryOrTakeOffline(dir: LogDir, step: () => Promise<void>): Promise<void> {
  for (let retries = 0; ; retries++) {
    dir.health.throwIfFailed()
    try {
      return await step()
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      const isRetriable = error.code === 'NO_SPACE' || error.code === 'TOO_MANY_FILES'
      if (!isRetriable || retries === RETRIES_MAX) throw dir.health.takeOffline(error)
    }
    await sleep(dir.clock, RETRY_MS)
  }
}

/** Swallows the error with which a flush rejects when the log is truncated meanwhile. */
export function ignoreTruncation(error: unknown): void {
  if (!(error instanceof LogError) || error.code !== 'TRUNCATED') throw error
}
