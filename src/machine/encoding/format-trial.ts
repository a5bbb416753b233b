/**
 * Tries the `stateFormat` of a program whose snapshots cannot be tried, before that program has its
 * state. Its `decode` may build an index, so the live state must descend from the last one decoded.
 */
import { LogError } from '../../log/index.ts'
import { checksumOf } from '../fingerprint.ts'
import { allSteps } from '../rules.ts'
import type { Rules } from '../rules.ts'
import { findLoss } from './find-loss.ts'

interface FormatTrial {
  /** Replaces the state that was tried. */
  readonly state: object
  /** Why no snapshot may be stored. */
  readonly failure: LogError | null
}

/**
 * Rejects with LogError.
 *
 * @param replay builds the same state again, from the log
 */
export async function tryFormat(
  rules: Rules,
  state: object,
  replay: () => Promise<object>,
): Promise<FormatTrial> {
  const bytes = orError(() => rules.encodeState(state))
  // A snapshot notices that by itself.
  if (bytes instanceof LogError) return { state, failure: null }
  const copy = orError(() => rules.decodeOnTrial(bytes))
  const failure = copy instanceof LogError ? copy : null
  if (failure === null && allSteps(findLoss(state, copy)) === null) return { state: copy, failure }
  const checksum = checksumOf(state)
  const replayed = await replay().catch((error: unknown) => {
    // `apply` has thrown, or another instance has trimmed the log.
    if (error instanceof LogError && ['FAILED', 'CORRUPT'].includes(error.code)) return null
    throw error
  })
  if (replayed !== null && checksumOf(replayed) === checksum) return { state: replayed, failure }
  // The index has outlived the first replay. What is left is the state that a snapshot would give.
  return { state: rules.decodeOnTrial(bytes), failure }
}

function orError<T>(work: () => T): T | LogError {
  try {
    return work()
  } catch (error) {
    if (error instanceof LogError) return error
    throw error
  }
}
