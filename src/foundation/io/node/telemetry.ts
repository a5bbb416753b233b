import { isatty } from 'node:tty'
import { LogLevels } from '../log-levels.ts'
import type { LogLevel } from '../log-levels.ts'
import { MetricRegistry } from '../metric-registry.ts'
import type { LogFields, Telemetry } from '../telemetry.ts'
import { oneLine, prettyLine } from './pretty-line.ts'
import { writeToStderr } from './stderr.ts'

export interface NodeTelemetryOptions {
  /** The least level that is written at first; 'info' by default. */
  readonly level?: LogLevel
  /**
   * 'json': a line of JSON for each event; 'pretty': text for people. By default 'pretty' when
   * stderr is a terminal.
   */
  readonly format?: 'json' | 'pretty'
  /** Takes each line, with its line feed, in place of stderr. */
  readonly write?: (line: string) => void
  /** Takes each event as it is, in place of a line. */
  readonly log?: Log
}

/** Log lines to stderr, so that stdout belongs to what a command prints. */
export function nodeTelemetry(options: NodeTelemetryOptions = {}): Telemetry {
  const { write } = options
  const levels = new LogLevels(options.level ?? 'info')
  const format = options.format ?? (isatty(2) ? 'pretty' : 'json')
  const log = options.log ?? (format === 'pretty' ? prettyLog(write) : jsonLog(write))
  return {
    levels,
    log: (level, event, message, fields = {}) => {
      if (levels.isEnabled(level, event)) log(level, event, message, fields)
    },
    metrics: new MetricRegistry(),
  }
}

type Log = (level: LogLevel, event: string, message: string, fields: LogFields) => void

function prettyLog(write?: (line: string) => void): Log {
  const colour = write === undefined && isatty(2) && !process.env['NO_COLOR']
  // The reader of stderr may exit (`2>&1 | head`). Ignore that.
  if (write === undefined) process.stderr.on('error', () => {})
  const out = write ?? ((line: string) => process.stderr.write(line))
  return (level, event, message, fields) =>
    out(prettyLine(new Date(), level, event, message, fields, colour))
}

/** The keys are Pino's, so that tools for its logs read ours. */
function jsonLog(write = writeToStderr): Log {
  return (level, event, msg, fields) => {
    const line = { level, time: new Date().toISOString(), event, ...fields, msg }
    write(`${oneLine(JSON.stringify(line))}\n`)
  }
}
