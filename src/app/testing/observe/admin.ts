/** Creates and deletes topics and groups. */
import type { Uuid } from '#foundation/base'
import {
  errorCodes,
  LeaveGroupRequest,
  LeaveGroupResponse,
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import * as admin from '#client/admin'
import type { GroupDescription } from '#client/admin'
import type { TopicOptions } from '../api/cluster.ts'
import { readConfig } from '../options.ts'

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
  const { partitions, replicationFactor, config = {} } = options
  const configs = readConfig(config)
  const topic = { name, partitions, replicationFactor, configs }
  if (brokerIds === null) return (await admin.createTopic(client, topic)).topicId
  // A dry run fills in the cluster's defaults.
  const planned = await admin.createTopic(client, topic, { validateOnly: true })
  const assignments = Array.from({ length: planned.numPartitions }, (_, partition) => {
    const first = partition % brokerIds.length
    return [...brokerIds, ...brokerIds].slice(first, first + planned.replicationFactor)
  })
  return (await admin.createTopic(client, { name, assignments, configs })).topicId
}

/** Deletes by id, so that a newer topic of the same name is safe. */
export async function deleteTopics(client: ClusterClient, ids: readonly Uuid[]): Promise<void> {
  if (ids.length === 0) return
  const topics = ids.map((topicId) => ({ topicId }))
  const responses = await admin.deleteTopics(client, topics)
  for (const { name, topicId, errorCode, errorMessage } of responses) {
    if (errorCode === errorCodes.UNKNOWN_TOPIC_ID) continue
    checkError(errorCode, `delete topic '${name ?? topicId}'`, errorMessage)
  }
}

/** Removes the members and deletes the group. A consumer that still runs will join again. */
export async function deleteGroup(client: ClusterClient, found: GroupDescription): Promise<void> {
  const { group } = found
  if (found.members.length > 0) {
    await admin.askCoordinator(client, group, (node) => removeMembers(node, found))
  }
  const { errorCode } = await admin.deleteGroup(client, group)
  const harmless: number[] = [errorCodes.GROUP_ID_NOT_FOUND, errorCodes.NON_EMPTY_GROUP]
  if (!harmless.includes(errorCode)) checkError(errorCode, `delete group '${group}'`)
}

/** LeaveGroup removes members of any consumer group. Those of other kinds can only leave. */
function removeMembers(
  node: NodeConnection,
  { group: groupId, kind, members }: GroupDescription,
): Promise<unknown> {
  if (kind === 'classic' || kind === 'consumer')
    return node.send(LeaveGroupRequest, LeaveGroupResponse, { groupId, members })
  const leaving = members.map(({ memberId }) => ({ groupId, memberId, memberEpoch: -1 }))
  return Promise.all(
    leaving.map((it) =>
      kind === 'share'
        ? node.send(ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, it)
        : node.send(StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, {
            ...it,
            endpointInformationEpoch: -1,
          }),
    ),
  )
}
