/** How an embedded log tells its program of events. */
import type { Telemetry } from '../../io/index.ts'
import type { LogEvent, OpenLogOptions } from './options.ts'

type Listener = OpenLogOptions['onEvent']

/** Passes the engine's log lines to the listener. Has no metrics: see `Log.stats`. */
export function eventsOnly(listener: Listener): Telemetry {
  return {
    log: (level, event, message) => listener?.({ level, event, message }),
    metrics: { register: () => () => undefined, all: () => [] },
  }
}

/** For an event that must not be dropped: without a listener it becomes a warning of the process. */
export function insistOn(event: LogEvent, listener: Listener): void {
  if (listener === undefined) process.emitWarning(event.message, 'HighwaterWarning')
  else listener(event)
}
