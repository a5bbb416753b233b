/**
 * Decides which instance of a replicated store hands out the messages of one outbox, or reads one inbox.
 *
 * Instances claim, renew and release the lease with records that change no state. Such a record counts
 * only if its writer had seen the last one that counted, so all instances agree on the winner of a race
 * without a conditional append. No date is compared: the holder counts from before it wrote its record,
 * and the others count longer, from when they read it.
 *
 * The lease only avoids repeats. That `done` runs once rests on the message's row.
 */
import { present } from '#foundation/base'
import { within } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { LogError } from '#storage/log'
import type { Claim, StoreRecord } from '../format.ts'
import type { StoreHost, StoreMachine } from '../host.ts'
import type { StoreState } from '../state.ts'
import { SEQUENCES_TABLE } from './format.ts'

/** After a claim: when the holder renews it, when the holder must stop, and when others may claim. */
const LEASE_MS = { renew: 2000, hold: 6000, expire: 7000 }
/**
 * How long an instance waits with its next record after one has failed, or after it has given up
 * the lease.
 */
const PAUSE_MS = 1000
/** In an outage, closing waits no longer for the release. The lease then expires. */
const RELEASE_WAIT_MS = 2000
/** How long a lease that lingers is kept without work, so that a steady trickle needs no new claims. */
const LINGER_MS = 1000

type StoreClaim = (claim: Claim, signal: AbortSignal) => Promise<unknown>

export class Lease {
  /** Set when the store is open. */
  storeClaim: StoreClaim | null = null
  readonly #outbox: string
  readonly #clock: Clock
  /** Not the writer of this instance's transactions, whose records would end its turn to write. */
  readonly #writer: string
  readonly #closed = new AbortController()
  /** The machine replaces this object when it loads a snapshot. */
  #state: StoreState | null = null
  /** Of the last record that counted. */
  #lastOffset = -1
  /** When this instance wrote the record by which it has the lease. Null if it has none. */
  #claimedMs: number | null = null
  #heldSinceMs = 0
  #neededMs = -Infinity
  #takenUntilMs = -Infinity
  /** This instance writes no record before this time. */
  #quietUntilMs = 0
  /** The last record that this instance has tried to write. */
  #sent = { seenEnd: -1, atMs: 0 }
  #sending: Promise<void> | null = null
  #isHandingOver = false

  constructor(outbox: string, { clock, entropy }: StoreHost['io']) {
    this.#outbox = outbox
    this.#clock = clock
    this.#writer = Buffer.from(entropy.randomBytes(8)).toString('hex')
  }

  get isHeld(): boolean {
    return this.#clock.monotonicMs() < this.#heldUntilMs
  }

  /** Whether another instance has it, as far as this one knows. */
  get isTaken(): boolean {
    return this.#clock.monotonicMs() < this.#takenUntilMs
  }

  get takenUntilMs(): number {
    return this.#takenUntilMs
  }

  /** Since when this instance has had the lease without a break. */
  get heldSinceMs(): number {
    return this.#heldSinceMs
  }

  get #heldUntilMs(): number {
    return this.#claimedMs === null ? -Infinity : this.#claimedMs + LEASE_MS.hold
  }

  /** Call it for each record that the machine applies, also while the store opens. */
  onApplied(record: StoreRecord, offset: number, state: StoreState): void {
    this.noticeSnapshot(state, offset)
    const { writer, lease } =
      record.claims?.find((it) => it.lease.outbox === this.#outbox) ?? record
    if (lease?.outbox !== this.#outbox || lease.seenEnd <= this.#lastOffset) return
    const nowMs = this.#clock.monotonicMs()
    const isOwn = writer === this.#writer
    const isLatest = isOwn && lease.seenEnd === this.#sent.seenEnd
    if (!this.isHeld) this.#heldSinceMs = nowMs
    this.#lastOffset = offset
    this.#claimedMs = isLatest && lease.holds ? this.#sent.atMs : null
    this.#takenUntilMs = !isOwn && lease.holds ? nowMs + LEASE_MS.expire : -Infinity
    if (isOwn) this.#quietUntilMs = this.#isHandingOver ? nowMs + PAUSE_MS : 0
    else this.#quietUntilMs = lease.holds ? nowMs + LEASE_MS.expire : 0
  }

  /**
   * A snapshot has no leases, and may hide a claim. So after one, this instance assumes that another has
   * just claimed the outbox, unless that has never had a message.
   *
   * @param end the offset up to which a new snapshot would reach
   */
  noticeSnapshot(state: StoreState, end: number): void {
    if (state === this.#state) return
    this.#state = state
    if (state.tables.get(SEQUENCES_TABLE)?.get(this.#outbox) === undefined) return
    this.#lastOffset = end - 1
    this.#claimedMs = null
    this.#quietUntilMs = this.#clock.monotonicMs() + LEASE_MS.expire
  }

  /**
   * Claims or renews the lease if that is due. If it is not needed when its renewal is due, releases it.
   * Returns the time at which to call again, unless `wake` or a new record comes first.
   */
  maintain(machine: StoreMachine, hasWork: boolean, wake: () => void, lingers = false): number {
    const nowMs = this.#clock.monotonicMs()
    if (hasWork) this.#neededMs = nowMs
    const isNeeded = hasWork || (lingers && this.isHeld && nowMs < this.#neededMs + LINGER_MS)
    const renewMs = this.#claimedMs === null ? null : this.#claimedMs + LEASE_MS.renew
    const dueMs = Math.max(this.#quietUntilMs, renewMs ?? (isNeeded ? 0 : Infinity))
    if (this.#sending === null && nowMs >= dueMs) {
      this.#isHandingOver = false
      void this.#send(machine, isNeeded).then(wake)
    }
    const endMs = nowMs < this.#heldUntilMs ? this.#heldUntilMs : Infinity
    return this.#sending === null ? Math.min(dueMs, endMs) : endMs
  }

  /** Releases the lease, and leaves the next claim to the others for a moment. False if it cannot yet. */
  handOver(machine: StoreMachine, wake: () => void): boolean {
    if (this.#sending !== null) return false
    this.#isHandingOver = true
    void this.#send(machine, false).then(wake)
    return true
  }

  /** Releases the lease, so that another instance goes on at once. */
  async close(machine: StoreMachine): Promise<void> {
    const release = async (): Promise<void> => {
      await this.#sending
      if (this.#claimedMs !== null) await this.#send(machine, false)
    }
    await within(this.#clock, RELEASE_WAIT_MS, release())
    this.#closed.abort()
  }

  #send(machine: StoreMachine, holds: boolean): Promise<void> {
    const seenEnd = machine.appliedEnd
    // An equal record that seemed to fail may be the one that counts, so the earlier time stays.
    if (seenEnd !== this.#sent.seenEnd) this.#sent = { seenEnd, atMs: this.#clock.monotonicMs() }
    if (!holds) this.#claimedMs = null
    const record = { writer: this.#writer, lease: { outbox: this.#outbox, seenEnd, holds } }
    const storeClaim = present(this.storeClaim, 'Only an open store claims a lease')
    return (this.#sending = storeClaim(record, this.#closed.signal)
      .then(() => {})
      .catch((error: unknown) => {
        if (!(error instanceof LogError)) throw error
        // If this goes on, messages wait, and `overdue.ts` reports that.
        this.#quietUntilMs = Math.max(this.#quietUntilMs, this.#clock.monotonicMs() + PAUSE_MS)
      })
      .finally(() => (this.#sending = null)))
  }
}
