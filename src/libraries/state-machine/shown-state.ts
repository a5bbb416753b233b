/**
 * Computes the state that a read-only program sees. Such a program never upgrades the log. So while
 * its version is newer than the log's, it gets a migrated copy of the state.
 */
import type { AppliedState } from './applied-state.ts'

export type ShownState = Pick<AppliedState, 'state' | 'end' | 'version'>

/**
 * Throws LogError INVALID if `migrate` fails.
 *
 * @param last the previous result, which is reused if no record has come since
 */
export function shownStateOf(applied: AppliedState, last: ShownState): ShownState {
  const { end, versionAtOpening: version } = applied
  if (version === applied.version) return applied
  if (last !== applied && last.end === end) return last
  return { state: applied.tryUpgrade(version), end, version }
}
