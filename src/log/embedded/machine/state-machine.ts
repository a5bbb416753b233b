/**
 * A state machine persisted in an embedded log: implements the public interface
 * {@link StateMachine}, which documents the members.
 *
 * It relies on two guarantees of `Log.commit`: commits resolve in the order of their offsets, and a
 * rejected commit leaves no record unless the log has failed. The state and `appliedEnd` change
 * together in one synchronous step, and a snapshot reads both in another.
 */
import { BATCH_HEADER_SIZE } from '../../../records/index.ts'
import { LogError } from '../../errors.ts'
import { CoalescingTask } from '../../tasks/coalescing-task.ts'
import { COMMIT_OPTIONS } from '../call-options.ts'
import type { Log } from '../contracts.ts'
import { validateOpenArguments, openForReading, openForWriting } from '../open-log.ts'
import type { OpenLogOptions } from '../options.ts'
import type { ReadOnlyMachineOptions, ReadOnlyStateMachine } from '../read-only/contracts.ts'
import { ReadOnlyMachine } from '../read-only/state-machine.ts'
import { emitOrWarn, optionCheckFor } from '../warnings.ts'
import type { OptionCheck, OptionNames } from '../warnings.ts'
import type { StateMachine, StateMachineOptions } from './contracts.ts'
import { MachineDefinition } from './definition.ts'

const MACHINE_OPTIONS: OptionNames<
  Omit<StateMachineOptions<object, unknown, unknown>, keyof OpenLogOptions>
> = { initial: true, apply: true, changeFormat: true, stateFormat: true, snapshotBytes: true }

/** Loads the state without a lock, and writes nothing. Another process may be the writer. */
export function openStateMachine<State extends object, Change, Result = void>(
  path: string,
  options: ReadOnlyMachineOptions<State, Change, Result>,
): Promise<ReadOnlyStateMachine<State>>
/**
 * Opens the log in the directory `path` as `openLog` does. Then loads its newest uncorrupted
 * snapshot, and applies the changes after it.
 *
 * Rejects with the errors of `openLog`, with LogError CORRUPT if records that the state needs are
 * corrupt, and with FAILED if `apply` or a serializer throws on a stored record or snapshot.
 * Nothing is removed then.
 */
export function openStateMachine<State extends object, Change, Result = void>(
  path: string,
  options: StateMachineOptions<State, Change, Result>,
): Promise<StateMachine<State, Change, Result>>
export async function openStateMachine<State extends object, Change, Result>(
  path: string,
  options:
    | StateMachineOptions<State, Change, Result>
    | ReadOnlyMachineOptions<State, Change, Result>,
): Promise<StateMachine<State, Change, Result> | ReadOnlyStateMachine<State>> {
  const definition = new MachineDefinition(path, options)
  const initial = definition.initial()
  validateOpenArguments(path, options, MACHINE_OPTIONS)
  if (options.readOnly === true) {
    const machine = new ReadOnlyMachine(await openForReading(path, options), definition, initial)
    await machine.sync()
    return machine
  }
  const log = await openForWriting(path, options)
  try {
    const machine = new OpenedMachine(log, definition, initial, options.onEvent)
    await machine.replay()
    return machine
  } catch (error) {
    // Ignore an error from `close`, so that it does not mask the original error.
    await log.close().catch(() => undefined)
    throw error
  }
}

class OpenedMachine<State extends object, Change, Result> implements StateMachine<
  State,
  Change,
  Result
> {
  readonly log: Log
  readonly #definition: MachineDefinition<State, Change, Result>
  readonly #onEvent: OpenLogOptions['onEvent']
  readonly #checkOptions: OptionCheck
  readonly #state: State
  #appliedEnd: number
  readonly #snapshotTask = new CoalescingTask(() => this.#saveSnapshot())
  /** The size of the last snapshot, and the approximate size of the records after it. */
  #lastSnapshotBytes: number
  #bytesSinceSnapshot = 0
  /** Set once the state may differ from what a replay would produce. */
  #failure: LogError | null = null
  #closing: Promise<void> | null = null

  constructor(
    log: Log,
    definition: MachineDefinition<State, Change, Result>,
    initial: State,
    onEvent: OpenLogOptions['onEvent'],
  ) {
    this.log = log
    this.#definition = definition
    this.#onEvent = onEvent
    this.#checkOptions = optionCheckFor(`the log ${log.path}`, onEvent)
    const snapshot = log.loadSnapshot()
    this.#state = snapshot === null ? initial : definition.decodeSnapshot(snapshot.data)
    this.#appliedEnd = snapshot?.offset ?? 0
    this.#lastSnapshotBytes = snapshot?.data.length ?? 0
  }

  get state(): Readonly<State> {
    if (this.#failure !== null) throw this.#failure
    return this.#state
  }

  get appliedEnd(): number {
    return this.#appliedEnd
  }

  async replay(): Promise<void> {
    for await (const { value, offset } of this.log.iterate(this.#appliedEnd)) {
      this.#apply(this.#definition.decodeChange(value, offset), offset, value?.length ?? 0)
    }
  }

  async commit(change: Change, options?: unknown): Promise<Result> {
    this.#checkOptions('commit', options, COMMIT_OPTIONS)
    this.#checkOpen('commit to')
    const { bytes, copy } = this.#definition.encodeChange(change)
    const offset = await this.log.commit(bytes)
    const result = this.#apply(copy, offset, bytes.length)
    this.#maybeSnapshot()
    return result
  }

  async snapshot(): Promise<void> {
    this.#checkOpen('take a snapshot of')
    await this.#snapshotTask.request()
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#snapshotTask.idle().then(() => this.log.close()))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  #checkOpen(action: string): void {
    if (this.#closing !== null) {
      throw new LogError('CLOSED', `Cannot ${action} ${this.log.path}: it is closed`)
    }
    if (this.#failure !== null) throw this.#failure
  }

  /** The only place where the state changes. After one failure it applies nothing more. */
  #apply(change: Change, offset: number, sizeBytes: number): Result {
    if (offset !== this.#appliedEnd) {
      const message = `Cannot apply offset ${offset} in ${this.log.path}: ${this.#appliedEnd} is next. Only the state machine may change its log`
      this.#failure ??= new LogError('FAILED', message)
    }
    if (this.#failure !== null) throw this.#failure
    try {
      const result = this.#definition.apply(this.#state, change, offset)
      this.#appliedEnd = offset + 1
      this.#bytesSinceSnapshot += BATCH_HEADER_SIZE + sizeBytes
      return result
    } catch (error) {
      if (error instanceof LogError) this.#failure = error
      throw error
    }
  }

  /**
   * The threshold is at least the size of the last snapshot, so that a large state is written
   * rarely.
   */
  #maybeSnapshot(): void {
    const thresholdBytes = Math.max(this.#definition.snapshotBytes, this.#lastSnapshotBytes)
    if (this.#bytesSinceSnapshot < thresholdBytes || this.#closing !== null) return
    this.#bytesSinceSnapshot = 0
    this.#snapshotTask.request().catch((error: unknown) => {
      if (!(error instanceof LogError)) throw error
      // No event is needed: every later commit reports that the log or the machine has failed.
      if (error.code === 'FAILED') return
      const message = `Cannot take a snapshot of ${this.log.path}, so its log grows: ${error.message}`
      emitOrWarn({ level: 'error', event: 'log.snapshot.failed', message }, this.#onEvent)
    })
  }

  async #saveSnapshot(): Promise<void> {
    // If `apply` itself has requested the snapshot, wait until it has returned, so that the state
    // is not half changed.
    await Promise.resolve()
    const data = this.#definition.encodeState(this.state)
    this.#lastSnapshotBytes = data.length
    this.#bytesSinceSnapshot = 0
    await this.log.saveSnapshot({ offset: this.#appliedEnd, data }, { truncate: 'toPrevious' })
  }
}
