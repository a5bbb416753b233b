/**
 * One worker thread of a pool, from both sides. Jobs and results go through shared memory.
 *
 * At the end of each turn in which it has added jobs, the loop collects the results. While the thread
 * is behind, the loop also does one job in each turn: so both cores work, and the turns stay short.
 * The thread notifies the loop when it is ready, and when the loop waits for results.
 */
import { performance } from 'node:perf_hooks'
import type { Job, JobDone, JobProgram } from '../../jobs.ts'
import { inMicrotask, realImmediate } from '../timers/index.ts'
import { joinParent, startThread } from '../worker-threads/index.ts'
import type { Thread } from '../worker-threads/index.ts'
import { RingReader, RingWriter } from './job-ring.ts'

/** Waking a thread costs as much as a small job. Fewer bytes wait for those of the same read. */
const WAKE_BYTES = 32 * 1024
/** With more jobs or bytes waiting, the thread cannot run dry while the loop does one of them. */
const BEHIND_JOBS = 8
const BEHIND_BYTES = 256 * 1024
/** The thread blocks its own event loop, and lets it turn this often to free what has piled up. */
const TURN_MS = 200
/** A thread that needs more heap ends with an error. */
const HEAP_MB_MAX = 64

export interface ThreadEvents {
  /** Jobs have ended that took this long. */
  onWork(spentMs: number): void
  /** The thread has ended by itself. */
  onFailure(reason: string): void
}

/** What the thread calls on the loop. */
interface LoopSide {
  collect(): void
}

export class JobThread {
  /** False while the thread loads its code, and after its end. */
  isReady = false
  readonly #ring = new RingWriter()
  readonly #thread: Thread<unknown>
  readonly #job: Job
  readonly #events: ThreadEvents
  #isEnded = false
  #isVisitDue = false
  #isWakeDue = false

  /** Throws where the process may not start a thread. */
  constructor({ job, entry }: JobProgram, events: ThreadEvents) {
    this.#job = job
    this.#events = events
    const collect = (): void => {
      if (this.#isEnded) return
      this.isReady = true
      this.#collect()
    }
    this.#thread = startThread(entry, {
      data: this.#ring.memory,
      functions: { collect } satisfies LoopSide,
      limits: { maxOldGenerationSizeMb: HEAP_MB_MAX },
    })
    void this.#thread.ended.then((reason) => this.#onExit(reason))
  }

  /** The bytes that wait behind the job under way, or -1 if there is none. */
  get backlog(): number {
    return this.#ring.isEmpty ? -1 : this.#ring.waitingBytes
  }

  /** Returns false if there is no room. */
  add(bytes: Buffer, done: JobDone): boolean {
    if (!this.#ring.add(bytes, done)) return false
    this.#visitSoon()
    if (bytes.length >= WAKE_BYTES) this.#ring.wake()
    else if (!this.#isWakeDue) {
      this.#isWakeDue = true
      inMicrotask(this.#wake)
    }
    return true
  }

  /** The open jobs end without a result. */
  end(): void {
    this.#isEnded = true
    this.isReady = false
    this.#thread.end()
    this.#ring.abandon()
  }

  #onExit(reason: Error): void {
    if (this.#isEnded) return
    this.end()
    this.#events.onFailure(reason.message)
  }

  get #isBehind(): boolean {
    const count = this.#ring.waitingCount
    return count > BEHIND_JOBS || (count > 1 && this.#ring.waitingBytes > BEHIND_BYTES)
  }

  #visitSoon(): void {
    if (this.#isVisitDue) return
    this.#isVisitDue = true
    this.#ring.awaitReport(false)
    realImmediate(this.#visit)
  }

  readonly #visit = (): void => {
    this.#isVisitDue = false
    if (this.#isEnded) return
    if (this.#isBehind) {
      this.#visitSoon()
      this.#ring.help(this.#job)
    }
    this.#collect()
  }

  #collect(): void {
    if (!this.#isVisitDue) this.#ring.awaitReport(true)
    this.#events.onWork(this.#ring.collect())
  }

  readonly #wake = (): void => {
    this.#isWakeDue = false
    this.#ring.wake()
  }
}

/** The thread's side: does the jobs of its pool until that ends the thread. */
export function serveJobs(job: Job): void {
  joinParent<SharedArrayBuffer, LoopSide>(({ data, notify }) => {
    work(job, new RingReader(data), () => notify.collect())
    return {}
  })
}

function work(job: Job, ring: RingReader, tell: () => void): void {
  const turn = (): void => {
    const endMs = performance.now() + TURN_MS
    while (ring.awaitJob(TURN_MS)) {
      // A job that went wrong may have left something behind, such as a decoder with an error.
      if (ring.work(job, tell) === null || performance.now() >= endMs) break
    }
    realImmediate(turn)
  }
  tell()
  turn()
}
