/**
 * Restores the committed offsets of groups. A topic with the restore mark accepts these commits
 * even while a group has members.
 */
import { errorCodes } from '#kafka/protocol'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { committedOffsets } from '#client/admin'
import { commitOffsets, outsider } from '#client/offsets'
import type { GroupOffset } from './coordinator-state.ts'
import { withRestoreRetries } from './retries.ts'

/** Leaves the offsets alone that the group has for the topic already. */
export function restoreOffsets(
  client: ClusterClient,
  groupId: string,
  topic: string,
  offsets: readonly GroupOffset[],
): Promise<void> {
  return withRestoreRetries(client, async () => {
    const asked = offsets.map(({ partition }) => ({ topic, partition }))
    const present = new Set(
      (await committedOffsets(client, groupId, asked)).map((it) => it.partition),
    )
    const commits = offsets
      .filter((it) => !present.has(it.partition))
      .map((it) => ({ ...it, topic }))
    if (commits.length === 0) return
    const coordinator = await client.coordinator(groupId)
    for (const { errorCode } of await commitOffsets(coordinator, outsider(groupId), commits)) {
      // The name belongs to a share group now, which has no use for these offsets.
      if (errorCode === errorCodes.GROUP_ID_NOT_FOUND) continue
      checkError(errorCode, `restore the offsets of group '${groupId}'`)
    }
  })
}
