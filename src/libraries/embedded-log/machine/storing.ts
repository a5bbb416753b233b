/**
 * Tracks the changes that an embedded state machine has passed to its log and has not yet applied.
 * All changes of one flush are handed back to the machine in one step, so that a change needs no
 * promise of its own.
 */
import type { AsyncResource } from 'node:async_hooks'
import type { Clock } from '#foundation/io'
import { copyOf } from '#libraries/state-machine'
import type { Commit, CommitOptions, EncodedChange } from '#libraries/state-machine'
import type { PendingCommit } from '../commits.ts'
import type { OpenedLog } from '../log.ts'

const CONTEXT_OPTIONS = { requireManualDestroy: true }

export class StoringChange implements PendingCommit {
  index = 0
  readonly commit: Commit<CommitOptions>
  readonly change: EncodedChange
  /**
   * The caller's async context, so that what `apply` logs or traces belongs to the request that has
   * committed.
   */
  readonly context: AsyncResource
  /** The change's offset once it is stored, and otherwise -1. */
  offset = -1
  /** The log's error, if it has refused the change. */
  error: unknown = null
  /** Called when the machine has applied or rejected the change. */
  onEnd: (() => void) | null = null
  readonly #onAnswer: (storing: StoringChange) => void

  constructor(
    commit: Commit<CommitOptions>,
    change: EncodedChange,
    context: AsyncResource,
    onAnswer: (storing: StoringChange) => void,
  ) {
    this.context = context
    this.commit = commit
    this.change = change
    this.#onAnswer = onAnswer
  }

  resolve(offset: number): void {
    this.offset = offset
    this.#onAnswer(this)
  }

  reject(error: unknown): void {
    this.error = error
    this.#onAnswer(this)
  }
}

export class StoringChanges {
  readonly #log: OpenedLog
  readonly #clock: Clock
  readonly #handBack: (storing: StoringChange) => void
  /** Not imported, because a plain log does not need it. */
  readonly #asyncHooks = process.getBuiltinModule('node:async_hooks')
  #undecoded: EncodedChange[] = []
  #answered: StoringChange[] = []

  /** @param handBack is called in the order of the log's answers, and never inside a call of the log */
  constructor(log: OpenedLog, handBack: (storing: StoringChange) => void) {
    this.#log = log
    this.#clock = log.io.clock
    this.#handBack = handBack
  }

  add(commit: Commit<CommitOptions>, change: EncodedChange): StoringChange {
    const context = new this.#asyncHooks.AsyncResource('HighwaterCommit', CONTEXT_OPTIONS)
    const storing = new StoringChange(commit, change, context, this.#onAnswer)
    this.#log.commitDraft(change.record, storing)
    // Parse the changes in a later turn. The log has scheduled its flush by then, so the parsing
    // runs while the disk works.
    if (this.#undecoded.push(change) === 1) this.#clock.soon(this.#decode)
    return storing
  }

  readonly #decode = (): void => {
    for (const change of this.#undecoded.splice(0)) copyOf(change)
  }

  readonly #onAnswer = (storing: StoringChange): void => {
    if (this.#answered.push(storing) === 1) void Promise.resolve().then(this.#handBackAll)
  }

  readonly #handBackAll = (): void => {
    for (const storing of this.#answered.splice(0)) {
      try {
        storing.context.runInAsyncScope(this.#handBack, undefined, storing)
      } catch (error) {
        // An error such as one of the program's `onEvent`. It is reported as unhandled, but the
        // other changes must still be handed back.
        void Promise.reject(error)
      }
      storing.context.emitDestroy()
      storing.onEnd?.()
    }
  }
}
