/**
 * One move of a log to another log dir (AlterReplicaLogDirs, KIP-113): creates the `…-future`
 * directory, copies the log into it, and then pauses appends briefly to switch to the copy.
 */
import type { Uuid } from '#foundation/base'
import { Wakeup } from '#foundation/io'
import type { LogRegistry } from '../dirs/catalog.ts'
import type { LogDir } from '../dirs/log-dir.ts'
import type { StoredLog } from '../dirs/stored-log.ts'
import { LogError } from '../errors.ts'
import { checkUsable } from '../log-state.ts'
import type { FutureLog } from '../manager-options.ts'
import { suffixedDirName, newMoveId } from '../names.ts'
import type { PartitionLog } from '../partition-log.ts'
import { CHUNK_BYTES_MAX, FutureCopy, tryToRemoveFutureDir } from './future-copy.ts'
import { checkNameIsFree, ignoreTruncation, SwitchOver } from './switch-over.ts'

/** The log is paused for the switch once a pass of the copy has taken less than this. */
const SHORT_PASS_MS = 250
/**
 * The time limit of the first pause; it doubles after each timeout. It is shorter than the time
 * after which a leader removes an unresponsive follower from the ISR.
 */
const INITIAL_PAUSE_LIMIT_MS = 1000
const PAUSE_MS_MAX = 8000
const RETRY_MS = 250
/** A throttled move copies this many chunks a second, so that a new rate applies soon. */
const CHUNKS_PER_SECOND = 10

export interface MoveContext {
  /** The node's registry of partition directories. */
  readonly catalog: LogRegistry
  /** This move's share of the node's throttle rate for moves. */
  bytesPerSecond(): number
  /**
   * Called once the log has switched to the target log dir, even if that log dir has just gone
   * offline.
   */
  onMoved(stored: StoredLog): void
}

export class Move {
  /** The handle on the partition's directory. Its `parentDir` is the log dir that holds it now. */
  readonly stored: StoredLog
  readonly target: LogDir
  readonly #context: MoveContext
  readonly #log: PartitionLog
  readonly #source: LogDir
  readonly #id: string
  readonly #copy: FutureCopy
  #switchOver: SwitchOver | null = null
  /**
   * Why the move was aborted; null if it was not. `stop` means a broker shutdown, after which the
   * next startup restarts the move.
   */
  #abortReason: 'cancel' | 'stop' | null = null
  readonly #wakeup: Wakeup
  /** When the throttle allows the next chunk (monotonic). */
  #nextChunkAtMs = 0

  constructor(context: MoveContext, stored: StoredLog, log: PartitionLog, target: LogDir) {
    this.stored = stored
    this.target = target
    this.#wakeup = new Wakeup(target.clock)
    this.#context = context
    this.#log = log
    this.#source = stored.parentDir
    this.#id = newMoveId(target.entropy.randomBytes(16))
    const path = `${target.path}/${suffixedDirName(stored, this.#id, 'future')}`
    this.#copy = new FutureCopy(log.state, target, path)
  }

  get isInterrupted(): boolean {
    return this.#abortReason !== null
  }

  /** Describes the future replica. Null once the copy has replaced the log, or is being removed. */
  get future(): FutureLog | null {
    if (this.stored.parentDir === this.target || this.isInterrupted) return null
    const { topic, partition } = this.stored
    const { sizeBytes, offsetLag } = this.#copy
    return { topic, partition, logDir: this.target.path, sizeBytes, offsetLag }
  }

  /** Creates the future directory. Rejects with LogError, and then leaves nothing behind. */
  async begin(topicId: Uuid): Promise<void> {
    const { target, stored } = this
    const { sizeBytes } = this.#log
    checkNameIsFree(target, stored.name)
    await target.health.withErrorHandling(async () =>
      target.writer.writeAdmission.checkSpaceForData(sizeBytes, target.path),
    )
    await this.#syncSourceDirectory()
    try {
      await this.#copy.create(topicId)
    } catch (error) {
      await this.#cleanUp()
      throw error
    }
    const { partition, from, to } = this.#logEventFields
    const message = `Moving ${partition} (${sizeBytes} bytes) from ${from} to ${to}`
    target.telemetry.log('info', 'log.move.started', message, { partition, from, to })
  }

  /**
   * Aborts the move, so that {@link run} returns soon. It has no effect once the directories are
   * being renamed.
   */
  interrupt(reason: 'cancel' | 'stop'): void {
    this.#abortReason ??= reason
    this.#wakeup.wake()
  }

  /**
   * Copies the log and switches to the copy. If the move is aborted, removes the copy. Never
   * rejects.
   */
  async run(): Promise<void> {
    const startedMs = this.target.clock.monotonicMs()
    // Compaction would replace segments that are already copied. Apache Kafka suspends it, too.
    const { compaction } = this.#log.state
    compaction.isSuspended = true
    try {
      await this.#copyAndSwitch()
      const tookMs = Math.round(this.target.clock.monotonicMs() - startedMs)
      const { partition, from, to } = this.#logEventFields
      const message = `${partition} has moved from ${from} to ${to} in ${tookMs} ms`
      this.target.telemetry.log('info', 'log.move.finished', message, { partition, from, to })
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      // Mark the move as aborted before the cleanup, so that a new request for the same target
      // starts a new move instead of relying on this one.
      this.#abortReason ??= 'cancel'
      this.#logAbort(error)
      if (this.#switchOver?.mayBeCommitted !== true) await this.#cleanUp()
    } finally {
      compaction.isSuspended = false
    }
  }

  /**
   * Fsyncs the source log's directory. Otherwise a power loss could keep the future directory but
   * lose the directory of a newly created source log, and startup would treat the log as lost.
   */
  #syncSourceDirectory(): Promise<void> {
    const { state } = this.#log
    return state.lock.run('shared', () => {
      checkUsable(state)
      return state.env.health.awaitOrTakeOffline(state.directorySync.sync())
    })
  }

  async #copyAndSwitch(): Promise<void> {
    const { stored, target } = this
    const switchContext = {
      catalog: this.#context.catalog,
      stored,
      log: this.#log,
      target,
      copy: this.#copy,
      id: this.#id,
      throwIfCancelled: () => this.#throwIfCancelled(),
    }
    for (let pauseMsMax = INITIAL_PAUSE_LIMIT_MS; ;) {
      await this.#catchUp()
      const startedMs = target.clock.monotonicMs()
      this.#switchOver = new SwitchOver(switchContext)
      try {
        if (await this.#switchOver.run(pauseMsMax)) return
      } finally {
        if (stored.parentDir === target) this.#context.onMoved(stored)
      }
      const tookMs = target.clock.monotonicMs() - startedMs
      if (tookMs >= pauseMsMax) {
        this.#logSlowSwitch(pauseMsMax)
        pauseMsMax = Math.min(2 * pauseMsMax, PAUSE_MS_MAX)
      }
      // Back off, so that the log is available for much longer than it is paused.
      await this.#wait(Math.max(RETRY_MS, 4 * Math.min(tookMs, PAUSE_MS_MAX)))
    }
  }

  /** Runs copy passes until the remainder is small enough to copy while appends are paused. */
  async #catchUp(): Promise<void> {
    const { clock } = this.target
    for (let passes = 1; ; passes++) {
      this.#throwIfCancelled()
      const startedMs = clock.monotonicMs()
      await this.#log.flush().catch(ignoreTruncation)
      await this.#copy.catchUp((sizeBytes) => this.#throttle(sizeBytes))
      if (clock.monotonicMs() - startedMs < SHORT_PASS_MS) return
      if (passes > 1 && this.#log.sizeBytes - this.#copy.sizeBytes <= CHUNK_BYTES_MAX) return
    }
  }

  async #throttle(sizeBytes: number): Promise<number> {
    const { clock } = this.target
    const waitMs = this.#nextChunkAtMs - clock.monotonicMs()
    if (waitMs >= 1) await this.#wait(waitMs)
    this.#throwIfCancelled()
    const rate = Math.max(1, this.#context.bytesPerSecond())
    const allowedBytes = Math.min(sizeBytes, Math.ceil(rate / CHUNKS_PER_SECOND))
    this.#nextChunkAtMs =
      Math.max(this.#nextChunkAtMs, clock.monotonicMs()) + (allowedBytes * 1000) / rate
    return allowedBytes
  }

  async #wait(delayMs: number): Promise<void> {
    this.#throwIfCancelled()
    await this.#wakeup.sleep(delayMs)
  }

  #throwIfCancelled(): void {
    this.target.health.throwIfFailed()
    checkUsable(this.#log.state)
    if (this.isInterrupted) throw new LogError('CLOSED', 'it was cancelled')
  }

  #cleanUp(): Promise<void> {
    const keepsDirectory = this.#abortReason === 'stop'
    const future = { dir: this.target, name: this.stored.name, path: this.#copy.path }
    return tryToRemoveFutureDir(this.#context.catalog, future, { keepsDirectory })
  }

  #logAbort({ code, message }: LogError): void {
    const { telemetry } = this.target
    const { partition, from, to } = this.#logEventFields
    const until = this.#abortReason === 'stop' ? ' until the next startup' : ''
    if (code === 'CLOSED') {
      const text = `Stopped moving ${partition} from ${from} to ${to}${until}`
      telemetry.log('info', 'log.move.cancelled', text, { partition, from, to })
    } else {
      const text = `${partition} cannot move from ${from} to ${to}: ${message}`
      telemetry.log('warn', 'log.move.failed', text, { partition, from, to })
    }
  }

  #logSlowSwitch(pauseMs: number): void {
    const { partition, from, to } = this.#logEventFields
    const message = `The final copy of ${partition} from ${from} to ${to} did not finish within ${pauseMs} ms. Appends resume, and the switch will be retried`
    this.target.telemetry.log('warn', 'log.move.slow', message, { partition, from, to })
  }

  get #logEventFields(): {
    readonly partition: string
    readonly from: string
    readonly to: string
  } {
    return { partition: this.stored.name, from: this.#source.path, to: this.target.path }
  }
}
