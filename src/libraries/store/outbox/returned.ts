/**
 * Checks a handler's return value, so that a mistake in the handler cannot delete an unhandled
 * message.
 */
import { describeThrown, invalid } from '../errors.ts'
import { textOf } from '../values.ts'
import type { Handler } from './settings.ts'

/** Why the attempt has failed although its handler has not thrown, or null if it has succeeded. */
export function failureIn(result: unknown): string | null {
  if (result instanceof Error) return describeThrown(result)
  if (tagOf(result) !== 'Response' || (result as Response).ok) return null
  return `It has returned a Response with the status ${(result as Response).status}. To give up, return something else`
}

/**
 * `done` may run late and several times, so the result is kept as JSON. A result of no use
 * becomes an Error. That keeps the message, but does not repeat `handle`, which may have had its effect.
 */
export function textOfResult(result: unknown, { done }: Handler): string | undefined | Error {
  try {
    const isPending = (it: unknown): boolean =>
      typeof Reflect.get(Object(it) as object, 'then') === 'function'
    if (typeof result === 'function')
      throw invalid('take the result of handle', 'it is a function, which nobody calls')
    if (tagOf(result).endsWith('Generator'))
      throw invalid('take the result of handle', 'it is a generator, which nobody runs')
    if (Array.isArray(result) && result.some(isPending))
      throw invalid('take the result of handle', 'it is an array of promises. Use Promise.all')
    if (result === undefined || done === undefined) return undefined
    return textOf(result, 'pass the result of handle to done')
  } catch (error) {
    // A getter of the result may throw anything.
    return error instanceof Error ? error : new Error(describeThrown(error))
  }
}

function tagOf(value: unknown): string {
  return String(Reflect.get(Object(value) as object, Symbol.toStringTag))
}
