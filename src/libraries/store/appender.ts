/**
 * Appends a record so that it takes effect only on the state from which it was computed
 * (`revisions.ts`). Under contention, it first waits for this instance's turn (`contention.ts`).
 */
import { assert } from '#foundation/base'
import { LogError } from '#storage/log'
import { asNotStored, ofCommit } from '#libraries/state-machine'
import type { Attempt, Contention } from './contention.ts'
import { hasCode } from './errors.ts'
import { STORE_VERSIONS } from './format.ts'
import type { Claim, StoreRecord } from './format.ts'
import type { StoreContext } from './host.ts'

/** How long an instance waits for the first in line to write, before it drops that one from its line. */
const PATIENCE_MS = { min: 200, max: 2000 }
/** That wait also grows by the duration of this many commits, because a turn takes a few. */
const PATIENCE_COMMITS = 5
/** After a leader could not check `ifEnd`, records go without it for so long. */
const UNCONDITIONAL_MS = 60_000

/** Where a commit takes this long, claims share the records of transactions. */
const SLOW_COMMIT_MS = 100
/** How long a claim waits for such a record: between two appends, and at most during one. */
const CLAIM_WAIT_MS = { idle: 20, max: 1500 }

type Decided = Omit<StoreRecord, 'writer'>

export class Appender {
  readonly #context: StoreContext
  readonly #line: string[]
  readonly #attempts: Set<Attempt>
  readonly #writer: string
  #serial = 0
  #commitMs = 0
  #isPassing = false
  #appendCount = 0
  /** Those that wait for the next record. Each function takes the promise of its commit. */
  readonly #claims = new Map<Claim, (commit: Promise<unknown>) => void>()
  #unconditionalUntilMs = -Infinity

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
    this.#appendCount += 1
    try {
      return await this.#append(decided, revision)
    } finally {
      this.#appendCount -= 1
    }
  }

  /**
   * Commits a claim on a lease. A record of its own would take a flush, and the offset at which the next
   * transaction expects to be stored. It may resolve although the claim is not stored.
   */
  storeClaim(claim: Claim, signal: AbortSignal): Promise<unknown> {
    const { machine, io } = this.#context
    if (this.#commitMs < SLOW_COMMIT_MS) return machine.commit(claim, { signal })
    const { idle, max } = CLAIM_WAIT_MS
    return new Promise((resolve) => {
      const timer = io.clock.after(this.#appendCount > 0 ? max : idle, () => {
        this.#claims.delete(claim)
        resolve(machine.commit(claim, { signal }))
      })
      this.#claims.set(claim, (commit) => {
        timer.cancel()
        resolve(commit.catch(() => {}))
      })
    })
  }

  async #append(decided: Decided, revision: number): Promise<boolean> {
    const { machine, io } = this.#context
    for (let lostAt = -1; ;) {
      try {
        if (machine.version === STORE_VERSIONS.first) await this.#migrate()
        // If only a claim has taken its offset, it has lost no race, and need not get in line.
        if (lostAt >= 0) await this.#awaitBriefly(() => machine.appliedEnd > lostAt)
        const isOvertaken = machine.state.revision !== revision || machine.appliedEnd <= lostAt
        // Overtaken before it has sent, it gets in line too: else nobody would learn that it waits.
        if (isOvertaken || this.#line.length > 0) await this.#awaitTurn(lostAt, revision)
        if (machine.state.revision !== revision) return false
      } catch (error) {
        throw notStored(error)
      }
      const { appliedEnd } = machine
      const startMs = io.clock.monotonicMs()
      // If others wait, this record also puts its writer back in line. A separate record for that
      // would take the offset at which the next in line expects to write.
      const record = this.#line.length > 1 ? { rejoins: true as const, ...decided } : decided
      if (await this.#attempt(record, revision, appliedEnd)) {
        this.#commitMs = io.clock.monotonicMs() - startMs
        return true
      }
      lostAt = appliedEnd
    }
  }

  /** The opening has tried it too, but goes on where nothing can be written. */
  async #migrate(): Promise<void> {
    const { machine, isShared } = this.#context
    try {
      await machine.upgrade()
    } catch (error) {
      if (isShared || !hasCode(error, 'NO_SPACE')) throw error
      // Even a snapshot that does not fit makes room for deletions.
      await machine.snapshot().catch(notStored)
      await machine.upgrade()
    }
  }

  /**
   * Resolves with false if the record never counts.
   *
   * The commit's own outcome does not decide. It may fail although the record counts, and it may name
   * the second of two copies, which has lost against the first.
   */
  async #attempt(decided: Decided, revision: number, ifEnd: number): Promise<boolean> {
    const { machine, settings } = this.#context
    const [writer, serial] = [this.#writer, this.#serial++]
    const attempt: Attempt = { revision, winner: null }
    let failure: LogError | null = null
    let isHidden = false
    this.#attempts.add(attempt)
    try {
      const claims = this.#claims.size > 0 && { claims: [...this.#claims.keys()] }
      const commit = this.#commit({ writer, serial, revision, ...claims, ...decided }, ifEnd)
      for (const share of this.#claims.values()) share(commit)
      this.#claims.clear()
      isHidden = await commit
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      failure = error
    } finally {
      this.#attempts.delete(attempt)
    }
    const { winner } = attempt
    if (winner !== null) return winner.writer === writer && winner.serial === serial
    if (isHidden && machine.appliedEnd > ifEnd) return true
    if (failure?.code === 'CONFLICT') return false
    if (failure !== null && failure.code !== 'OUT_OF_RANGE') throw failure
    const message = `Cannot tell whether the transaction counts in ${settings.label}: this instance has fallen behind, and has loaded a snapshot in place of its record. Repeat it with its id`
    throw new LogError('UNAVAILABLE', message, failure ?? undefined, true)
  }

  /**
   * The revision alone decides whether a record counts. But one that loses would still lie in the log,
   * and could bring back the bytes of an erased row. So it has `ifEnd` too, unless the leader is Apache
   * Kafka, which cannot check that and cannot erase.
   *
   * Resolves with true if it is stored at `ifEnd`, and a snapshot has hidden it from this instance.
   */
  async #commit(record: StoreRecord, ifEnd: number): Promise<boolean> {
    const { machine, io } = this.#context
    let mayBeStored = false
    if (io.clock.monotonicMs() >= this.#unconditionalUntilMs) {
      try {
        await machine.commit(record, { ifEnd })
        return false
      } catch (error) {
        if (hasCode(error, 'OUT_OF_RANGE') && error.mayBeStored) return true
        if (hasCode(error, 'CONFLICT'))
          assert(!error.mayBeStored, 'A transaction runs again only if it is never stored')
        if (!hasCode(error, 'UNSUITABLE')) throw error
        this.#unconditionalUntilMs = io.clock.monotonicMs() + UNCONDITIONAL_MS
        mayBeStored = error.mayBeStored
      }
    }
    await machine.commit(record).catch((error: unknown) => {
      throw mayBeStored && error instanceof LogError ? ofCommit(error, true) : error
    })
    return false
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
  async #awaitTurn(lostAt: number, revision: number): Promise<void> {
    const { machine } = this.#context
    const line = this.#line
    // Whoever has written in this instance's turn may not know that it waits, as after an opening.
    const isPassedOver = line[0] === this.#writer && machine.state.revision !== revision
    if (isPassedOver || !line.includes(this.#writer)) {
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
