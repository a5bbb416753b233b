/** Deletes groups, and their committed offsets. */
import {
  DeleteGroupsRequest,
  DeleteGroupsResponse,
  errorCodes,
  isRetriable,
  OffsetDeleteRequest,
  OffsetDeleteResponse,
} from '#kafka/protocol'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError } from '../errors.ts'
import type { PartitionAnswer } from '../partitions.ts'
import { askCoordinator } from './groups.ts'

/** Returns the coordinator's final result, which may be an error such as NON_EMPTY_GROUP. */
export function deleteGroup(
  client: ClusterClient,
  group: string,
): Promise<{ errorCode: number; errorMessage: string | null }> {
  return askCoordinator(client, group, async (node) => {
    const request = { groupsNames: [group] }
    const { results } = await node.send(DeleteGroupsRequest, DeleteGroupsResponse, request)
    const { errorCode = errorCodes.UNKNOWN_SERVER_ERROR, errorMessage = null } = results[0] ?? {}
    if (isRetriable(errorCode)) checkError(errorCode, `delete group '${group}'`)
    return { errorCode, errorMessage }
  })
}

/** Returns each partition's result. Throws KafkaError if the whole request fails. */
export async function deleteOffsets(
  client: ClusterClient,
  group: string,
  selections: ReadonlyArray<{ readonly topic: string; readonly partitions: readonly number[] }>,
): Promise<PartitionAnswer[]> {
  const topics = selections.map(({ topic, partitions }) => ({
    name: topic,
    partitions: partitions.map((partitionIndex) => ({ partitionIndex })),
  }))
  const answer = await askCoordinator(client, group, (node) =>
    node.send(OffsetDeleteRequest, OffsetDeleteResponse, { groupId: group, topics }),
  )
  checkError(answer.errorCode, `delete offsets of group '${group}'`)
  return answer.topics.flatMap(({ name, partitions }) =>
    partitions.map(({ partitionIndex, errorCode }) => ({
      topic: name,
      partition: partitionIndex,
      errorCode,
    })),
  )
}
