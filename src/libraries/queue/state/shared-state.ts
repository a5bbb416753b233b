/**
 * The client of a queue's shared state (machine.ts): a replicated state machine that holds the
 * deduplication keys, cancellations, schedules and paused flag. Nothing is opened or created before
 * it is needed. A process that only adds jobs appends to the machine's log, and never loads the
 * state.
 */
import { assert } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { repeat } from '#foundation/io'
import type { ClusterClient } from '#client'
import type {
  LogSettings,
  ReplicatedLog,
  ReplicatedMachine,
} from '#libraries/replicated-log/client'
import { QueueError } from '../errors.ts'
import type { QueueLayout } from '../storage/layout.ts'
import { Batcher } from './batcher.ts'
import { LazyHandle, toQueueErrorCode } from './lazy-handle.ts'
import type { Closable } from './lazy-handle.ts'
import { discardKey, toJobRef } from './machine.ts'
import type { JobRef } from './machine.ts'
import { findMembers } from './members.ts'
import { LARGE_STATE_ENTRIES, PartialState } from './partial-state.ts'
import { isLogError, loadReplicatedLog } from './replicated-log.ts'
import { apply, initialRowState, isOverdue, SNAPSHOT_FORMAT } from './row-machine.ts'
import type {
  CommandFields,
  CommandResult,
  CommandType,
  JobEvent,
  QueueCommand,
} from './row-machine.ts'
import { isOpen, mayHaveEndedWithoutRow, rowOfJob } from './rows.ts'
import type { RowState, SeenJob } from './rows.ts'
import { COMMAND_FORMAT, countsInAnyVersion, positionOf } from './stored.ts'
import type { Position } from './stored.ts'
import { entryCountOf, readSummary, summarize, SUMMARY_OFFSET_MIN } from './summary.ts'
import type { PublishedSummary, Summary } from './summary.ts'
import { TopicExistenceChecker } from './topic-finder.ts'
import type { TopicPresence } from './topic-finder.ts'
import { VERSION_1 } from './version-1.ts'

/** A `Change` is a command of the state machine. */
type StateMachine = ReplicatedMachine<RowState, QueueCommand, unknown>

/** For delay levels, named by topic id and index: the jobs below this offset must leave now. */
type EarlyMoves = Readonly<Record<string, number>>

/** How many places of {@link SharedState.dueNow} a program remembers. */
export const DUE_NOW_MAX = 10_000
/** A call that takes this long may be waiting for a topic that has been deleted. */
const DELETION_CHECK_MS = 1_000
/** How long a close waits for a snapshot that is being stored. */
const CLOSE_GRACE_MS = 5_000
/** A partial copy does not notice a log that has lost its end and grown again, so it expires. */
const PART_AGE_MS_MAX = 600_000
/** How often a program that only adds jobs asks how large the state is. */
const SIZE_CHECK_MS = 30_000

/** A program that has opened the queue. */
interface Program {
  /** Gets errors that concern snapshots, as REFUSED, the catch-all code of QueueError. */
  readonly report: (error: QueueError) => void
  readonly warn: (code: string, message: string) => void
  readonly allowUnflushed?: boolean
}

export class SharedState {
  readonly client: ClusterClient
  readonly layout: QueueLayout
  /** Called when the state has changed, or was loaded or unloaded. Listeners must not throw. */
  readonly listeners = new Set<() => void>()
  /** The last request of an erasure or of `runNow`, which is no part of the state. */
  earlyMoves: EarlyMoves = {}
  /** The places of the delayed records that `runNow` has named lately, oldest first. */
  readonly dueNow = new Set<string>()
  /** A command or the console may be newer than the queue's programs, so it migrates nothing. */
  readonly mayMigrate: boolean
  readonly #topicFinder: TopicExistenceChecker
  readonly #machine: LazyHandle<StateMachine>
  readonly #log: LazyHandle<ReplicatedLog>
  /** Batches `claim` changes, each of which reserves jobs' deduplication keys for a time window. */
  readonly #dedupBatcher: Batcher<JobRef, unknown>
  readonly #eventBatcher: Batcher<JobEvent, unknown>
  readonly #peers: Set<SharedState> | undefined
  /** The peer whose copy of the state this one reads. */
  #lender: SharedState | null = null
  /** That of the state's topic at the last refresh. */
  #topicId: Uuid | null = null
  #callCount = 0
  #lastDeletionCheckMs = -Infinity
  /** The offset after the last change that is no summary, and the end of what summaries include. */
  #ends = { changed: 0, summarized: 0 }
  /** A small state is read for counting, which is faster than to wait for each summary. */
  #isKnownSmall = false
  #part: { readonly copy: PartialState | null; readonly expiresMs: number } | null = null
  #lastPartRead: Promise<unknown> = Promise.resolve()
  /** Shared by all calls of `add` that wait for the log to open. */
  #preparing: Promise<void> | null = null
  #upgrading: Promise<void> | null = null
  #lastSize = { entryCount: 0, expiresMs: -Infinity }
  #isClosed = false

  /**
   * @param program undefined for a command or the console
   * @param peers those of other users, which together load only one copy of a state for reading
   */
  constructor(
    client: ClusterClient,
    layout: QueueLayout,
    program?: Program,
    peers?: Set<SharedState>,
  ) {
    this.#peers = peers?.add(this)
    this.mayMigrate = program !== undefined
    this.client = client
    this.layout = layout
    this.#topicFinder = new TopicExistenceChecker(client, layout.state)
    const onEvent: LogSettings['onEvent'] = ({ event, message, code }) => {
      // No user can open this machine to settle a dispute, and its log must not grow for ever.
      if (event === 'log.trim.disputed') {
        return void this.#machine.value?.removeReader('highwater.diverged').catch(() => {})
      }
      // Do not report that the machine has stopped: it is reopened, and that open fails if the
      // problem persists.
      if (event === 'log.machine.stopped') return
      if (event === 'log.not.flushed') return program?.warn('JOBS_NOT_FLUSHED', message)
      if (event.startsWith('log.retention.'))
        return program?.report(new QueueError('UNSUITABLE', message))
      // A close gives up on a snapshot that an outage has held up.
      const isOutage = code === 'UNAVAILABLE' || code === 'CLOSED'
      program?.report(new QueueError(isOutage ? 'UNAVAILABLE' : 'REFUSED', message))
    }
    const logSettings = {
      onEvent,
      rarelyCommits: program === undefined,
      allowUnflushed: program?.allowUnflushed,
    }
    this.#machine = new LazyHandle(
      client,
      (fork) => this.#openMachine(fork, logSettings),
      this.#notifyListeners,
    )
    this.#log = new LazyHandle(client, async (fork) => {
      const { ReplicatedLog } = await loadReplicatedLog()
      return ReplicatedLog.open(fork, layout.state, logSettings)
    })
    this.#eventBatcher = new Batcher(client.io.clock, (jobs) =>
      this.commitOnce('record', { jobs, nowMs: client.io.clock.wallMs() }),
    )
    this.#dedupBatcher = new Batcher(client.io.clock, (jobs) => {
      const change = COMMAND_FORMAT.encode({ type: 'claim', jobs } as QueueCommand)
      return this.#useWithRetry(this.#log, async (log) => {
        if (log.end === 0) await appendUpgrade(log)
        return log.commit(change)
      })
    })
  }

  /** The local copy of the state, which may lag. Null unless the state machine is open. */
  get current(): Readonly<RowState> | null {
    try {
      return (this.#machine.value ?? (this.#lender && this.#lender.#machine.value))?.state ?? null
    } catch (error) {
      // The machine has stopped, and is about to be dropped.
      if (isLogError(error)) return null
      throw error
    }
  }

  /** For a caller that has loaded the state. Throws QueueError if it is gone since. */
  get loaded(): Readonly<RowState> {
    const state = this.current
    if (state === null) throw this.#reloadedError()
    return state
  }

  /**
   * Brings {@link current} up to date, and creates nothing. Resolves with false if ACLs hide the
   * state's topic. Throws QueueError and the client's errors.
   *
   * @param pollCount passed by a periodic check. While the state is not loaded, only one broker is
   * then asked whether the state's topic exists, chosen round-robin by this number.
   */
  async refresh(pollCount?: number): Promise<boolean> {
    const queriesOneBroker = pollCount !== undefined && this.#machine.value === null
    const presence = queriesOneBroker
      ? await this.#topicFinder.queryOneBroker(pollCount)
      : await this.#dropIfDeleted()
    this.#topicId = typeof presence === 'string' ? null : presence.topicId
    const lender = this.#findLender()
    if (lender !== null && (await this.#borrowFrom(lender))) return true
    this.#lender = null
    if (typeof presence === 'string') return presence === 'absent'
    await this.#use(this.#machine, (machine) => machine.sync())
    return true
  }

  /** Reads a large state only if no worker sums it up. Null if ACLs hide it. Throws as {@link refresh}. */
  async summary(): Promise<Summary | null> {
    if (this.current === null && !this.#isKnownSmall) {
      const presence = await this.#dropIfDeleted()
      if (presence === 'unauthorized') return null
      if (presence === 'absent') return summarize(initialRowState())
      // Without an answer, the state itself is read.
      const summary = await this.#readSummary({ mayHaveWorkers: false })
      this.#isKnownSmall = summary !== null && summary.entryCount < LARGE_STATE_ENTRIES
      if (summary !== null) return summary
    }
    const state = await this.readPart()
    const summary = state && summarize(state)
    this.#isKnownSmall = summary !== null && summary.entryCount < LARGE_STATE_ENTRIES
    return summary
  }

  /**
   * The current state, in which custom job ids other than `id` may lack their rows, unless their
   * jobs must not run. Only a state of version 1 is loaded whole. Null if ACLs hide it. Throws as
   * {@link refresh}.
   */
  async readPart(id?: string): Promise<Readonly<RowState> | null> {
    if (this.current === null && !this.#machine.isOpenOrOpening) {
      const presence = await this.#dropIfDeleted()
      if (presence === 'unauthorized') return null
      if (presence === 'absent') return initialRowState()
      const reading = this.#lastPartRead.then(() =>
        this.#use(this.#log, (log) => this.#updatePart(log, id)),
      )
      // One at a time, also among users, because a first reading needs the most memory.
      for (const it of this.#peers ?? [this])
        it.#lastPartRead = reading.then(
          () => {},
          () => {},
        )
      const state = await reading
      if (state !== null) return state
    }
    this.#part = null
    if (!(await this.refresh())) return null
    return this.current ?? initialRowState()
  }

  /** How many entries the state has, or had lately. It loads nothing, and may lag by any time. */
  get entryCount(): number {
    const [state, log] = [this.current, this.#log.value]
    if (state !== null) return entryCountOf(state)
    const nowMs = this.client.nowMs()
    if (log !== null && log.end >= SUMMARY_OFFSET_MIN && nowMs >= this.#lastSize.expiresMs) {
      this.#lastSize.expiresMs = nowMs + SIZE_CHECK_MS
      this.#readSummary({ mayHaveWorkers: true }).then(
        (summary) => (this.#lastSize.entryCount = (summary ?? this.#lastSize).entryCount),
        () => {}, // The calls that use the log report an outage.
      )
    }
    return this.#lastSize.entryCount
  }

  /** Frees a large state with rows. Call it while nothing uses the state. */
  unload(): void {
    const [state, machine] = [this.current, this.#machine.value]
    const isLent = [...(this.#peers ?? [])].some((it) => it.#lender === this)
    if (state !== null && state.rows.size < LARGE_STATE_ENTRIES) return
    this.#lender = null
    if (machine !== null && !isLent) this.#machine.drop(machine)
  }

  get changedEnd(): number {
    return this.#ends.changed
  }

  /** True if the log needs a summary of the changes below this offset. */
  lacksSummary(changedEnd: number): boolean {
    return (
      this.current !== null &&
      changedEnd >= SUMMARY_OFFSET_MIN &&
      this.#ends.summarized < changedEnd
    )
  }

  async commitSummary(): Promise<void> {
    const [state, at] = [this.current, this.#machine.value?.appliedEnd]
    if (state === null || at === undefined) return
    await this.commitIfMachineOpen('publishSummary', { summary: { at, ...summarize(state) } })
  }

  /** Does nothing unless the state is loaded. Throws QueueError. */
  async advance(positions: readonly Position[]): Promise<void> {
    const checksAllJobs = this.current?.checksAllJobs ?? false
    await this.commitIfMachineOpen('advance', { checksAllJobs, positions })
  }

  /** Leaves only the present state on disk. No user can settle a dispute here. Throws QueueError. */
  erase(): Promise<void> {
    return this.#use(this.#machine, (machine) => machine.erase({ force: true }))
  }

  /** As {@link refresh}, but it creates the state if there is none. */
  async load(): Promise<void> {
    await this.#useWithRetry(this.#machine, (machine) => machine.sync())
  }

  /** Migrates a loaded state of version 1. Throws QueueError, for a command or the console always. */
  async needRows(action: string): Promise<void> {
    if (this.current?.version === 1)
      await this.#use(this.#machine, (it) => this.#upgrade(it, action))
  }

  /** Updates the job's row, if the state is loaded and has one for it. Throws QueueError. */
  async record(job: SeenJob, event: JobEvent['event'], delivery?: number): Promise<void> {
    const state = this.current
    if (state === null || (state.version === 1 && !this.mayMigrate)) return
    // These two follow the write of a record, so its job may be done by now.
    if ((event === 'moved' || event === 'stored') && mayHaveEndedWithoutRow(state, job)) return
    await this.#commitEvent(state, job, event, delivery)
  }

  /** Gives those jobs a row that were found in a topic, and lack one. Throws QueueError. */
  async recordStored(jobs: readonly SeenJob[]): Promise<void> {
    const state = this.loaded
    // A job starts only after its first delay. That record stays until the mover commits its offset.
    const isLeftOver = (job: SeenJob): boolean =>
      job.dueMs > 0 && !job.attempts && mayHaveEndedWithoutRow(state, job)
    const unknown = jobs.filter((job) => rowOfJob(state, job) === null && !isLeftOver(job))
    await Promise.all(unknown.map((job) => this.#commitEvent(state, job, 'stored')))
  }

  /** As {@link commit}, for a caller that has loaded the state. It is never sent twice. */
  async commitOnce<Type extends CommandType>(
    type: Type,
    fields: CommandFields<Type>,
  ): Promise<CommandResult<Type>> {
    if (this.current === null) throw this.#reloadedError()
    return this.#use(this.#machine, (machine) => this.#send(machine, type, fields))
  }

  /**
   * As {@link commitOnce}, but does nothing if another change comes after the call: a duplicate
   * needs the row of its lost job to replace it. Apache Kafka has no conditional commit, so there it
   * does nothing while an unfinished job with a custom id is overdue.
   */
  async forgetOverdue(nowMs: number): Promise<void> {
    const [change, ifEnd] = [
      { type: 'forgetOverdue', nowMs } as const,
      this.#machine.value?.appliedEnd,
    ]
    if (!this.current?.rows.size) return
    await this.#use(this.#machine, (machine) =>
      machine.commit(change, { ifEnd }).catch((error: unknown) => {
        if (!isLogError(error) || !['CONFLICT', 'UNSUITABLE'].includes(error.code)) throw error
        if (error.code === 'CONFLICT') return false
        const mayHideJob = this.loaded.rows.some(
          (row) => row.isOwn && isOpen(row) && isOverdue(row, nowMs),
        )
        return !mayHideJob && machine.commit(change)
      }),
    )
  }

  /**
   * Applies a change, and returns its result. The first commit creates the state's topics. Throws
   * QueueError.
   */
  commit<Type extends CommandType>(
    type: Type,
    fields: CommandFields<Type>,
  ): Promise<CommandResult<Type>> {
    return this.#useWithRetry(this.#machine, (machine) => this.#send(machine, type, fields))
  }

  /**
   * As {@link commit}, but never creates the state, which another client may just have deleted.
   * Resolves with null if the state machine is not open.
   */
  commitIfMachineOpen<Type extends CommandType>(
    type: Type,
    fields: CommandFields<Type>,
  ): Promise<CommandResult<Type> | null> {
    if (this.#machine.value === null) return Promise.resolve(null)
    return this.#use(this.#machine, (machine) => this.#send(machine, type, fields)).catch(
      (error: unknown) => {
        if (this.#machine.value === null) return null
        throw error
      },
    )
  }

  /**
   * Creates the topics that {@link recordDedupKey} needs, and checks the ACLs. Throws QueueError.
   */
  prepareDeduplication(): Promise<void> | null {
    if (this.#log.value !== null) return null
    return (this.#preparing ??= this.#use(this.#log, () => Promise.resolve()).finally(
      () => (this.#preparing = null),
    ))
  }

  /**
   * Records the deduplication key and time window of a job that has been written to the queue.
   * Throws QueueError.
   */
  recordDedupKey(job: JobRef): Promise<unknown> {
    return this.#dedupBatcher.add(toJobRef(job)).outcome
  }

  /** Leaves the client open. Calls that still wait after `graceMs` are rejected. */
  async close(graceMs = CLOSE_GRACE_MS): Promise<void> {
    this.#isClosed = true
    this.#peers?.delete(this)
    await Promise.all([this.#machine.close(graceMs), this.#log.close(graceMs)])
  }

  readonly #notifyListeners = (): void => {
    for (const listener of this.listeners) listener()
  }

  /**
   * Only a change upgrades the state, so reading needs no write permission and no free disk space.
   */
  async #send<Type extends CommandType>(
    machine: StateMachine,
    type: Type,
    fields: CommandFields<Type>,
  ): Promise<CommandResult<Type>> {
    if (machine.version === 1 && (this.#mayUpgrade(machine) || !VERSION_1.has(type)))
      await this.#upgrade(machine, `change the jobs of queue '${this.layout.name}'`)
    return machine.commit({ type, ...fields }) as Promise<CommandResult<Type>>
  }

  /** An empty log has version 1 too. */
  #mayUpgrade(machine: StateMachine): boolean {
    return this.mayMigrate || machine.appliedEnd === 0
  }

  async #upgrade(machine: StateMachine, action: string): Promise<void> {
    if (machine.version === 1 && !this.#mayUpgrade(machine)) {
      const message = `Cannot ${action}: its shared state has an earlier format, and only the queue's programs migrate it. Start a worker of this release first`
      throw new QueueError('UNSUITABLE', message)
    }
    await (this.#upgrading ??= upgrade(machine).finally(() => (this.#upgrading = null)))
  }

  /** @param ifUnknown counts if the group cannot be asked. Waiting for a worker's summary slows each add */
  #readSummary(ifUnknown: { mayHaveWorkers: boolean }): Promise<Summary | null> {
    const { client, layout } = this
    const hasWorkers = () =>
      findMembers(client, layout).then(
        ({ workers }) => workers.length > 0,
        () => ifUnknown.mayHaveWorkers,
      )
    return this.#use(this.#log, (log) => readSummary(log, client.io.clock, hasWorkers))
  }

  async #commitEvent(
    state: Readonly<RowState>,
    job: SeenJob,
    event: JobEvent['event'],
    delivery?: number,
  ): Promise<void> {
    if (job.claim === null && !state.discards.has(discardKey(job))) return
    const { attempts = 0 } = job
    await this.#eventBatcher.add({ ...toJobRef(job), attempts, event, delivery }).outcome
  }

  async #updatePart(log: ReplicatedLog, id?: string): Promise<RowState | null> {
    const nowMs = this.client.nowMs()
    if (nowMs >= (this.#part?.expiresMs ?? 0) || !(await this.#part?.copy?.catchUp(log, id))) {
      this.#part = null
      this.#part = { copy: await PartialState.read(log, id), expiresMs: nowMs + PART_AGE_MS_MAX }
    }
    return this.#part?.copy?.state ?? null
  }

  async #openMachine(
    client: ClusterClient,
    logSettings: Pick<LogSettings, 'onEvent'>,
  ): Promise<StateMachine> {
    const { builtInMachines } = await loadReplicatedLog()
    const ends = (this.#ends = { changed: 0, summarized: 0 })
    const noting =
      (applyChange: (state: RowState, change: QueueCommand, offset: number) => unknown) =>
      (
        state: RowState,
        change: QueueCommand & {
          summary?: PublishedSummary
          earlyMoves?: EarlyMoves
          dueNow?: string[]
        },
        offset: number,
      ) => {
        this.earlyMoves = change.earlyMoves ?? this.earlyMoves
        if (change.dueNow !== undefined) this.#noteDueNow(change.dueNow)
        if (change.summary === undefined) ends.changed = offset + 1
        else ends.summarized = Math.max(ends.summarized, change.summary.at)
        return applyChange(state, change, offset)
      }
    const version1 = {
      version: 1,
      initial: VERSION_1.initial,
      apply: noting(VERSION_1.apply),
      changeFormat: COMMAND_FORMAT,
      stateFormat: VERSION_1.stateFormat,
    }
    const machine = await builtInMachines.open<RowState, QueueCommand>(
      client,
      this.layout.state,
      logSettings,
      {
        version: 2,
        earlierVersions: [version1],
        autoUpgrade: false,
        initial: initialRowState,
        migrate: VERSION_1.migrate,
        apply: noting(apply),
        changeFormat: COMMAND_FORMAT,
        stateFormat: SNAPSHOT_FORMAT,
        takesEarlierChange: countsInAnyVersion,
        ownerReportsErrors: true,
        snapshotsAfterReplay: true,
      },
    )
    if (ends.summarized === 0) ends.changed = machine.appliedEnd
    const notifyAndKeepWaiting = (): boolean => {
      this.#notifyListeners()
      return false
    }
    machine.waitFor(notifyAndKeepWaiting).catch(() => this.#machine.drop(machine))
    return machine
  }

  #noteDueNow(places: readonly string[]): void {
    for (const place of places) this.dueNow.add(place)
    for (const place of this.dueNow) {
      if (this.dueNow.size <= DUE_NOW_MAX) break
      this.dueNow.delete(place)
    }
  }

  #findLender(): SharedState | null {
    if (this.#topicId === null) return null
    for (const peer of this.#peers ?? []) {
      if (peer.#topicId === this.#topicId && peer.#machine.isOpenOrOpening)
        return peer === this ? null : peer
    }
    return null
  }

  /** False if the lender has failed, as when its user has lost a permission. */
  async #borrowFrom(lender: SharedState): Promise<boolean> {
    // The brokers decide whether this user may read the state.
    await this.#use(this.#log, async (log) => {
      await log.sync()
      await log.read(Math.max(log.start, log.end - 1), { maxBytes: 1 })
    })
    const syncing = lender.#use(lender.#machine, (machine) => machine.sync())
    if (
      !(await syncing.then(
        () => true,
        () => false,
      ))
    )
      return false
    this.#lender = lender
    // An earlier commit has opened a copy of the state with this user's own permissions.
    if (this.#machine.value !== null && this.#callCount === 0)
      this.#machine.drop(this.#machine.value)
    return true
  }

  #reloadedError(): QueueError {
    const message = `Cannot use the shared state of queue '${this.layout.name}': it was closed or deleted meanwhile`
    return new QueueError('UNAVAILABLE', message)
  }

  /**
   * Closes the machine and the log if their topic was deleted or recreated. They cannot distinguish
   * that from an outage, and would wait forever.
   */
  async #dropIfDeleted(): Promise<TopicPresence> {
    const [machine, log] = [this.#machine.value, this.#log.value]
    const presence = await this.#topicFinder.queryAllBrokers()
    const isDeleted = (topicId: Uuid) =>
      typeof presence === 'string' || presence.topicId !== topicId
    if (machine !== null && isDeleted(machine.log.topicId)) this.#machine.drop(machine)
    if (log !== null && isDeleted(log.topicId)) this.#log.drop(log)
    return presence
  }

  /**
   * Like `#use`, but retries once if the handle was dropped meanwhile because the state was deleted
   * or has failed. The retry is safe, because every change tolerates being applied twice.
   */
  async #useWithRetry<T extends Closable, R>(
    handle: LazyHandle<T>,
    call: (opened: T) => Promise<R>,
  ): Promise<R> {
    const openedBefore = handle.value
    try {
      return await this.#use(handle, call)
    } catch (error) {
      if (openedBefore === null || handle.value === openedBefore) throw error
      return this.#use(handle, call)
    }
  }

  /** Slow calls share a check. One for each of thousands would keep a slow cluster from recovering. */
  readonly #onSlowCall = (): void => {
    const nowMs = this.client.io.clock.monotonicMs()
    if (nowMs - this.#lastDeletionCheckMs < DELETION_CHECK_MS / 2) return
    this.#lastDeletionCheckMs = nowMs
    // If the check fails, the calls end by their own timeouts.
    this.#dropIfDeleted().catch(() => {})
  }

  /** Opens the handle if needed, runs `call` on it, and converts a LogError to a QueueError. */
  async #use<T extends Closable, R>(
    handle: LazyHandle<T>,
    call: (opened: T) => Promise<R>,
  ): Promise<R> {
    const action = `use the shared state of queue '${this.layout.name}'`
    if (this.#isClosed) throw new QueueError('UNAVAILABLE', `Cannot ${action}: it is closed`)
    const timer = repeat(this.client.io.clock, DELETION_CHECK_MS, this.#onSlowCall)
    let opened = handle.value
    this.#callCount += 1
    try {
      opened ??= await handle.open()
      return await call(opened)
    } catch (cause) {
      if (!isLogError(cause)) throw cause
      if (opened !== null && cause.code === 'FAILED') handle.drop(opened)
      throw new QueueError(toQueueErrorCode(cause), `Cannot ${action}: ${cause.message}`, { cause })
    } finally {
      this.#callCount -= 1
      timer.cancel()
    }
  }
}

/** It counts at any offset: those who add jobs would not pause for it, and `migrate` cannot fail. */
async function appendUpgrade(log: ReplicatedLog): Promise<void> {
  await (await loadReplicatedLog()).builtInMachines.appendUpgrade(log, 2)
}

/** The first two steps of migration.ts. Rejects with LogError. */
async function upgrade(machine: StateMachine): Promise<void> {
  if (machine.version > 1) return
  const isNew = machine.appliedEnd === 0
  if (!isNew) {
    const { checksAllJobs } = machine.state
    const note = { checksAllJobs, positions: [positionOf.backfill('needed')] }
    await machine.commit({ type: 'advance', ...note })
  }
  if (machine.version === 1) await appendUpgrade(machine.log)
  await machine.sync()
  assert(machine.state.version === 2, 'An upgrade that is stored counts')
  const { builtInMachines } = await loadReplicatedLog()
  // The commits of other copies may wait for it. All workers of a new queue get here at once.
  await (isNew ? builtInMachines.snapshotAfterUpgrade(machine) : machine.snapshot())
}
