/**
 * Stores a record so that it counts only on the state on which it was decided, and waits for this
 * instance's turn. `revisions.ts` has the two versions of that rule, and `contention.ts` the line.
 */
import { assert, manualPage } from '../base/index.ts'
import { LogError } from '../log/index.ts'
import { asNotStored } from '../machine/index.ts'
import type { Attempt, Contention } from './contention.ts'
import { hasCode } from './errors.ts'
import { STORE_VERSIONS } from './format.ts'
import type { StoreRecord } from './format.ts'
import type { StoreContext } from './host.ts'

/** How long an instance waits for the first in line to write, before it drops that one from its line. */
const PATIENCE_MS = { min: 200, max: 2000 }
/** That wait also grows by the duration of this many commits, because a turn takes a few. */
const PATIENCE_COMMITS = 5

type Decided = Omit<StoreRecord, 'writer'>

export class Appender {
  readonly #context: StoreContext
  readonly #line: string[]
  readonly #attempts: Set<Attempt>
  readonly #writer: string
  #serial = 0
  #commitMs = 0
  #isPassing = false

  constructor(context: StoreContext, { line, attempts }: Contention) {
    this.#context = context
    this.#line = line
    this.#attempts = attempts
    this.#writer = Buffer.from(context.io.entropy.randomBytes(8)).toString('hex')
  }

  /**
   * Resolves with false if the state has left `revision`. The record then never counts. Rejects with
   * LogError, whose `mayBeStored` says whether this record may count.
   */
  async append(decided: Decided, revision: number): Promise<boolean> {
    const { machine, io } = this.#context
    for (let lostAt = -1; ;) {
      try {
        if (lostAt >= 0 || this.#line.length > 0) await this.#awaitTurn(lostAt)
        if (machine.state.revision !== revision) return false
      } catch (error) {
        throw notStored(error)
      }
      const { appliedEnd, version } = machine
      const startMs = io.clock.monotonicMs()
      // If others wait, this record also puts its writer back in line. A separate record for that
      // would take the offset at which the next in line expects to write.
      const record = this.#line.length > 1 ? { rejoins: true as const, ...decided } : decided
      const counts = await (version === STORE_VERSIONS.first
        ? this.#appendAtEnd(record, appliedEnd)
        : this.#appendAnywhere(record, revision))
      if (counts) {
        this.#commitMs = io.clock.monotonicMs() - startMs
        return true
      }
      lostAt = appliedEnd
    }
  }

  /** Version 1. Resolves with false if the record is never stored. */
  async #appendAtEnd(decided: Decided, ifEnd: number): Promise<boolean> {
    const { machine, settings } = this.#context
    try {
      await machine.commit({ writer: this.#writer, ...decided }, { ifEnd })
      return true
    } catch (error) {
      // This instance has passed over it by a snapshot. But it is stored, and so it counts.
      if (hasCode(error, 'OUT_OF_RANGE') && error.mayBeStored && machine.appliedEnd > ifEnd)
        return true
      if (hasCode(error, 'UNSUITABLE')) {
        if (error.mayBeStored) throw needsUpgrade(settings.label, error)
        // Another instance may just have upgraded it.
        await machine.sync().catch((cause: unknown) => Promise.reject(notStored(cause)))
        if (machine.version === STORE_VERSIONS.first) throw needsUpgrade(settings.label, error)
        return false
      }
      if (!hasCode(error, 'CONFLICT')) throw error
      assert(!error.mayBeStored, 'A transaction runs again only if it is never stored')
      return false
    }
  }

  /**
   * Version 2. Resolves with false if another record has counted on that revision.
   *
   * The commit's own outcome does not decide. It may fail although the record counts, and it may name
   * the second of two copies, which has lost against the first.
   */
  async #appendAnywhere(decided: Decided, revision: number): Promise<boolean> {
    const { machine, settings } = this.#context
    const [writer, serial] = [this.#writer, this.#serial++]
    const attempt: Attempt = { revision, winner: null }
    let failure: LogError | null = null
    this.#attempts.add(attempt)
    try {
      await machine.commit({ writer, serial, revision, ...decided })
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      failure = error
    } finally {
      this.#attempts.delete(attempt)
    }
    const { winner } = attempt
    if (winner !== null) return winner.writer === writer && winner.serial === serial
    if (failure !== null && failure.code !== 'OUT_OF_RANGE') throw failure
    const message = `Cannot tell whether the transaction counts in ${settings.label}: this instance has fallen behind, and has loaded a snapshot in place of its record. Repeat it with its id`
    throw new LogError('UNAVAILABLE', message, failure ?? undefined, true)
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

  /** @param lostAt this instance's applied end when it sent the record that has lost, or -1 */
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

function needsUpgrade(label: string, cause: LogError): LogError {
  const message = `Cannot write to ${label}: its leader is Apache Kafka, which needs version 2 of the store's format. Call upgrade() on the store once. Highwater 0.6 cannot open it after that. See ${manualPage('docs/guides/store.md', 'On Apache Kafka')}`
  return new LogError('UNSUITABLE', message, cause, cause.mayBeStored)
}
