/**
 * Ensures that a directory has one writer. The kernel's lock on `.lock` keeps a second process out,
 * unless somebody removes that file, or a mount does not pass locks on. Then the later process
 * wins:
 *
 * - A new holder writes its id to a stamp file. If an earlier holder may still run, it waits for the end
 *   of that holder's lease before it reads anything.
 * - A check that finds `.lock` and the stamp unchanged gives a lease, counted from the check's start.
 * - A change begins only under a lease, and a flush succeeds only under one (`fenced-disk.ts`).
 *
 * So the later process finds all that the earlier one has flushed. But no check can stop the write
 * of a process that is suspended between its check and its write.
 */
import { DiskError } from '../disk.ts'
import type { Disk } from '../disk.ts'
import { FencedDisk } from './fenced-disk.ts'
import type { Fence } from './fenced-disk.ts'
import { HOLDER_FILE, LOCK_FILE } from './file-lock.ts'
import type { FileLock, Stamp } from './file-lock.ts'

/**
 * `blocking` checks on the event loop, for a library, whose appends are synchronous. `background`
 * never does: its owner must make no synchronous change unless {@link DirLock.hasLease}.
 */
export type LockChecks = 'blocking' | 'background'

/** A background check must fit into half a lease. It takes two turns of a loop that may be overloaded. */
const LEASE_MS: Readonly<Record<LockChecks, number>> = { blocking: 10, background: 2_000 }
/** Leaves time for a write that has begun at the end of a lease. */
const WAIT_FACTOR = 1.2

/**
 * How many directories this thread has locked. Each ends all blocking leases: a program that removes
 * the directory of an open log and opens it again finds no stamp to wait for.
 */
let acquiredCount = 0

export class DirLock implements Fence {
  /** Refuses every change with DiskError IO once the lock is lost. */
  readonly disk: Disk
  readonly #rawDisk: Disk
  readonly #path: string
  readonly #isBlocking: boolean
  readonly #leaseMs: number
  #lock: FileLock | null = null
  /** Resolves at the end of an earlier holder's lease. Null if there was none. */
  #earlierLease: Promise<void> | null = null
  #leaseEndMs = -Infinity
  #seenAcquiredCount = 0
  #runningCheck: Promise<void> | null = null
  #loss: DiskError | null = null

  constructor(disk: Disk, path: string, checks: LockChecks = 'blocking') {
    this.disk = new FencedDisk(disk, this)
    this.#rawDisk = disk
    this.#path = path
    this.#isBlocking = checks === 'blocking'
    this.#leaseMs = LEASE_MS[checks]
  }

  /** Calls {@link take} if nobody has, and waits until the directory may be read. */
  async acquire(): Promise<void> {
    if (this.#lock === null) this.take()
    if (this.#earlierLease !== null) await this.#earlierLease
  }

  /**
   * The first half of {@link acquire}. Whoever needs several directories takes them all first, so
   * that the earlier leases run out together. Makes the directory if it is missing. Throws
   * DiskError, such as LOCKED.
   */
  take(): void {
    this.#rawDisk.makeDirectory(this.#path)
    const lock: FileLock = this.#rawDisk.lock(`${this.#path}/${LOCK_FILE}`)
    this.#lock = lock
    acquiredCount += 1
    const { stamp } = lock
    if (stamp === undefined) return
    this.#leaseEndMs = stamp.nowMs() + this.#leaseMs
    const earlierLeaseMs = stamp.write(this.#leaseMs)
    this.#earlierLease = earlierLeaseMs > 0 ? stamp.sleep(earlierLeaseMs * WAIT_FACTOR) : null
  }

  /** Harmless when it is not held. A lost lock leaves the stamp, which may be the next holder's. */
  async release(): Promise<void> {
    // Without a stamp, the next process would not wait for the rest of that lease.
    if (this.#earlierLease !== null) await this.#earlierLease
    await this.check()
    const lock = this.#lock
    this.#lock = null
    if (this.#loss === null) await lock?.stamp?.remove()
    lock?.()
  }

  /** Checks now, whatever is left of the lease. Resolves with false if the lock is lost. */
  async check(): Promise<boolean> {
    if (this.#runningCheck !== null) await this.#runningCheck
    const stamp = this.#lock?.stamp
    if (this.#isBlocking || stamp === undefined) this.#checkBlocking()
    else await this.#checkInBackground(stamp)
    return this.#loss === null
  }

  /** Also renews the lease. There is no timer, so a directory without writes costs nothing. */
  hasLease(): boolean {
    const stamp = this.#lock?.stamp
    const leftMs = stamp === undefined ? 0 : this.#leaseEndMs - stamp.nowMs()
    if (this.#isBlocking || stamp === undefined) {
      if (leftMs <= 0 || this.#seenAcquiredCount !== acquiredCount) this.#checkBlocking()
      return this.#loss === null
    }
    if (this.#loss !== null) return false
    if (leftMs < this.#leaseMs / 2) void this.#checkInBackground(stamp)
    return leftMs > 0
  }

  async whenChecked(): Promise<void> {
    // The second check has begun after this call. A slow disk may never answer within a lease.
    for (let count = 0; count < 2 && !this.hasLease(); count++) await this.#runningCheck
    if (this.#loss !== null) throw this.#loss
  }

  throwIfLost(): void {
    if (!this.hasLease() && this.#loss !== null) throw this.#loss
  }

  beforeUseOfPath(): void {
    if (this.#isBlocking) this.#leaseEndMs = -Infinity
  }

  #checkBlocking(): void {
    if (this.#lock === null || this.#loss !== null) return
    const { isHeld, stamp } = this.#lock
    this.#seenAcquiredCount = acquiredCount
    this.#noteCheck(stamp?.nowMs() ?? 0, isHeld?.() ?? true, stamp?.isOurs() ?? true)
  }

  #checkInBackground(stamp: Stamp): Promise<void> {
    const startedMs = stamp.nowMs()
    return (this.#runningCheck ??= stamp.checkAsync().then(({ isHeld, isOurs }) => {
      this.#runningCheck = null
      if (this.#lock !== null) this.#noteCheck(startedMs, isHeld, isOurs)
    }))
  }

  #noteCheck(startedMs: number, isHeld: boolean, isOurs: boolean): void {
    if (isHeld && isOurs) {
      this.#leaseEndMs = startedMs + this.#leaseMs
      return
    }
    const reason = isHeld
      ? `its file ${HOLDER_FILE} was removed or replaced, so another process may be writing there, as on a mount without file locks`
      : `its file ${LOCK_FILE} was removed or replaced, so another process may be writing there`
    const step = this.#isBlocking ? 'Close it, and open it again' : 'Start the node again'
    const cause = new Error(`${reason}. ${step}, unless another process now runs in its place`)
    this.#loss ??= new DiskError('IO', 'write to', this.#path, cause)
  }
}
