/** Lists and deletes queues. A `QueueLayout` holds the names of one queue's topics and groups. */
import {
  alterConfigs,
  deleteGroup,
  deleteTopics,
  describeConfigsAt,
  findGroup,
  visibleTopics,
} from '../../client/admin/index.ts'
import { checkError } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { QueueError } from '../errors.ts'
import { layoutOf, findQueueNames, topicsOf } from '../storage/layout.ts'
import type { QueueLayout } from '../storage/layout.ts'

/** The queues whose topics the user may see, sorted by name. */
export async function listQueues(client: ClusterClient): Promise<QueueLayout[]> {
  return findQueueNames(await visibleTopics(client))
    .sort()
    .map(layoutOf)
}

/**
 * Throws KafkaError if one of the queue's topics is missing. A topic that ACLs hide counts as
 * existing.
 */
export async function checkQueueExists(
  client: ClusterClient,
  { name, delayed, dead }: QueueLayout,
): Promise<void> {
  const { topics } = await client.metadata([name, delayed, dead])
  for (const topic of [name, delayed, dead]) {
    const errorCode = topics.find((it) => it.name === topic)?.errorCode
    if (errorCode !== errorCodes.UNKNOWN_TOPIC_OR_PARTITION) continue
    checkError(errorCode, `find topic '${topic}'`, `there is no job queue '${name}'`)
  }
}

/**
 * Deletes a queue's topics, groups and group configs. Resolves with false if there is no such
 * queue. It is safe to call again after a failure. Throws QueueError REFUSED while the queue has
 * workers, because they would recreate it. Also throws the errors of the Kafka client.
 */
export async function deleteQueue(client: ClusterClient, layout: QueueLayout): Promise<boolean> {
  const { topics } = await client.metadata(topicsOf(layout))
  const visible = topics.filter(({ errorCode }) => errorCode === 0).map(({ name }) => name)
  // A queue is recognised by its topic `NAME.delayed`. That topic is deleted last, so that a retry
  // after a failure still finds the queue.
  const delayedTopicErrorCode = topics.find(({ name }) => name === layout.delayed)?.errorCode ?? -1
  if (delayedTopicErrorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) return false
  checkError(delayedTopicErrorCode, `describe topic '${layout.delayed}'`)
  const groups = await findEmptyGroupsOrThrow(client, layout)
  // Delete the topics before the groups: without the offsets, finished jobs would run again.
  for (const name of topicsOf(layout)) {
    if (name !== layout.delayed && visible.includes(name)) await deleteTopic(client, name)
  }
  for (const group of groups) {
    const { errorCode, errorMessage } = await deleteGroup(client, group)
    if (errorCode === errorCodes.GROUP_ID_NOT_FOUND) continue
    checkError(errorCode, `delete group '${group}'`, errorMessage)
  }
  await resetGroupConfigs(client, layout.name)
  await deleteTopic(client, layout.delayed)
  return true
}

/**
 * The names of the queue's groups that exist. Throws if one has members. A killed worker remains a
 * member until its session times out.
 */
async function findEmptyGroupsOrThrow(
  client: ClusterClient,
  { name, delayed }: QueueLayout,
): Promise<string[]> {
  const [workerGroup, delayedJobsGroup] = [
    await findGroup(client, name),
    await findGroup(client, delayed),
  ]
  // A group with the queue's name that is not a share group does not belong to the queue.
  const groups = [workerGroup?.kind === 'share' ? workerGroup : null, delayedJobsGroup].filter(
    (it) => it !== null,
  )
  const hosts = new Set(groups.flatMap(({ members }) => members.map(({ host }) => host)))
  if (hosts.size === 0) return groups.map(({ group }) => group)
  const message = `Cannot delete queue '${name}': it has workers, at ${[...hosts].join(', ')}. Close them first. A killed worker stays a group member for up to 45 s`
  throw new QueueError('REFUSED', message)
}

/** Resets the group's configs, which Kafka keeps after the group is deleted. */
async function resetGroupConfigs(client: ClusterClient, name: string): Promise<void> {
  const group = { kind: 'group', name } as const
  const changes = (await describeConfigsAt(await client.any(), group))
    .filter((it) => it.source === 'group' && /^(share|errors\.deadletterqueue)\./.test(it.name))
    .map((it) => ({ name: it.name, value: null }))
  if (changes.length > 0) await alterConfigs(client, group, changes, false)
}

async function deleteTopic(client: ClusterClient, name: string): Promise<void> {
  const [result] = await deleteTopics(client, [{ name }])
  if (result?.errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) return
  checkError(result?.errorCode ?? -1, `delete topic '${name}'`, result?.errorMessage)
}
