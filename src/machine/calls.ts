/** The options and the errors that the calls of the embedded and the replicated machine share. */
import { unlessAborted } from '../io/index.ts'
import { LogError } from '../log/index.ts'
import type { EraseOptions } from './history/contracts.ts'
import type { CallOptions, CommitOptions, UpgradeOptions } from './interface.ts'
import type { OptionNames } from './warnings.ts'

export const CALL_OPTIONS: OptionNames<CallOptions> = { signal: true }
export const COMMIT_OPTIONS: OptionNames<CommitOptions> = { signal: true, ifEnd: true }
export const ERASE_OPTIONS: OptionNames<EraseOptions> = { signal: true, force: true, waitMs: true }
export const UPGRADE_OPTIONS: OptionNames<UpgradeOptions> = { signal: true, force: true }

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

/** The same error, for a commit whose fate is known this far. */
export function ofCommit({ code, message, cause }: LogError, mayBeStored: boolean): LogError {
  const fate = mayBeStored ? 'The commit may be stored' : 'The commit is not stored'
  return new LogError(code, `${message.replace(/\.$/, '')}. ${fate}`, cause, mayBeStored)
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
