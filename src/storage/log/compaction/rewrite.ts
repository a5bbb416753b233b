/**
 * Replaces segments below the recovery point of an open log with new segments. The log cleaner uses
 * it, and so do the eraser, and the repair of a corrupt compacted log from another replica.
 *
 * Copying takes no lock, so truncation, retention and deletion never wait for it. Instead, each
 * step that creates or renames a file takes the log's lock, and aborts the rewrite if the log has
 * changed (LogCleaningAbortedException in Apache Kafka). Callers treat that like a closed log, so
 * the error is LogError CLOSED.
 */
import { AssertionError } from '#foundation/base'
import { DiskError } from '#foundation/io'
import { hasUnsavedEndGaps, saveEndGaps } from '../damage/end-gaps.ts'
import { LogError } from '../errors.ts'
import { saveCleanerCheckpoint, syncSegments } from '../flush/log-flush.ts'
import { offsetEndOfSegment, captureLogVersion } from '../log-state.ts'
import type { IsUnchanged, LogState } from '../log-state.ts'
import { CLEANED_SUFFIX } from '../names.ts'
import { OpenTransactions } from '../producers/transactions.ts'
import type { Segment } from '../segments/segment.ts'
import type { LockMode } from '../write/log-lock.ts'
import { CleanedSegment } from './cleaned-segment.ts'
import type { CleanerIoLimits } from './reader.ts'
import { SwapFiles } from './swap-files.ts'

interface RewriteOptions extends Pick<CleanerIoLimits, 'throttle'> {
  /** The new segments lack no record from the log start on. */
  readonly leavesNoGaps?: boolean
}

export class SegmentRewrite {
  /** The transactions that are open after the batches written so far. */
  readonly transactions = new OpenTransactions()
  readonly #log: LogState
  readonly #isUnchanged: IsUnchanged
  readonly #throttle: CleanerIoLimits['throttle']
  readonly #outputs: CleanedSegment[] = []

  private constructor(log: LogState, throttle: CleanerIoLimits['throttle']) {
    this.#log = log
    this.#isUnchanged = captureLogVersion(log)
    this.#throttle = throttle
  }

  /**
   * `work` may replace only segments that lie below the recovery point at this call, in ascending
   * order.
   */
  static async run<T>(
    log: LogState,
    { throttle, leavesNoGaps = false }: RewriteOptions,
    work: (rewrite: SegmentRewrite) => Promise<T>,
  ): Promise<T> {
    const { compaction } = log
    if (compaction.isRewriting) throw new LogError('CLOSED', `${log.name} is being rewritten`)
    const rewrite = new SegmentRewrite(log, throttle)
    compaction.isRewriting = true
    try {
      await rewrite.#prepare(leavesNoGaps)
      return await work(rewrite)
    } catch (error) {
      // A concurrent truncation can look like corruption to the reader. In that case throw CLOSED
      // instead of the reader's error.
      if (!(error instanceof DiskError)) rewrite.checkUnchanged()
      throw error
    } finally {
      await rewrite.discard().finally(() => (compaction.isRewriting = false))
    }
  }

  /** Throws LogError if the log was closed or truncated, or one of these segments was deleted. */
  checkUnchanged(segments: readonly Segment[] = []): void {
    const { env, flushState, name } = this.#log
    env.health.throwIfFailed()
    if (this.#isUnchanged(segments) && !flushState.isTruncationIncomplete) return
    throw new LogError('CLOSED', `${name} has changed while its segments were copied`)
  }

  /** Finishes the current output segment, and creates the next. */
  async addSegment(baseOffset: number): Promise<CleanedSegment> {
    await this.#outputs.at(-1)?.finish()
    const output = new CleanedSegment(this.#log, baseOffset, this.transactions, this.#throttle)
    this.#outputs.push(output)
    await this.#withLock('shared', () => output.create())
    return output
  }

  /**
   * Atomically replaces `oldSegments` with the output segments. Their batches must extend into the
   * offset range of the last old segment, because recovery derives from their offsets which
   * segments they replace.
   */
  async replace(oldSegments: readonly Segment[]): Promise<void> {
    const log = this.#log
    await this.#outputs.at(-1)?.finish()
    // From the swap on, only this list can show that the disk has lost a part of the new files.
    if (hasUnsavedEndGaps(log)) await this.#withLock('fullFlush', () => saveEndGaps(log))
    await this.#withLock('removeSegments', async () => {
      this.checkUnchanged(oldSegments)
      const newSegments: Segment[] = []
      // Retention counts from the last append, and a rewrite is none.
      const appendedMs = oldSegments.reduce((last, it) => Math.max(last, it.lastAppendWallMs()), 0)
      for (const output of this.#outputs) {
        await output.backdate(appendedMs)
        newSegments.push(await output.writeIndexes())
      }
      // Delete older producer snapshots: they may list a transaction as open whose marker this swap
      // removes.
      const offsetEnd = offsetEndOfSegment(log, oldSegments.at(-1) as Segment)
      log.snapshots.remove((offset) => offset < offsetEnd)
      await log.env.health.awaitOrTakeOffline(log.env.writer.syncDirectory(log.path))
      await this.#swap(oldSegments, newSegments, offsetEnd)
    })
  }

  /** Deletes the output segments that were not swapped in. */
  async discard(): Promise<void> {
    const outputs = this.#outputs.splice(0)
    for (const output of outputs) output.close()
    if (outputs.length > 0) await this.#removeCleanedFiles()
  }

  /** Writes to the cleaner checkpoint that the log is compacted below `offset`. */
  saveFirstDirtyOffset(offset: number): Promise<void> {
    return this.#withLock('shared', () => {
      this.#log.compaction.firstDirtyOffset = offset
      return saveCleanerCheckpoint(this.#log)
    })
  }

  /**
   * Flushes and checkpoints the log, so that crash recovery would neither truncate nor overwrite
   * the new segments.
   */
  async #prepare(leavesNoGaps: boolean): Promise<void> {
    const log = this.#log
    const { checkpoints, journal } = log.env
    // Remove `.cleaned` files of failed attempts: they would make recovery roll back a committed
    // swap.
    await this.#removeCleanedFiles()
    await this.#withLock('shared', async () => {
      // Transaction markers in later segments decide which records are retained, so they must be
      // durable too.
      await syncSegments(log)
      await log.env.health.awaitOrTakeOffline(log.directorySync.sync())
      // Checkpoint the recovery point: above it, recovery would mistake the offset gaps of the new
      // segments for lost records.
      await checkpoints.writeIfChanged(log.name, 'recoveryPoint')
      // Checkpoint the high watermark, because records below it may supersede older records. A
      // follower needs that bound after a restart too: if the follower truncates below the bound,
      // it has to copy the whole log again.
      await checkpoints.writeIfChanged(log.name, 'highWatermark')
    })
    // Give the log an entry in the cleaner checkpoint before it has an offset gap, because that
    // entry tells recovery to accept gaps.
    if (!leavesNoGaps) await this.saveFirstDirtyOffset(log.compaction.firstDirtyOffset ?? 0)
    // Detach the log from the commit journal (the log dir's write-ahead file): replaying it would
    // write old batches into the new files.
    if (journal !== null) await this.#withLock('exclusive', () => journal.detachLog(log))
  }

  async #swap(
    oldSegments: readonly Segment[],
    newSegments: readonly Segment[],
    offsetEnd: number,
  ): Promise<void> {
    const log = this.#log
    const { compaction, env } = log
    const names = this.#outputs.splice(0).flatMap((output) => output.fileNames)
    const files = new SwapFiles(env, log.path)
    const { promise: done, resolve } = Promise.withResolvers<void>()
    try {
      await files.commit(names)
      compaction.swapCount += 1
      compaction.runningSwap = { offsetEnd, done }
      for (const segment of oldSegments) segment.markRemoved()
      await env.writer.whenQueueDrained()
      await files.complete(
        names,
        oldSegments.map(({ baseOffset }) => baseOffset),
      )
      const appendedMs = oldSegments.reduce(
        (last, segment) => Math.max(last, segment.lastAppendAtMs),
        -Infinity,
      )
      for (const segment of newSegments) segment.lastAppendAtMs = appendedMs
      const keptSegments = log.segments.filter(({ isRemoved }) => !isRemoved)
      log.segments = [...keptSegments, ...newSegments].sort((a, b) => a.baseOffset - b.baseOffset)
    } catch (error) {
      // The files no longer match the log in memory. The next startup finishes or undoes the swap.
      if (error instanceof DiskError) throw env.health.takeOffline(error)
      if (error instanceof LogError) throw error
      // The cleaner would catch any other error and continue. Throw an AssertionError, because this
      // log must not be used any more.
      const message = `Cannot swap segments of ${log.name}: ${String(error)}`
      throw new AssertionError(message, { cause: error })
    } finally {
      compaction.runningSwap = null
      resolve()
    }
  }

  #removeCleanedFiles(): Promise<void> {
    const log = this.#log
    const { disk, health } = log.env
    return log.lock.run('shared', async () => {
      // The directory of a closed log may belong to a new log by now.
      if (log.phase === 'closed' || health.failure !== null) return
      for (const { name } of disk.list(log.path)) {
        const isCleanedSegmentFile = name.endsWith(CLEANED_SUFFIX) && /^\d{20}\./.test(name)
        if (isCleanedSegmentFile) await disk.removeAsync(`${log.path}/${name}`)
      }
    })
  }

  #withLock(mode: LockMode, work: () => Promise<void>): Promise<void> {
    return this.#log.lock.run(mode, () => {
      this.checkUnchanged()
      return work()
    })
  }
}
