/** Implements {@link ReadOnlyStateMachine}, where the members are documented. */
import { LogError } from '../../errors.ts'
import { SharedTask } from '../../tasks/shared-task.ts'
import type { Definition } from '../machine/definition.ts'
import type { ReadOnlyLog, ReadOnlyStateMachine } from './contracts.ts'
import { refuseWrites } from './log.ts'

export class ReadOnlyMachine<
  State extends object,
  Change,
  Result,
> implements ReadOnlyStateMachine<State> {
  readonly log: ReadOnlyLog
  readonly #definition: Definition<State, Change, Result>
  readonly #syncs = new SharedTask(() => this.#catchUp())
  #state: State
  #appliedEnd = 0
  #needsSnapshot = true
  /** Set when `apply` has thrown, so that the state may be half changed. */
  #failure: LogError | null = null

  /** Call {@link sync} next. */
  constructor(log: ReadOnlyLog, definition: Definition<State, Change, Result>, initial: State) {
    this.log = log
    this.#definition = definition
    this.#state = initial
    refuseWrites(this, ['commit', 'snapshot'])
  }

  get state(): Readonly<State> {
    if (this.#failure !== null) throw this.#failure
    return this.#state
  }

  get appliedEnd(): number {
    return this.#appliedEnd
  }

  sync(): Promise<void> {
    return this.#syncs.request()
  }

  close(): Promise<void> {
    return this.#syncs.idle().then(() => this.log.close())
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
