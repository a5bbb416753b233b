/**
 * The memory that the loop shares with one thread: a ring of jobs, which the thread does in order.
 *
 * Jobs are numbered from 0. The loop alone counts up `ADDED`, after it has written a job. The thread
 * alone counts up `DONE`, after it has written the result. So neither needs a lock.
 */
import { copyBytes } from '../../../base/index.ts'
import { JOB_RESULT_LENGTH_MAX } from '../../jobs.ts'
import type { Job, JobDone } from '../../jobs.ts'

export const JOBS_MAX = 128
export const RING_BYTES = 4 * 1024 * 1024

/** The counters, each in a cache line of its own. They wrap around as integers of 32 bits. */
const ADDED = 0
const DONE = 16
/** 1 while the loop wants a message about the next job that ends. */
const IS_AWAITED = 32
const COUNTERS = 48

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
}

function fieldsAt(job: number): number {
  return (job & (JOBS_MAX - 1)) * FIELDS
}

/** The loop's side. */
export class RingWriter extends Ring {
  readonly memory: SharedArrayBuffer
  #addedBytes = 0
  /** The callbacks of the jobs that are not collected yet, oldest first. */
  readonly #open: JobDone[] = []
  #oldest = 0
  /** Where the bytes of the newest job end. */
  #end = 0

  constructor(memory = new SharedArrayBuffer(BYTES_AT + RING_BYTES)) {
    super(memory)
    this.memory = memory
    this.counters[IS_AWAITED] = 1
  }

  /** The bytes of the jobs that wait behind the one that the thread does now. */
  get waitingBytes(): number {
    const next = Atomics.load(this.counters, DONE) + 1
    const isWaiting = ((next - this.#oldest) | 0) < this.#open.length
    return isWaiting ? this.#addedBytes - this.#field(fieldsAt(next) + FIELD.bytesBefore) : 0
  }

  /** True if the thread has done all its jobs. */
  get isIdle(): boolean {
    return ((Atomics.load(this.counters, DONE) - this.#oldest) | 0) === this.#open.length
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
    Atomics.notify(this.counters, ADDED)
  }

  /** Calls back for the jobs that have ended, and returns the time that they took. */
  collect(): number {
    // First, so that a job which ends during this call is either seen here or reported.
    Atomics.store(this.counters, IS_AWAITED, 1)
    const doneEnd = Atomics.load(this.counters, DONE)
    let totalMs = 0
    while (this.#oldest !== doneEnd) {
      const at = fieldsAt(this.#oldest)
      const spentMs = this.#field(at + FIELD.spentMs)
      const length = this.#field(at + FIELD.resultLength)
      const result: number[] = []
      for (let index = 0; index < length; index++)
        result.push(this.#field(at + FIELD.result + index))
      this.#oldest = (this.#oldest + 1) | 0
      totalMs += spentMs
      this.#open.shift()?.(length < 0 ? null : result, spentMs)
    }
    return totalMs
  }

  /** Ends the open jobs without a result. The ring is of no use afterwards. */
  abandon(): void {
    for (const done of this.#open.splice(0)) done(null, 0)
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
  #next = 0

  /** Blocks until there is a job, and returns false if none has come in time. */
  awaitJob(timeoutMs: number): boolean {
    Atomics.wait(this.counters, ADDED, this.#next, timeoutMs)
    return Atomics.load(this.counters, ADDED) !== this.#next
  }

  /** Does the next job, and calls `tell` if the loop waits for that. Returns the job's result. */
  work(job: Job, tell: () => void): ReturnType<Job> {
    const { fields } = this
    const at = fieldsAt(this.#next)
    const startedMs = performance.now()
    const result = job(this.bytes.subarray(fields[at + FIELD.start], fields[at + FIELD.end]))
    fields[at + FIELD.spentMs] = performance.now() - startedMs
    fields[at + FIELD.resultLength] = result?.length ?? -1
    if (result !== null) fields.set(result, at + FIELD.result)
    this.#next = (this.#next + 1) | 0
    Atomics.store(this.counters, DONE, this.#next)
    if (Atomics.exchange(this.counters, IS_AWAITED, 0) === 1) tell()
    return result
  }
}
