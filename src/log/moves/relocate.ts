/**
 * What an open log does at the end of a move: it pauses, and continues with the files in the other
 * log dir.
 */
import type { Clock, Timer } from '../../io/index.ts'
import { Backlog } from '../flush/backlog.ts'
import { DirectorySync } from '../flush/directory-sync.ts'
import { LogEnds, PageCacheEnd } from '../log-ends.ts'
import type { LogEnv, LogState } from '../log-state.ts'
import { LogLock } from '../write/log-lock.ts'

/** The renames cannot be aborted. Requests wait this much longer for them. */
const RENAMES_MS_MAX = 4000

/** The time in which a log takes no changes, because it is about to switch to another log dir. */
export class MovePause {
  /** True while the directories are renamed. Reads must wait then, too. */
  isRenaming = false
  /** Resolves when the switch should be aborted, unless the renames have begun. */
  readonly overdue: Promise<void>
  /**
   * What requests wait for: resolves when the pause ends or they have waited long enough, and is
   * null afterwards.
   */
  requestWait: Promise<void> | null
  readonly #ended = Promise.withResolvers<void>()
  readonly #timers: readonly Timer[]
  readonly #endRequestWait: () => void

  constructor(clock: Clock, durationMsMax: number) {
    const [overdue, requestWait] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    this.overdue = overdue.promise
    this.requestWait = requestWait.promise
    this.#endRequestWait = () => {
      this.requestWait = null
      requestWait.resolve()
    }
    this.#timers = [
      clock.after(durationMsMax, overdue.resolve),
      clock.after(durationMsMax + RENAMES_MS_MAX, this.#endRequestWait),
    ]
  }

  get ended(): Promise<void> {
    return this.#ended.promise
  }

  end(): void {
    for (const timer of this.#timers) timer.cancel()
    this.#ended.resolve()
    this.#endRequestWait()
  }
}

/**
 * Closes a fully flushed log, and returns the state that continues it in a log dir with the same
 * files. It reads and writes nothing, so it cannot fail. Work that still holds the old state ends
 * as it does after a deletion.
 */
export function relocate(old: LogState, env: LogEnv): LogState {
  const { name, flushState } = old
  const { logStart, highWatermark, recoveryPoint, logEnd } = old.ends
  if (recoveryPoint !== logEnd || !old.lock.isFree('end'))
    throw old.ends.failAssertion('move a log in use')
  const path = `${env.path}/${name}`
  const ends = new LogEnds(name, env.health, { logStart, checkpointLogStart: logStart || null })
  ends.initFromRecovery({ logEnd, recoveryPoint, highWatermark })
  const log: LogState = {
    ...old,
    env,
    path,
    segments: old.segments.map((segment) => segment.continuedIn(env.writer, path)),
    ends,
    pageCacheEnd: new PageCacheEnd(env.writer.queue),
    snapshots: old.snapshots.continuedIn(env.writer, path),
    epochFile: old.epochFile.continuedIn(env.disk, path),
    directorySync: new DirectorySync(env, path, false),
    flushState: new Backlog(),
    lock: new LogLock(),
    pageCacheRange: null,
    readHints: null,
    tailCache: null,
  }
  if (!old.directorySync.isDurable) log.directorySync.changed()
  log.flushState.needsFlushOnClose = true
  log.flushState.unsnapshottedBytes = flushState.unsnapshottedBytes
  log.flushState.flushedAtMs = flushState.flushedAtMs
  env.checkpoints.track(log)

  old.phase = 'closed'
  // As after a swap of segments, running reads begin again.
  old.compaction.swapCount += 1
  for (const segment of old.segments) segment.close()
  return log
}
