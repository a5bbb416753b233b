/** Defines `TransactionError`, and helpers that create, classify and describe a store's errors. */
import { LogError } from '#storage/log'
import { nodeUtil } from '#libraries/state-machine'

/**
 * - REFUSED: the function has called `tx.refuse`, now or when its id was first used. The message is
 *   its reason.
 * - ID_REUSED: the id was first used with another `request`.
 * - ANSWER_ERASED: the id was used before, and an erasure has dropped its answer.
 * - STORE_FULL: the store would grow beyond `sizeBytesMax`. The id stays free.
 */
export type TransactionErrorCode = 'REFUSED' | 'ID_REUSED' | 'ANSWER_ERASED' | 'STORE_FULL'

/** A store has decided not to apply this call of `transact`. */
export class TransactionError extends Error {
  override readonly name = 'TransactionError'
  readonly code: TransactionErrorCode
  /** True only with ANSWER_ERASED: the first call with that id may have stored its writes. */
  readonly mayBeStored: boolean

  constructor(code: TransactionErrorCode, message: string) {
    super(message)
    this.code = code
    this.mayBeStored = code === 'ANSWER_ERASED'
  }

  /** Each entry point has its own copy of this class. `instanceof` accepts the errors of all. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    if (Function.prototype[Symbol.hasInstance].call(this, value)) return true
    if (this !== TransactionError || !(value instanceof Error)) return false
    return value.name === 'TransactionError' && 'mayBeStored' in value
  }
}

/** @param action follows "Cannot" */
export function invalid(action: string, problem: string): LogError {
  return new LogError('INVALID', `Cannot ${action}: ${problem}`)
}

export function hasCode(error: unknown, code: LogError['code']): error is LogError {
  return error instanceof LogError && error.code === code
}

/** True if a write has failed, but the store can still be read, and may take a later one. */
export function isNotWritable(error: unknown): error is LogError {
  return (
    error instanceof LogError && ['NO_SPACE', 'UNAVAILABLE', 'NOT_ALLOWED'].includes(error.code)
  )
}

export function closed(label: string): LogError {
  return new LogError('CLOSED', `Cannot use ${label}: it is closed`, undefined, false)
}

export function missingStore(path: string): LogError {
  const message = `Cannot open the store ${path}: there is none. Check its name and its place, or first open it without create: false and readOnly`
  return new LogError('NOT_FOUND', message)
}

/** For a report of what a program's function has thrown, which may be anything. */
export function describeThrown(error: unknown): string {
  if (error instanceof LogError) return error.message
  return error instanceof Error ? (error.stack ?? error.message) : nodeUtil().inspect(error)
}

/** For a failure of the cluster, whose stack says nothing. */
export function messageOfThrown(error: unknown): string {
  return error instanceof Error ? error.message : String(error)
}
