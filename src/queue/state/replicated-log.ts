/** Loads the replicated log at its first use, so that a queue without shared state does not pay for it. */
import type * as Replicated from '../../replicated/client/index.ts'

let loading: Promise<typeof Replicated> | undefined

/** On a simulated world, await it beforehand: simulated time does not wait for a real file. */
export function loadReplicatedLog(): Promise<typeof Replicated> {
  return (loading ??= import('../../replicated/client/index.ts'))
}

/** Goes by the name, because the class is not loaded before the log is. */
export function isLogError(error: unknown): error is Replicated.LogError {
  return error instanceof Error && error.name === 'LogError'
}
