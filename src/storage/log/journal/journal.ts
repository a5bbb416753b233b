/**
 * The commit journal of a log dir: a write-ahead file that makes the appends of many partitions
 * durable with one write. The file is preallocated, so that write costs half as much as the fsync
 * of a growing file. The same bytes are also written to the segments, which are fsynced later.
 * After a crash, a replay (replay.ts) copies them from the journal into the segments.
 *
 * After its header page, the file is a ring buffer of frames. A "commit" is the flush of one log's
 * new records, as in "group commit". Each write to the journal is one frame, with the new bytes of
 * all logs that wait for a commit. A frame's logical position is the byte position that it would
 * have if the ring never wrapped. A frame is needed for crash recovery until its bytes are fsynced
 * in the segments and a later durable frame records that. Then its space can be reused.
 *
 * Invariants:
 *
 * - Every record that a log reports as durable is in an fsynced segment, or in a frame that a
 *   replay would apply.
 * - A replay never writes stale bytes. Before a log is truncated or its name is reused, an
 *   invalidation entry cancels its older entries. The same happens when a segment refuses bytes
 *   whose frame was begun first (`FlushState.journaledAppendError`).
 * - Beyond its fsynced length, a segment file holds only bytes that this process appended. If older
 *   bytes (such as truncated batches) were there, recovery could mistake them for valid batches
 *   that follow the replayed ones (`SegmentDurability.isLengthSynced`).
 * - Only one operation changes the file at a time (`#fileLock`): a frame write, a resize or the
 *   removal. But two frames of commits may share the lock (frames-in-flight.ts), and are confirmed
 *   in order.
 * - No frame is written or confirmed after a failed frame write, because the file's content is then
 *   unknown.
 */
import { assert, present, randomUuid, Semaphore } from '#foundation/base'
import type { Timer } from '#foundation/io'
import { FSYNC_BYTES_MIN } from '../disk/fsync-size.ts'
import type { LogError } from '../errors.ts'
import { syncSegments } from '../flush/log-flush.ts'
import type { CommitJournal, LogDirContext, LogState } from '../log-state.ts'
import type { JournalStats, LogManagerOptions } from '../manager-options.ts'
import type { Segment } from '../segments/segment.ts'
import { JournalFile, removeJournal, removeResizeTempFile, SMALL_RING_BYTES } from './file.ts'
import { encodeFrame, frameBytes, PAGE_BYTES } from './format.ts'
import { isJournalable, FrameBuilder } from './frame-builder.ts'
import { FramesInFlight } from './frames-in-flight.ts'
import { JournaledSegments } from './journaled-segments.ts'
import { initialRingBytes, GROWTH_FACTOR, JournalResize } from './resize.ts'

/**
 * A log bypasses the journal if its unflushed bytes exceed this share of the device's fsync size
 * (../disk/fsync-size.ts): 64 KiB on a slow device, and up to 512 KiB on a fast one. Each log of a
 * round costs the device either an fsync of its own or a second copy of its bytes, and small
 * commits wait behind large frames.
 */
const ENTRIES_PER_FSYNC = 8
/** The journal file is created lazily, after this many commits have fsynced their segments. */
const COMMITS_BEFORE_CREATION = 8
/** Creating a journal needs this many times its size in free space. */
const FREE_SPACE_FACTOR_MIN = 4
/**
 * When the ring fills up, segments are fsynced to reclaim space, as in a database's WAL checkpoint.
 * If that takes more than one segment fsync per this many frames written, the ring is too small and
 * is resized. One such fsync delays the commits as much as ten frame writes do.
 */
const FRAMES_PER_SEGMENT_FSYNC_MIN = 200
/** How often the journal looks whether it has come to rest after two frames that overlapped. */
const REST_CHECK_MS = 50

/**
 * `declined`: the frame was not written, for example because the ring is full, so the logs must
 * fsync their own segments.
 */
type FrameWriteOutcome = 'durable' | 'declined' | LogError

export class Journal implements CommitJournal {
  /** Called whenever {@link canCommit} may have become true. */
  onCanCommit = (): void => {}
  readonly #logDir: LogDirContext
  readonly #usesBlockingFlush: boolean
  readonly #fixedEntryBytesMax: number | undefined
  readonly #ringBytesMax: number
  readonly #segments = new JournaledSegments()
  /** For each partition name, the logical position of the last frame that holds its bytes. */
  readonly #lastFrameByPartition = new Map<string, number>()
  /** The partition names for which an invalidation entry has yet to be written. */
  readonly #pendingInvalidations = new Set<string>()
  readonly #fileLock = new Semaphore(1)
  readonly #inFlight = new FramesInFlight()
  /** How many calls of {@link commit} share `#fileLock`. */
  #commitCount = 0
  /** The ring size for the next journal file. */
  #ringBytes: number
  #file: JournalFile | null = null
  /**
   * The step that must complete before the next frame is written: removing the file after a failed
   * write, or the directory fsync after the rename of a resize.
   */
  #pendingStep: 'removal' | 'rename' | null = null
  /** The running task: creating the file or flushing segments. */
  #backgroundTask: Promise<void> | null = null
  /**
   * The running resize. It runs concurrently with the background task, which must keep freeing
   * space in the old ring until that ring is replaced.
   */
  #resizeTask: Promise<void> | null = null
  /**
   * True once the journal accepts no more commits: it is closing, the disk is full, or creating the
   * file failed.
   */
  #isStopped = false
  #isErasing = false
  #restTimer: Timer | null = null
  /** How many commits have fsynced their segments because there was no file. */
  #bypassCount = 0
  /**
   * The number of frames written (`#counts.flushes`) when segments were last fsynced to free space
   * in the ring.
   */
  #frameCountAtLastReclaim = 0
  readonly #counts = { flushes: 0, flushMs: 0, commits: 0 }

  /**
   * @param sizeBytesMax limit of the ring, which is created on demand and may stay much smaller
   * than the limit
   */
  constructor(
    logDir: LogDirContext,
    sizeBytesMax: number,
    options: Pick<LogManagerOptions, 'journalEntryBytesMax' | 'blockingFlush'>,
  ) {
    this.#logDir = logDir
    this.#usesBlockingFlush = options.blockingFlush ?? false
    this.#fixedEntryBytesMax = options.journalEntryBytesMax
    this.#ringBytesMax = Math.ceil(sizeBytesMax / PAGE_BYTES) * PAGE_BYTES
    this.#ringBytes = initialRingBytes(this.#ringBytesMax)
  }

  get stats(): JournalStats {
    const ring = this.#file?.ring
    return { sizeBytes: ring?.ringBytes ?? 0, usedBytes: ring?.usedBytes ?? 0, ...this.#counts }
  }

  get isReady(): boolean {
    return this.#file !== null && !this.#isStopped && !this.#isErasing
  }

  /** True if {@link commit} may be called now. */
  get canCommit(): boolean {
    if (this.#fileLock.isFree) return true
    // Frames that always overlap would never release the lock to those who wait for it.
    if (this.#commitCount === 0 || this.#fileLock.hasWaiters) return false
    return this.#inFlight.wantsSecond && this.#file?.canOverlap() === true
  }

  /** False for the KRaft metadata log, which never uses the journal. */
  wouldAcceptCommit(log: LogState): boolean {
    return this.isReady && log.isDataLog && isJournalable(log, this.#entryBytesMax)
  }

  /** True if a frame with the log's next append could be written now, off the event loop. */
  wouldWriteAhead(log: LogState, sizeBytes: number): boolean {
    if (this.#usesBlockingFlush || !this.#fileLock.isFree || sizeBytes > this.#entryBytesMax)
      return false
    return this.isReady && log.isDataLog && isJournalable(log, 0)
  }

  /**
   * Call it when a commit fsyncs the log's segments instead of using the journal. After a few such
   * commits, the journal file is created.
   */
  recordBypass(log: LogState): void {
    if (this.#file !== null || !log.isDataLog) return
    if (++this.#bypassCount >= COMMITS_BEFORE_CREATION)
      this.#startBackgroundTask(() => this.#create())
  }

  /**
   * Writes the frame durably, and marks the records of its logs as durable. The caller holds the
   * locks of those logs until `done` is called, which in blocking mode is usually before this
   * method returns. `done` is a callback because this is the hot path of every small commit, where
   * a promise per layer would be most of the cost.
   */
  commit(builder: FrameBuilder, done: (outcome: FrameWriteOutcome) => void): void {
    const file = present(this.#file, 'a frame is committed only to a journal that is ready')
    if (this.#commitCount++ === 0) this.#fileLock.take()
    this.#writeFrame(file, builder, this.#usesBlockingFlush, (isDurable) => {
      if (--this.#commitCount === 0) this.#fileLock.release()
      this.onCanCommit()
      if (isDurable) return done('durable')
      this.#runExclusively(() => this.#finishPendingWork()).then(
        () => done('declined'),
        (error: unknown) => {
          const failure = this.#logDir.health.handleBackgroundError(error)
          // The pending work can wait for a descriptor. The segments usually have theirs.
          done(failure.code === 'TOO_MANY_FILES' ? 'declined' : failure)
        },
      )
    })
  }

  /**
   * Detaches a log from the journal: fsyncs its segments, and invalidates its entries. The caller
   * holds the log's exclusive lock, so that no commit adds new entries meanwhile.
   */
  async detachLog(log: LogState): Promise<void> {
    assert(!log.lock.isAvailable('shared'), 'a log is locked while it is detached from the journal')
    if (!this.#mayHaveEntriesOf(log.name)) return
    await syncSegments(log)
    this.forget(log)
    await this.invalidate(log.name)
  }

  /** Stops tracking the log's segments, so that they no longer pin any frame in the ring. */
  forget(log: LogState): void {
    this.#segments.forget(log)
  }

  /** Resolves when a replay will skip all earlier entries with this name. Rejects with LogError. */
  async invalidate(name: string): Promise<void> {
    if (!this.#mayHaveEntriesOf(name)) return
    this.#pendingInvalidations.add(name)
    // The first caller that gets the file lock writes the invalidation entries of all waiting
    // callers.
    await this.#runExclusively(async () =>
      this.#pendingInvalidations.has(name) ? this.#finishPendingWork() : undefined,
    )
  }

  /**
   * Replaces the file, whose old frames may hold deleted records, with an empty one. Commits fsync
   * their segments meanwhile. Rejects with LogError.
   */
  async erase(): Promise<void> {
    const hadFile = this.#file !== null
    await this.#runExclusively(async () => {
      this.#logDir.health.throwIfFailed()
      if (this.#file === null) return
      this.#isErasing = true
      this.onCanCommit()
      await this.#flushAndRemove(this.#file).finally(() => (this.#isErasing = false))
    })
    // A resize has copied frames, and now removes its file.
    await this.#resizeTask
    if (!hadFile || this.#file !== null) return
    // Otherwise the next commits would have no second copy from which a replay repairs them.
    this.#startBackgroundTask(() => this.#create())
    await this.#backgroundTask
  }

  /** Stops taking commits and waits for the running work. */
  async quiesce(): Promise<void> {
    this.#isStopped = true
    while (!this.#fileLock.isFree || this.#backgroundTask !== null || this.#resizeTask !== null) {
      await (this.#backgroundTask ?? this.#resizeTask ?? this.#runExclusively(async () => {}))
    }
  }

  /**
   * Call after {@link quiesce}. Removes the file if the segments have fsynced all its bytes.
   * Returns false if the next startup must replay it. Rejects with DiskError.
   */
  async remove(): Promise<boolean> {
    if (this.#file === null) return true
    if (this.#segments.oldestNeededFrame() !== null) return false
    this.close()
    await removeJournal(this.#logDir.disk, this.#logDir.path)
    return true
  }

  close(): void {
    this.#restTimer?.cancel()
    this.#restTimer = null
    this.#file?.close()
    this.#file = null
  }

  get #fsyncBytes(): number {
    return this.#logDir.writer.device.fsyncSize.bytes
  }

  get #entryBytesMax(): number {
    if (this.#fixedEntryBytesMax !== undefined) return this.#fixedEntryBytesMax
    // Larger entries would fill a small ring before its space is reclaimed.
    const ringShareBytes = Math.max(FSYNC_BYTES_MIN, this.#ringBytes / 2)
    return Math.min(this.#fsyncBytes, ringShareBytes) / ENTRIES_PER_FSYNC
  }

  #mayHaveEntriesOf(name: string): boolean {
    return (
      (this.#lastFrameByPartition.get(name) ?? -1) >= (this.#file?.ring.replayStart ?? Infinity)
    )
  }

  /** Runs `work` while no frame is being written. Rejects with LogError. */
  #runExclusively(work: () => Promise<void>): Promise<void> {
    return this.#fileLock
      .run(() => this.#logDir.health.withErrorHandling(work))
      .finally(this.onCanCommit)
  }

  /**
   * The caller holds `#fileLock`. `done` gets false if the ring is full, a log is unreadable, or
   * a write has failed. The caller must then run `#finishPendingWork`.
   */
  #writeFrame(
    file: JournalFile,
    builder: FrameBuilder,
    isBlocking: boolean,
    done: (isDurable: boolean) => void,
  ): void {
    const { clock, health, writer } = this.#logDir
    const { entries, logs } = builder
    const sizeBytes = frameBytes(builder.entriesBytes)
    const positions = file.ring.allocate(
      sizeBytes,
      this.#segments.oldestNeededFrame(),
      logs.length === 0,
    )
    if (positions === null || this.#pendingStep !== null || health.failure !== null)
      return done(false)
    let frame: Buffer | null = null
    try {
      file.ring.assertValidPlacement(positions, sizeBytes)
      frame = encodeFrame(file.idBytes, positions, entries, (size) => writer.buffers.take(size))
    } catch (error) {
      health.handleBackgroundError(error)
    }
    if (frame === null) return done(false)
    for (const { log, segment, positionEnd } of logs) {
      this.#segments.add(log, segment, positionEnd, positions.logicalPosition)
      this.#lastFrameByPartition.set(log.name, positions.logicalPosition)
    }
    const startedMs = clock.monotonicMs()
    // Until a frame that is ahead of its segment has ended, a second could not tell that it is needed.
    const inFlight = this.#inFlight.begin(!builder.isAhead)
    file.ring.markInFlight(positions, sizeBytes)
    file.writeFrame(frame, positions, isBlocking, (error) => {
      writer.buffers.release(frame)
      if (builder.isAhead) {
        for (const { log, segment, positionEnd } of logs)
          this.#segments.add(log, segment, positionEnd, positions.logicalPosition)
      }
      if (error !== null) {
        this.#pendingStep = 'removal'
        // On a copy-on-write file system, even overwriting can run out of space.
        this.#isStopped ||= health.handleBackgroundError(error).code === 'NO_SPACE'
      }
      this.#inFlight.end(inFlight, clock.monotonicMs() - startedMs, () => {
        // The frame counts as durable only while the log dir is online: after an I/O error on any
        // of its files, a successful fsync cannot be trusted.
        if (this.#pendingStep !== null || health.failure !== null) return done(false)
        file.ring.markDurable(positions, sizeBytes)
        this.#markDurable(file, builder, startedMs)
        done(health.failure === null)
      })
    })
  }

  /**
   * Marks the records of a written frame as durable in their logs. A failed assertion here takes
   * the log dir offline.
   */
  #markDurable(file: JournalFile, { logs }: FrameBuilder, startedMs: number): void {
    const { ring } = file
    this.#counts.flushes += 1
    this.#counts.commits += logs.length
    this.#counts.flushMs += this.#logDir.clock.monotonicMs() - startedMs
    const flushedAtMs = this.#logDir.recordFlush(startedMs)
    try {
      for (const { log, segment, positionEnd, target } of logs) {
        if (!this.#segments.isDurableUpTo(segment, positionEnd, ring.replayStart)) {
          throw log.offsets.failAssertion(
            `mark ${positionEnd} bytes as durable when a journal replay would not restore them`,
          )
        }
        if (target.logEnd > log.offsets.durableEnd) log.flushState.flushedAtMs = flushedAtMs
        segment.durability.journaledBytes = Math.max(segment.durability.journaledBytes, positionEnd)
        log.offsets.advanceDurableEnd(target)
      }
    } catch (error) {
      this.#logDir.health.handleBackgroundError(error)
    }
    this.#reclaimSpaceIfHalfFull(file)
    if (ring.ringBytes > SMALL_RING_BYTES) this.#writeBackLargest(logs)
    this.#watchForRest(file)
  }

  /**
   * If two frames overlapped and none follows, a replay cannot tell whether the first was torn or
   * has been damaged since. So an empty frame follows them once the commits pause.
   */
  #watchForRest(file: JournalFile): void {
    if (!file.ring.endsWithOverlap || this.#restTimer !== null) return
    const { head } = file.ring
    const { clock, health } = this.#logDir
    this.#restTimer = clock.after(REST_CHECK_MS, () => {
      this.#restTimer = null
      if (this.#isStopped || file !== this.#file || health.failure !== null) return
      if (file.ring.head !== head || !this.#fileLock.isFree) return this.#watchForRest(file)
      if (!file.ring.endsWithOverlap) return
      this.#runExclusively(() => this.#finishPendingWork()).catch(
        (error: unknown) => void health.handleBackgroundError(error),
      )
    })
  }

  /**
   * Fsyncs the segment with the most unsynced bytes before the ring needs the space, once they reach
   * the device's fsync size. One such fsync runs at a time. Frames wait behind all that an fsync writes,
   * and half of a large ring takes a cloud's volume 250 ms.
   */
  #writeBackLargest(logs: FrameBuilder['logs']): void {
    let largest: Segment | null = null
    let largestBytes = this.#fsyncBytes
    for (const { segment, positionEnd } of logs) {
      const unsyncedBytes = positionEnd - segment.durability.syncedBytes
      if (unsyncedBytes < largestBytes) continue
      largest = segment
      largestBytes = unsyncedBytes
    }
    if (largest === null) return
    const { health } = this.#logDir
    this.#startBackgroundTask(() => health.awaitOrTakeOffline(this.#segments.flushSegment(largest)))
  }

  /**
   * Completes the rename of a resize with a directory fsync. Then writes a frame with the pending
   * invalidation entries, which also frees the space of frames that are no longer needed. If that
   * write or an earlier write has failed, removes the journal instead.
   */
  async #finishPendingWork(): Promise<void> {
    const { disk, path, health } = this.#logDir
    health.throwIfFailed()
    const file = this.#file
    if (file === null) return this.#pendingInvalidations.clear()
    // Until the rename is durable, a power loss may bring back the old file, which lacks the new
    // frames.
    if (this.#pendingStep === 'rename') {
      await health.awaitOrTakeOffline(disk.syncDirectory(path))
      this.#pendingStep = null
    }
    const invalidatedNames = [...this.#pendingInvalidations]
    const canFreeSpace = this.#segments.oldestNeededFrame() !== file.ring.replayStart
    const isJournalUsable =
      invalidatedNames.length > 0 || canFreeSpace || file.ring.endsWithOverlap
        ? await new Promise((done) =>
            this.#writeFrame(file, new FrameBuilder(invalidatedNames), false, done),
          )
        : this.#pendingStep === null
    health.throwIfFailed()
    if (isJournalUsable) this.#reclaimSpaceIfHalfFull(file)
    else await this.#flushAndRemove(file)
    for (const name of invalidatedNames) {
      this.#pendingInvalidations.delete(name)
      this.#lastFrameByPartition.delete(name)
    }
  }

  /**
   * Flushes all journaled segments and removes the file. Until the removal is durable, a power loss
   * may bring the file back, and its replay would write stale bytes. So a log that is being
   * truncated or recreated must wait for the directory fsync.
   */
  async #flushAndRemove(file: JournalFile): Promise<void> {
    const { path, disk, health } = this.#logDir
    this.#pendingStep = 'removal'
    await this.#backgroundTask
    await this.#segments.flushUntil(health, () => false)
    assert(
      this.#segments.oldestNeededFrame() === null,
      'a journal is removed only when no segment needs it',
    )
    file.close()
    await disk.removeAsync(file.path)
    await health.awaitOrTakeOffline(disk.syncDirectory(path))
    this.close()
    this.#pendingStep = null
    this.#bypassCount = 0
    this.#lastFrameByPartition.clear()
  }

  /**
   * Once half of the ring is used, fsyncs the segments with the oldest frames, until the frames
   * that recovery still needs fill less than a quarter of the ring.
   */
  #reclaimSpaceIfHalfFull(file: JournalFile): void {
    const { ring } = file
    if (ring.usedBytes * 2 < ring.ringBytes) return
    this.#startBackgroundTask(async () => {
      await this.#segments.flushUntil(this.#logDir.health, (flushedCount) => {
        // Decide on a resize between the fsyncs, not after the last one: under a steady load on
        // many partitions this task never completes.
        const framesSinceLastReclaim = this.#counts.flushes - this.#frameCountAtLastReclaim
        if (flushedCount * FRAMES_PER_SEGMENT_FSYNC_MIN > framesSinceLastReclaim)
          this.#startResize(file)
        return ring.head - (this.#segments.oldestNeededFrame() ?? ring.head) < ring.ringBytes / 4
      })
      this.#frameCountAtLastReclaim = this.#counts.flushes
      for (const name of this.#lastFrameByPartition.keys())
        if (!this.#mayHaveEntriesOf(name)) this.#lastFrameByPartition.delete(name)
    })
  }

  #startBackgroundTask(work: () => Promise<void>): void {
    if (this.#isStopped || this.#backgroundTask !== null) return
    this.#backgroundTask = work()
      // Ignore the error: if it takes the log dir offline, `health` logs it, and otherwise a later
      // attempt may succeed.
      .catch((error: unknown) => void this.#logDir.health.handleFsyncError(error))
      .finally(() => (this.#backgroundTask = null))
  }

  async #create(): Promise<void> {
    const { disk, path, entropy, health, telemetry } = this.#logDir
    try {
      if (!this.#hasSpaceFor(this.#ringBytes)) return void (this.#isStopped = true)
      const id = randomUuid((size) => entropy.randomBytes(size))
      this.#file = await JournalFile.create(this.#logDir, { id, ringBytes: this.#ringBytes })
    } catch (error) {
      const failure = health.handleError(error)
      // Descriptors come back, so later commits try again.
      if (failure.code === 'TOO_MANY_FILES') {
        this.#bypassCount = 0
        return removeJournal(disk, path)
      }
      this.#isStopped = true
      if (failure.code === 'FAILED') return
      telemetry.log('warn', 'log.journal.none', `${failure.message}; continuing without a journal`)
      await removeJournal(disk, path)
    }
  }

  #hasSpaceFor(ringBytes: number): boolean {
    return this.#logDir.disk.space(this.#logDir.path).freeBytes >= ringBytes * FREE_SPACE_FACTOR_MIN
  }

  #startResize(file: JournalFile): void {
    const ringBytes = file.ring.ringBytes * GROWTH_FACTOR
    if (ringBytes > this.#ringBytesMax || this.#isStopped || this.#resizeTask !== null) return
    const { disk, path, health } = this.#logDir
    // After an error that leaves the log dir online, the old file stays in use, and the resize may
    // be retried later.
    const onError = (error: unknown): void => void health.handleError(error)
    this.#resizeTask = this.#resize(file, new JournalResize(this.#logDir, file, ringBytes))
      .catch(onError)
      .then(() => removeResizeTempFile(disk, path))
      .catch(onError)
      .finally(() => (this.#resizeTask = null))
  }

  /**
   * Replaces the file with a larger one. Commits are blocked only while the last frames are copied
   * and the file is renamed.
   */
  async #resize(file: JournalFile, resize: JournalResize): Promise<void> {
    if (!this.#hasSpaceFor(resize.ringBytes)) return
    const isCancelled = (): boolean => this.#isStopped || file !== this.#file
    if (!(await resize.prepare(isCancelled))) return
    await this.#runExclusively(async () => {
      if (isCancelled() || this.#pendingStep !== null) return
      await resize.replaceOldFile()
      this.#ringBytes = resize.ringBytes
      this.#pendingStep = 'rename'
      await this.#finishPendingWork()
    })
  }
}
