/**
 * Runs the calls of `transact` in batches, one batch at a time, and answers each call once the
 * state that its outcome depends on is known to be durable and current. The README says why that is
 * strictly serializable.
 */
import { Fifo } from '#foundation/base'
import { nextTurn, repeat, within } from '#foundation/io'
import type { Timer } from '#foundation/io'
import { LogError } from '#storage/log'
import { Appender, notStored } from './appender.ts'
import { Batch, knownOutcome } from './batch.ts'
import { Call } from './call.ts'
import type { Kind } from './call.ts'
import type { Contention } from './contention.ts'
import type { TransactOptions } from './contracts.ts'
import { invalid } from './errors.ts'
import type { Claim, StoreRecord } from './format.ts'
import type { StoreContext } from './host.ts'
import type { Stopwatch } from './stopwatch.ts'
import type { OwnTransaction, Removal, RemovalOutcome, Work } from './transaction.ts'

/** A batch takes no further call once it has this many, or this many bytes. */
const BATCH_CALLS = 1024
const BATCH_BYTES = 256 * 1024
/** How often the store's time advances: with a batch's record, or while idle with a record of its own. */
const ADVANCE_MS = { busy: 1000, idleMin: 250, idleMax: 60_000 }
/** How long batches wait for one of the store's own records, which a full cluster would retry for long. */
const CHORE_WAIT_MS = 1000
/** Fractions of `sizeBytesMax`: a warning comes above the first, and again once it was below the second. */
const FILLING = { warns: 0.8, resets: 0.7 }

const OF_PROGRAM: Kind = { removal: null, own: null }

type Fields = Pick<StoreRecord, 'storeId' | 'dropAnswers' | 'elapsedMs' | 'transactions'>

export class Transactor {
  readonly #context: StoreContext
  readonly #appender: Appender
  readonly #stopwatch: Stopwatch
  readonly #timer: Timer | null = null
  readonly #waiting = new Fifo<Call>()
  /** Calls that must run again, as after a conflict. They go before those in `#waiting`. */
  readonly #again: Call[] = []
  /** Each writes one of the store's own records, between two batches. None rejects. */
  readonly #chores: Array<() => Promise<void>> = []
  #draining: Promise<void> | null = null
  /** The first record always advances the time, so that short-lived programs age the ids too. */
  #advanceAfterMs = 0
  readonly #idleAdvanceMs: number
  #isAdvancing = false
  #hasWarned = false
  /** Set after an unexpected error in the store's own code. All later calls reject with it. */
  #failure: LogError | null = null

  constructor(context: StoreContext, contention: Contention, stopwatch: Stopwatch) {
    const { idleMin, idleMax } = ADVANCE_MS
    this.#context = context
    this.#appender = new Appender(context, contention)
    this.#stopwatch = stopwatch
    this.#idleAdvanceMs = Math.min(idleMax, Math.max(idleMin, context.settings.keepIdsMs / 100))
    if (context.settings.isReadOnly) return
    this.#timer = repeat(context.io.clock, this.#idleAdvanceMs, () => this.#advanceIfIdle())
  }

  /** Throws LogError for wrong arguments. */
  transact(work: Work, options: TransactOptions, kind = OF_PROGRAM): Promise<unknown> {
    const { io, timeoutMs } = this.#context
    const deadlineMs = timeoutMs === Infinity ? timeoutMs : io.clock.monotonicMs() + timeoutMs
    const call = new Call(work, options, deadlineMs, kind)
    try {
      call.outcome = knownOutcome(this.#context.machine.state, call)
    } catch (error) {
      call.reject(notStored(error))
    }
    if (call.outcome !== null) {
      // A repeat waits for no batch, so it works in an outage. It still takes one turn of the event
      // loop, or a caller that repeats in a loop would starve all else.
      call.answer()
      return Promise.allSettled([call.promise, nextTurn(io.clock)]).then(() => call.promise)
    }
    this.#waiting.push(call)
    this.#draining ??= this.#drain()
    return call.promise
  }

  /** Deletes a message, and runs `work` in the same transaction if it has. Rejects as `transact` does. */
  removeMessage(removal: Removal, work: Work): Promise<RemovalOutcome> {
    return this.transact(work, {}, { removal, own: null }) as Promise<RemovalOutcome>
  }

  /** Runs one of the store's own transactions, which may exceed `sizeBytesMax`. Rejects as `transact` does. */
  async transactOwn(
    work: (own: OwnTransaction) => void,
    own = { isBoundBySize: false },
  ): Promise<void> {
    await this.transact(work as unknown as Work, {}, { removal: null, own })
  }

  /** See {@link Appender.storeClaim}. */
  storeClaim(claim: Claim, signal: AbortSignal): Promise<unknown> {
    return this.#appender.storeClaim(claim, signal)
  }

  /** Stores one of the store's own records. `decide` is asked again after a conflict, and may give null. */
  write(decide: () => Fields | null): Promise<void> {
    const store = async (): Promise<void> => {
      for (let fields = decide(); fields !== null; fields = decide()) {
        const { position, revision } = this.#context.machine.state
        const record = {
          after: position,
          fill: this.#fill(),
          ...fields,
        }
        if (await this.#appender.append(record, revision)) return
      }
    }
    return new Promise((resolve, reject) => {
      this.#chores.push(() => store().then(resolve, reject))
      this.#draining ??= this.#drain()
    })
  }

  /** Resolves when all calls so far have their answers. */
  async close(): Promise<void> {
    this.#timer?.cancel()
    await this.#draining
  }

  #advanceIfIdle(): void {
    const stopwatch = this.#stopwatch
    const isDue = (): boolean => stopwatch.runningMs >= this.#idleAdvanceMs / 2
    if (this.#isAdvancing || !isDue()) return
    this.#isAdvancing = true
    const { machine } = this.#context
    // If the record cannot be stored, no harm is done: ids last longer.
    void this.write(() =>
      isDue() && machine.state.answers.count > 0 ? { elapsedMs: stopwatch.elapsedMs } : null,
    )
      .catch(notStored)
      .finally(() => (this.#isAdvancing = false))
  }

  async #drain(): Promise<void> {
    const { io, timeoutMs } = this.#context
    do {
      // Waiting one turn lets the callers that the last batch has answered join this one.
      await nextTurn(io.clock)
      await this.#runBatch()
      const chore = this.#chores.shift()?.()
      if (chore) await (timeoutMs === Infinity ? chore : within(io.clock, CHORE_WAIT_MS, chore))
    } while (this.#waiting.length + this.#again.length + this.#chores.length > 0)
    this.#draining = null
    void this.#appender.passTurn(() => this.#draining === null)
  }

  async #runBatch(): Promise<void> {
    const calls: Call[] = []
    try {
      if (this.#failure !== null) throw this.#failure
      const batch = this.#decide(calls)
      if (calls.length === 0) return
      // A callback that a function has started may go on at once, and so show that it is not whole.
      await nextTurn(this.#context.io.clock)
      if (batch.unfinished.size > 0) this.#rejectUnfinished(batch, calls)
      else if (batch.transactions.length > 0) await this.#store(batch, calls)
      else await this.#confirm(batch, calls)
    } catch (error) {
      this.#rejectAll(calls, error)
    }
    const again = calls.filter((call) => !call.isSettled)
    for (const call of again) call.outcome = null
    this.#again.unshift(...again)
  }

  /** Runs waiting calls in a new batch, and moves them to `calls`. */
  #decide(calls: Call[]): Batch {
    const { settings, io, timeoutMs } = this.#context
    const batch = new Batch(this.#context)
    const nowMs = io.clock.monotonicMs()
    while (calls.length < BATCH_CALLS && batch.sizeBytes < BATCH_BYTES) {
      const call = this.#again.shift() ?? this.#waiting.shift()
      if (call === undefined) break
      if (call.isSettled) continue
      calls.push(call)
      call.runIn(batch, nowMs > call.deadlineMs ? overdue(settings.label, timeoutMs) : null)
      if (call.isAlone) break
    }
    return batch
  }

  /** The other calls may have seen their writes, so they run again. */
  #rejectUnfinished({ unfinished }: Batch, calls: readonly Call[]): void {
    const problem =
      'its tx was used after its function had returned, as with forEach(async ...). Nothing of it is stored. Await what it needs before the call'
    for (const call of calls)
      if (unfinished.has(call)) call.reject(invalid('store the transaction', problem))
  }

  /** Stores the batch and answers its calls. Those that it leaves unanswered run again. */
  async #store(batch: Batch, calls: readonly Call[]): Promise<void> {
    const { position, revision, transactions } = batch
    const { runningMs, elapsedMs } = this.#stopwatch
    const record = {
      after: position,
      fill: this.#fill(),
      keepIdsMs: this.#context.settings.keepIdsMs,
      ...(runningMs >= this.#advanceAfterMs && { elapsedMs }),
      transactions,
    }
    try {
      if (!(await this.#appender.append(record, revision))) return
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      const isShared = error.code === 'TOO_LARGE' && !error.mayBeStored && transactions.length > 1
      for (const call of calls) {
        if (isShared) call.isAlone = true
        else if (call.outcome?.restsOn === 'own') call.reject(error)
      }
      return this.#confirm(
        batch,
        calls.filter((call) => call.outcome?.restsOn === 'state'),
      )
    }
    for (const call of calls) call.answer()
    this.#advanceAfterMs = Math.min(ADVANCE_MS.busy, this.#idleAdvanceMs / 2)
    this.#warnIfFilling(batch.state.sizeBytes)
  }

  /** Answers calls that have only read the state, if that was current. It writes nothing. */
  async #confirm({ revision }: Batch, calls: readonly Call[]): Promise<void> {
    const { machine } = this.#context
    for (const call of calls) if (call.isSynced) call.answer()
    if (calls.every((call) => call.isSettled)) return
    await machine.sync()
    const isCurrent = machine.state.revision === revision
    for (const call of calls) {
      if (isCurrent) call.answer()
      else call.isSynced = true
    }
  }

  /** Fails a batch before or without a commit, so none of its calls is stored. */
  #rejectAll(calls: readonly Call[], cause: unknown): void {
    const { settings, io } = this.#context
    const message = `Cannot go on with ${settings.label}: ${String(cause)}`
    const error =
      cause instanceof LogError
        ? notStored(cause)
        : (this.#failure = new LogError('FAILED', message, cause))
    for (const call of calls) call.reject(error)
    // Without `calls` the machine has stopped, and all waiting calls fail. Otherwise those beyond
    // their deadline do, so that in an outage each batch of a backlog does not wait anew.
    const nowMs = calls.length === 0 ? Infinity : io.clock.monotonicMs()
    for (const call of this.#again) if (call.deadlineMs <= nowMs) call.reject(error)
    if (calls.length === 0) this.#again.length = 0
    while (this.#waiting.first && this.#waiting.first.deadlineMs <= nowMs)
      this.#waiting.shift()?.reject(error)
  }

  #fill(): readonly [number, number] {
    return [this.#context.machine.state.sizeBytes, this.#context.settings.sizeBytesMax]
  }

  #warnIfFilling(sizeBytes: number): void {
    const { label, sizeBytesMax } = this.#context.settings
    const isFilling = sizeBytes > sizeBytesMax * (this.#hasWarned ? FILLING.resets : FILLING.warns)
    if (isFilling && !this.#hasWarned) {
      const message = `The rows and ids of ${label} have ${sizeBytes} bytes, and at ${sizeBytesMax} it refuses to grow. Raise sizeBytesMax, lower keepIdsMs, or delete rows`
      this.#context.report({ level: 'warn', event: 'log.store.filling', message })
    }
    this.#hasWarned = isFilling
  }
}

function overdue(label: string, timeoutMs: number): LogError {
  const message = `Cannot store the transaction in ${label}: others have taken all of ${timeoutMs} ms`
  return new LogError('UNAVAILABLE', message)
}
