/**
 * The in-memory part of the last phase of a move between log dirs (KIP-113): appends pause, the
 * directories are renamed (switch-over.ts), and the open log switches to the copied files in the
 * target log dir.
 */
import type { Clock, Timer } from '#foundation/io'
import { FlushState } from '../flush/backlog.ts'
import { DirectorySync } from '../flush/directory-sync.ts'
import { LogOffsets, PageCacheEnd } from '../log-offsets.ts'
import type { LogDirContext, LogState } from '../log-state.ts'
import { LogLock } from '../write/log-lock.ts'

/**
 * The directory renames cannot be aborted, so requests wait this long for them beyond the pause's
 * time limit.
 */
const RENAMES_MS_MAX = 4000

/**
 * The period during which a log accepts no writes, because it is about to switch to another log
 * dir.
 */
export class MovePause {
  /** True while the directories are renamed. Reads must wait then, too. */
  isRenaming = false
  /**
   * Resolves at the pause's time limit. The switch is then aborted, unless the renames have begun.
   */
  readonly timedOut: Promise<void>
  /**
   * Requests await this promise during the pause. It resolves when the pause ends or their wait
   * times out, and the field is null from then on.
   */
  requestsResumed: Promise<void> | null
  readonly #ended = Promise.withResolvers<void>()
  readonly #timers: readonly Timer[]
  readonly #openRequestGate: () => void

  constructor(clock: Clock, durationMsMax: number) {
    const [timedOut, requestsResumed] = [
      Promise.withResolvers<void>(),
      Promise.withResolvers<void>(),
    ]
    this.timedOut = timedOut.promise
    this.requestsResumed = requestsResumed.promise
    this.#openRequestGate = () => {
      this.requestsResumed = null
      requestsResumed.resolve()
    }
    this.#timers = [
      clock.after(durationMsMax, timedOut.resolve),
      clock.after(durationMsMax + RENAMES_MS_MAX, this.#openRequestGate),
    ]
  }

  get ended(): Promise<void> {
    return this.#ended.promise
  }

  end(): void {
    for (const timer of this.#timers) timer.cancel()
    this.#ended.resolve()
    this.#openRequestGate()
  }
}

/**
 * Closes a fully flushed log, and returns a new LogState for the same log in a log dir that has
 * identical files. Does no I/O, so it cannot fail. In-flight operations on the old LogState behave
 * as if the log had been deleted.
 */
export function relocate(oldState: LogState, env: LogDirContext): LogState {
  const { name, flushState } = oldState
  const { logStart, highWatermark, recoveryPoint, logEnd } = oldState.offsets
  if (recoveryPoint !== logEnd || !oldState.lock.isAvailable('exclusive'))
    throw oldState.offsets.failAssertion('move a locked or unflushed log')
  const path = `${env.path}/${name}`
  const offsets = new LogOffsets(name, env.health, {
    logStart,
    checkpointLogStart: logStart || null,
  })
  offsets.initFromRecovery({ logEnd, recoveryPoint, highWatermark })
  const log: LogState = {
    ...oldState,
    env,
    path,
    segments: oldState.segments.map((segment) => segment.cloneForDir(env.writer, path)),
    offsets,
    pageCacheEnd: new PageCacheEnd(env.writer.queue),
    snapshots: oldState.snapshots.cloneForDir(env.writer, path),
    epochFile: oldState.epochFile.cloneForDir(env.disk, path),
    directorySync: new DirectorySync(env, path, false),
    flushState: new FlushState(),
    lock: new LogLock(),
    recentlyWrittenRange: null,
    readHints: null,
    cacheForAppends: null,
    knownAborts: null,
  }
  if (!oldState.directorySync.isDurable) log.directorySync.markDirty()
  log.flushState.needsFlushOnClose = true
  log.flushState.bytesSinceSnapshot = flushState.bytesSinceSnapshot
  log.flushState.flushedAtMs = flushState.flushedAtMs
  env.checkpoints.track(log)

  oldState.phase = 'closed'
  // Make in-flight reads restart, as they do when compaction swaps segments.
  oldState.compaction.swapCount += 1
  for (const segment of oldState.segments) segment.close()
  return log
}
