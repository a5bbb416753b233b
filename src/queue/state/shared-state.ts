/**
 * The client of a queue's shared state (machine.ts): a replicated state machine that holds the
 * deduplication keys, cancellations, schedules and paused flag. Nothing is opened or created before
 * it is needed. A process that only adds jobs appends to the machine's log, and never loads the
 * state.
 */
import type { Uuid } from '../../base/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { repeat } from '../../io/index.ts'
import type {
  LogSettings,
  ReplicatedLog,
  ReplicatedMachine,
} from '../../replicated/client/index.ts'
import { QueueError } from '../errors.ts'
import type { QueueLayout } from '../storage/layout.ts'
import { Batcher } from './batcher.ts'
import { LazyHandle, toQueueErrorCode } from './lazy-handle.ts'
import type { Closable } from './lazy-handle.ts'
import { apply, initialState, toJobRef } from './machine.ts'
import type {
  QueueCommand,
  CommandType,
  CommandFields,
  JobRef,
  QueueState,
  CommandResult,
} from './machine.ts'
import { isLogError, loadReplicatedLog } from './replicated-log.ts'
import { SNAPSHOT_FORMAT } from './snapshot-format.ts'
import { TopicExistenceChecker } from './topic-finder.ts'
import type { TopicPresence } from './topic-finder.ts'

/** A `Change` is a command of the state machine. */
type StateMachine = ReplicatedMachine<QueueState, QueueCommand, unknown>

/** A call that takes this long may be waiting for a topic that has been deleted. */
const DELETION_CHECK_MS = 1_000
/** How long a close waits for a snapshot that is being stored. */
const CLOSE_GRACE_MS = 5_000

const CHANGE_FORMAT = {
  encode: (change: QueueCommand) => JSON.stringify(change),
  decode: (bytes: Buffer) => JSON.parse(bytes.toString()) as QueueCommand,
}

export class SharedState {
  readonly client: ClusterClient
  readonly layout: QueueLayout
  /** Called when the state has changed, or was loaded or unloaded. Listeners must not throw. */
  readonly listeners = new Set<() => void>()
  readonly #topicFinder: TopicExistenceChecker
  readonly #machine: LazyHandle<StateMachine>
  readonly #log: LazyHandle<ReplicatedLog>
  /** Batches `claim` changes, each of which reserves jobs' deduplication keys for a time window. */
  readonly #dedupBatcher: Batcher<JobRef, unknown>
  #isClosed = false

  /**
   * @param onSnapshotError called with errors that concern snapshots. They have the code REFUSED,
   * the catch-all code of QueueError.
   */
  constructor(
    client: ClusterClient,
    layout: QueueLayout,
    onSnapshotError?: (error: QueueError) => void,
  ) {
    this.client = client
    this.layout = layout
    this.#topicFinder = new TopicExistenceChecker(client, layout.state)
    const onEvent: LogSettings['onEvent'] = ({ event, message }) => {
      // No user can open this machine to settle a dispute, and its log must not grow for ever.
      if (event === 'log.trim.disputed') {
        return void this.#machine.value?.removeReader('highwater.diverged').catch(() => {})
      }
      // Do not report that the machine has stopped: it is reopened, and that open fails if the
      // problem persists.
      if (event !== 'log.machine.stopped') onSnapshotError?.(new QueueError('REFUSED', message))
    }
    this.#machine = new LazyHandle(
      client,
      (fork) => this.#openMachine(fork, onEvent),
      this.#notifyListeners,
    )
    this.#log = new LazyHandle(client, async (fork) => {
      const { ReplicatedLog } = await loadReplicatedLog()
      return ReplicatedLog.open(fork, layout.state, { onEvent })
    })
    this.#dedupBatcher = new Batcher(client.io.clock, (jobs) => {
      const change = CHANGE_FORMAT.encode({ type: 'claim', jobs } as QueueCommand)
      return this.#useWithRetry(this.#log, (log) => log.commit(change))
    })
  }

  /** The local copy of the state, which may lag. Null unless the state machine is open. */
  get current(): Readonly<QueueState> | null {
    try {
      return this.#machine.value?.state ?? null
    } catch (error) {
      // The machine has stopped, and is about to be dropped.
      if (isLogError(error)) return null
      throw error
    }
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
    if (typeof presence === 'string') return presence === 'absent'
    await this.#use(this.#machine, (machine) => machine.sync())
    return true
  }

  /**
   * Applies a change, and returns its result. The first commit creates the state's topics. Throws
   * QueueError.
   */
  commit<Type extends CommandType>(
    type: Type,
    fields: CommandFields<Type>,
  ): Promise<CommandResult<Type>> {
    const change = { type, ...fields }
    return this.#useWithRetry(
      this.#machine,
      (it) => it.commit(change) as Promise<CommandResult<Type>>,
    )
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
    const change = { type, ...fields }
    return this.#use(
      this.#machine,
      (it) => it.commit(change) as Promise<CommandResult<Type>>,
    ).catch((error: unknown) => {
      if (this.#machine.value === null) return null
      throw error
    })
  }

  /**
   * Creates the topics that {@link recordDedupKey} needs, and checks the ACLs. Throws QueueError.
   */
  async prepareDeduplication(): Promise<void> {
    if (this.#log.value === null) await this.#use(this.#log, () => Promise.resolve())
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
    await Promise.all([this.#machine.close(graceMs), this.#log.close(graceMs)])
  }

  readonly #notifyListeners = (): void => {
    for (const listener of this.listeners) listener()
  }

  async #openMachine(
    client: ClusterClient,
    onEvent: LogSettings['onEvent'],
  ): Promise<StateMachine> {
    const { ReplicatedMachine } = await loadReplicatedLog()
    const machine = await ReplicatedMachine.open(client, this.layout.state, {
      initial: initialState,
      apply,
      changeFormat: CHANGE_FORMAT,
      stateFormat: SNAPSHOT_FORMAT,
      [ReplicatedMachine.TRUSTED_RULES]: true,
      onEvent,
    })
    const notifyAndKeepWaiting = (): boolean => {
      this.#notifyListeners()
      return false
    }
    machine.waitFor(notifyAndKeepWaiting).catch(() => this.#machine.drop(machine))
    return machine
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

  /** Opens the handle if needed, runs `call` on it, and converts a LogError to a QueueError. */
  async #use<T extends Closable, R>(
    handle: LazyHandle<T>,
    call: (opened: T) => Promise<R>,
  ): Promise<R> {
    const action = `use the shared state of queue '${this.layout.name}'`
    if (this.#isClosed) throw new QueueError('UNAVAILABLE', `Cannot ${action}: it is closed`)
    // If this check fails, the call ends by its own timeout.
    const checkDeleted = (): void => void this.#dropIfDeleted().catch(() => {})
    const timer = repeat(this.client.io.clock, DELETION_CHECK_MS, checkDeleted)
    let opened = handle.value
    try {
      opened ??= await handle.open()
      return await call(opened)
    } catch (cause) {
      if (!isLogError(cause)) throw cause
      if (opened !== null && cause.code === 'FAILED') handle.drop(opened)
      throw new QueueError(toQueueErrorCode(cause), `Cannot ${action}: ${cause.message}`, { cause })
    } finally {
      timer.cancel()
    }
  }
}
