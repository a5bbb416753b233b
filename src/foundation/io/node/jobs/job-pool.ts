/**
 * A {@link JobPool} of worker threads. It sets their number by the load, and decides which jobs
 * they get.
 */
import { availableParallelism } from 'node:os'
import type { Clock, Timer } from '../../clock.ts'
import type { JobDone, JobPool, JobProgram } from '../../jobs.ts'
import type { Telemetry } from '../../telemetry.ts'
import type { Usage } from '../../usage.ts'
import { expectWork } from '../process/idle-memory.ts'
import { memoryBytesMax } from '../process/limits.ts'
import { hasThreadEntry } from '../worker-threads/index.ts'
import { JobThread } from './job-thread.ts'

/** A smaller job costs the loop less than handing it over. */
const JOB_BYTES_MIN = 2 * 1024
/** Any job may wait behind this much, a few milliseconds of work. */
const BACKLOG_BYTES = 256 * 1024
/** A large one may wait behind this many of its size. Behind more, the caller is quicker by itself. */
const BACKLOG_JOBS = 32
/** How often the pool looks at the load, while it is offered jobs. */
const LOOK_MS = 250
/** The loop is the limit if all the work together would keep it this busy. */
const LOOP_LOAD_MAX = 0.9
/** One more thread starts when the others are this busy. */
const THREAD_LOAD_MAX = 0.7
/** A new thread needs most of a second to reach its speed, so one outlasts the pauses between bursts. */
const IDLE_MS = 20_000
const AFTER_FAILURE_MS = 60_000
/** More threads would wait for the loop. */
const THREADS_MAX = 8
/** A thread takes up to 50 MB, so the process must have this much for each. */
const MEMORY_BYTES_PER_THREAD = 512 * 1024 * 1024

export interface PoolSeams {
  readonly clock: Pick<Clock, 'after' | 'monotonicMs'>
  readonly usage: Pick<Usage, 'loopTimes'>
  readonly telemetry: Pick<Telemetry, 'log'>
}

/** One core is the loop's. */
export function threadsAllowed(
  cores = availableParallelism(),
  memoryBytes = memoryBytesMax(),
): number {
  return Math.min(cores - 1, Math.floor(memoryBytes / MEMORY_BYTES_PER_THREAD), THREADS_MAX)
}

/**
 * @param loopLoad the share of the time in which the loop has worked
 * @param threadLoad the same for the threads, added up
 */
export function threadsNeeded(loopLoad: number, threadLoad: number): number {
  if (loopLoad + threadLoad < LOOP_LOAD_MAX) return 0
  return 1 + Math.floor(threadLoad / THREAD_LOAD_MAX)
}

export class ThreadPool implements JobPool {
  readonly #program: JobProgram
  readonly #seams: PoolSeams
  #threadsMax: number
  /** The first {@link #usedCount} get jobs. A thread ends when no look has needed it for a while. */
  readonly #threads: Array<{ readonly thread: JobThread; neededMs: number }> = []
  #usedCount = 0
  #failedMs = -Infinity
  /** Since the last look. */
  #threadMs = 0
  #lookedMs = -Infinity
  #loopTimes = { busyMs: 0, idleMs: 0 }
  #idleTimer: Timer | null = null

  constructor(program: JobProgram, seams: PoolSeams, threadsMax = threadsAllowed()) {
    this.#program = program
    this.#seams = seams
    this.#threadsMax = threadsMax
  }

  offer(bytes: Buffer, done: JobDone): boolean {
    if (bytes.length < JOB_BYTES_MIN || this.#threadsMax === 0) return false
    const nowMs = this.#seams.clock.monotonicMs()
    if (nowMs - this.#lookedMs >= LOOK_MS) this.#look(nowMs)
    let best: JobThread | undefined
    let least = Math.max(BACKLOG_BYTES, BACKLOG_JOBS * bytes.length)
    for (let index = 0; index < this.#usedCount; index++) {
      const thread = this.#threads[index]?.thread
      const backlog = thread?.isReady === true ? thread.backlog : Infinity
      if (backlog >= least) continue
      best = thread
      least = backlog
    }
    return best?.add(bytes, done) ?? false
  }

  close(): void {
    this.#threadsMax = 0
    this.#idleTimer?.cancel()
    this.#endAll()
  }

  #look(nowMs: number): void {
    const before = this.#loopTimes
    const now = (this.#loopTimes = this.#seams.usage.loopTimes() ?? before)
    const busyMs = now.busyMs - before.busyMs
    const elapsedMs = busyMs + now.idleMs - before.idleMs
    // The first look would take the node's start for its load.
    const isKnown = elapsedMs > 0 && this.#lookedMs > -Infinity
    const wanted = isKnown ? threadsNeeded(busyMs / elapsedMs, this.#threadMs / elapsedMs) : 0
    const needed = Math.min(wanted, this.#threadsMax)
    // A pause says nothing about the load that follows it, so the threads that are left get its jobs.
    const hasPaused = nowMs - this.#lookedMs >= 2 * LOOK_MS
    this.#usedCount = hasPaused ? Math.max(needed, this.#threads.length) : needed
    this.#lookedMs = nowMs
    this.#threadMs = 0
    for (const member of this.#threads.slice(0, needed)) member.neededMs = nowMs
    const mayStart = nowMs - this.#failedMs >= AFTER_FAILURE_MS
    if (mayStart && this.#threads.length < needed) this.#start(nowMs)
  }

  #start(nowMs: number): void {
    if (!hasThreadEntry(this.#program.entry)) return this.close()
    expectWork()
    try {
      const thread = new JobThread(this.#program, {
        onWork: (spentMs) => (this.#threadMs += spentMs),
        onFailure: (reason) => this.#fail(reason),
      })
      this.#threads.push({ thread, neededMs: nowMs })
      this.#idleTimer ??= this.#seams.clock.after(IDLE_MS, () => this.#endIdle())
    } catch (error) {
      this.#fail(String(error))
    }
  }

  #fail(reason: string): void {
    this.#failedMs = this.#seams.clock.monotonicMs()
    this.#endAll()
    const message = `Cannot use a worker thread: ${reason}. The event loop does its work for a minute`
    this.#seams.telemetry.log('warn', 'node.thread.failed', message)
  }

  #endIdle(): void {
    const { clock } = this.#seams
    // The later a thread stands in the list, the longer ago it was needed.
    const index = this.#threads.findIndex(
      ({ neededMs }) => clock.monotonicMs() - neededMs >= IDLE_MS,
    )
    if (index >= 0) for (const { thread } of this.#threads.splice(index)) thread.end()
    const last = this.#threads.at(-1)
    this.#idleTimer = last
      ? clock.after(last.neededMs + IDLE_MS - clock.monotonicMs(), () => this.#endIdle())
      : null
  }

  #endAll(): void {
    for (const { thread } of this.#threads.splice(0)) thread.end()
  }
}
