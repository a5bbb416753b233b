/**
 * Helpers for the methods of the embedded and the replicated state machine: option names and
 * checks, abort signals, and errors that say whether a failed commit may be stored.
 */
import type { OptionNames } from '#foundation/base'
import { unlessAborted } from '#foundation/io'
import { LogError } from '#storage/log'
import type { EraseOptions } from './history/contracts.ts'
import type { CallOptions, CommitOptions } from './interface.ts'

export const CALL_OPTIONS: OptionNames<CallOptions> = { signal: true }
export const COMMIT_OPTIONS: OptionNames<CommitOptions> = { signal: true, ifEnd: true }
export const ERASE_OPTIONS: OptionNames<EraseOptions> = { signal: true, force: true, waitMs: true }

/** Throws LogError INVALID, ABORTED. */
export function checkCommitOptions({ ifEnd, signal }: CommitOptions): void {
  if (ifEnd !== undefined && !(Number.isSafeInteger(ifEnd) && ifEnd >= 0)) {
    throw new LogError('INVALID', `Cannot commit: ifEnd is ${String(ifEnd)}, need an offset`)
  }
  if (signal && typeof signal.addEventListener !== 'function') {
    throw new LogError('INVALID', 'Cannot commit: signal is no AbortSignal')
  }
  if (signal?.aborted) throw ofCommit(aborted(signal), false)
}

/** Takes what a condition of `waitFor` has returned. Throws LogError INVALID for a promise. */
export function isMet(answer: unknown): boolean {
  if (!(answer instanceof Promise)) return Boolean(answer)
  answer.catch(() => undefined)
  throw new LogError(
    'INVALID',
    'Cannot wait for a condition that returns a promise. Remove async from it',
  )
}

/** An error of {@link ofCommit}. `problem` is its message without the sentence about the commit. */
type CommitError = LogError & { readonly problem?: string }

/** A copy of the error whose message and `mayBeStored` say whether the commit may be in the log. */
export function ofCommit(error: CommitError, mayBeStored: boolean): LogError {
  const { code, message, cause, problem = message.replace(/\.$/, '') } = error
  const outcome = mayBeStored ? 'The commit may be stored' : 'The commit is not stored'
  const copy = new LogError(code, `${problem}. ${outcome}`, cause, mayBeStored)
  // Not enumerable, so that a program which prints the error does not show the text twice.
  return Object.defineProperty(copy, 'problem', { value: problem })
}

/** A copy of the error with `mayBeStored: false`. If its message speaks of a commit, it says so too. */
export function asNotStored(error: CommitError): LogError {
  if (error.problem !== undefined) return ofCommit(error, false)
  return new LogError(error.code, error.message, error.cause, false)
}

export function aborted(signal: AbortSignal): LogError {
  return new LogError('ABORTED', 'The call was aborted', signal.reason)
}

/** Rejects with LogError ABORTED when the signal fires. Work that has begun goes on. */
export function abortable<T>(signal: AbortSignal | undefined, work: () => Promise<T>): Promise<T> {
  if (signal?.aborted) return Promise.reject(aborted(signal))
  return unlessAborted(signal, work, aborted)
}

/** For programs without types: makes these methods throw LogError INVALID. */
export function disableWriteMethods(target: object, names: readonly string[]): void {
  for (const name of names) {
    const value = (): never => {
      const message = `Cannot call ${name}: the log was opened with readOnly. Call it in the program that writes the log`
      throw new LogError('INVALID', message)
    }
    Object.defineProperty(target, name, { value })
  }
}
