/** A read-only program never upgrades the log. While it is ahead of it, it sees a migrated copy. */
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
