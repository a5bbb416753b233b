/**
 * The memory that the event loop shares with one worker thread: a ring of jobs, which are taken in
 * order.
 *
 * Jobs are numbered from 0. The loop alone counts up `ADDED`, after it has written a job. A job
 * belongs to the side that counts `TAKEN` past it. The thread alone moves `DONE` past its job, after
 * it has written the result. So neither needs a lock.
 */
import { performance } from 'node:perf_hooks'
import { copyBytes } from '#foundation/base'
import { JOB_RESULT_LENGTH_MAX } from '../../jobs.ts'
import type { Job, JobDone } from '../../jobs.ts'

export const JOBS_MAX = 128
export const RING_BYTES = 4 * 1024 * 1024
/** A message costs the loop as much as a small job, so the thread reports this much work at once. */
const REPORT_MS = 0.5

/** The counters, each in a cache line of its own. They wrap around as integers of 32 bits. */
const ADDED = 0
const TAKEN = 16
const DONE = 32
/** 1 while the loop wants a message about jobs that end. */
const IS_AWAITED = 48
/** 1 while the thread needs a {@link RingWriter.wake} to see a new job. */
const IS_ASLEEP = 64
const COUNTERS = 80

/** The numbers of one job. Its result follows them, and has the length -1 if it is null. */
const FIELD = { start: 0, end: 1, bytesBefore: 2, spentMs: 3, resultLength: 4, result: 5 }
const FIELDS = FIELD.result + JOB_RESULT_LENGTH_MAX

const FIELDS_AT = COUNTERS * Int32Array.BYTES_PER_ELEMENT
const BYTES_AT = FIELDS_AT + JOBS_MAX * FIELDS * Float64Array.BYTES_PER_ELEMENT

class Ring {
  protected readonly counters: Int32Array
  protected readonly fields: Float64Array
  protected readonly bytes: Buffer

  constructor(memory: SharedArrayBuffer) {
    this.counters = new Int32Array(memory, 0, COUNTERS)
    this.fields = new Float64Array(memory, FIELDS_AT, JOBS_MAX * FIELDS)
    this.bytes = Buffer.from(memory, BYTES_AT, RING_BYTES)
  }

  /** Returns false if the other side was first. */
  protected take(number: number): boolean {
    return Atomics.compareExchange(this.counters, TAKEN, number, number + 1) === number
  }

  protected bytesOf(number: number): Buffer {
    const at = fieldsAt(number)
    return this.bytes.subarray(this.fields[at + FIELD.start], this.fields[at + FIELD.end])
  }
}

function fieldsAt(job: number): number {
  return (job & (JOBS_MAX - 1)) * FIELDS
}

/** The loop's side. */
export class RingWriter extends Ring {
  readonly memory: SharedArrayBuffer
  #addedBytes = 0
  /** The callbacks of the jobs that are not collected yet, oldest first. Null: the loop did it. */
  readonly #open: Array<JobDone | null> = []
  #oldest = 0
  /** Where the bytes of the newest job end. */
  #end = 0

  constructor(memory = new SharedArrayBuffer(BYTES_AT + RING_BYTES)) {
    super(memory)
    this.memory = memory
  }

  /** The jobs that nobody has taken yet. */
  get waitingCount(): number {
    return this.#countFrom(Atomics.load(this.counters, TAKEN))
  }

  get waitingBytes(): number {
    const next = Atomics.load(this.counters, TAKEN)
    if (this.#countFrom(next) === 0) return 0
    return this.#addedBytes - this.#field(fieldsAt(next) + FIELD.bytesBefore)
  }

  /** True if all jobs are collected. */
  get isEmpty(): boolean {
    return this.#open.length === 0
  }

  /** Returns false if the ring has no room. A thread that sleeps needs a {@link wake}. */
  add(bytes: Buffer, done: JobDone): boolean {
    const start = this.#placeFor(bytes.length)
    if (start === null) return false
    const at = fieldsAt(this.#oldest + this.#open.length)
    copyBytes(bytes, this.bytes, start)
    this.fields[at + FIELD.start] = start
    this.fields[at + FIELD.end] = this.#end = start + bytes.length
    this.fields[at + FIELD.bytesBefore] = this.#addedBytes
    this.#addedBytes += bytes.length
    this.#open.push(done)
    Atomics.add(this.counters, ADDED, 1)
    return true
  }

  wake(): void {
    if (Atomics.load(this.counters, IS_ASLEEP) === 1) Atomics.notify(this.counters, ADDED)
  }

  /** Does the next job here, unless it is the last: the thread may put off its report until that one. */
  help(job: Job): void {
    const number = Atomics.load(this.counters, TAKEN)
    if (this.#countFrom(number) < 2 || !this.take(number)) return
    const index = (number - this.#oldest) | 0
    const done = this.#open[index]
    this.#open[index] = null
    const startedMs = performance.now()
    let result: ReturnType<Job> = null
    try {
      result = job(this.bytesOf(number))
    } catch {
      // The caller does the work again, and meets the error where it can handle it.
    }
    done?.(result, performance.now() - startedMs)
  }

  /** Asks for one message, or for none. A {@link collect} after this misses no job. */
  awaitReport(isAwaited: boolean): void {
    Atomics.store(this.counters, IS_AWAITED, isAwaited ? 1 : 0)
  }

  /** Calls back for the jobs that the thread has ended, and returns the time that they took. */
  collect(): number {
    const doneEnd = Atomics.load(this.counters, DONE)
    let totalMs = 0
    while (this.#open.length > 0 && ((doneEnd - this.#oldest) | 0) > 0) {
      const at = fieldsAt(this.#oldest)
      const done = this.#open.shift()
      this.#oldest = (this.#oldest + 1) | 0
      if (!done) continue
      const spentMs = this.#field(at + FIELD.spentMs)
      const length = this.#field(at + FIELD.resultLength)
      const result: number[] = []
      for (let index = 0; index < length; index++)
        result.push(this.#field(at + FIELD.result + index))
      totalMs += spentMs
      done(length < 0 ? null : result, spentMs)
    }
    return totalMs
  }

  /** Ends the open jobs without a result. The ring is of no use afterwards. */
  abandon(): void {
    for (const done of this.#open.splice(0)) done?.(null, 0)
  }

  #countFrom(number: number): number {
    return this.#open.length - ((number - this.#oldest) | 0)
  }

  #placeFor(sizeBytes: number): number | null {
    if (this.#open.length === JOBS_MAX || sizeBytes > RING_BYTES) return null
    if (this.#open.length === 0) return 0
    const oldestStart = this.#field(fieldsAt(this.#oldest) + FIELD.start)
    // The end stays short of the oldest start, so that it shows whether the bytes have wrapped.
    if (this.#end < oldestStart) return this.#end + sizeBytes < oldestStart ? this.#end : null
    if (this.#end + sizeBytes <= RING_BYTES) return this.#end
    return sizeBytes < oldestStart ? 0 : null
  }

  #field(index: number): number {
    return this.fields[index] as number
  }
}

/** The thread's side. */
export class RingReader extends Ring {
  #unreportedMs = 0

  /** Blocks until there is a job, and returns false if none has come in time. */
  awaitJob(timeoutMs: number): boolean {
    if (this.#hasJob) return true
    const { counters } = this
    Atomics.store(counters, IS_ASLEEP, 1)
    Atomics.wait(counters, ADDED, Atomics.load(counters, TAKEN), timeoutMs)
    Atomics.store(counters, IS_ASLEEP, 0)
    return this.#hasJob
  }

  /**
   * Does the next job, which must exist, and returns its result. Calls `tell` if the loop waits for
   * that, and either no job is left or the report is due.
   */
  work(job: Job, tell: () => void): ReturnType<Job> {
    const { counters, fields } = this
    let number: number
    // The loop never takes the last job.
    do number = Atomics.load(counters, TAKEN)
    while (!this.take(number))
    const at = fieldsAt(number)
    const startedMs = performance.now()
    const result = job(this.bytesOf(number))
    const spentMs = performance.now() - startedMs
    fields[at + FIELD.spentMs] = spentMs
    fields[at + FIELD.resultLength] = result?.length ?? -1
    if (result !== null) fields.set(result, at + FIELD.result)
    Atomics.store(counters, DONE, number + 1)
    this.#unreportedMs += spentMs
    if (this.#unreportedMs < REPORT_MS && this.#hasJob) return result
    this.#unreportedMs = 0
    if (Atomics.exchange(counters, IS_AWAITED, 0) === 1) tell()
    return result
  }

  get #hasJob(): boolean {
    return Atomics.load(this.counters, TAKEN) !== Atomics.load(this.counters, ADDED)
  }
}
