/**
 * Turns what user code has thrown into text, and recognizes FinalError and RetryError. The thrown
 * value can be anything, even an object whose getters throw.
 */
import type { JobFailure } from '../storage/job-record.ts'

/**
 * The limits apply to each error of a chain, so that a long message does not crowd out its causes.
 */
const TEXT_LENGTH_MAX = 2_000
const STACK_LENGTH_MAX = 4_000
const ERRORS_MAX = 20
/** Properties of a thrown object whose values are redacted in a dead letter. */
const SECRET_KEY_PATTERN = /pass|secret|token|key|auth|cookie|credential|session/i
const FALLBACK_TEXT = 'An object was thrown'
const DELAY_MS_MAX = 366 * 86_400_000

/**
 * Describes the error, its causes and the errors of an AggregateError, with their codes and stacks.
 * Other properties of an error are omitted, because they may contain secrets. Never throws.
 */
export function describeFailure(thrown: unknown): JobFailure {
  const seen: unknown[] = []
  const describe = (error: unknown): string => {
    if (Object(error) === error && seen.includes(error)) return 'an error already listed'
    seen.push(error)
    const innerErrors = errorsOf(error)
    const parts: string[] = []
    while (parts.length < innerErrors.length && seen.length < ERRORS_MAX) {
      parts.push(describe(innerErrors[parts.length]))
    }
    if (parts.length < innerErrors.length) parts.push(`${innerErrors.length - parts.length} more`)
    const text = textOf(error).slice(0, TEXT_LENGTH_MAX) || 'An empty string was thrown'
    const description = parts.length === 0 ? text : `${text} [${parts.join('; ')}]`
    const cause = propertyOf(error, 'cause')
    if (cause === undefined) return description
    return `${description}, because of ${seen.length < ERRORS_MAX ? describe(cause) : 'more errors'}`
  }
  const error = describe(thrown)
  const stacks = seen
    .map((it) => propertyOf(it, 'stack'))
    .filter((stack) => typeof stack === 'string')
    .map((stack) => stack.slice(0, STACK_LENGTH_MAX))
  return { error, stack: stacks.length === 0 ? null : stacks.join('\nCaused by: ') }
}

/**
 * True for a FinalError, which must not be retried. Checks the name instead of `instanceof`: an
 * application may load both the ESM and the CommonJS build.
 */
export function isFinalError(thrown: unknown): boolean {
  return propertyOf(thrown, 'name') === 'FinalError'
}

/**
 * The delay that a RetryError asks for. Null for any other error, and if the delay is not a number.
 */
export function requestedRetryDelayMs(thrown: unknown): number | null {
  const delayMs = propertyOf(thrown, 'delayMs')
  if (propertyOf(thrown, 'name') !== 'RetryError') return null
  if (typeof delayMs !== 'number' || Number.isNaN(delayMs)) return null
  return Math.ceil(Math.min(Math.max(delayMs, 0), DELAY_MS_MAX))
}

function textOf(thrown: unknown): string {
  if (Object(thrown) !== thrown) return String(thrown)
  const [name, message, code] = ['name', 'message', 'code'].map((key) => propertyOf(thrown, key))
  const isError = typeof propertyOf(thrown, 'stack') === 'string' && typeof message === 'string'
  if (!isError) return jsonOf(thrown) ?? (typeof message === 'string' ? message : FALLBACK_TEXT)
  const text = [name, message].filter((it) => typeof it === 'string' && it !== '').join(': ')
  const hasCode = typeof code === 'string' || typeof code === 'number'
  return hasCode && !text.includes(String(code)) ? `${text} (${code})` : text
}

/** Null if the object cannot be serialized as JSON, or serializes to `{}`. */
function jsonOf(thrown: unknown): string | null {
  try {
    const json = JSON.stringify(thrown, (key, value: unknown) => {
      if (SECRET_KEY_PATTERN.test(key)) return '(hidden)'
      if (value instanceof Error) return `${value.name}: ${value.message}`
      return typeof value === 'bigint' ? String(value) : value
    }) as string | undefined
    return json === undefined || json === '{}' ? null : json
  } catch {
    // The object has a circular reference, or a getter throws.
    return null
  }
}

function errorsOf(thrown: unknown): readonly unknown[] {
  const errors = propertyOf(thrown, 'errors')
  try {
    // Only for real errors: a plain object's `errors` are already part of its JSON text.
    return Array.isArray(errors) && propertyOf(thrown, 'stack') !== undefined ? [...errors] : []
  } catch {
    return []
  }
}

function propertyOf(thrown: unknown, key: string): unknown {
  try {
    return (Object(thrown) as Record<string, unknown>)[key]
  } catch {
    // A getter or a proxy has thrown. Treat the property as missing.
    return undefined
  }
}
