/**
 * Reports warnings to the program. The embedded log, the replicated log and the backup use this.
 */
import type { LogEvent } from './log/options.ts'

/**
 * Passes an event to the program's listener. Without a listener, errors and warnings go to
 * `process.emitWarning`.
 */
export function emitOrWarn(
  event: LogEvent,
  listener: ((event: LogEvent) => void) | undefined,
): void {
  if (listener) listener(event)
  else if (event.level === 'warn' || event.level === 'error')
    process.emitWarning(event.message, 'HighwaterWarning')
}
