/**
 * A state machine on a replicated log: implements the public interface {@link StateMachine}, which
 * documents the members.
 *
 * The state changes only by what the reader returns, also for this instance's own commits. So every
 * instance applies the same changes in the same order, and only committed ones.
 */
import { assert } from '#foundation/base'
import { within } from '#foundation/io'
import { BATCH_HEADER_SIZE } from '#kafka/records'
import { LogError } from '#storage/log'
import type { ClusterClient } from '#client'
import {
  AppliedState,
  CALL_OPTIONS,
  checkOptions,
  ChangeQueue,
  commitTo,
  countFailedSnapshot,
  decodeCopy,
  defineBuiltIn,
  defineMachine,
  ERASE_OPTIONS,
  fieldListOf,
  History,
  MachineStatus,
  NOT_APPLIED,
  receiveSnapshot,
  RuleCheck,
  ShellWithReaders,
  SnapshotEncoder,
  upgradeOf,
  versionAt,
} from '#libraries/state-machine'
import type {
  BuiltInMachine,
  Commit,
  EncodedChange,
  LogRecord,
  MachineDefinition,
  Upkeep,
} from '#libraries/state-machine'
import type {
  CallOptions,
  CommitOptions,
  EraseOptions,
  LogSettings,
  MachineSettings,
  StateMachine,
} from './api.ts'
import { eraseMachine } from './erasure.ts'
import { abortable, ofCommit } from './errors.ts'
import { Fingerprinter } from './fingerprinter.ts'
import { Follower } from './follower.ts'
import { ReplicatedLog } from './log.ts'
import { MetaLimit } from './meta-limit.ts'
import type { Batch } from './partition/reader.ts'
import { Snapshotter } from './snapshotter.ts'
import type { DueSnapshot } from './snapshotter.ts'
import { StopReporter } from './stop-reporter.ts'
import { openStorage } from './storage/open.ts'
import type { LogStorage } from './storage/open.ts'
import { upgradeLog } from './upgrader.ts'

/** Closing waits no longer for its fingerprint to be stored. */
const FINGERPRINT_MS = 2000

interface OwnChange {
  /** An upgrade has none. */
  readonly change?: EncodedChange
  /** Gets what `apply` has returned. */
  readonly takeResult: (result: unknown) => void
}

export class ReplicatedMachine<State extends object, Change, Result, Stored = Change>
  extends ShellWithReaders<State, Stored, Result>
  implements StateMachine<State, Change, Result, Stored>
{
  readonly log: ReplicatedLog
  readonly #storage: LogStorage
  readonly #applied: AppliedState
  readonly #status: MachineStatus
  readonly #follower: Follower
  readonly #commits: ChangeQueue<CommitOptions>
  readonly #history: History<Stored, Result>
  readonly #encoder: SnapshotEncoder
  readonly #snapshotter: Snapshotter
  readonly #upkeep: Upkeep | undefined
  readonly #metaLimit: MetaLimit
  readonly #fingerprinter: Fingerprinter
  /** Null for a built-in machine with `ownerReportsErrors`. */
  #stops: StopReporter | null = null
  /** Of all changes since the log began. The same in every instance. */
  #appliedBytes = 0
  /** By offset: what this instance has committed there. */
  readonly #ownChanges = new Map<number, OwnChange>()
  /** Commits wait for these: an upgrade, the pause for one, and the snapshot after one. None rejects. */
  readonly #holds = new Set<Promise<unknown>>()
  /** Resolves when the calls of `upgrade` so far have ended, in whichever way. */
  #upgraded: Promise<unknown> = Promise.resolve()
  /** That after the last upgrade or skipped change. Opening and `upgrade` wait for it. */
  #awaitedSnapshot: Promise<unknown> | null = null
  #hasReplayed = false
  /** Set during the replay of a built-in machine with `snapshotsAfterReplay`. */
  #deferred: { isSnapshotDue: boolean } | null = null

  private constructor(storage: LogStorage, definition: MachineDefinition) {
    const log = new ReplicatedLog(storage, async (offset) => {
      if (offset <= applied.lastSnapshot.offset) return
      await this.#follower.reach(offset)
      await this.snapshot()
    })
    const applied = new AppliedState(definition)
    const status = new MachineStatus(definition.path, storage.records.client.io.clock)
    const history = new History<Stored, Result>(
      {
        log,
        applied,
        sync: () => this.sync(),
        waitFor: (offset, signal) => status.until(() => applied.end > offset, signal),
      },
      storage.retention,
    )
    const sync = (signal?: AbortSignal) => this.#follower.sync(log, signal)
    super({ status, history, shown: () => applied, sync, close: () => this.#close() })
    this.log = log
    this.#storage = storage
    this.#applied = applied
    this.#status = status
    this.#history = history
    this.#follower = new Follower(storage, {
      status: this.#status,
      applied: this.#applied,
      loadSnapshot: () => this.#loadSnapshot(),
      apply: (batches) => this.#applyAll(batches),
      fail: (error) => this.#fail(error),
      isBusy: () => this.#encoder.isRunning,
    })
    this.#encoder = new SnapshotEncoder(
      this.#applied,
      storage.records.client.io.clock,
      storage.report,
    )
    this.#snapshotter = new Snapshotter(storage, this.#applied, (error) => this.#fail(error))
    this.#upkeep = definition.builtIn?.upkeep?.({
      applied: this.#applied,
      commit: (change) => this.#commits.add(change, {}),
      snapshot: () => this.#reportFailureOf(this.#snapshotForCaller()),
    })
    this.#metaLimit = new MetaLimit(storage.manifests)
    this.#fingerprinter = new Fingerprinter(storage, this.#applied, this.#encoder)
    this.#commits = new ChangeQueue(this.#applied, {
      clock: storage.records.client.io.clock,
      blocker: () => this.#blocker(),
      send: (commit, change) => void this.#send(commit, change),
    })
  }

  /**
   * Loads the newest undamaged snapshot, and applies the changes after it. The machine owns the
   * client, which has all its seams, and ends it. Rejects with LogError.
   */
  static async open<State extends object, Change, Result = void, Previous = State, Input = Change>(
    client: ClusterClient,
    name: string,
    settings: MachineSettings<State, Change, Result, Previous, Input>,
  ): Promise<ReplicatedMachine<State, Input, Result, Change>> {
    const definition = defineMachine(`'${name}'`, settings)
    const { allowUnflushed = false } = settings
    return ReplicatedMachine.#open(client, name, { ...settings, allowUnflushed }, definition)
  }

  /** The same for one of Highwater's own machines. */
  static async openBuiltIn<State extends object, Change>(
    client: ClusterClient,
    name: string,
    settings: LogSettings,
    machine: BuiltInMachine<State, Change>,
  ): Promise<ReplicatedMachine<State, Change, unknown>> {
    return ReplicatedMachine.#open(client, name, settings, defineBuiltIn(`'${name}'`, machine))
  }

  static async #open<State extends object, Input, Result, Change>(
    client: ClusterClient,
    name: string,
    settings: LogSettings,
    definition: MachineDefinition,
  ): Promise<ReplicatedMachine<State, Input, Result, Change>> {
    const storage = await openStorage(client, name, {
      ...settings,
      exclusive: false,
      mayCreate: definition.builtIn?.missingError === undefined,
      isMachine: true,
    })
    const machine = new ReplicatedMachine<State, Input, Result, Change>(storage, definition)
    try {
      await abortable(settings.signal, () =>
        storage.retention.configureAround(definition.history, async () => {
          await machine.#replay()
          await machine.#becomeWriter(settings.exclusive === true)
        }),
      )
      if (machine.#stops) await machine.#stops.opened()
      storage.manifests.prefetched = []
      return machine
    } catch (error) {
      if (error instanceof LogError) void machine.#stops?.stopped(machine.appliedEnd, error)
      await machine.close()
      throw error
    }
  }

  /** No part of {@link StateMachine}. */
  get retention(): LogStorage['retention'] {
    return this.#storage.retention
  }

  commit(change: Change, options?: CommitOptions): Promise<Result> {
    return commitTo(this.#commits, this.#status, change, options) as Promise<Result>
  }

  async snapshot(options: CallOptions = {}): Promise<void> {
    checkOptions('call snapshot', options, CALL_OPTIONS)
    return abortable(options.signal, async () => {
      this.#status.checkOpen()
      await this.#snapshotForCaller()
    })
  }

  /** No part of {@link StateMachine}. Resolves when any instance has stored one. */
  async snapshotAfterUpgrade(): Promise<void> {
    if (!this.#applied.lacksSnapshot || (await this.#snapshotter.awaitOtherAfterUpgrade())) return
    await this.#takeSnapshot(true)
  }

  async erase(options: EraseOptions = {}): Promise<void> {
    checkOptions('erase', options, ERASE_OPTIONS)
    const { clock } = this.#storage.records.client.io
    let held: DueSnapshot | undefined
    const release = (): void => {
      held?.data.release()
      held = undefined
    }
    const takeSnapshot = async (): Promise<DueSnapshot> => {
      release()
      await this.sync()
      const hold = (taken: DueSnapshot) => (held = taken).data.hold()
      const snapshot = await this.#takeSnapshot(true, { onTaken: hold })
      await decodeCopy(this.#applied.definition, snapshot.data, clock)
      return snapshot
    }
    return abortable(options.signal, () =>
      eraseMachine(this.#storage, takeSnapshot, options).finally(release),
    )
  }

  async upgrade(options: CallOptions = {}): Promise<void> {
    checkOptions('upgrade', options, CALL_OPTIONS)
    return abortable(options.signal, async () => {
      this.#status.checkOpen()
      const { version } = this.#applied.definition
      const upgrade = this.#upgraded.then(() => this.#upgradeTo(version))
      this.#upgraded = this.#holdCommits(upgrade)
      await upgrade
    })
  }

  override async removeReader(name: string) {
    const { retention, commitPermission } = this.#storage
    if (commitPermission.refusal !== null && !retention.usedNames.has(name)) {
      const isStored = (await this.readers()).some((it) => it.name === name)
      if (!isStored) return false
      await commitPermission.check(
        `Cannot remove the reader or subscriber '${name}' of '${this.log.name}': this instance has not opened it, and its user may not commit. Remove it in the program that runs it, or grant WRITE on the topic '${this.log.name}'`,
      )
    }
    return super.removeReader(name)
  }

  async #close(): Promise<void> {
    await this.#history.close()
    await this.#upgraded
    await this.#commits.idle()
    await this.#upkeep?.close()
    this.#status.markClosed()
    this.#fingerprinter.timer.stop()
    this.#follower.close()
    while (this.#encoder.isRunning) await this.#encoder.ended()
    const isSound = (): boolean => this.#hasReplayed && this.#status.failure === null
    const fingerprint = isSound() ? this.#applied.check?.atClose(this.#applied) : null
    await this.#snapshotter.close()
    if (fingerprint && isSound()) {
      const { records, fingerprints } = this.#storage
      await within(records.client.io.clock, FINGERPRINT_MS, fingerprints.write(fingerprint))
    }
    const reported = this.#stops?.close()
    if (reported) await reported
    await this.log.close()
  }

  #blocker(): Promise<unknown> | null {
    if (this.#status.failure !== null) return Promise.reject(this.#status.failure)
    return this.#holds.size > 0 ? Promise.all(this.#holds) : null
  }

  #holdCommits(work: Promise<unknown>): Promise<unknown> {
    const release = (): boolean => this.#holds.delete(hold)
    const hold = work.then(release, release)
    this.#holds.add(hold)
    return hold
  }

  async #send(commit: Commit<CommitOptions>, change: EncodedChange): Promise<void> {
    const { record, version } = change
    assert(
      version === this.version,
      'A change is sent under the version that this instance has reached',
    )
    const { signal, ifEnd } = commit.options
    let result: unknown = NOT_APPLIED
    let offset = -1
    let failure: unknown = null
    const takeResult = (applied: unknown) => (result = this.#commits.takeResult(applied))
    const onStored = (at: number) => this.#ownChanges.set(at, { change, takeResult })
    try {
      offset = await this.#storage.writer.commit([record], { signal, ifEnd, onStored })
      if (result === NOT_APPLIED) await this.#follower.reach(offset + 1, signal)
    } catch (error) {
      failure = offset >= 0 && error instanceof LogError ? ofCommit(error, true) : error
    }
    this.#ownChanges.delete(offset)
    // A failure may be that of a later change.
    if (result !== NOT_APPLIED) return this.#commits.resolve(commit, result)
    if (versionAt(this.#applied.upgrades, offset) > version) return this.#commits.resend(commit)
    const message = `The change is stored at offset ${offset} of '${this.log.name}', but its result is unknown: this instance has passed over it`
    this.#commits.reject(commit, failure ?? new LogError('OUT_OF_RANGE', message, undefined, true))
  }

  async #replay(): Promise<void> {
    const applied = this.#applied
    const { fingerprints, report, stops, records, commitPermission, manifestsEndAtOpening } =
      this.#storage
    const { ownerReportsErrors, snapshotsAfterReplay } = applied.definition.builtIn ?? {}
    if (!ownerReportsErrors) {
      const message = commitPermission.refusal
      if (message !== null) report({ level: 'warn', event: 'log.not.writable', message })
      this.#stops = new StopReporter(stops, records.client.io.clock, () => this.sync())
      applied.check = await fingerprints.checkNew(
        (all) => new RuleCheck(applied.definition, all, report),
        manifestsEndAtOpening !== null,
      )
    }
    await this.#loadSnapshot(manifestsEndAtOpening)
    if (snapshotsAfterReplay) this.#deferred = { isSnapshotDue: false }
    await this.#follower.start()
    if (!ownerReportsErrors) await this.#fingerprinter.afterReplay()
    this.#hasReplayed = true
    if (this.#deferred?.isSnapshotDue) void this.#snapshotOrReport(false)
    this.#deferred = null
  }

  /** It fences last, so that a program which cannot open the log does not stop one that can. */
  async #becomeWriter(isExclusive: boolean): Promise<void> {
    const version = this.#applied.versionAtOpening
    if (isExclusive) {
      if (this.version < version) this.#applied.tryUpgrade(version)
      await this.#storage.fenceOthers()
      await this.#follower.reach(this.log.end)
    }
    await this.#upgradeTo(version)
    this.#applied.check?.afterOpening(this.#applied)
    await this.#fingerprinter.start()
  }

  async #upgradeTo(version: number): Promise<void> {
    const applied = this.#applied
    const catchUp = () => this.#follower.sync(this.log)
    const onStored = (at: number) =>
      this.#ownChanges.set(at, { takeResult: () => this.#ownChanges.delete(at) })
    if (applied.version < version) {
      await this.#commits.drained()
      await upgradeLog({ storage: this.#storage, applied, catchUp, onStored }, version)
    }
    await this.#awaitedSnapshot
    if (applied.lacksSnapshot) await this.#reportFailureOf(this.snapshotAfterUpgrade())
  }

  async #loadSnapshot(provenEnd: number | null = null): Promise<void> {
    const { snapshots, records } = this.#storage
    const snapshot = await snapshots.load(
      (it) => receiveSnapshot(this.#applied.definition, it, records.client.io.clock),
      Infinity,
      provenEnd,
    )
    while (this.#encoder.isRunning) await this.#encoder.ended()
    if (snapshot === null || this.#status.hasStopped) return
    this.#applied.load(snapshot)
    this.#applied.lastEpoch = snapshot.lastEpoch
    this.#appliedBytes = snapshot.appliedBytes
    this.#snapshotter.noteSize(this.#applied.lastSnapshot.sizeBytes)
  }

  async #applyAll(batches: readonly Batch[]): Promise<void> {
    for (const { header, records } of batches) {
      if (this.#status.hasStopped) return
      this.#storage.writer.sender.recognize(header)
      for (const record of records) {
        while (this.#encoder.isRunning) {
          this.#status.wake()
          await this.#encoder.ended()
          if (this.#status.hasStopped) return
        }
        this.#applied.lastEpoch = header.leaderEpoch
        this.#apply(record)
      }
    }
    this.#stops?.applied()
    this.#fingerprinter.timer.applied()
  }

  #apply(record: LogRecord): void {
    const { offset, value } = record
    const own = this.#ownChanges.get(offset)
    const result = this.#applied.applyRecord(record, own?.change)
    own?.takeResult(result)
    const isOwn = own !== undefined
    const bytesBefore = this.#appliedBytes
    this.#appliedBytes += BATCH_HEADER_SIZE + (value?.length ?? 0)
    if (result === NOT_APPLIED && this.#hasReplayed) this.#noteUpgrade(record, isOwn)
    const isSkipped = result === NOT_APPLIED && this.#applied.definition.skip.has(offset)
    const beginsPeriod = this.#metaLimit.beginsPeriod(record.timestampMs) && this.#hasReplayed
    if (isSkipped) {
      this.#applied.check?.afterSkip()
      this.#awaitedSnapshot = this.#snapshotOrReport(true)
    } else if (
      this.#snapshotter.isDue(bytesBefore, this.#appliedBytes) &&
      !this.#applied.check?.isUndecided
    ) {
      if (this.#deferred === null) void this.#snapshotOrReport(isOwn)
      else this.#deferred.isSnapshotDue = true
    } else if (beginsPeriod && this.#metaLimit.isDue(this.#snapshotter.intervalBytes)) {
      void this.#reportFailureOf(this.#takeSnapshot(isOwn, { keepsRecords: true }))
    }
    if (isOwn) this.#upkeep?.check()
  }

  /** All instances compare their migrated states. After an attempt that does not count, they pause. */
  #noteUpgrade(record: LogRecord, isOwn: boolean): void {
    const upgrade = upgradeOf(record)
    if (this.#applied.upgrades.at(-1)?.offset === record.offset) {
      this.#awaitedSnapshot = this.#snapshotOrReport(isOwn)
      // No result is confirmed on a state that a program's `migrate` may have made differently here.
      if (this.#applied.definition.builtIn === null) void this.#holdCommits(this.#awaitedSnapshot)
    } else if (upgrade !== null) {
      const isUpgraded = (): boolean => this.version >= upgrade.version
      void this.#holdCommits(this.#status.until(isUpgraded, undefined, upgrade.pauseMs))
    }
  }

  #snapshotOrReport(isOwn: boolean): Promise<unknown> {
    return this.#reportFailureOf(this.#takeSnapshot(isOwn))
  }

  #reportFailureOf(snapshot: Promise<unknown>): Promise<unknown> {
    return snapshot.catch((error: unknown) => {
      if (!(error instanceof LogError)) throw error
      if (this.#status.failure !== null) return
      countFailedSnapshot(this.log.name, error)
      this.#stops?.snapshotFailed(this.#applied.end, error)
      const message = `Cannot take a snapshot of '${this.log.name}', so its log grows: ${error.message}`
      this.#storage.report({
        level: 'error',
        event: 'log.snapshot.failed',
        message,
        code: error.code,
      })
    })
  }

  async #snapshotForCaller(): Promise<void> {
    // If `apply` itself is the caller, let it finish.
    await Promise.resolve()
    await this.#takeSnapshot(true)
  }

  /** Of the state at the call. Its data can be read afterwards only if `onTaken` holds it. */
  async #takeSnapshot(
    isOwn: boolean,
    {
      keepsRecords = false,
      onTaken,
    }: { keepsRecords?: boolean; onTaken?: (it: DueSnapshot) => void } = {},
  ): Promise<DueSnapshot> {
    this.#status.throwIfFailed()
    const applied = this.#applied
    const position = {
      offset: applied.end,
      lastEpoch: applied.lastEpoch,
      appliedBytes: this.#appliedBytes,
      fingerprint: applied.check && applied.version === 1 ? fieldListOf(applied) : null,
    }
    const data = this.#encoder.encode()
    const snapshot = {
      ...position,
      keepsRecords,
      data: data instanceof Promise ? await data : data,
    }
    onTaken?.(snapshot)
    await this.#snapshotter.request(snapshot, isOwn)
    applied.noteSnapshot(snapshot.offset, snapshot.data.sizeBytes)
    if (isOwn) this.#upkeep?.check()
    return snapshot
  }

  /** An idle instance has no call that could reject, so the operator is told too. */
  #fail(error: LogError): void {
    if (this.#status.failure !== null) return
    this.#status.failure = error
    this.#fingerprinter.timer.stop()
    this.#follower.close()
    const report = (): void =>
      this.#storage.report({ level: 'error', event: 'log.machine.stopped', message: error.message })
    // The program may exit as soon as it hears of the failure, so waiting calls reject once it is
    // stored. New calls reject at once, and the event must precede them. An opening has none.
    const stored = this.#stops?.stopped(this.#applied.end, error)
    if (stored && !this.#hasReplayed) void stored.then(report)
    else report()
    if (stored) void stored.then(() => this.#status.wake())
    else this.#status.wake()
  }
}
