/** Creates and deletes topics and groups. */
import { present } from '../../base/index.ts'
import type { Uuid } from '../../base/index.ts'
import { askCoordinator, describeGroup } from '../../client/admin/index.ts'
import type { GroupDescription } from '../../client/admin/index.ts'
import { checkError, KafkaError } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import {
  CreateTopicsRequest,
  CreateTopicsResponse,
  DeleteGroupsRequest,
  DeleteGroupsResponse,
  DeleteTopicsRequest,
  DeleteTopicsResponse,
  errorCodes,
  LeaveGroupRequest,
  LeaveGroupResponse,
} from '../../protocol/index.ts'
import type { Decoded } from '../../wire/index.ts'
import type { TopicOptions } from '../api/cluster.ts'
import { readConfig } from '../options.ts'

type Layout = Omit<Decoded<typeof CreateTopicsRequest>['topics'][number], 'name' | 'configs'>

/**
 * Returns the new topic's id. Throws KafkaError.
 *
 * @param brokerIds places the replicas on these brokers in turn; null leaves that to the controller
 */
export async function createTopic(
  client: ClusterClient,
  name: string,
  options: TopicOptions,
  brokerIds: readonly number[] | null = null,
): Promise<Uuid> {
  const { partitions: numPartitions = -1, replicationFactor = -1, config = {} } = options
  const configs = [...readConfig(config)].map(([name, value]) => ({ name, value }))
  const ask = async (layout: Layout, validateOnly: boolean) => {
    const request = {
      topics: [{ name, configs, ...layout }],
      timeoutMs: client.timeoutMs,
      validateOnly,
    }
    const { topics } = await client.send(CreateTopicsRequest, CreateTopicsResponse, request)
    const result = present(topics[0], 'the response names the topic')
    checkError(result.errorCode, `create topic '${name}'`, result.errorMessage)
    return result
  }
  const counts = { numPartitions, replicationFactor, assignments: [] }
  if (brokerIds === null) return (await ask(counts, false)).topicId
  // A dry run fills in the cluster's defaults.
  const planned = await ask(counts, true)
  const assignments = Array.from({ length: planned.numPartitions }, (_, partitionIndex) => {
    const first = partitionIndex % brokerIds.length
    return {
      partitionIndex,
      brokerIds: [...brokerIds, ...brokerIds].slice(first, first + planned.replicationFactor),
    }
  })
  return (await ask({ numPartitions: -1, replicationFactor: -1, assignments }, false)).topicId
}

/** Deletes by id, so that a newer topic of the same name is safe. */
export async function deleteTopics(client: ClusterClient, ids: readonly Uuid[]): Promise<void> {
  if (ids.length === 0) return
  const { responses } = await client.send(DeleteTopicsRequest, DeleteTopicsResponse, {
    topics: ids.map((topicId) => ({ topicId })),
    timeoutMs: client.timeoutMs,
  })
  for (const { name, topicId, errorCode, errorMessage } of responses) {
    if (errorCode === errorCodes.UNKNOWN_TOPIC_ID) continue
    checkError(errorCode, `delete topic '${name ?? topicId}'`, errorMessage)
  }
}

export async function findGroup(
  client: ClusterClient,
  id: string,
): Promise<GroupDescription | null> {
  try {
    return await describeGroup(client, id)
  } catch (error) {
    if (error instanceof KafkaError && error.code === 'GROUP_ID_NOT_FOUND') return null
    throw error
  }
}

/** Removes the members and deletes the group. A consumer that still runs will join again. */
export function deleteGroup(
  client: ClusterClient,
  { group, members }: GroupDescription,
): Promise<void> {
  return askCoordinator(client, group, async (node) => {
    if (members.length > 0) {
      await node.send(LeaveGroupRequest, LeaveGroupResponse, { groupId: group, members })
    }
    const { results } = await node.send(DeleteGroupsRequest, DeleteGroupsResponse, {
      groupsNames: [group],
    })
    const harmless: number[] = [errorCodes.GROUP_ID_NOT_FOUND, errorCodes.NON_EMPTY_GROUP]
    for (const { errorCode } of results) {
      if (!harmless.includes(errorCode)) checkError(errorCode, `delete group '${group}'`)
    }
  })
}
