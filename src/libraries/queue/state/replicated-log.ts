/**
 * Imports the replicated log module lazily, to save its load time in a queue that never uses shared
 * state (deduplication, cancellation, pausing or schedules).
 */
import type * as Replicated from '#libraries/replicated-log/client'

let loading: Promise<typeof Replicated> | undefined

/** In the simulator, await this before the run: simulated time does not wait for a real import. */
export function loadReplicatedLog(): Promise<typeof Replicated> {
  return (loading ??= import('#libraries/replicated-log/client'))
}

/** Checks the name instead of `instanceof`, because the class may not be loaded yet. */
export function isLogError(error: unknown): error is Replicated.LogError {
  return error instanceof Error && error.name === 'LogError'
}
