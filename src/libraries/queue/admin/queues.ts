/** Lists and deletes queues. A `QueueLayout` holds the names of one queue's topics and groups. */
import { errorCodes } from '#kafka/protocol'
import { checkError, KafkaError, CONNECT_MS, retry, waitForCluster } from '#client'
import type { ClusterClient } from '#client'
import {
  alterConfigs,
  checkGroupPermission,
  checkTopicPermissions,
  deleteGroup,
  deleteTopics,
  describeConfigsAt,
  describeTopicConfigs,
  findGroup,
  listOwners,
  ownerOfTopic,
} from '#client/admin'
import { QueueError } from '../errors.ts'
import { removeReadersOf } from '../state/source-log.ts'
import { DELAY_LEVEL_COUNT } from '../storage/delay-levels.ts'
import { layoutOf, findQueueNames } from '../storage/layout.ts'
import type { QueueLayout } from '../storage/layout.ts'

/** The queues whose topics the user may see, sorted by name. */
export async function listQueues(client: ClusterClient): Promise<QueueLayout[]> {
  const queues = (await listOwners(client)).filter(({ kind }) => kind === 'queue')
  return findQueueNames(queues.flatMap(({ topics }) => topics.map(({ topic }) => topic)))
    .sort()
    .map(layoutOf)
}

/**
 * Throws KafkaError if one of the queue's topics is missing, or only has such a name. A topic that
 * ACLs hide counts as existing.
 */
export async function checkQueueExists(
  client: ClusterClient,
  { name, delayed, dead }: QueueLayout,
): Promise<void> {
  const { topics } = await client.metadata([name, delayed, dead])
  for (const topic of [name, delayed, dead]) {
    const { errorCode, partitions = [] } = topics.find((it) => it.name === topic) ?? {}
    if (topic === delayed && errorCode === 0 && partitions.length < DELAY_LEVEL_COUNT)
      throw noQueueError({ name, delayed })
    if (errorCode !== errorCodes.UNKNOWN_TOPIC_OR_PARTITION) continue
    checkError(errorCode, `find topic '${topic}'`, `there is no job queue '${name}'`)
  }
}

/** For topics that only have the names of a queue's. */
export function noQueueError({ name, delayed }: Pick<QueueLayout, 'name' | 'delayed'>): KafkaError {
  const reason = `there is no job queue '${name}': topic '${delayed}' was not made for one`
  return new KafkaError(errorCodes.UNKNOWN_TOPIC_OR_PARTITION, `find queue '${name}'`, reason)
}

/** What the deletion of a queue removes. */
export interface QueueDeletion {
  readonly layout: QueueLayout
  readonly topics: readonly string[]
  /** False for what an interrupted creation or deletion has left. */
  readonly isWhole: boolean
}

/**
 * Deletes a queue's topics, groups and group configs. Resolves with false if there is no such
 * queue. It is safe to call again after a failure. Throws QueueError REFUSED while the queue has
 * workers, because they would recreate it. Also throws the errors of the Kafka client.
 */
export async function deleteQueue(client: ClusterClient, layout: QueueLayout): Promise<boolean> {
  await waitForCluster(client, CONNECT_MS, () => client.metadata([]))
  const plan = await retry(client, () => planQueueDeletion(client, layout))
  if (plan !== null) await retry(client, () => runQueueDeletion(client, plan))
  return plan !== null
}

/** Changes nothing. Null if there is no such queue. Throws as {@link deleteQueue} does. */
export async function planQueueDeletion(
  client: ClusterClient,
  layout: QueueLayout,
): Promise<QueueDeletion | null> {
  // A queue is recognised by its topic `NAME.delayed`. That topic is deleted last, so that a retry
  // after a failure still finds the queue.
  const errorCode = (await client.metadata([layout.delayed])).topics[0]?.errorCode ?? -1
  if (errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) return null
  checkError(errorCode, `describe topic '${layout.delayed}'`)
  const owner = await ownerOfTopic(client, layout.delayed)
  if (owner?.kind !== 'queue' || owner.name !== layout.name || !owner.isProven) {
    // This throws if the evidence could not be read.
    await describeTopicConfigs(client, [layout.delayed], null)
    return null
  }
  const groups = await findEmptyGroupsOrThrow(client, layout)
  const topics = owner.topics.map(({ topic }) => topic)
  const action = `delete queue '${layout.name}'`
  await checkTopicPermissions(client, action, topics, ['DELETE'])
  for (const group of groups) await checkGroupPermission(client, action, group, 'DELETE')
  await resetGroupConfigs(client, layout.name, { validateOnly: true })
  return { layout, topics, isWhole: owner.isWhole }
}

/** Throws as {@link deleteQueue} does, also for a worker that has started since the plan. */
export async function runQueueDeletion(
  client: ClusterClient,
  { layout, topics }: QueueDeletion,
): Promise<void> {
  const groups = await findEmptyGroupsOrThrow(client, layout)
  // Delete the topics before the groups: without the offsets, finished jobs would run again.
  for (const name of topics) if (name !== layout.delayed) await deleteTopic(client, name)
  await removeReadersOf(client, layout)
  for (const group of groups) {
    const { errorCode, errorMessage } = await deleteGroup(client, group)
    if (errorCode === errorCodes.GROUP_ID_NOT_FOUND) continue
    checkError(errorCode, `delete group '${group}'`, errorMessage)
  }
  await resetGroupConfigs(client, layout.name)
  await deleteTopic(client, layout.delayed)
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
async function resetGroupConfigs(
  client: ClusterClient,
  name: string,
  { validateOnly = false } = {},
): Promise<void> {
  const group = { kind: 'group', name } as const
  const changes = (await describeConfigsAt(await client.any(), group))
    .filter((it) => it.source === 'group' && /^(share|errors\.deadletterqueue)\./.test(it.name))
    .map((it) => ({ name: it.name, value: null }))
  if (changes.length > 0) await alterConfigs(client, group, changes, validateOnly)
}

async function deleteTopic(client: ClusterClient, name: string): Promise<void> {
  const [result] = await deleteTopics(client, [{ name }])
  if (result?.errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION) return
  checkError(result?.errorCode ?? -1, `delete topic '${name}'`, result?.errorMessage)
}
