/**
 * Stores a record only on the state on which it was decided.
 *
 * `ifEnd` alone makes that correct, but a busy instance would win every race. So who loses one joins
 * a line in the log, and the others let the first in line write. The line is a hint: it is no part of
 * the state, and each instance drops from it whoever takes too long.
 */
import { assert } from '../base/index.ts'
import { LogError } from '../log/index.ts'
import { asNotStored } from '../machine/index.ts'
import { hasCode } from './errors.ts'
import type { StoreRecord } from './format.ts'
import type { StoreContext } from './host.ts'

const PATIENCE_MS = { min: 200, max: 2000 }
/** A turn takes a few commits' time. */
const PATIENCE_COMMITS = 5

/** Updates the line of waiting writers. Null stands for a snapshot, which has none. */
export function updateLine(line: string[], record: StoreRecord | null): void {
  if (record === null) line.length = 0
  else if (!record.waits) line.splice(0, line.indexOf(record.writer) + 1)
  else if (!line.includes(record.writer)) line.push(record.writer)
  if (record?.rejoins) line.push(record.writer)
}

export class Appender {
  readonly #context: StoreContext
  readonly #line: string[]
  readonly #writer: string
  #commitMs = 0
  #isPassing = false

  constructor(context: StoreContext, line: string[]) {
    this.#context = context
    this.#line = line
    this.#writer = Buffer.from(context.io.entropy.randomBytes(8)).toString('hex')
  }

  /**
   * Resolves with false if the state has left `revision`. The record is then never stored. Rejects
   * with LogError, whose `mayBeStored` speaks of this record.
   */
  async append(decided: Omit<StoreRecord, 'writer'>, revision: number): Promise<boolean> {
    const { machine, io } = this.#context
    for (let lostAt = -1; ;) {
      try {
        if (lostAt >= 0 || this.#line.length > 0) await this.#awaitTurn(lostAt)
        if (machine.state.revision !== revision) return false
      } catch (error) {
        throw notStored(error)
      }
      const ifEnd = machine.appliedEnd
      const startMs = io.clock.monotonicMs()
      // Joining by a record of its own would take the offset on which the next in line counts.
      const rejoins = this.#line.length > 1
      try {
        await machine.commit(
          { writer: this.#writer, ...(rejoins && { rejoins }), ...decided },
          { ifEnd },
        )
        this.#commitMs = io.clock.monotonicMs() - startMs
        return true
      } catch (error) {
        // It is stored, and this instance has got it by a snapshot.
        if (hasCode(error, 'OUT_OF_RANGE') && error.mayBeStored && machine.appliedEnd > ifEnd)
          return true
        if (!hasCode(error, 'CONFLICT')) throw error
        assert(!error.mayBeStored, 'A transaction runs again only if it is never stored')
        lostAt = ifEnd
      }
    }
  }

  /** Gives up this instance's turn when it comes, if it has nothing to store then. */
  async passTurn(isIdle: () => boolean): Promise<void> {
    const { machine } = this.#context
    const line = this.#line
    if (this.#isPassing || !line.includes(this.#writer)) return
    this.#isPassing = true
    if (line[0] !== this.#writer)
      await machine.waitFor(() => line.indexOf(this.#writer) <= 0).catch(notStored)
    this.#isPassing = false
    if (line[0] !== this.#writer || !isIdle()) return
    line.shift()
    // Without this record, the others only wait a little longer.
    await machine.commit({ writer: this.#writer }).catch(notStored)
  }

  /** @param lostAt the offset that another instance has taken, or -1 */
  async #awaitTurn(lostAt: number): Promise<void> {
    const { machine } = this.#context
    const line = this.#line
    if (!line.includes(this.#writer)) {
      await machine.commit({ writer: this.#writer, waits: true }).catch((error: unknown) => {
        if (!hasCode(error, 'OUT_OF_RANGE')) throw error
      })
    }
    if (!(await this.#awaitBriefly(() => machine.appliedEnd > lostAt))) await machine.sync()
    while (line.indexOf(this.#writer) > 0) {
      const [first] = line
      await this.#awaitBriefly(() => line[0] !== first)
      if (line[0] === first) line.shift()
    }
  }

  async #awaitBriefly(isSo: () => boolean): Promise<boolean> {
    if (isSo()) return true
    const { machine, io } = this.#context
    const patience = new AbortController()
    const waitMs = Math.min(PATIENCE_MS.max, PATIENCE_MS.min + PATIENCE_COMMITS * this.#commitMs)
    const timer = io.clock.after(waitMs, () => patience.abort())
    try {
      await machine.waitFor(isSo, { signal: patience.signal })
    } catch (error) {
      if (!hasCode(error, 'ABORTED')) throw error
    } finally {
      timer.cancel()
    }
    return isSo()
  }
}

/** The same LogError, for a transaction that was not sent. Throws any other error. */
export function notStored(error: unknown): LogError {
  if (!(error instanceof LogError)) throw error
  return asNotStored(error)
}
