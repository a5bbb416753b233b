/**
 * Reads, writes, lists and deletes the objects in one archive's folder of an object store. Every
 * call to the store passes through here, and is retried.
 */
import { formatAgo, retryDelayMs } from '#foundation/base'
import { ObjectStoreError } from '#foundation/io'
import type { ByteRange, Io, ListCursor, ObjectPage, ObjectStore, Timer } from '#foundation/io'
import { ArchiveError } from './errors.ts'

export interface Deps extends Pick<Io, 'clock' | 'entropy'> {
  /** For reads and listings. All that a reader writes is its hold, which it can do without. */
  readonly readRetries?: ReadRetries | undefined
}

/** Without `readRetries`, no attempt begins later than this after the first has failed. */
const RETRY_MS = 20_000
const ATTEMPT_COUNT_MAX = 10
const DELAY_MS_FIRST = 50
const DELAY_MS_MAX = 4_000

/** Keys are given and returned without the folder's prefix. */
export class Folder {
  readonly deps: Deps
  readonly store: ObjectStore
  /** Empty, or ends in `/`. */
  readonly prefix: string
  #isClosed = false
  /** Ends each running call. */
  readonly #aborts = new Set<() => void>()

  constructor(deps: Deps, store: ObjectStore, prefix: string) {
    this.deps = deps
    this.store = store
    this.prefix = prefix
  }

  /** The key in the store, for messages. */
  pathOf(key: string): string {
    return this.prefix + key
  }

  /** Resolves to false if an attempt has failed. That attempt may still be reading `parts`. */
  async put(key: string, parts: readonly Uint8Array[]): Promise<boolean> {
    let attemptCount = 0
    await this.#retry(() => {
      attemptCount += 1
      return this.store.put(this.pathOf(key), parts)
    })
    return attemptCount === 1
  }

  get(key: string, range?: ByteRange): Promise<Buffer | null> {
    return this.#read(() => this.store.get(this.pathOf(key), range))
  }

  delete(key: string): Promise<void> {
    return this.#retry(() => this.store.delete(this.pathOf(key)))
  }

  /** The folders at the top of the store. */
  folders(): Promise<string[]> {
    return this.#read(() => this.store.folders())
  }

  /** The names of {@link listWithSizes}. */
  async *list(subfolder: string, after = ''): AsyncGenerator<string> {
    for await (const { name } of this.listWithSizes(subfolder, after)) yield name
  }

  /**
   * The objects in a subfolder, in order. It holds one page at a time.
   *
   * @param subfolder ends in `/`
   * @param after only names that sort after this
   */
  async *listWithSizes(
    subfolder: string,
    after = '',
  ): AsyncGenerator<{ name: string; sizeBytes: number }> {
    const path = this.pathOf(subfolder)
    let cursor: ListCursor | undefined = after === '' ? undefined : { after: path + after }
    do {
      const from: ListCursor | undefined = cursor
      const page: ObjectPage = await this.#read(() => this.store.list(path, from))
      for (const { key, sizeBytes } of page.objects)
        yield { name: key.slice(path.length), sizeBytes }
      cursor = page.next ?? undefined
    } while (cursor !== undefined)
  }

  /** Makes running and later calls reject. The store stays open: it belongs to the caller. */
  close(): void {
    this.#isClosed = true
    for (const abort of this.#aborts) abort()
  }

  #read<T>(call: () => Promise<T>): Promise<T> {
    return this.#retry(call, this.deps.readRetries)
  }

  #retry<T>(call: () => Promise<T>, readRetries?: ReadRetries): Promise<T> {
    if (this.#isClosed) return Promise.reject(this.#closedError())
    const { clock, entropy } = this.deps
    const { promise, resolve, reject } = Promise.withResolvers<T>()
    let timer: Timer | undefined
    let sinceMs: number | undefined
    const attempt = (count: number): void => {
      const onFailure = (error: unknown): void => {
        const nowMs = clock.monotonicMs()
        sinceMs ??= nowMs
        const isRetriable = error instanceof ObjectStoreError && error.code === 'UNAVAILABLE'
        const isSpent =
          readRetries === undefined
            ? count >= ATTEMPT_COUNT_MAX || nowMs >= sinceMs + RETRY_MS
            : nowMs >= sinceMs + readRetries.waitMs
        if (!isRetriable || isSpent || this.#isClosed) throw error
        readRetries?.noteRetry(error, sinceMs, nowMs)
        const delayMs = retryDelayMs(count - 1, DELAY_MS_MAX, DELAY_MS_FIRST)
        timer = clock.after(delayMs * (0.5 + entropy.random() / 2), () => attempt(count + 1))
      }
      call().then(resolve, onFailure).catch(reject)
    }
    const abort = (): void => {
      timer?.cancel()
      reject(this.#closedError())
    }
    this.#aborts.add(abort)
    attempt(1)
    return promise.finally(() => this.#aborts.delete(abort))
  }

  #closedError(): ArchiveError {
    return new ArchiveError('CLOSED', `Cannot use the archive at ${this.store.url}: it was closed`)
  }
}

// How a reader sits out an outage of its store. A restore of hours must not end over one of minutes.

export const WAIT_MS_DEFAULT = 10 * 60_000
/** A hiccup that is shorter is not worth a word. */
const QUIET_MS = 1_000
const NOTICE_INTERVAL_MS = 30_000

export class ReadRetries {
  /** How long one read may go on failing. */
  readonly waitMs: number
  readonly #onWait: (message: string) => void
  #toldMs = -Infinity

  constructor(onWait: (message: string) => void, waitMs = WAIT_MS_DEFAULT) {
    this.waitMs = waitMs
    this.#onWait = onWait
  }

  /** A read that first failed at `sinceMs` will be tried again. Many that wait together share one notice. */
  noteRetry(cause: Error, sinceMs: number, nowMs: number): void {
    if (nowMs - sinceMs < QUIET_MS || nowMs - this.#toldMs < NOTICE_INTERVAL_MS) return
    this.#toldMs = nowMs
    const limit = this.waitMs === Infinity ? '' : ` for up to ${formatAgo(this.waitMs)}`
    this.#onWait(`Waiting${limit} until the store answers again. ${cause.message}`)
  }
}
