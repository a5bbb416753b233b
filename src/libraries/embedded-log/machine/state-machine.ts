/**
 * A state machine persisted in an embedded log: implements the public interface
 * {@link StateMachine}, which documents the members.
 *
 * It relies on two guarantees of `Log.commit`: commits resolve in the order of their offsets, and a
 * rejected commit leaves no record unless the log has failed. The state and `appliedEnd` change
 * together in one synchronous step, and neither changes while a program's snapshot is encoded.
 */
import type { StopKind } from '#foundation/base'
import { inMicrotask, nextTurn } from '#foundation/io'
import type { Clock, Disk } from '#foundation/io'
import { BATCH_HEADER_SIZE } from '#kafka/records'
import { CoalescingTask, isDiskFull, LogError } from '#storage/log'
import {
  abortable,
  aborted,
  CALL_OPTIONS,
  checkOptions,
  ChangeQueue,
  commitTo,
  copyOf,
  countFailedSnapshot,
  decodeCopy,
  emitOrWarn,
  encodeUpgrade,
  ERASE_OPTIONS,
  fieldListOf,
  fingerprintOf,
  FingerprintTimer,
  History,
  MachineStatus,
  missingFields,
  ofCommit,
  receiveSnapshot,
  ShellWithReaders,
  SnapshotEncoder,
} from '#libraries/state-machine'
import type {
  AppliedState,
  CallOptions,
  Commit,
  CommitOptions,
  EncodedChange,
  EraseOptions,
  Fingerprint,
  OpenLogOptions,
  StateMachine,
  Upkeep,
} from '#libraries/state-machine'
import type { OpenedLog } from '../log.ts'
import { corruptError } from '../reading.ts'
import { writeFingerprint } from './fingerprint-file.ts'
import { FullDisk } from './full-disk.ts'
import { removeStop, writeStop } from './stop-file.ts'
import { StoringChanges } from './storing.ts'
import type { StoringChange } from './storing.ts'

const REPLAY_READ = { maxBytes: 64 * 1024 }

export class OpenedMachine
  extends ShellWithReaders<object, unknown, unknown>
  implements StateMachine<object, unknown, unknown>
{
  readonly log: OpenedLog
  readonly #applied: AppliedState
  readonly #commits: ChangeQueue<CommitOptions>
  readonly #storing: StoringChanges
  readonly #history: History<unknown>
  readonly #status: MachineStatus
  readonly #disk: Disk
  readonly #clock: Clock
  readonly #onEvent: OpenLogOptions['onEvent']
  readonly #encoder: SnapshotEncoder
  readonly #fingerprintTimer: FingerprintTimer
  /** Resolves when the writes of the fingerprint so far have ended, in whichever way. */
  #fingerprinted: Promise<unknown> = Promise.resolve()
  readonly #upkeep: Upkeep | undefined
  /** Null unless the state's format is streamed, as a store's is. */
  readonly #fullDisk: FullDisk | null
  /** The commits that have been sent again after a full disk has refused them. */
  readonly #repeated = new WeakSet<object>()
  readonly #snapshotTask = new CoalescingTask(() => this.#saveSnapshot())
  /** The size of the last snapshot, and the approximate size of the records after it. */
  #lastSnapshotBytes = 0
  #bytesSinceSnapshot = 0
  /** Resolves when the running upgrade has ended, in whichever way. */
  #upgrading: Promise<unknown> | null = null
  /** The commits that the log has got, and that are neither applied nor rejected yet. */
  #storingCount = 0

  /** Call {@link start} next. */
  constructor(log: OpenedLog, applied: AppliedState, options: OpenLogOptions) {
    const { onEvent } = options
    const { io } = log
    const status = new MachineStatus(log.path, io.clock)
    const history = new History(
      {
        log,
        applied,
        sync: async () => status.checkOpen(),
        waitFor: (offset, signal) => status.until(() => applied.end > offset, signal),
      },
      log.retention,
    )
    // The only writer has applied all confirmed changes, so `sync` has nothing to wait for. But it waits
    // one turn of the event loop, or a caller that loops on it would starve the commits.
    const sync = () => nextTurn(io.clock)
    super({ status, history, shown: () => applied, sync, close: () => this.#close() })
    this.log = log
    this.#applied = applied
    this.#status = status
    this.#disk = log.reserve.disk
    this.#clock = io.clock
    this.#onEvent = onEvent
    this.#encoder = new SnapshotEncoder(applied, io.clock, (event) => emitOrWarn(event, onEvent))
    this.#fingerprintTimer = new FingerprintTimer(applied, this.#encoder, io.clock, (it) =>
      this.#writeFingerprint(it),
    )
    this.#history = history
    log.beforeTruncation = (offset) => this.#snapshotUpTo(offset)
    this.#storing = new StoringChanges(log, (storing) => this.#onAnswered(storing))
    const snapshot = () => this.#snapshotOrReport()
    const commit = (change: unknown) => this.#commits.add(change, {})
    this.#upkeep = applied.definition.builtIn?.upkeep?.({ applied, commit, snapshot })
    this.#fullDisk = applied.definition.isStreamed ? new FullDisk(log, applied, snapshot) : null
    this.#commits = new ChangeQueue(applied, {
      clock: io.clock,
      blocker: () => this.#blocker(),
      send: (commit, change) => this.#send(commit, change),
    })
  }

  async start(): Promise<void> {
    const applied = this.#applied
    const { path, end } = this.log
    const skippedLast = Math.max(...applied.definition.skip)
    if (skippedLast >= end) {
      const message = `Cannot open ${path}: skip has offset ${skippedLast}, but the log ends at ${end}, so a future change would be dropped`
      throw new LogError('INVALID', message)
    }
    const snapshot = await this.log.readSnapshot((it) =>
      receiveSnapshot(applied.definition, it, this.#clock),
    )
    if (snapshot !== null) applied.load(snapshot)
    this.#lastSnapshotBytes = applied.lastSnapshot.sizeBytes
    await this.#replay()
    const stored = applied.check?.stored
    // The log was truncated below the fingerprint, and will reach its offset again with another
    // state. So void that offset.
    if (stored && stored.offset > end) await this.#writeFingerprint({ ...stored, offset: 0 })
    await this.log.retention.configureAround(applied.definition.history, () =>
      this.#upgradeTo(applied.versionAtOpening),
    )
    if (skippedLast >= applied.lastSnapshot.offset) await this.#snapshotOrReport()
    applied.check?.afterOpening(applied)
    this.#fingerprintTimer.start()
    this.#fullDisk?.afterOpening()
    removeStop(this.#disk, path)
    // This marks the directory as a machine's, and lets the checks begin, also if it never closes. A
    // full disk must not prevent the opening.
    if (!stored?.bindsAll)
      await this.#writeFingerprint(fingerprintOf(applied)).catch((error: unknown) => {
        if (!(error instanceof LogError)) throw error
      })
  }

  commit(change: unknown, options?: CommitOptions): Promise<unknown> {
    return commitTo(this.#commits, this.#status, change, options)
  }

  async snapshot(options?: CallOptions): Promise<void> {
    checkOptions('call snapshot', options, CALL_OPTIONS)
    this.#status.checkOpen()
    await abortable(options?.signal, () => this.#snapshotTask.request())
  }

  async erase(options: EraseOptions = {}): Promise<void> {
    checkOptions('erase', options, ERASE_OPTIONS)
    this.#status.checkOpen()
    await abortable(options.signal, () =>
      this.log.retention.withRoomToErase(options, () => this.#erase(options)),
    )
  }

  async #erase(options: EraseOptions): Promise<void> {
    await this.#snapshotTask.request()
    const { definition, lastSnapshot } = this.#applied
    await this.log.retention.awaitErasable(lastSnapshot.offset, options)
    const erase = () =>
      this.log.eraseAfter(async (snapshots) => {
        await snapshots.copyLatest(this.log.reserve.diskFor, async (it) => {
          await decodeCopy(definition, it, this.#clock)
        })
        await this.log.retention.trimForErasure(lastSnapshot.offset, options)
      })
    await (this.#fullDisk?.store(erase) ?? erase())
  }

  async upgrade(options: CallOptions = {}): Promise<void> {
    checkOptions('upgrade', options, CALL_OPTIONS)
    this.#status.checkOpen()
    await abortable(options.signal, async () => {
      while (this.#upgrading !== null) await this.#upgrading
      const upgrade = this.#upgradeTo(this.#applied.definition.version)
      const end = (): null => (this.#upgrading = null)
      this.#upgrading = upgrade.then(end, end)
      await upgrade
    })
  }

  async #close(): Promise<void> {
    this.#fingerprintTimer.stop()
    try {
      await this.#history.close()
      while (this.#upgrading !== null) await this.#upgrading
      await this.#commits.idle()
      await this.#snapshotTask.idle()
      await this.#upkeep?.close()
      await this.#fingerprinted
      if (this.#status.failure !== null) return
      const fingerprint = this.#applied.check?.atClose(this.#applied)
      if (fingerprint) await this.#writeFingerprint(fingerprint)
    } catch (error) {
      // Without the fingerprint, the next opening checks as much as after a crash.
      if (!(error instanceof LogError)) throw error
    } finally {
      this.#status.markClosed()
      await this.log.close()
    }
  }

  /** One at a time, because they share a file. Rejects with LogError. */
  #writeFingerprint(fingerprint: Fingerprint): Promise<void> {
    const written = this.#fingerprinted.then(async () => {
      // This throws if the program has closed the log, and so given up the directory's lock.
      if (this.log.stats().failure === null)
        await writeFingerprint(this.#disk, this.log.path, fingerprint)
    })
    this.#fingerprinted = written.catch(() => undefined)
    return written
  }

  async #replay(): Promise<void> {
    const applied = this.#applied
    for (const { end } = this.log; applied.end < end;) {
      const records = await this.log.read(applied.end, REPLAY_READ)
      const offsetEnd = records[0]?.offset ?? end
      if (offsetEnd > applied.end)
        throw corruptError(this.log.path, {
          offset: applied.end,
          offsetEnd,
          reason: 'they are missing',
        })
      for (const record of records) {
        while (this.#encoder.isRunning) await this.#encoder.ended()
        this.#checkNext(record.offset)
        try {
          applied.applyRecord(record)
        } catch (error) {
          throw error instanceof LogError && error.code === 'FAILED' ? this.#fail(error) : error
        }
        this.#bytesSinceSnapshot += BATCH_HEADER_SIZE + (record.value?.length ?? 0)
      }
    }
  }

  #blocker(): Promise<unknown> | null {
    if (this.#status.failure !== null) return Promise.reject(this.#status.failure)
    return this.#upgrading ?? this.#fullDisk?.running ?? null
  }

  #send(commit: Commit<CommitOptions>, change: EncodedChange): void {
    const { ifEnd, signal } = commit.options
    try {
      if (ifEnd !== undefined && ifEnd !== this.log.end) return void this.#refuseConflict(commit)
    } catch (error) {
      // A log that is closed or has failed does not tell its end. The queue expects its answer later.
      return inMicrotask(() => this.#commits.reject(commit, error))
    }
    const refusal = this.#fullDisk?.admit(copyOf(change)) ?? null
    if (refusal === 'later') return inMicrotask(() => this.#commits.resend(commit))
    if (refusal !== null)
      return inMicrotask(() => this.#commits.reject(commit, ofCommit(refusal, false)))
    this.#storingCount += 1
    const storing = this.#storing.add(commit, change)
    if (!signal) return
    // Only the caller stops waiting. The change is still applied.
    const ended = () => new Promise<void>((resolve) => (storing.onEnd = resolve))
    abortable(signal, ended).catch(() => commit.reject(ofCommit(aborted(signal), true)))
  }

  #onAnswered({ commit, change, offset, error }: StoringChange): void {
    if (offset >= 0) return this.#apply(commit, change, offset)
    this.#storingCount -= 1
    const refusal = this.#onRefused(error)
    if (this.#maySendAgain(commit, change, error)) this.#commits.resend(commit)
    else this.#commits.reject(commit, refusal)
    this.#status.wake()
  }

  /** A deletion that a full disk has refused waits once for the space that is being freed. */
  #maySendAgain(commit: Commit<CommitOptions>, change: EncodedChange, error: unknown): boolean {
    const fullDisk = this.#fullDisk
    if (!fullDisk?.running || !(error instanceof LogError && isDiskFull(error))) return false
    if (this.#repeated.has(commit) || !fullDisk.onlyFrees(copyOf(change))) return false
    this.#repeated.add(commit)
    return true
  }

  /** Waits for the changes that came first, so that the caller can decide again at once. */
  async #refuseConflict(commit: Commit<CommitOptions>): Promise<void> {
    const { path, end } = this.log
    const message = `Cannot commit to ${path} at offset ${commit.options.ifEnd}: it ends at ${end}`
    let refusal = new LogError('CONFLICT', message)
    try {
      await nextTurn(this.#clock)
      await this.#status.until(() => this.appliedEnd >= end || this.#storingCount === 0)
      // If the log has records that this machine will never apply, no retry could succeed. Then
      // fail with that cause, and not with CONFLICT.
      if (this.appliedEnd < end) await this.log.flush().then(() => this.#checkNext(end))
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      refusal = error
    }
    this.#commits.reject(commit, ofCommit(refusal, false))
  }

  /** Returns the error for the program. */
  #onRefused(error: unknown): unknown {
    if (!(error instanceof LogError && isDiskFull(error)) || this.#status.closing !== null)
      return error
    this.log.retention.onDiskFull()
    this.#fullDisk?.afterRefusal()
    const message = `${error.message}. 'highwater log describe ${this.log.path}/' says what holds its changes, and how to free them. If that frees nothing, remove other files or enlarge the disk`
    return new LogError(error.code, message, error.cause)
  }

  #apply(commit: Commit<CommitOptions>, change: EncodedChange, offset: number): void {
    if (this.#encoder.isRunning)
      return this.#encoder.defer(this.#apply.bind(this, commit, change, offset))
    this.#storingCount -= 1
    let result: unknown
    try {
      this.#checkNext(offset)
      result = this.#applied.applyOwn(change)
    } catch (error) {
      return this.#commits.reject(commit, this.#fail(error))
    }
    this.#bytesSinceSnapshot += BATCH_HEADER_SIZE + change.bytes.length
    this.#maybeSnapshot()
    this.#fingerprintTimer.applied()
    this.#upkeep?.check()
    this.#commits.resolve(commit, this.#commits.takeResult(result))
    this.#status.wake()
  }

  /** After one failure the machine applies nothing more. */
  #checkNext(offset: number): void {
    this.#status.throwIfFailed()
    if (offset === this.appliedEnd) return
    const message = `Cannot apply offset ${offset} in ${this.log.path}: ${this.appliedEnd} is next. Only the state machine may change its log`
    throw new LogError('FAILED', message)
  }

  #fail(error: unknown): LogError {
    if (this.#status.failure !== null) return this.#status.failure
    const isFailure = error instanceof LogError && error.code === 'FAILED'
    this.#status.failure = isFailure
      ? error
      : new LogError('FAILED', (error as Error).message, error)
    this.#fingerprintTimer.stop()
    this.#note('stopped', this.#status.failure)
    this.#status.wake()
    return this.#status.failure
  }

  #note(kind: StopKind, { code, message }: LogError): void {
    const atMs = Math.floor(this.#clock.wallMs())
    const since = kind === 'stopped' ? this.appliedEnd : this.#applied.lastSnapshot.offset
    writeStop(
      this.#disk,
      this.log.path,
      { offset: this.appliedEnd, code, message, atMs },
      kind,
      since,
    )
  }

  /** No commit may be sent meanwhile. */
  async #upgradeTo(version: number): Promise<void> {
    const applied = this.#applied
    if (applied.version < version) {
      await this.#commits.drained()
      await this.#snapshotTask.idle()
      this.#checkNext(this.log.end)
      applied.tryUpgrade(version)
      await this.log.commit(encodeUpgrade({ version, at: applied.end, pauseMs: 0 }))
      await this.#replay().catch((error: unknown) => Promise.reject(this.#fail(error)))
      this.#status.wake()
    }
    if (applied.lacksSnapshot) await this.#snapshotOrReport()
  }

  /**
   * The threshold is at least the size of the last snapshot, so that a large state is written
   * rarely.
   */
  #maybeSnapshot(): void {
    const thresholdBytes = Math.max(this.#applied.definition.snapshotBytes, this.#lastSnapshotBytes)
    if (this.#bytesSinceSnapshot < thresholdBytes || this.#status.closing !== null) return
    this.#bytesSinceSnapshot = 0
    void this.#snapshotOrReport()
  }

  async #snapshotUpTo(offset: number): Promise<void> {
    if (offset <= this.#applied.lastSnapshot.offset) return
    while (this.#upgrading !== null) await this.#upgrading
    await this.#status.until(() => this.appliedEnd >= offset || this.#storingCount === 0)
    if (this.appliedEnd < offset) this.#checkNext(offset)
    await this.snapshot()
  }

  #snapshotOrReport(): Promise<void> {
    return this.#snapshotTask.request().catch((error: unknown) => {
      if (!(error instanceof LogError)) throw error
      // No event is needed: every later commit reports that the log or the machine has failed.
      if (error.code === 'FAILED') return
      countFailedSnapshot(this.log.path, error)
      if (error.code !== 'CLOSED') this.#note('snapshotFailed', error)
      const message = `Cannot take a snapshot of ${this.log.path}, so its log grows: ${error.message}`
      emitOrWarn(
        { level: 'error', event: 'log.snapshot.failed', message, code: error.code },
        this.#onEvent,
      )
    })
  }

  async #saveSnapshot(): Promise<void> {
    // If `apply` itself has requested the snapshot, wait until it has returned, so that the state
    // is not half changed.
    await Promise.resolve()
    this.#status.throwIfFailed()
    const applied = this.#applied
    const { version, state, rules } = applied
    const lacksFields = version === 1 && missingFields(state, rules.fields).length > 0
    const fingerprint = lacksFields ? fieldListOf(applied) : null
    this.#bytesSinceSnapshot = 0
    const { end: offset } = applied
    // Otherwise a segment would keep up to `segmentBytes` of records that no snapshot needs.
    if (applied.definition.isStreamed) this.log.rollIfLarger(applied.definition.snapshotBytes / 4)
    const data = await this.#encoder.encode()
    try {
      this.#lastSnapshotBytes = data.sizeBytes
      if (fingerprint) await this.#writeFingerprint(fingerprint)
      const { retention } = this.log
      const save = () =>
        retention.storage.withRoom(
          () => this.log.saveSnapshotData(offset, data, { truncate: 'toPrevious' }),
          () => retention.makeRoom(),
        )
      await (this.#fullDisk?.store(save) ?? save())
    } finally {
      data.release()
    }
    removeStop(this.#disk, this.log.path, 'snapshotFailed')
    applied.noteSnapshot(offset, data.sizeBytes)
    this.#upkeep?.check()
  }
}
