/** The administrator: sets topics and groups up, adds partitions, and moves leaders and coordinators. */
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC } from '#kafka/metadata'
import * as kafka from '#kafka/protocol'
import { createTopic, expectOneOf } from '../cluster/transactions/requests.ts'
import { DEAD_LETTERS, JOBS, ORDERS, SHARE_GROUP, WORDS } from './scene.ts'
import type { Caller } from './scene.ts'

const GROUP_RESOURCE = 32
const SET = 0
const PREFERRED = 0
const PARTITIONS_MAX = { [ORDERS[0]]: 5, [JOBS]: 3, [WORDS]: 4 }
const MOVED_TOPICS = [JOBS, OFFSETS_TOPIC, SHARE_STATE_TOPIC]

export async function setUp(admin: Caller): Promise<void> {
  const { lockMs, deliveryLimit, isReadCommitted, hasDeadLetters } = admin.scene.profile.shares
  await addTopic(admin, ORDERS[0], admin.prng.int(2, 3))
  await addTopic(admin, ORDERS[1], 1)
  await addTopic(admin, JOBS, admin.prng.int(1, 2))
  if (hasDeadLetters) {
    await addTopic(admin, DEAD_LETTERS, 1, { 'errors.deadletterqueue.group.enable': 'true' })
  }
  await configure(admin, {
    'share.auto.offset.reset': 'earliest',
    'share.record.lock.duration.ms': String(lockMs),
    'share.delivery.count.limit': String(deliveryLimit),
    'share.isolation.level': isReadCommitted ? 'read_committed' : 'read_uncommitted',
    ...(hasDeadLetters ? { 'errors.deadletterqueue.topic.name': DEAD_LETTERS } : {}),
  })
}

/** Resolves when the faults have ended, and its last change is acknowledged. */
export async function administer(admin: Caller): Promise<void> {
  const { scene, prng } = admin
  for (await admin.pause(300, 3_500); !scene.isCalm; await admin.pause(300, 3_500)) {
    if (prng.chance(0.35)) await addPartition(admin, prng.pick([ORDERS[0], JOBS] as const))
    else if (prng.chance(0.15)) await addTopic(admin, ORDERS[2], 1)
    else await moveLeader(admin, prng.pick(MOVED_TOPICS))
  }
}

export async function addTopic(
  admin: Caller,
  name: string,
  partitionCount: number,
  settings: Record<string, string> = {},
): Promise<void> {
  await createTopic(admin, name, partitionCount, settings)
  const { topicId } = await admin.send({
    to: null,
    api: [kafka.MetadataRequest, kafka.MetadataResponse],
    version: 12,
    request: { topics: [{ name }], allowAutoTopicCreation: false },
    pick: ({ topics }) => topics[0],
  })
  admin.scene.topics.set(name, { id: topicId, partitionCount })
}

/** Resolves when every node knows the settings, so that no member starts without them. */
async function configure(admin: Caller, settings: Record<string, string>): Promise<void> {
  const configs = Object.entries(settings).map(([name, value]) => ({
    name,
    value,
    configOperation: SET,
  }))
  const { errorCode } = await admin.send({
    to: null,
    api: [kafka.IncrementalAlterConfigsRequest, kafka.IncrementalAlterConfigsResponse],
    version: 1,
    request: {
      resources: [{ resourceType: GROUP_RESOURCE, resourceName: SHARE_GROUP, configs }],
      validateOnly: false,
    },
    pick: ({ responses }) => responses[0],
  })
  expectOneOf('IncrementalAlterConfigs', errorCode)
  const offsets = () =>
    admin.scene.cluster.nodes.map(({ running }) => running?.metadata.offsetLast ?? -1)
  const newest = Math.max(...offsets())
  while (Math.min(...offsets()) < newest) await admin.pause(20)
}

export async function addPartition(
  admin: Caller,
  name: keyof typeof PARTITIONS_MAX,
): Promise<void> {
  const topic = admin.scene.topics.get(name)
  if (topic === undefined || topic.partitionCount === PARTITIONS_MAX[name]) return
  const count = topic.partitionCount + 1
  admin.note(`${name} gets ${count} partitions`)
  const { errorCode } = await admin.send({
    to: null,
    api: [kafka.CreatePartitionsRequest, kafka.CreatePartitionsResponse],
    version: 3,
    request: {
      topics: [{ name, count, assignments: null }],
      timeoutMs: 4_000,
      validateOnly: false,
    },
    pick: ({ results }) =>
      // The controller refuses to place replicas while too few brokers are registered.
      results[0]?.errorCode === kafka.errorCodes.INVALID_REPLICA_ASSIGNMENT
        ? undefined
        : results[0],
  })
  // An earlier try has added the partition if its answer was lost.
  expectOneOf('CreatePartitions', errorCode, kafka.errorCodes.INVALID_PARTITIONS)
  topic.partitionCount = count
  admin.scene.count('added partitions')
}

/** Makes a random node the preferred leader of the topic's first partitions, and elects it. */
async function moveLeader(admin: Caller, topic: string): Promise<void> {
  const ids = admin.scene.profile.nodes.map(({ id }) => id)
  if (ids.length === 1) return
  const { client, prng } = admin
  const replicas = [...new Set([prng.pick(ids), ...ids])]
  const nodeId = prng.pick(ids)
  admin.note(`${topic} moves to node ${replicas[0]}`)
  const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, replicas }))
  await client.send(
    nodeId,
    kafka.AlterPartitionReassignmentsRequest,
    kafka.AlterPartitionReassignmentsResponse,
    { timeoutMs: 4_000, topics: [{ name: topic, partitions }] },
  )
  await client.send(nodeId, kafka.ElectLeadersRequest, kafka.ElectLeadersResponse, {
    electionType: PREFERRED,
    topicPartitions: [{ topic, partitions: [0, 1] }],
    timeoutMs: 4_000,
  })
}
