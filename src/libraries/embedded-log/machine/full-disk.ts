/**
 * Lets a store recover from a full disk. Only a snapshot frees disk space, because the log can be
 * trimmed afterwards. But the snapshot needs space itself, and so do the transactions that delete
 * rows to make the snapshot smaller.
 *
 * The store gets that space by deleting its *fallback*: the older of its two snapshots, and the
 * records up to the newer snapshot. The store then takes a snapshot, which makes the previous
 * snapshot the new fallback. If the new snapshot does not fit, the freed space is kept for
 * transactions that only delete, and other writes are refused until a snapshot fits.
 */
import { isDiskFull, LogError } from '#storage/log'
import type { AppliedState } from '#libraries/state-machine'
import type { OpenedLog } from '../log.ts'

/** A snapshot that does not fit fills the disk for a moment, so it is rarely tried without a reason. */
const RETRY_MS = 60_000
/** A snapshot is retried early if the ratio of free space to state size grows by this factor. */
const ROOM_FACTOR = 1.1
/** No snapshot is so many times as large as the estimate of its size. */
const ROOM_MAX = 3

export class FullDisk {
  readonly #log: OpenedLog
  readonly #applied: AppliedState
  readonly #snapshot: () => Promise<void>
  /** Set while there is no fallback, and no snapshot is known to fit. */
  #shortage: { readonly roomPerByte: number; readonly retryAtMs: number } | null = null
  readonly #running = new Set<Promise<unknown>>()

  /** @param snapshot takes one through {@link store}, and reports its failure */
  constructor(log: OpenedLog, applied: AppliedState, snapshot: () => Promise<void>) {
    this.#log = log
    this.#applied = applied
    this.#snapshot = snapshot
  }

  /**
   * Commits wait for this, so that they do not use the freed space. Null if nothing runs. It never
   * rejects.
   */
  get running(): Promise<unknown> | null {
    return this.#running.size === 0 ? null : Promise.all(this.#running)
  }

  /** Call it after the replay. An earlier run may have ended in a shortage. */
  afterOpening(): void {
    if (!this.#log.hasFallback && this.#log.start > 0 && this.#roomPerByte < ROOM_MAX)
      this.#shortage = { roomPerByte: 0, retryAtMs: 0 }
  }

  /**
   * Whether a change may be sent: 'later' if it must wait for {@link running} and ask again, or else
   * null or its refusal.
   */
  admit(change: unknown): LogError | 'later' | null {
    if (this.#shortage === null || this.onlyFrees(change)) return null
    if (this.#isWorthTrying()) {
      // In case the snapshot fails before it comes to the disk.
      this.#noteShortage()
      this.#hold(this.#snapshot())
      return 'later'
    }
    const message = `Cannot write to ${this.#log.path}: the disk has no room for the store's next snapshot, and the rest is kept for transactions that only delete. Delete rows, remove other files, or enlarge the disk`
    return new LogError('NO_SPACE', message)
  }

  onlyFrees(change: unknown): boolean {
    return this.#applied.definition.builtIn?.onlyFrees?.(change) ?? false
  }

  /** Call it when the disk has refused a change. A snapshot frees all that can be freed. */
  afterRefusal(): void {
    if (this.#running.size === 0 && this.#isWorthTrying()) this.#hold(this.#snapshot())
  }

  /** Runs `save`, which stores a snapshot. If the disk is full, it runs again without the fallback. */
  async store(save: () => Promise<void>): Promise<void> {
    try {
      await save()
      this.#shortage = null
    } catch (error) {
      if (!isFull(error)) {
        this.#shortage = null
        throw error
      }
      const again = this.#storeWithoutFallback(save, error)
      this.#hold(again)
      await again
    }
  }

  async #storeWithoutFallback(save: () => Promise<void>, refusal: unknown): Promise<void> {
    try {
      if (!(await this.#log.dropFallback())) throw refusal
      await save()
      this.#shortage = null
    } catch (error) {
      if (isFull(error)) this.#noteShortage()
      throw error
    }
  }

  #noteShortage(): void {
    const retryAtMs = this.#log.io.clock.monotonicMs() + RETRY_MS
    const roomPerByte = this.#roomPerByte
    // With this much free space, the cause is a quota or has passed. Refusing writes would not
    // help.
    this.#shortage = roomPerByte < ROOM_MAX ? { roomPerByte, retryAtMs } : null
  }

  #isWorthTrying(): boolean {
    if (this.#shortage === null) return true
    const { roomPerByte, retryAtMs } = this.#shortage
    return (
      this.#log.io.clock.monotonicMs() >= retryAtMs || this.#roomPerByte > roomPerByte * ROOM_FACTOR
    )
  }

  get #roomPerByte(): number {
    return this.#log.reserve.freeBytes / Math.max(1, this.#applied.stateBytes ?? 0)
  }

  #hold(work: Promise<unknown>): void {
    const end = (): boolean => this.#running.delete(held)
    const held = work.then(end, end)
    this.#running.add(held)
  }
}

function isFull(error: unknown): boolean {
  return error instanceof LogError && isDiskFull(error)
}
