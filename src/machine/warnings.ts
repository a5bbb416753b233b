/** Warnings for the program, which the embedded log, the replicated log and the backup share. */
import type { LogEvent } from './log/options.ts'

type Listener = ((event: LogEvent) => void) | undefined

/**
 * Passes an event to the program's listener. Without a listener, errors and warnings go to
 * `process.emitWarning`.
 */
export function emitOrWarn(event: LogEvent, listener: Listener): void {
  if (listener) listener(event)
  else if (event.level === 'warn' || event.level === 'error')
    process.emitWarning(event.message, 'HighwaterWarning')
}

/** The names of options. The type checker keeps such a list complete. */
export type OptionNames<Options> = Readonly<Record<keyof Options, true>>

/** Warns of each option that is no key of `known`. It ignores what is no object. */
export type OptionCheck = (call: string, options: unknown, known: object) => void

const WARNINGS_MAX = 100

/**
 * An unknown option is no error, because released programs may pass one. Each warning comes once.
 *
 * @param subject completes "... has no effect on"
 */
export function optionCheckFor(subject: string, listener: Listener): OptionCheck {
  const warned = new Set<string>()
  return (call, options, known) => {
    if (typeof options !== 'object' || options === null) return
    for (const name of Object.keys(options)) {
      if (Object.hasOwn(known, name) || Reflect.get(options, name) === undefined) continue
      const message = `The option '${name}' has no effect on ${subject}: ${call} takes ${Object.keys(known).join(', ') || 'none'}`
      if (warned.has(message) || warned.size === WARNINGS_MAX) continue
      warned.add(message)
      emitOrWarn({ level: 'warn', event: 'log.option.unknown', message }, listener)
    }
  }
}
