/** The object that a program holds. `api.ts` documents its members. */
import { randomUuid } from '../base/index.ts'
import type { ClusterClient } from '../client/index.ts'
import { within } from '../io/index.ts'
import type {
  AddOptions,
  CloseOptions,
  Codec,
  DeadLetter,
  Handler,
  Queue,
  QueueOptions,
  WorkOptions,
} from './api.ts'
import { ADD_OPTIONS, checkOptions, CLOSE_OPTIONS, invalid, WORK_OPTIONS } from './arguments.ts'
import { QueueError } from './errors.ts'
import { asQueueError } from './explain.ts'
import { readDeadLetters, removeDeadLetters } from './storage/dead-letters.ts'
import { newJob } from './storage/job-record.ts'
import { JobStore } from './storage/job-store.ts'
import { layoutOf } from './storage/layout.ts'
import { setUpQueue } from './storage/setup.ts'
import type { SetupOptions } from './storage/setup.ts'
import { describeFailure } from './worker/failure.ts'
import { Worker } from './worker/worker.ts'

export interface JobQueueOptions<T> extends SetupOptions, Pick<QueueOptions<T>, 'codec' | 'now'> {
  /** Must not throw. */
  readonly report: (error: QueueError) => void
}

/** How long a close waits for the cluster, after the handlers have ended. */
const CLOSING_MS = 30_000
/** The same after the deadline of a close. */
const HANDING_BACK_MS = 5_000

const JSON_CODEC: Codec<unknown> = {
  encode: (value) => JSON.stringify(value),
  decode: (bytes) => JSON.parse(bytes.toString()) as unknown,
}

export class JobQueue<T> implements Queue<T> {
  readonly name: string
  readonly #store: JobStore
  readonly #options: JobQueueOptions<T>
  readonly #codec: Codec<T>
  readonly #workers: Array<Worker<T>> = []
  readonly #closed = Promise.withResolvers<void>()
  /** Resolves when a close with a deadline waits no longer. */
  readonly #overdue = Promise.withResolvers<void>()
  /** Ids are this and a count, which is cheaper than a random one for each job. */
  readonly #idPrefix: string
  #addedCount = 0
  /** Resolves when the retries and deletions of dead letters so far have ended. */
  #removed: Promise<unknown> = Promise.resolve()
  #isClosing = false
  /** False from when a close has seen the last handler end. Until then those may add jobs. */
  #isOpen = true

  private constructor(store: JobStore, options: JobQueueOptions<T>) {
    this.name = store.layout.name
    this.#store = store
    this.#options = options
    this.#codec = options.codec ?? (JSON_CODEC as Codec<T>)
    this.#idPrefix = randomUuid((size) => store.client.io.entropy.randomBytes(size))
  }

  /** Takes over the client, and ends it after a failure. Throws QueueError. */
  static async open<T>(
    client: ClusterClient,
    name: string,
    options: JobQueueOptions<T>,
  ): Promise<JobQueue<T>> {
    try {
      const layout = layoutOf(name)
      if (Object.values(layout).includes(options.topic)) {
        throw invalid(
          `Cannot give queue '${name}' the topic '${options.topic}': that is the name of one of its own. Give the queue another name`,
        )
      }
      const limits = await setUpQueue(client, layout, options)
      return new JobQueue(new JobStore(client, layout, limits), options)
    } catch (error) {
      await client.end()
      throw error
    }
  }

  /** Resolves when {@link close} has finished. */
  get closed(): Promise<void> {
    return this.#closed.promise
  }

  async add(value: T, options?: AddOptions): Promise<string> {
    const action = `add a job to queue '${this.name}'`
    if (!this.#isOpen) throw closed(action)
    if (options !== undefined) checkOptions(action, options, ADD_OPTIONS)
    const delayMs = Math.ceil(options?.delayMs ?? 0)
    const dueMs = delayMs > 0 ? this.#store.client.io.clock.wallMs() + delayMs : 0
    const id = `${this.#idPrefix}.${++this.#addedCount}`
    try {
      await this.#store.add(newJob(id, this.#encode(value, action), dueMs), options?.signal)
    } catch (error) {
      if (options?.signal?.aborted && error === options.signal.reason) throw error
      throw asQueueError(error, action, this.#store.layout)
    }
    return id
  }

  work(handler: Handler<T>, options: WorkOptions = {}): void {
    const action = `work on queue '${this.name}'`
    if (this.#isClosing) throw closed(action)
    if (typeof handler !== 'function') throw invalid(`Cannot ${action}: wanted a function`)
    checkOptions(action, options, WORK_OPTIONS)
    const { concurrency = 1, attempts = 10, pauseMs = 1_000, timeoutMs = 300_000 } = options
    const queue = this.#options
    const rateLimit = options.rateLimit && { ...options.rateLimit }
    const limits = { concurrency, attempts, pauseMs, timeoutMs, rateLimit }
    this.#workers.push(
      new Worker(this.#store, queue.report, { handler, codec: this.#codec, queue, ...limits }),
    )
  }

  async *deadLetters(): AsyncGenerator<DeadLetter<T>> {
    const action = `read the dead letters of queue '${this.name}'`
    if (!this.#isOpen) throw closed(action)
    try {
      for await (const letter of readDeadLetters(this.#store.client, this.#store.layout)) {
        const { job, error, stack, timestampMs } = letter
        const { id, value: bytes, attempts } = job
        yield { id, value: this.#tryToDecode(bytes), bytes, error, stack, attempts, timestampMs }
      }
    } catch (error) {
      throw asQueueError(error, action, this.#store.layout)
    }
  }

  retryDeadLetters(ids?: readonly string[]): Promise<number> {
    return this.#removeDeadLetters('retry', ids)
  }

  deleteDeadLetters(ids?: readonly string[]): Promise<number> {
    return this.#removeDeadLetters('delete', ids)
  }

  async close(options?: CloseOptions): Promise<void> {
    // As the listener of a signal, it gets the signal's name.
    const given = typeof options === 'object' && options !== null ? options : {}
    checkOptions(`close queue '${this.name}'`, given, CLOSE_OPTIONS)
    if (!this.#isClosing) this.#closed.resolve(Promise.race([this.#close(), this.#overdue.promise]))
    if (given.timeoutMs !== undefined) void this.#closeWithin(given.timeoutMs)
    return this.closed
  }

  async #closeWithin(timeoutMs: number): Promise<void> {
    const { client } = this.#store
    const isClosed = this.closed.then(() => true)
    if (await within(client.io.clock, timeoutMs, isClosed)) return
    for (const worker of this.#workers) worker.handBack()
    if (await within(client.io.clock, HANDING_BACK_MS, isClosed)) return
    void client.end()
    this.#overdue.resolve()
  }

  async #close(): Promise<void> {
    const { client } = this.#store
    this.#isClosing = true
    await Promise.all(this.#workers.map((worker) => worker.stop()))
    this.#isOpen = false
    const stopped = this.#workers.map((worker) => worker.stopped)
    const finished = Promise.all([...stopped, this.#store.settled(), this.#removed])
    // What is not acknowledged by then runs again, and an `add` that still waits is rejected.
    await within(client.io.clock, CLOSING_MS, finished)
    await client.end()
    await finished
  }

  async #removeDeadLetters(purpose: 'retry' | 'delete', ids?: readonly string[]): Promise<number> {
    const action = `${purpose} dead letters of queue '${this.name}'`
    if (!this.#isOpen) throw closed(action)
    if (ids !== undefined && !(Array.isArray(ids) && ids.every((id) => typeof id === 'string'))) {
      throw invalid(`Cannot ${action}: wanted an array of ids, or nothing for all`)
    }
    const chosen = ids === undefined ? null : [...ids]
    // One by one, because a call copies the letters that it keeps, which another may be taking out.
    const removing = this.#removed.then(() => removeDeadLetters(this.#store, purpose, chosen))
    this.#removed = removing.catch(() => {})
    try {
      return await removing
    } catch (error) {
      throw asQueueError(error, action, this.#store.layout)
    }
  }

  /** Returns a copy, so that the caller may reuse its bytes. */
  #encode(value: T, action: string): Buffer {
    let encoded: unknown
    try {
      encoded = this.#codec.encode(value)
    } catch (error) {
      throw invalid(`Cannot ${action}: ${describeFailure(error).error}`, error)
    }
    if (typeof encoded === 'string') return Buffer.from(encoded)
    if (ArrayBuffer.isView(encoded)) {
      return Buffer.from(new Uint8Array(encoded.buffer, encoded.byteOffset, encoded.byteLength))
    }
    throw invalid(
      `Cannot ${action}: its value is encoded as ${typeof encoded}, not as text or bytes`,
    )
  }

  #tryToDecode(bytes: Buffer | null): T | undefined {
    try {
      return bytes === null ? undefined : this.#codec.decode(bytes)
    } catch {
      // That is why it is a dead letter.
      return undefined
    }
  }
}

function closed(action: string): QueueError {
  return new QueueError('CLOSED', `Cannot ${action}: it is closed`)
}
