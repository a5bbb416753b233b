import { LogError } from '../log/index.ts'

/**
 * For calls whose failure is made up for later: a periodic check retries an open or a role, and the
 * next partition of the same name sets aside a directory that could not be renamed.
 */
export function ignoreLogError(error: unknown): void {
  if (!(error instanceof LogError)) throw error
}
