/** The faults that strike a node because it leads the first partition of a topic. */
import type { Prng } from '#foundation/base'
import * as kafka from '#kafka/protocol'
import type { SimClient } from '../client.ts'
import type { Cluster } from './cluster.ts'
import type { Nemesis } from './nemesis.ts'

const PREFERRED = 0
const TIMEOUT_MS = 4_000

/** As the node with the newest metadata knows it. */
export function partitionOf({ nodes }: Cluster, topic: string) {
  const views = nodes.flatMap(({ running }) => running?.metadata ?? [])
  const [newest] = views.sort((a, b) => b.offsetLast - a.offsetLast)
  return newest?.image.topics.byName(topic)?.partitions[0]
}

export async function strikeLeader(
  cluster: Cluster,
  nemesis: Nemesis,
  admin: SimClient,
  prng: Prng,
  topic: string,
): Promise<void> {
  const partition = partitionOf(cluster, topic)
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
      return move(admin, prng.pick(ids), topic, replicas)
    }
  }
}

async function move(
  admin: SimClient,
  nodeId: number,
  topic: string,
  replicas: number[],
): Promise<void> {
  await admin.send(
    nodeId,
    kafka.AlterPartitionReassignmentsRequest,
    kafka.AlterPartitionReassignmentsResponse,
    {
      timeoutMs: TIMEOUT_MS,
      topics: [{ name: topic, partitions: [{ partitionIndex: 0, replicas }] }],
    },
  )
  await admin.send(nodeId, kafka.ElectLeadersRequest, kafka.ElectLeadersResponse, {
    electionType: PREFERRED,
    topicPartitions: [{ topic, partitions: [0] }],
    timeoutMs: TIMEOUT_MS,
  })
}
