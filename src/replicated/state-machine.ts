/**
 * Implements {@link StateMachine}, where the members are documented.
 *
 * The state changes only by what is read from the log, also for this copy's own commits. So every
 * copy applies the same changes in the same order, and only committed ones.
 */
import { assert } from '../base/index.ts'
import type { ClusterClient } from '../client/index.ts'
import { MachineDefinition, LogError } from '../log/embedded/machine/index.ts'
import type { LogRecord } from '../log/embedded/machine/index.ts'
import { BATCH_HEADER_SIZE } from '../records/index.ts'
import type { CallOptions, CommitOptions, MachineSettings, StateMachine } from './api.ts'
import { CALL_OPTIONS, COMMIT_OPTIONS } from './call-options.ts'
import { abortable, aborted, closed, ofCommit } from './errors.ts'
import { ReplicatedLog } from './log.ts'
import { Reader } from './partition/reader.ts'
import { Snapshotter } from './snapshotter.ts'
import { openStore } from './storage/store.ts'
import type { Store } from './storage/store.ts'

export class ReplicatedMachine<State extends object, Change, Result> implements StateMachine<
  State,
  Change,
  Result
> {
  readonly log: ReplicatedLog
  readonly #store: Store
  readonly #definition: MachineDefinition<State, Change, Result>
  readonly #skip: ReadonlySet<number>
  readonly #snapshotter: Snapshotter
  #state: State
  #appliedEnd = 0
  #lastEpoch = -1
  /** Of all changes since the log began. The same in every copy. */
  #appliedBytes = 0
  #reader: Reader | null = null
  /** By the offsets of this copy's commits: takes the result of `apply`. */
  readonly #ownChanges = new Map<number, (result: Result) => void>()
  /** Called when the state has changed, or the machine has stopped. */
  readonly #waiters = new Set<() => void>()
  readonly #commits = new Set<Promise<unknown>>()
  /** Why the state may differ from that of the other copies; null while it does not. */
  #failure: LogError | null = null
  #closing: Promise<void> | null = null
  #isClosed = false

  private constructor(
    store: Store,
    definition: MachineDefinition<State, Change, Result>,
    initial: State,
    skip: readonly number[],
  ) {
    this.log = new ReplicatedLog(store)
    this.#store = store
    this.#definition = definition
    this.#state = initial
    this.#skip = new Set(skip)
    this.#snapshotter = new Snapshotter(store, definition, (error) => this.#fail(error))
  }

  /**
   * Loads the newest undamaged snapshot, and applies the changes after it. The machine owns the
   * client, which has all its seams, and ends it. Rejects with LogError.
   */
  static async open<State extends object, Change, Result = void>(
    client: ClusterClient,
    name: string,
    settings: MachineSettings<State, Change, Result>,
  ): Promise<ReplicatedMachine<State, Change, Result>> {
    const definition = new MachineDefinition(`'${name}'`, settings)
    const initial = definition.initial()
    const store = await openStore(client, name, settings)
    const machine = new ReplicatedMachine(store, definition, initial, settings.skip ?? [])
    try {
      await abortable(settings.signal, () => machine.#start())
      return machine
    } catch (error) {
      await machine.close()
      throw error
    }
  }

  get state(): Readonly<State> {
    if (this.#failure !== null) throw this.#failure
    return this.#state
  }

  get appliedEnd(): number {
    return this.#appliedEnd
  }

  commit(change: Change, options: CommitOptions = {}): Promise<Result> {
    this.#store.checkOptions('commit', options, COMMIT_OPTIONS)
    const commit = this.#commit(change, options)
    const forget = (): boolean => this.#commits.delete(ended)
    const ended = commit.then(forget, forget)
    this.#commits.add(ended)
    // A promise of its own, so that a rejection which nobody handles is still reported.
    return commit.then()
  }

  async sync(options: CallOptions = {}): Promise<void> {
    this.#checkOpen()
    await this.log.sync(options)
    await this.#reach(this.log.end, options.signal)
  }

  async waitFor(
    condition: (state: Readonly<State>) => boolean,
    options: CallOptions = {},
  ): Promise<void> {
    this.#store.checkOptions('waitFor', options, CALL_OPTIONS)
    this.#checkOpen()
    await this.#until(() => condition(this.#state), options.signal)
  }

  snapshot(options: CallOptions = {}): Promise<void> {
    this.#store.checkOptions('snapshot', options, CALL_OPTIONS)
    return abortable(options.signal, async () => {
      this.#checkOpen()
      // If `apply` itself has asked, let it finish.
      await Promise.resolve()
      await this.#takeSnapshot(true)
    })
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #close(): Promise<void> {
    await Promise.all(this.#commits)
    this.#isClosed = true
    this.#reader?.close()
    this.#wake()
    await this.#snapshotter.close()
    await this.log.close()
  }

  #checkOpen(): void {
    if (this.#closing !== null) throw closed(this.log.name)
    if (this.#failure !== null) throw this.#failure
  }

  async #commit(change: Change, { signal, ifEnd }: CommitOptions): Promise<Result> {
    if (this.#failure !== null) throw ofCommit(this.#failure, false)
    this.#checkOpen()
    const { bytes } = this.#definition.encodeChange(change)
    const results: Result[] = []
    const onStored = (at: number) => this.#ownChanges.set(at, (result) => results.push(result))
    const offset = await this.#store.writer.commit([bytes], { signal, ifEnd, onStored })
    try {
      if (results.length === 0) await this.#reach(offset + 1, signal)
    } catch (error) {
      // A later change may have stopped the machine.
      if (results.length === 0) throw error instanceof LogError ? ofCommit(error, true) : error
    } finally {
      this.#ownChanges.delete(offset)
    }
    if (results.length > 0) return results[0] as Result
    const message = `The change is stored at offset ${offset} of '${this.log.name}', but its result is unknown: this copy has passed over it`
    throw new LogError('OUT_OF_RANGE', message, undefined, true)
  }

  async #start(): Promise<void> {
    await this.#loadSnapshot()
    const { end } = this.log
    void this.#follow()
    await this.#reach(end, undefined)
  }

  /** Applies the log until the machine stops. */
  async #follow(): Promise<void> {
    let isBehindStart = false
    while (!this.#isClosed && this.#failure === null) {
      try {
        if (isBehindStart) await this.#loadSnapshot()
        isBehindStart = false
        await this.#applyNext()
      } catch (error) {
        if (!(error instanceof LogError)) throw error
        if (error.code === 'OUT_OF_RANGE') isBehindStart = true
        else if (error.code !== 'UNAVAILABLE' && !this.#isClosed) this.#fail(error)
      }
    }
  }

  async #loadSnapshot(): Promise<void> {
    const snapshot = await this.#store.snapshots.load()
    if (snapshot === null || this.#isClosed) return
    assert(snapshot.offset >= this.#appliedEnd, 'A copy never goes back to an earlier state')
    this.#state = this.#definition.decodeSnapshot(snapshot.data)
    this.#appliedEnd = snapshot.offset
    this.#lastEpoch = snapshot.lastEpoch
    this.#appliedBytes = snapshot.appliedBytes
    this.#snapshotter.noteSize(snapshot.data.length)
    this.#reader = null
    this.#wake()
  }

  async #applyNext(): Promise<void> {
    const from = { offset: this.#appliedEnd, lastEpoch: this.#lastEpoch }
    this.#reader ??= new Reader(this.#store.records, from, { purpose: 'follow' })
    if (this.#isClosed) return
    for (const { header, records } of await this.#reader.wait()) {
      if (this.#isClosed || this.#failure !== null) return
      this.#store.writer.sender.recognize(header)
      this.#lastEpoch = header.leaderEpoch
      for (const record of records) this.#apply(record)
    }
    this.#wake()
  }

  /** The only place where the state changes, but for loading a snapshot. */
  #apply({ offset, value }: LogRecord): void {
    assert(offset === this.#appliedEnd, 'A copy applies each change once, in order')
    const isSkipped = this.#skip.has(offset)
    const takeResult = this.#ownChanges.get(offset)
    if (!isSkipped) {
      const result = this.#applyChange(value, offset)
      takeResult?.(result)
    }
    const bytesBefore = this.#appliedBytes
    this.#appliedEnd = offset + 1
    this.#appliedBytes += BATCH_HEADER_SIZE + (value?.length ?? 0)
    if (!isSkipped && !this.#snapshotter.isDue(bytesBefore, this.#appliedBytes)) return
    this.#takeSnapshot(isSkipped || takeResult !== undefined).catch((error: unknown) => {
      if (!(error instanceof LogError)) throw error
      if (this.#failure !== null) return
      const message = `Cannot take a snapshot of '${this.log.name}', so its log grows: ${error.message}`
      this.#store.report({ level: 'error', event: 'log.snapshot.failed', message })
    })
  }

  #applyChange(value: Buffer | null, offset: number): Result {
    try {
      const change = this.#definition.decodeChange(value, offset)
      return this.#definition.apply(this.#state, change, offset)
    } catch (error) {
      const { message, cause } = error as LogError
      const advice = `Correct the program, or open one copy with the option skip: [${offset}]`
      throw new LogError('FAILED', `${message}. ${advice}`, cause)
    }
  }

  /** Encodes the state before it returns. */
  async #takeSnapshot(isOwn: boolean): Promise<void> {
    const data = this.#definition.encodeState(this.state)
    const position = { offset: this.#appliedEnd, lastEpoch: this.#lastEpoch }
    await this.#snapshotter.request({ ...position, appliedBytes: this.#appliedBytes, data }, isOwn)
  }

  /** An idle copy has no call that could reject, so the operator is told too. */
  #fail(error: LogError): void {
    if (this.#failure !== null) return
    this.#failure = error
    this.#reader?.close()
    this.#store.report({ level: 'error', event: 'log.machine.stopped', message: error.message })
    this.#wake()
  }

  #wake(): void {
    for (const check of this.#waiters) check()
  }

  /** Waits until the changes below `offsetEnd` are applied, as long as any arrive within the timeout. */
  async #reach(offsetEnd: number, signal: AbortSignal | undefined): Promise<void> {
    if (this.#failure !== null) throw this.#failure
    const { timeoutMs } = this.#store.records
    while (this.#appliedEnd < offsetEnd) {
      const before = this.#appliedEnd
      if (await this.#until(() => this.#appliedEnd > before, signal, timeoutMs)) continue
      const message = `Cannot read offset ${before} of '${this.log.name}' within ${timeoutMs} ms`
      throw new LogError('UNAVAILABLE', message)
    }
  }

  /** Resolves with false if the time passes first. Rejects if the machine stops, or `isSo` throws. */
  #until(isSo: () => boolean, signal?: AbortSignal, timeoutMs?: number): Promise<boolean> {
    const { promise, resolve, reject } = Promise.withResolvers<boolean>()
    const check = (): void => {
      try {
        if (this.#failure !== null) throw this.#failure
        if (signal?.aborted) throw aborted(signal)
        if (isSo()) resolve(true)
        else if (this.#isClosed) throw closed(this.log.name)
      } catch (error) {
        reject(error)
      }
    }
    const { clock } = this.#store.records.client.io
    const timer = timeoutMs === undefined ? null : clock.after(timeoutMs, () => resolve(false))
    this.#waiters.add(check)
    signal?.addEventListener('abort', check)
    check()
    return promise.finally(() => {
      timer?.cancel()
      this.#waiters.delete(check)
      signal?.removeEventListener('abort', check)
    })
  }
}
