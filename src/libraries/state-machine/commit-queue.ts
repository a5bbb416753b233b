/**
 * Keeps a state machine's commits in the order of the calls. A commit is usually sent to the log at
 * once. It waits in this queue while an asynchronous schema validates it, while an upgrade runs, or
 * when it must be sent again because another instance's upgrade reached the log first.
 */
import { manualPage, present } from '#foundation/base'
import { within, withProcessKeptAlive } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { LogError } from '#storage/log'
import type { AppliedState } from './applied-state.ts'
import { ofCommit } from './calls.ts'
import { Constants } from './constants.ts'
import { copyResult, Uncopied } from './encoding/copy-result.ts'
import type { EncodedChange } from './rules.ts'

/**
 * How long an asynchronous schema may take. The time runs from the call, or from the schema's last
 * answer for an earlier commit if that is later, so that a long backlog is no failure.
 */
const SCHEMA_TIMEOUT_MS = 30_000

type Encoding = EncodedChange | LogError

export interface Commit<Options> {
  readonly index: number
  readonly options: Options
  /**
   * The change, encoded for the log's version at the time of the call and for each later version.
   * All are made at once, because the caller may modify its object afterwards. Null until the
   * schemas have answered.
   */
  encodings: readonly Encoding[] | null
  /** When an asynchronous schema was called, and later when it has answered. Otherwise 0. */
  schemaAtMs: number
  readonly resolve: (result: unknown) => void
  readonly reject: (error: unknown) => void
}

export interface CommitSink<Options> {
  readonly clock: Clock
  /**
   * What must end before a commit is sent; null if nothing. If the promise rejects, the waiting
   * commits reject too.
   */
  blocker(): Promise<unknown> | null
  /** Stores and applies the change. Later it calls `resolve`, `reject` or `resend` of the queue. */
  send(commit: Commit<Options>, change: EncodedChange): void
}

export class ChangeQueue<Options extends { readonly signal?: AbortSignal | undefined }> {
  readonly #applied: AppliedState
  readonly #sink: CommitSink<Options>
  readonly #constants = new Constants()
  /** In the order of the calls, each with a function that stops listening to its signal. */
  #waiting = new Map<Commit<Options>, () => void>()
  #isSorted = true
  #isBlocked = false
  #callCount = 0
  /** The commits in flight, which all have one version. */
  #sentCount = 0
  #sentVersion = 0
  /** Called when no commit is in flight. */
  #onDrained: Array<() => void> = []
  /** The commits whose schema holds up the others, each with a function that cancels its timeout. */
  readonly #timeouts = new Map<Commit<Options>, () => void>()
  #lastAnswerMs = 0

  constructor(applied: AppliedState, sink: CommitSink<Options>) {
    this.#applied = applied
    this.#sink = sink
  }

  /** Resolves with the result of `apply`. */
  add(change: unknown, options: Options): Promise<unknown> {
    return new Promise((resolve, reject) => {
      const encodings = this.#encode(change)
      const commit: Commit<Options> = {
        index: this.#callCount++,
        options,
        encodings: null,
        schemaAtMs: 0,
        resolve,
        reject,
      }
      if (encodings.every(isReady)) {
        commit.encodings = encodings
        if (this.#waiting.size === 0 && this.#maySend()) return this.#send(commit)
      } else {
        commit.schemaAtMs = this.#sink.clock.monotonicMs()
        if (this.#waiting.size === 0) void this.#timeOut(commit)
        void Promise.all(encodings.map(async (it) => it)).then((ready) => {
          commit.encodings = ready
          commit.schemaAtMs = this.#sink.clock.monotonicMs()
          this.#sendWaiting()
        })
      }
      this.#wait(commit)
    })
  }

  /** Call it before the next change is applied. Returns what {@link resolve} must get. */
  takeResult(returned: unknown): unknown {
    const { definition, state } = this.#applied
    if (definition.copyResults === false) return returned
    if (definition.copyResults === undefined) this.#constants.learn(returned, state)
    return copyResult(returned, this.#constants.known)
  }

  resolve(commit: Commit<Options>, result: unknown): void {
    if (result instanceof Uncopied) commit.reject(notCopied(result))
    else commit.resolve(result)
    this.#onAnswered()
  }

  reject(commit: Commit<Options>, error: unknown): void {
    commit.reject(error)
    this.#onAnswered()
  }

  /** For a change that was stored after an upgrade, and so does not count. */
  resend(commit: Commit<Options>): void {
    this.#isSorted = false
    this.#wait(commit)
    this.#onAnswered()
  }

  /** Resolves when no commit is in flight. Some may wait. */
  async drained(): Promise<void> {
    while (this.#sentCount > 0) await this.#nextDrain()
  }

  /** Resolves when all commits have ended, in whichever way. */
  async idle(): Promise<void> {
    while (this.#sentCount + this.#waiting.size > 0) await this.#nextDrain()
  }

  /** For the log's version, and for each later one. */
  #encode(change: unknown): Array<Encoding | Promise<Encoding>> {
    const { definition, version, rules } = this.#applied
    let last = rules.encodeChange(change)
    const encodings = [last]
    if (version === definition.version) return encodings
    for (const later of definition.versions) {
      if (later.version <= version) continue
      last =
        later.sharesCode && 'bytes' in last ? later.adoptChange(last) : later.encodeChange(change)
      encodings.push(last)
    }
    return encodings
  }

  #nextDrain(): Promise<void> {
    return new Promise((resolve) => this.#onDrained.push(resolve))
  }

  #onAnswered(): void {
    if (--this.#sentCount === 0) this.#sendWaiting()
  }

  #wait(commit: Commit<Options>): void {
    const { signal } = commit.options
    const abort = (): void => {
      this.#refuse(commit, new LogError('ABORTED', 'The call was aborted', signal?.reason))
      this.#sendWaiting()
    }
    signal?.addEventListener('abort', abort)
    this.#waiting.set(commit, () => signal?.removeEventListener('abort', abort))
    if (signal?.aborted) abort()
  }

  #stopWaiting(commit: Commit<Options>): void {
    this.#waiting.get(commit)?.()
    this.#waiting.delete(commit)
    this.#timeouts.get(commit)?.()
  }

  /** Refuses the first commit of the queue, unless its schema answers in time. */
  async #timeOut(commit: Commit<Options>): Promise<void> {
    if (this.#timeouts.has(commit)) return
    const { clock } = this.#sink
    const deadlineMs = Math.max(commit.schemaAtMs, this.#lastAnswerMs) + SCHEMA_TIMEOUT_MS
    const left = new Promise<void>((resolve) => this.#timeouts.set(commit, resolve))
    const waitMs = Math.max(0, deadlineMs - clock.monotonicMs())
    await withProcessKeptAlive(() => within(clock, waitMs, left))
    this.#timeouts.delete(commit)
    if (commit.encodings !== null || !this.#waiting.has(commit)) return
    const message = `Cannot commit to ${this.#applied.definition.path}: the schema has not answered within ${SCHEMA_TIMEOUT_MS} ms. Check what it waits for, and commit again`
    this.#refuse(commit, new LogError('INVALID', message))
    this.#sendWaiting()
  }

  #refuse(commit: Commit<Options>, error: LogError): void {
    this.#stopWaiting(commit)
    commit.reject(ofCommit(error, false))
  }

  /**
   * True if a commit may be sent now. If not, {@link #sendWaiting} is called when that may have
   * changed.
   */
  #maySend(): boolean {
    // After an upgrade, the commits in flight may have to be sent again, and no later one may
    // overtake them.
    if (this.#isBlocked || (this.#sentCount > 0 && this.#sentVersion !== this.#applied.version))
      return false
    const blocker = this.#sink.blocker()
    if (blocker !== null) void this.#waitFor(blocker)
    return blocker === null
  }

  async #waitFor(blocker: Promise<unknown>): Promise<void> {
    this.#isBlocked = true
    try {
      await blocker
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      for (const commit of this.#waiting.keys()) this.#refuse(commit, error)
    }
    this.#isBlocked = false
    this.#sendWaiting()
  }

  #sendWaiting(): void {
    if (!this.#isSorted)
      this.#waiting = new Map([...this.#waiting].sort(([a], [b]) => a.index - b.index))
    this.#isSorted = true
    for (const commit of this.#waiting.keys()) {
      if (commit.encodings === null) void this.#timeOut(commit)
      if (commit.encodings === null || !this.#maySend()) break
      this.#lastAnswerMs = Math.max(this.#lastAnswerMs, commit.schemaAtMs)
      this.#stopWaiting(commit)
      this.#send(commit)
    }
    if (this.#sentCount === 0) for (const wake of this.#onDrained.splice(0)) wake()
  }

  #send(commit: Commit<Options>): void {
    const {
      definition: { versions },
      rules,
    } = this.#applied
    // Both lists end with the newest version.
    const encoding = present(
      commit.encodings?.at(versions.indexOf(rules) - versions.length),
      'a change is encoded for all later versions',
    )
    if (encoding instanceof LogError) return commit.reject(encoding)
    this.#sentCount += 1
    this.#sentVersion = encoding.version
    this.#sink.send(commit, encoding)
  }
}

function isReady(encoding: Encoding | Promise<Encoding>): encoding is Encoding {
  return !(encoding instanceof Promise)
}

function notCopied({ reason, cause }: Uncopied): LogError {
  const page = manualPage('docs/reference/log-details.md', 'How results are copied')
  const message = `Cannot copy the result of apply, because ${reason}. The change is stored and applied, so do not commit it again. Return plain data, freeze the object if it is a constant, or pass copyResults: false to get the object itself: ${page}`
  return new LogError('INVALID', message, cause, true)
}
