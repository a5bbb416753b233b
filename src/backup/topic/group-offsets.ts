/** Gives groups their offsets back. A marked topic takes them even while a group has members. */
import { committedOffsets } from '../../client/admin/index.ts'
import { checkError } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { errorCodes, OffsetCommitRequest, OffsetCommitResponse } from '../../protocol/index.ts'
import type { GroupOffset } from './coordinator-state.ts'
import { persist } from './persist.ts'

/** The last version of OffsetCommit that names topics. */
const VERSION_MAX = 9

/** Leaves the offsets alone that the group has for the topic already. */
export function restoreOffsets(
  client: ClusterClient,
  groupId: string,
  topic: string,
  offsets: readonly GroupOffset[],
): Promise<void> {
  return persist(client, async () => {
    const asked = offsets.map(({ partition }) => ({ topic, partition }))
    const present = new Set(
      (await committedOffsets(client, groupId, asked)).map((it) => it.partition),
    )
    const partitions = offsets
      .filter(({ partition }) => !present.has(partition))
      .map(({ partition, offset, leaderEpoch, metadata }) => ({
        partitionIndex: partition,
        committedOffset: offset,
        committedLeaderEpoch: leaderEpoch,
        committedMetadata: metadata,
      }))
    if (partitions.length === 0) return
    const coordinator = await client.coordinator(groupId)
    const { topics } = await coordinator.send(
      OffsetCommitRequest,
      OffsetCommitResponse,
      {
        groupId,
        memberId: '',
        generationIdOrMemberEpoch: -1,
        topics: [{ name: topic, partitions }],
      },
      { versionMax: VERSION_MAX },
    )
    for (const { errorCode } of topics.flatMap((it) => it.partitions)) {
      // The name belongs to a share group now, which has no use for these offsets.
      if (errorCode === errorCodes.GROUP_ID_NOT_FOUND) continue
      checkError(errorCode, `restore the offsets of group '${groupId}'`)
    }
  })
}
