/**
 * The methods that the embedded and the replicated state machine share, with and without
 * `readOnly`. `interface.ts` and `history/contracts.ts` document these methods.
 */
import { abortable, CALL_OPTIONS, checkCommitOptions, COMMIT_OPTIONS } from './calls.ts'
import { checkOptions, withoutIndex } from './check-options.ts'
import type { ChangeQueue } from './commit-queue.ts'
import type { ChangeFeed } from './history/changes.ts'
import type { ChangesOptions, OpenReaderOptions } from './history/contracts.ts'
import type { History } from './history/history.ts'
import type { CallOptions, CommitOptions } from './interface.ts'
import type { ShownState } from './shown-state.ts'
import type { MachineStatus } from './status.ts'

/** What each kind of machine supplies. Its calls throw LogError. */
interface MachineParts<Feed> {
  readonly status: MachineStatus
  readonly history: Feed
  readonly shown: () => ShownState
  /** Applies all that is confirmed. */
  readonly sync: (signal: AbortSignal | undefined) => Promise<void>
  /** For a machine that applies changes only on request. Default: that of `status`. */
  readonly until?: (isSo: () => boolean, signal: AbortSignal | undefined) => Promise<void>
  /** It is called once, and closes `history` too. */
  readonly close: () => Promise<void>
}

export class MachineShell<State extends object, Stored, Result> {
  readonly #parts: MachineParts<Pick<ChangeFeed<Stored, Result>, 'changes'>>

  protected constructor(parts: MachineParts<Pick<ChangeFeed<Stored, Result>, 'changes'>>) {
    this.#parts = parts
  }

  get state(): Readonly<State> {
    this.#parts.status.throwIfFailed()
    return this.#parts.shown().state as State
  }

  get appliedEnd(): number {
    return this.#parts.shown().end
  }

  get version(): number {
    return this.#parts.shown().version
  }

  async sync(options?: CallOptions): Promise<void> {
    checkOptions('sync', options, CALL_OPTIONS)
    this.#parts.status.checkOpen()
    await abortable(options?.signal, () => this.#parts.sync(options?.signal))
  }

  async waitFor(
    condition: (state: Readonly<State>) => boolean,
    options?: CallOptions,
  ): Promise<void> {
    checkOptions('call waitFor', options, CALL_OPTIONS)
    const { status, until = status.until.bind(status) } = this.#parts
    status.checkOpen()
    await until(() => condition(this.state), options?.signal)
  }

  changes(options?: ChangesOptions) {
    return this.#parts.history.changes(options)
  }

  close(): Promise<void> {
    return (this.#parts.status.closing ??= this.#parts.close())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

/** For the machines that can store the positions of named readers. */
export class ShellWithReaders<State extends object, Stored, Result> extends MachineShell<
  State,
  Stored,
  Result
> {
  readonly #history: History<Stored, Result>

  protected constructor(parts: MachineParts<History<Stored, Result>>) {
    super(parts)
    this.#history = parts.history
  }

  openReader(name: string, options?: OpenReaderOptions) {
    return this.#history.openReader(name, options)
  }

  readers() {
    return this.#history.readers()
  }

  removeReader(name: string) {
    return this.#history.removeReader(name)
  }
}

const NO_OPTIONS = {}

/** The `commit` of both writers. */
export function commitTo(
  commits: ChangeQueue<CommitOptions>,
  status: MachineStatus,
  change: unknown,
  given: CommitOptions | undefined,
): Promise<unknown> {
  try {
    const options = withoutIndex(given)
    checkOptions('commit', options, COMMIT_OPTIONS)
    const refusal = status.commitRefusal()
    if (refusal !== null) throw refusal
    if (options === undefined) return commits.add(change, NO_OPTIONS)
    checkCommitOptions(options)
    return commits.add(change, { signal: options.signal, ifEnd: options.ifEnd })
  } catch (error) {
    return Promise.reject(error)
  }
}
