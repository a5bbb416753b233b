import { MetricRegistry } from '#foundation/io'
import type { LogFields, LogLevel, Telemetry } from '#foundation/io'
import type { Actor } from './timeline.ts'

export interface LogLine {
  /** World time. */
  readonly atMs: number
  readonly level: LogLevel
  readonly event: string
  readonly message: string
  readonly fields: LogFields
}

const LINES_MAX = 5_000

/** Keeps a process's last log lines for tests, and adds each one to the trace. */
export class SimTelemetry implements Telemetry {
  readonly metrics = new MetricRegistry()
  readonly #process: Actor
  readonly #lines: LogLine[] = []

  constructor(process: Actor) {
    this.#process = process
  }

  /** The last lines, oldest first. */
  get lines(): readonly LogLine[] {
    return this.#lines.slice(-LINES_MAX)
  }

  log(level: LogLevel, event: string, message: string, fields: LogFields = {}): void {
    const { world, name, isDead } = this.#process
    if (isDead) return
    if (world.trace.isRecording) {
      world.note(`log ${name} ${level} ${event} ${message} ${JSON.stringify(fields)}`)
    }
    this.#lines.push({ atMs: world.nowMs, level, event, message, fields })
    if (this.#lines.length >= 2 * LINES_MAX) this.#lines.splice(0, LINES_MAX)
  }
}
