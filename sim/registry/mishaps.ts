/** The faults that strike `_schemas`, or a node because it leads that topic. */
import { ZERO_UUID } from '../../src/base/index.ts'
import type { Prng } from '../../src/base/index.ts'
import { SCHEMAS_TOPIC } from '../../src/metadata/index.ts'
import * as kafka from '../../src/protocol/index.ts'
import type { SimClient } from '../client.ts'
import type { Cluster } from '../cluster/cluster.ts'
import type { Nemesis } from '../cluster/nemesis.ts'

const PREFERRED = 0
const TIMEOUT_MS = 4_000

/** As the node with the newest metadata knows it. */
export function partitionOf({ nodes }: Cluster) {
  const views = nodes.flatMap(({ running }) => running?.metadata ?? [])
  const [newest] = views.sort((a, b) => b.offsetLast - a.offsetLast)
  return newest?.image.topics.byName(SCHEMAS_TOPIC)?.partitions[0]
}

export async function strikeLeader(
  cluster: Cluster,
  nemesis: Nemesis,
  admin: SimClient,
  prng: Prng,
): Promise<void> {
  const partition = partitionOf(cluster)
  const leader = cluster.node(partition?.leader ?? -1)
  if (partition === undefined || leader === null) return
  const kind = prng.pick(['kill', 'pause', 'depose', 'move', 'move'] as const)
  admin.process.world.note(`nemesis: ${kind} the leader ${leader.id}`)
  switch (kind) {
    case 'kill':
      return leader.kill()
    case 'pause':
      return nemesis.pause(leader, prng.int(50, 12_000))
    case 'depose':
      return nemesis.depose(leader.id)
    case 'move': {
      const ids = cluster.nodes.map(({ id }) => id)
      const replicas = [...new Set([prng.pick(ids), ...partition.replicas])].slice(0, 3)
      return move(admin, prng.pick(ids), replicas)
    }
  }
}

/** Resolves with true if the topic is gone. */
export async function deleteTopic(admin: SimClient, nodeId: number): Promise<boolean> {
  const reply = await admin.send(nodeId, kafka.DeleteTopicsRequest, kafka.DeleteTopicsResponse, {
    topics: [{ name: SCHEMAS_TOPIC, topicId: ZERO_UUID }],
    timeoutMs: TIMEOUT_MS,
  })
  const errorCode = reply.kind === 'answer' ? reply.answer.responses[0]?.errorCode : undefined
  return errorCode === 0 || errorCode === kafka.errorCodes.UNKNOWN_TOPIC_OR_PARTITION
}

async function move(admin: SimClient, nodeId: number, replicas: number[]): Promise<void> {
  await admin.send(
    nodeId,
    kafka.AlterPartitionReassignmentsRequest,
    kafka.AlterPartitionReassignmentsResponse,
    {
      timeoutMs: TIMEOUT_MS,
      topics: [{ name: SCHEMAS_TOPIC, partitions: [{ partitionIndex: 0, replicas }] }],
    },
  )
  await admin.send(nodeId, kafka.ElectLeadersRequest, kafka.ElectLeadersResponse, {
    electionType: PREFERRED,
    topicPartitions: [{ topic: SCHEMAS_TOPIC, partitions: [0] }],
    timeoutMs: TIMEOUT_MS,
  })
}
