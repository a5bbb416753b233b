/** Commits a group's offsets. */
import { byTopic } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { OffsetCommitRequest, OffsetCommitResponse } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'

/** The last version that uses topic names instead of ids. */
const VERSION_MAX = 9

export interface Commit extends TopicPartition {
  readonly offset: number
  readonly leaderEpoch?: number
  readonly metadata?: string
}

/** Identifies who commits: a member of a generation, or a non-member while the group is empty. */
export interface Committer {
  readonly groupId: string
  readonly memberId: string
  readonly generationId: number
}

export function outsider(groupId: string): Committer {
  return { groupId, memberId: '', generationId: -1 }
}

export interface CommitResult extends TopicPartition {
  readonly errorCode: number
}

export async function commitOffsets(
  node: NodeConnection,
  { groupId, memberId, generationId }: Committer,
  commits: readonly Commit[],
): Promise<CommitResult[]> {
  const { topics } = await node.send(
    OffsetCommitRequest,
    OffsetCommitResponse,
    {
      groupId,
      memberId,
      generationIdOrMemberEpoch: generationId,
      topics: byTopic(commits).map(({ topic, items }) => ({
        name: topic,
        partitions: items.map(({ partition, offset, leaderEpoch, metadata }) => ({
          partitionIndex: partition,
          committedOffset: offset,
          committedLeaderEpoch: leaderEpoch ?? -1,
          committedMetadata: metadata ?? null,
        })),
      })),
    },
    { versionMax: VERSION_MAX },
  )
  return topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex, errorCode }) => ({
      topic: name,
      partition: partitionIndex,
      errorCode,
    })),
  )
}
