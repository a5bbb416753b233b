/**
 * Follows a state machine that another process may be writing, by loading its snapshot and
 * replaying its log. Implements the public interface {@link ReadOnlyStateMachine}, which documents
 * the members.
 */
import { LogError } from '../../errors.ts'
import { CoalescingTask } from '../../tasks/coalescing-task.ts'
import type { MachineDefinition } from '../machine/definition.ts'
import type { ReadOnlyLog, ReadOnlyStateMachine } from './contracts.ts'
import { disableWriteMethods } from './log.ts'

export class ReadOnlyMachine<
  State extends object,
  Change,
  Result,
> implements ReadOnlyStateMachine<State> {
  readonly log: ReadOnlyLog
  readonly #definition: MachineDefinition<State, Change, Result>
  readonly #syncTask = new CoalescingTask(() => this.#catchUp())
  #state: State
  /** The offset of the next change to apply (Raft's `lastApplied` + 1). */
  #appliedEnd = 0
  /** True at the start, and when the writer has deleted changes that were not applied here yet. */
  #needsSnapshot = true
  /** Set when `apply` has thrown, so that the state may be half changed. */
  #failure: LogError | null = null

  /** Call {@link sync} next. */
  constructor(
    log: ReadOnlyLog,
    definition: MachineDefinition<State, Change, Result>,
    initial: State,
  ) {
    this.log = log
    this.#definition = definition
    this.#state = initial
    disableWriteMethods(this, ['commit', 'snapshot'])
  }

  get state(): Readonly<State> {
    if (this.#failure !== null) throw this.#failure
    return this.#state
  }

  get appliedEnd(): number {
    return this.#appliedEnd
  }

  sync(): Promise<void> {
    return this.#syncTask.request()
  }

  close(): Promise<void> {
    return this.#syncTask.idle().then(() => this.log.close())
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #catchUp(): Promise<void> {
    if (this.#failure !== null) throw this.#failure
    for (;;) {
      if (this.#needsSnapshot) await this.#loadSnapshot()
      try {
        for await (const { value, offset } of this.log.iterate(this.#appliedEnd)) {
          this.#apply(this.#definition.decodeChange(value, offset), offset)
        }
        return
      } catch (error) {
        const isOutOfRange = error instanceof LogError && error.code === 'OUT_OF_RANGE'
        this.#needsSnapshot = isOutOfRange && this.#appliedEnd < this.log.start
        if (!this.#needsSnapshot) throw error
      }
    }
  }

  async #loadSnapshot(): Promise<void> {
    const snapshot = await this.log.loadSnapshot()
    if (snapshot !== null) {
      this.#state = this.#definition.decodeSnapshot(snapshot.data)
      this.#appliedEnd = snapshot.offset
    }
    this.#needsSnapshot = false
  }

  #apply(change: Change, offset: number): void {
    try {
      this.#definition.apply(this.#state, change, offset)
      this.#appliedEnd = offset + 1
    } catch (error) {
      if (error instanceof LogError) this.#failure = error
      throw error
    }
  }
}
