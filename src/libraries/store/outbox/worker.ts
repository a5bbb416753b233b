/**
 * Hands the messages of one outbox to its handler, in one instance, and retries those that fail.
 *
 * It takes the rows in the order of their keys. Each row that it has taken, and that still exists, is in
 * exactly one place: behind another of its key, with a running handler, among the retries, or among the
 * results. So none is skipped.
 */
import { assert, retryDelayMs } from '#foundation/base'
import { within } from '#foundation/io'
import type { Timer } from '#foundation/io'
import { describeThrown } from '../errors.ts'
import { headerList } from '../headers.ts'
import { Loop, RETRY_MS } from '../loop.ts'
import { inTraceOf } from '../tracing.ts'
import { keyTextIn } from './envelope.ts'
import { DONE_TABLE, LACKS_DONE, needsDone, parseMessageKey } from './format.ts'
import { Lanes } from './lanes.ts'
import type { Lease } from './lease.ts'
import { messageOf, Messages } from './messages.ts'
import { noteFailure, Results } from './results.ts'
import type { OutboxContext } from './results.ts'
import { failureIn } from './returned.ts'
import type { Message } from './settings.ts'

/** No new message starts while so many wait for their deletion, or for a retry. */
const RESULTS_MAX = 1000
const RETRIES_MAX = 1000
/** Nor while so many wait behind an earlier one of their key. */
const HELD_MAX = 100_000
const CLOSE_WAIT_MS = 5000
/**
 * How long a message may fail in a busy instance before the instance gives up the lease. That
 * delays the other messages, so this time doubles with each attempt, until giving up the lease has
 * helped.
 */
const PATIENCE_MS = { first: 3000, max: 300_000 }

/** A message that this instance has taken, and has not handled yet. */
interface Task {
  readonly key: string
  attemptCount: number
  readonly takenMs: number
  /** When its next attempt may start. */
  dueMs: number
}

export class Worker {
  readonly #context: OutboxContext
  /** Null in an embedded store, whose only writer has the directory's lock. */
  readonly #lease: Lease | null
  readonly #loop: Loop
  readonly #lanes = new Lanes()
  readonly #results: Results
  readonly #running = new Map<Task, { readonly stop: AbortController; readonly timer: Timer }>()
  readonly #retries = new Set<Task>()
  #runningRetryCount = 0
  /** The waiting messages, as of the last step. */
  #rows: Messages | undefined
  #lastTakenKey = ''
  /** The state's revision when the retries were last compared with its rows. */
  #prunedRevision = -1
  #patienceMs = PATIENCE_MS.first
  /** It starts no handler, and releases the lease when the running ones have ended. */
  #isHandingOver = false
  /** Set by `close`. It is resolved when no handler runs. */
  #closing: PromiseWithResolvers<void> | null = null

  constructor(context: OutboxContext, lease: Lease | null) {
    this.#context = context
    this.#lease = lease
    const onStop = (): void => this.#abortAll('the store has stopped')
    this.#loop = new Loop(context, () => this.#step(), onStop)
    this.#results = new Results(context, this.#loop.wake)
  }

  /** It never rejects. A handler that hangs, or that closes the store itself, only delays it. */
  async close(): Promise<void> {
    const { io, machine } = this.#context
    this.#closing = Promise.withResolvers()
    if (this.#running.size > 0) await within(io.clock, CLOSE_WAIT_MS, this.#closing.promise)
    this.#abortAll(`the store closes, and has waited ${CLOSE_WAIT_MS} ms`)
    await this.#results.close()
    this.#loop.stop()
    await this.#lease?.close(machine)
  }

  /** Does all that is due. Returns the time of the next step, if nothing wakes the loop before. */
  #step(): number {
    const { machine, io, name } = this.#context
    const lease = this.#lease
    const { wake } = this.#loop
    const { state } = machine
    const rows = (this.#rows = new Messages(state, name))
    const nowMs = io.clock.monotonicMs()
    lease?.noticeSnapshot(state, machine.appliedEnd)
    if (lease?.isHeld === false) {
      this.#abortAll('this instance has lost the lease')
      this.#isHandingOver = false
    }
    if (state.revision !== this.#prunedRevision) this.#pruneRetries()
    this.#prunedRevision = state.revision
    if (this.#isHandingOver && this.#running.size === 0 && this.#results.isAtRest)
      this.#isHandingOver = lease?.handOver(machine, wake) === false
    let task = this.#nextTask(nowMs)
    // A handler may block until the lease has ended.
    for (; task !== undefined && this.#lease?.isHeld !== false; task = this.#nextTask(nowMs))
      this.#start(task, rows.get(task.key))
    const isBusy = lease?.isHeld === true && (this.#running.size > 0 || this.#results.needsLease)
    let nextMs = lease?.maintain(machine, isBusy || task !== undefined, wake) ?? Infinity
    for (const { dueMs } of this.#retries) if (dueMs > nowMs) nextMs = Math.min(nextMs, dueMs)
    return nextMs
  }

  /** Forgets the failed messages that another instance has handled, or that were discarded. */
  #pruneRetries(): void {
    const isGone = (key: string): boolean => this.#rows?.get(key) === undefined
    this.#results.retryIfGone(isGone)
    // The handler of a discarded message may still run.
    let running: Set<string> | undefined
    this.#lanes.advance(
      (key) =>
        isGone(key) &&
        !(running ??= new Set(Array.from(this.#running.keys(), (it) => it.key))).has(key),
    )
    for (const task of this.#retries) {
      if (this.#rows?.get(task.key) !== undefined) continue
      this.#retries.delete(task)
      this.#patienceMs = PATIENCE_MS.first
    }
  }

  /** The message that should start now, if there is one. Until it is started, that stays the same. */
  #nextTask(nowMs: number): Task | undefined {
    const { concurrency } = this.#context.handler
    const results = this.#results
    if (this.#closing !== null || this.#isHandingOver || results.count >= RESULTS_MAX) return
    // A result that cannot be stored keeps its place, so a full disk or a bug in `done` stops the rest.
    if (this.#running.size + results.failedCount >= concurrency) return
    let retry: Task | undefined
    for (const task of this.#retries) if (task.dueMs <= (retry?.dueMs ?? nowMs)) retry = task
    // Retries that hang must leave places for new messages.
    if (retry !== undefined && this.#runningRetryCount < concurrency / 2) return retry
    if (this.#retries.size >= (concurrency === 1 ? 1 : RETRIES_MAX)) return retry
    const key = this.#nextNewKey()
    return key === undefined ? retry : { key, attemptCount: 0, takenMs: nowMs, dueMs: nowMs }
  }

  /** The first row that has not been started, and waits behind none of its key. */
  #nextNewKey(): string | undefined {
    const lanes = this.#lanes
    const hasLanes = this.#context.handler.concurrency > 1
    for (const [rowKey, text] of lanes.released.size > 0
      ? []
      : (this.#rows?.after(this.#lastTakenKey) ?? [])) {
      const key = hasLanes ? keyTextIn(text) : undefined
      if (key === undefined) return rowKey
      if (lanes.heldCount >= HELD_MAX) break
      lanes.add(key, rowKey)
      this.#lastTakenKey = rowKey
      if (lanes.released.size > 0) break
    }
    return lanes.released.values().next().value
  }

  #start(task: Task, text: string | undefined): void {
    assert(text !== undefined, 'A handler gets only a message that is durable and still waits')
    const { io, handler, machine, name } = this.#context
    if (this.#retries.delete(task)) this.#runningRetryCount += 1
    else if (!this.#lanes.released.delete(task.key)) this.#lastTakenKey = task.key
    const stop = new AbortController()
    const { signal } = stop
    const attempt = ++task.attemptCount
    const newMessage = (): Message => messageOf(task.key, text, attempt, signal)
    const handle = (message: Message): unknown =>
      message.headers
        ? inTraceOf(name, headerList(message.headers), () => handler.handle(message))
        : handler.handle(message)
    const timer = io.clock.after(handler.timeoutMs, () => {
      const problem = `It has run longer than its timeoutMs of ${handler.timeoutMs}`
      this.#onFailure(task, problem)
      stop.abort(new DOMException(problem, 'TimeoutError'))
    })
    this.#running.set(task, { stop, timer })
    const isDoneNeeded = (): boolean =>
      needsDone(task.key) || machine.state.tables.get(DONE_TABLE)?.get(name) !== undefined
    if (handler.done === undefined && isDoneNeeded()) return this.#onFailure(task, LACKS_DONE)
    // A handler may return because its signal has fired, so nothing counts after that.
    new Promise((resolve) => resolve(handle(newMessage()))).then(
      (result) => {
        if (signal.aborted) return
        const problem = failureIn(result)
        if (problem !== null) return this.#onFailure(task, problem)
        this.#end(task)
        this.#results.add(task.key, newMessage, result)
        if (attempt > 1 && this.#retries.size === 0) this.#patienceMs = PATIENCE_MS.first
      },
      (error: unknown) => {
        if (!signal.aborted) this.#onFailure(task, describeThrown(error))
      },
    )
  }

  #end(task: Task): void {
    this.#running.get(task)?.timer.cancel()
    this.#running.delete(task)
    if (task.attemptCount > 1) this.#runningRetryCount -= 1
    if (this.#running.size === 0) this.#closing?.resolve()
    if (this.#rows?.get(task.key) === undefined) this.#prunedRevision = -1
    this.#loop.wake()
  }

  #retryAt(task: Task, dueMs: number): void {
    this.#end(task)
    task.dueMs = dueMs
    this.#retries.add(task)
    // Its row may have gone while the handler ran.
    this.#prunedRevision = -1
  }

  #onFailure(task: Task, problem: string): void {
    const { io, label, report } = this.#context
    const nowMs = io.clock.monotonicMs()
    const delayMs = retryDelayMs(task.attemptCount - 1, RETRY_MS.max, RETRY_MS.first)
    this.#retryAt(task, nowMs + delayMs)
    const message = `Attempt ${task.attemptCount} to handle the message ${parseMessageKey(task.key).id} in ${label} has failed. It is tried again in ${delayMs} ms, unless it is discarded: ${problem}`
    report({ level: 'error', event: 'log.outbox.failed', message })
    noteFailure(this.#context, task.key, task.attemptCount, problem)
    if (this.#lease === null || this.#isHandingOver) return
    if (nowMs - Math.max(task.takenMs, this.#lease.heldSinceMs) < this.#patienceMs) return
    this.#isHandingOver = true
    this.#patienceMs = Math.min(2 * this.#patienceMs, PATIENCE_MS.max)
  }

  #abortAll(cause: string): void {
    if (this.#running.size === 0) return
    const { label, report } = this.#context
    const message = `Handlers of ${label} are aborted, because ${cause}. Their ${this.#running.size} messages will be handled again`
    report({ level: 'warn', event: 'log.outbox.aborted', message })
    for (const [task, { stop }] of this.#running) {
      this.#retryAt(task, 0)
      stop.abort(new DOMException(`The handler is aborted, because ${cause}`, 'AbortError'))
    }
  }
}
