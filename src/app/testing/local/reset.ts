/**
 * Implements `reset()`. The clients' requests wait while the topics are replaced, so that no client
 * finds a topic missing or creates it. A group whose consumers are still connected keeps its
 * members, but its offsets are deleted with the topics.
 */
import { partitionName } from '#foundation/base'
import { configResourceTypes, SCHEMAS_TOPIC } from '#kafka/metadata'
import { JOB_QUEUE_CLIENT_ID } from '#client'
import { findGroup, listGroups } from '#client/admin'
import type { GroupDescription } from '#client/admin'
import { layoutOf, findQueueNames, setUpQueue } from '#libraries/queue'
import type { QueueLayout } from '#libraries/queue'
import type { TopicOptions } from '../api/cluster.ts'
import { TestClusterError } from '../errors.ts'
import { deleteGroup, deleteTopics } from '../observe/admin.ts'
import { unassignedOf } from '../observe/group.ts'
import { NotYet, waitFor } from '../observe/wait.ts'
import type { LocalCluster } from './local-cluster.ts'

/** Long enough for the requests that are on their way to a broker. */
const ARRIVAL_MS = 100
/** A member that does not fetch for this long is taken to have paused its partitions. */
const RETURN_MS_MAX = 10_000

export async function resetCluster(
  local: LocalCluster,
  initial: ReadonlyMap<string, TopicOptions>,
): Promise<void> {
  const { gateway, stage, nodes } = local
  await local.heal()
  await gateway.noticeClosedSockets()
  try {
    const living = await gateway.holdingRequests(async () => {
      await stage.runFor(ARRIVAL_MS)
      const topics = [...(nodes.image?.topics ?? [])]
      const groups = gateway.beginReset(topics.filter(({ name }) => !isKept(local, name)))
      const queues = openQueues(local)
      const read = await deleteAll(local, groups)
      await deleteGroupSettings(local)
      await setUpAgain(local, queues)
      for (const { name, delayed } of queues.keys())
        for (const it of [name, delayed]) read.delete(it)
      await local.topics.createAgain(initial, read)
      gateway.members.forgetFetches()
      return groups
    })
    if (living.size > 0) await untilReading(local, living)
  } finally {
    gateway.survivors.end()
  }
  gateway.requests.clear()
  stage.story.restart()
}

/** Serializers remember the ids of schemas, so an id must go on meaning the same. */
function isKept({ registry }: LocalCluster, topic: string | null): boolean {
  return registry !== null && topic === SCHEMAS_TOPIC
}

/** With their numbers of partitions. Nothing tells which queue a connection is for, so one keeps all. */
function openQueues({ gateway, nodes }: LocalCluster): Map<QueueLayout, number> {
  if (!gateway.isConnected(JOB_QUEUE_CLIENT_ID)) return new Map()
  const topics = [...(nodes.image?.topics ?? [])]
  const sizes = new Map(topics.map(({ name, partitions }) => [name, partitions.length]))
  const names = findQueueNames([...sizes.keys()])
  return new Map(names.map((name) => [layoutOf(name), sizes.get(name) ?? 1]))
}

/** A queue is set up only when it is opened. Without its settings and its dead letters it loses jobs. */
async function setUpAgain(
  local: LocalCluster,
  queues: ReadonlyMap<QueueLayout, number>,
): Promise<void> {
  for (const [layout, partitions] of queues) {
    await local.nodes.waitForMetadata(({ topics }) =>
      Object.values(layout).every((it: string) => !topics.byName(it)),
    )
    await local.administer((client) => setUpQueue(client, layout, { partitions }))
  }
}

/** Spares the living groups. Returns the number of partitions of each topic that they read. */
function deleteAll(local: LocalCluster, living: ReadonlySet<string>): Promise<Map<string, number>> {
  return local.administer(async (client) => {
    const read = new Set<string | null>()
    for (const { group: id } of await listGroups(client)) {
      const group = await findGroup(client, id)
      if (group === null) continue
      if (!living.has(id)) await deleteGroup(client, group)
      else
        for (const { topics, partitions } of group.members) {
          // The broker creates a streams group's internal topics again, with their settings.
          const assigned = group.kind === 'streams' ? [] : partitions.map((it) => it.topic)
          for (const topic of [...topics, ...assigned]) read.add(topic)
        }
    }
    const topics = (await client.metadata(null)).topics.filter(
      ({ name, isInternal }) => !isInternal && !isKept(local, name),
    )
    await deleteTopics(
      client,
      topics.map(({ topicId }) => topicId),
    )
    return new Map(
      topics
        .filter(({ name }) => read.has(name))
        .map((it) => [it.name ?? '', it.partitions.length]),
    )
  })
}

/** A group's settings outlive it. */
async function deleteGroupSettings(local: LocalCluster): Promise<void> {
  for (const { resource, values } of local.nodes.image?.configs.resources() ?? []) {
    if (resource.type !== configResourceTypes.GROUP) continue
    await local.configureGroup(resource.name, new Map([...values.keys()].map((it) => [it, null])))
  }
}

/** A consumer that starts at the end of a log would miss what the next test writes before this. */
async function untilReading(local: LocalCluster, groupIds: ReadonlySet<string>): Promise<void> {
  const wait = { subject: null, wanted: 'the connected consumers to read again' }
  let unstableMs = local.waitClock.monotonicMs()
  try {
    await waitFor(local, wait, async (client) => {
      const groups: GroupDescription[] = []
      for (const id of groupIds) {
        const group = await findGroup(client, id)
        // Until their next heartbeat, members of the newer protocols are stable with the deleted topics.
        const isAssigned =
          group?.state === 'Stable' && group.members.some(({ partitions }) => partitions.length > 0)
        if (!isAssigned || (await unassignedOf(client, group)).length > 0) {
          unstableMs = local.waitClock.monotonicMs()
          return new NotYet(`group '${id}' without its partitions`)
        }
        groups.push(group)
      }
      const late = missingFetches(local, groups)
      const arePaused = local.waitClock.monotonicMs() - unstableMs >= RETURN_MS_MAX
      return late.length === 0 || arePaused
        ? undefined
        : new NotYet(`no fetch of ${late.join(', ')}`)
    })
  } catch (error) {
    if (!(error instanceof TestClusterError) || error.code !== 'TIMED_OUT') throw error
    console.warn(`reset() goes on, but a consumer may miss the next records. ${error.message}`)
  }
}

/**
 * Members of several groups often share a client id, and a Fetch has no other name. Each has its
 * own connections, so a partition needs as many of those as it has such members.
 */
function missingFetches({ gateway }: LocalCluster, groups: readonly GroupDescription[]): string[] {
  const reads = groups.flatMap(({ kind, members }) =>
    members.flatMap(({ memberId, clientId, partitions }) =>
      partitions.map((partition) => ({
        name: `${partitionName(partition)} by '${kind === 'share' ? memberId : clientId}'`,
        fetcherCount: gateway.members.fetcherCount(memberId, partition),
      })),
    ),
  )
  return [...Map.groupBy(reads, ({ name }) => name)]
    .filter(([, alike]) => alike.every(({ fetcherCount }) => fetcherCount < alike.length))
    .map(([name]) => name)
}
