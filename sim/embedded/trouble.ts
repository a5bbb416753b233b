/** What both programs of the embedded profile share. */
import type { SimProcess } from '#foundation/simulated'
import { LogError } from '#libraries/embedded-log'
import type { LogErrorCode } from '#libraries/embedded-log'
import type { EmbeddedProfile } from './profile.ts'

export const PATH = '/data/log'

export const TROUBLE: ReadonlySet<LogErrorCode> = new Set(['FAILED', 'NO_SPACE', 'SNAPSHOT_FAILED'])

/** Returns the code of an error that a disk fault explains, and rethrows any other. */
export function codeOfTrouble(
  error: unknown,
  process: SimProcess,
  { faultKinds }: EmbeddedProfile,
): LogErrorCode {
  if (!(error instanceof LogError) || !TROUBLE.has(error.code)) throw error
  process.world.note(`program: ${error.code}`)
  if (faultKinds.length === 0) throw error
  return error.code
}
