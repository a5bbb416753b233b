/** Runs the archiver while its broker is elected: restarts it after a crash, and stops it in time. */
import { retryDelayMs } from '#foundation/base'
import { within } from '#foundation/io'
import type { Io, Timer } from '#foundation/io'
import type { RunningArchiver, BackupStatus } from './link.ts'

const RESTART_FIRST_MS = 1_000
const RESTART_MS_MAX = 60_000
/** A report does not wait longer for a busy thread, and takes its last answer instead. */
const ANSWER_MS_MAX = 1_000
/** What a stop may take beyond its last point. */
const STOP_GRACE_MS = 500
/** An older answer confirms no point. */
const ANSWER_AGE_MS_MAX = 10_000

const NO_COUNTS = { uploadedBytes: 0, requests: 0, failures: 0 }
const NO_STATUS: BackupStatus = {
  point: null,
  condition: 'whole',
  checkedAtMs: null,
  sharesDisk: false,
  ageMs: 0,
  troubles: [],
  gaps: [],
  ...NO_COUNTS,
}

export class ArchiverSupervisor {
  readonly #io: Pick<Io, 'clock' | 'telemetry'>
  readonly #launch: () => RunningArchiver
  #running: RunningArchiver | null = null
  #restart: Timer | null = null
  #crashCount = 0
  #known = NO_STATUS
  #knownAtMs: number
  /** What the threads before the present one have counted. */
  #earlier = NO_COUNTS

  constructor(io: Pick<Io, 'clock' | 'telemetry'>, launch: () => RunningArchiver) {
    this.#io = io
    this.#launch = launch
    this.#knownAtMs = io.clock.monotonicMs()
    this.#start()
  }

  /** The archiver's last answer. Its age goes on, so that a thread that hangs is noticed. */
  get status(): BackupStatus {
    const silentMs = this.#io.clock.monotonicMs() - this.#knownAtMs
    const status = { ...this.#known, ageMs: Math.round(this.#known.ageMs + silentMs) }
    const isSilent = silentMs > ANSWER_AGE_MS_MAX && this.#running !== null
    return isSilent ? unconfirmed(status, 'The archiver does not answer') : status
  }

  /** Asks the archiver for its {@link status}. Never rejects. */
  async refresh(withEnds: boolean): Promise<BackupStatus> {
    const running = this.#running
    const asked = running?.peer.status(withEnds)
    const answer = asked && (await within(this.#io.clock, ANSWER_MS_MAX, asked))
    if (!answer || running !== this.#running) return this.status
    // A new thread knows no point until it has read the archive, but the backup has gone on ageing.
    const { ageMs } = answer.line === undefined ? this.status : answer
    this.#knownAtMs = this.#io.clock.monotonicMs()
    this.#known = {
      ...answer,
      ageMs,
      uploadedBytes: this.#earlier.uploadedBytes + answer.uploadedBytes,
      requests: this.#earlier.requests + answer.requests,
      failures: this.#earlier.failures + answer.failures,
    }
    return this.status
  }

  setBegun(isBegun: boolean): void {
    // A new thread gets the value with its setup.
    this.#running?.peer.setBegun(isBegun).catch(() => {})
  }

  setRetention(retentionMs: number): void {
    // A new thread gets the value with its setup.
    this.#running?.peer.setRetention(retentionMs).catch(() => {})
  }

  /** Never rejects, and takes little longer than `finalPointMs` whatever the archiver does. */
  async end(finalPointMs: number): Promise<void> {
    const running = this.#running
    this.#running = null
    this.#restart?.cancel()
    if (running === null) return
    await within(this.#io.clock, finalPointMs + STOP_GRACE_MS, running.peer.stop(finalPointMs))
    running.end()
  }

  #start(): void {
    const startedMs = this.#io.clock.monotonicMs()
    try {
      const running = (this.#running = this.#launch())
      void running.ended.then((reason) => {
        if (running === this.#running) this.#crashed(reason, startedMs)
      })
    } catch (error) {
      // The process may have no thread left.
      this.#crashed(String(error), startedMs)
    }
  }

  #crashed(reason: string, startedMs: number): void {
    const { clock, telemetry } = this.#io
    this.#running?.end()
    this.#running = null
    if (clock.monotonicMs() - startedMs > RESTART_MS_MAX) this.#crashCount = 0
    const delayMs = retryDelayMs(this.#crashCount++, RESTART_MS_MAX, RESTART_FIRST_MS)
    const message = `The archiver has crashed, and starts again in ${delayMs / 1000} s: ${reason}`
    telemetry.log('error', 'backup.crashed', message)
    this.#known = { ...unconfirmed(this.#known, message), failures: this.#known.failures + 1 }
    this.#earlier = this.#known
    this.#restart = clock.after(delayMs, () => this.#start())
  }
}

function unconfirmed(status: BackupStatus, reason: string): BackupStatus {
  const condition = status.condition === 'broken' ? 'broken' : 'unconfirmed'
  return { ...status, condition, troubles: [reason] }
}
