/**
 * Writes the backup's log lines. It logs changes of state, and repeats a line only for a failure
 * that lasts.
 */
import { partitionName } from '#foundation/base'
import type { Io } from '#foundation/io'
import type { BackupEvent } from './link.ts'

const REMIND_MS = 10 * 60_000
/** A changing reason, such as one that names another object each time, is logged this often. */
const NEW_REASON_MS = 60_000

/** One for each time that a broker is elected as the archiver. */
export class BackupEventLog {
  readonly #io: Pick<Io, 'clock' | 'telemetry'>
  readonly #url: string
  #hasWorked = false
  #failure: { sinceMs: number; toldMs: number; reason: string } | null = null
  #lastWarning = ''

  constructor(io: Pick<Io, 'clock' | 'telemetry'>, url: string) {
    this.#io = io
    this.#url = url
  }

  note(event: BackupEvent): void {
    const { telemetry } = this.#io
    if (event.kind === 'exact') this.#worked(event.pointId)
    else if (event.kind === 'troubles') this.#failed(event.troubles.join('; '))
    else if (event.kind === 'gap') {
      const { offset, offsetEnd, hole } = event.gap
      const partition = partitionName(event.gap)
      const fate = hole ? 'are damaged in the cluster' : 'were removed before they were archived'
      const message = `The backup has a gap: offsets ${offset} to ${offsetEnd - 1} of ${partition} ${fate}`
      telemetry.log('error', 'backup.gap', message, { partition, offset, offsetEnd })
    } else if (event.kind === 'fork') {
      telemetry.log('error', 'backup.forked', event.message, { archive: event.id })
    } else if (event.kind === 'damage') {
      const message = `${event.message}. The points that need it cannot be restored whole. The backup copies again what the cluster still has`
      telemetry.log('error', 'backup.damaged', message)
    } else if (event.message !== this.#lastWarning) {
      this.#lastWarning = event.message
      telemetry.log('warn', 'backup.warning', event.message)
    }
  }

  #worked(point: string): void {
    const { clock, telemetry } = this.#io
    if (this.#failure !== null) {
      const seconds = Math.round((clock.monotonicMs() - this.#failure.sinceMs) / 1000)
      const message = `The backup works again after ${seconds} s: ${this.#url} has the point ${point}`
      telemetry.log('info', 'backup.recovered', message, { point })
    } else if (!this.#hasWorked) {
      const message = `The backup works: ${this.#url} has the point ${point}`
      telemetry.log('info', 'backup.working', message, { point })
    }
    this.#hasWorked = true
    this.#failure = null
  }

  #failed(reason: string): void {
    const nowMs = this.#io.clock.monotonicMs()
    const { sinceMs = nowMs, toldMs = -Infinity, reason: told } = this.#failure ?? {}
    if (nowMs - toldMs < (reason === told ? REMIND_MS : NEW_REASON_MS)) return
    this.#failure = { sinceMs, toldMs: nowMs, reason }
    const message = `The backup is not in order, and keeps trying: ${reason}`
    this.#io.telemetry.log('warn', 'backup.failing', message)
  }
}
