import { findGroup } from './kind.ts'
import type { GroupCoordinator } from './kind.ts'

/**
 * Starts a member's session anew and changes nothing else, which no heartbeat of a consumer or
 * share group can do. `highwater/testing` needs it while it skips time. Does nothing if this node
 * does not know the member.
 */
export async function renewSession(
  groups: GroupCoordinator,
  groupId: string,
  memberId: string,
): Promise<void> {
  await groups.handle<null>(groupId, (step, request) => {
    findGroup(step, groupId)?.renewSession?.(memberId)
    step.answer(request, null)
  })
}
