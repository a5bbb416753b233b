/**
 * Tells operators whether a state machine runs. An instance that stops stores the reason. A running
 * instance clears that record when it opens, and a while after it has applied a change. So an idle
 * log sends no request.
 */
import { within } from '#foundation/io'
import type { Clock, Timer } from '#foundation/io'
import { LogError } from '#storage/log'
import type { StoredStops } from './storage/stops.ts'

/** The program waits no longer for a report. */
const WAIT_MS = 2_000
/** Well below the time after which the alert fires. */
const CLEAR_AFTER_MS = 30_000

/** Its calls never reject: a machine works without them. */
export class StopReporter {
  readonly #stops: StoredStops
  readonly #clock: Clock
  readonly #catchUp: () => Promise<void>
  #timer: Timer | null = null
  #state: 'opening' | 'running' | 'ended' = 'opening'
  #reported: Promise<unknown> | null = null

  /** @param catchUp applies all that is confirmed, and rejects if the machine has stopped */
  constructor(stops: StoredStops, clock: Clock, catchUp: () => Promise<void>) {
    this.#stops = stops
    this.#clock = clock
    this.#catchUp = catchUp
  }

  async opened(): Promise<void> {
    if (this.#state !== 'opening') return
    this.#state = 'running'
    await within(this.#clock, WAIT_MS, this.#clear(true))
  }

  /** Call it after applying changes. */
  applied(): void {
    if (this.#timer !== null || this.#state === 'ended') return
    this.#timer = this.#clock.after(CLEAR_AFTER_MS, () => {
      this.#timer = null
      if (this.#state === 'running') void this.#clear(false)
    })
  }

  /** Resolves when the stop is stored. An opening that is refused for its rules changes nothing. */
  stopped(offset: number, { code, message }: LogError): Promise<unknown> | null {
    const isStuck = this.#state === 'opening' && (code === 'FAILED' || code === 'CORRUPT')
    if (isStuck || this.#state === 'running') {
      const stop = { offset, code, message, atMs: Math.floor(this.#clock.wallMs()) }
      this.#reported = within(this.#clock, WAIT_MS, this.#stops.add(stop))
    }
    return this.close()
  }

  /** The next snapshot that is stored clears it. A cluster that is away could not store this either. */
  snapshotFailed(offset: number, { code, message }: LogError): void {
    if (this.#state === 'ended' || code === 'UNAVAILABLE') return
    const failure = { offset, code, message, atMs: Math.floor(this.#clock.wallMs()) }
    this.#reported = within(this.#clock, WAIT_MS, this.#stops.addSnapshotFailure(failure))
  }

  /** Returns the report that may still be on its way. */
  close(): Promise<unknown> | null {
    this.#state = 'ended'
    this.#timer?.cancel()
    return this.#reported
  }

  async #clear(isSynced: boolean): Promise<void> {
    try {
      await this.#stops.clear(this.#catchUp, isSynced)
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      if (error.code === 'UNAVAILABLE') this.applied()
    }
  }
}
