/** Assertions that stay on in production, and the error that they throw for a bug. */

/** A bug in Highwater itself: a condition the code relies on did not hold. Never used for bad input. */
export class AssertionError extends Error {
  /** Only the simulator sets this, so that no `catch` can hide a failed assertion from it. */
  static onCreated: ((error: AssertionError) => void) | null = null
  override readonly name = 'AssertionError'

  constructor(message: string, options?: ErrorOptions) {
    super(message, options)
    AssertionError.onCreated?.(this)
  }
}

/** The words for an operator, who should not look for the cause in the disk or the network. */
export function describeBug({ message }: AssertionError): string {
  return `an assertion failed, which is a bug in Highwater; please report it: ${message}`
}

/** Throws {@link AssertionError} when `condition` is false. Stays on in production. */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new AssertionError(message)
}

/** Returns `value`, or throws {@link AssertionError} when it is null or undefined. */
export function present<T>(value: T | null | undefined, message: string): T {
  if (value === null || value === undefined) throw new AssertionError(message)
  return value
}

/** Ends an exhaustive switch. The compiler reports an error if a case is missing. */
export function unreachable(value: never): never {
  throw new AssertionError(`Cannot get here: unexpected value ${String(value)}`)
}
