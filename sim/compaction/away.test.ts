/**
 * Compaction on whole nodes: the cleaner learns from the cluster's metadata who is in sync.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { present } from '#foundation/base'
import { World } from '#foundation/simulated'
import {
  CreateTopicsRequest,
  CreateTopicsResponse,
  ProduceRequest,
  ProduceResponse,
} from '#kafka/protocol'
import { readRecords } from '#kafka/records'
import { keyed } from '../../src/storage/log/compaction/cleaned-log.fixture.ts'
import { Cluster } from '../cluster/cluster.ts'
import type { ClusterNode } from '../cluster/cluster.ts'
import { drawCluster, LOG_DIR } from '../cluster/profile.ts'
import type { ClusterProfile } from '../cluster/profile.ts'
import { batchesIn } from '../cluster/replicas.ts'
import { clientOf } from '../cluster/workload.ts'

const CONFIGS = {
  'cleanup.policy': 'compact',
  'delete.retention.ms': '1000',
  'min.cleanable.dirty.ratio': '0',
  'internal.segment.bytes': '100',
}

function threeNodes(): ClusterProfile {
  for (let seed = 1; ; seed++) if (drawCluster(seed).nodes.length === 3) return drawCluster(seed)
}

function storedOn({ machine }: ClusterNode): string {
  const { disk } = machine.process('reader').io
  const paths = disk.list(`${LOG_DIR}/t-0`).map(({ name }) => `${LOG_DIR}/t-0/${name}`)
  return paths
    .filter((path) => path.endsWith('.log'))
    .sort()
    .flatMap((path) =>
      [...batchesIn(disk.readFile(path))].flatMap(({ bytes }) => readRecords(bytes)),
    )
    .map(({ key, value }) => `${String(key)}=${String(value ?? '')}`)
    .join(' ')
}

test('a replica that was away longer than delete.retention.ms still learns of a deletion', async () => {
  const world = new World({ seed: 1 })
  const { nodes } = new Cluster(world, threeNodes())
  const away = present(nodes[2], 'there are three nodes')
  const client = clientOf(world.machine('client').process('client'))
  for (const node of nodes) await world.settle(node.format())
  for (const node of nodes) node.start()
  await world.run({ forMs: 60_000, until: () => nodes.every(({ isUp }) => isUp) })
  const topic = {
    name: 't',
    numPartitions: -1,
    replicationFactor: -1,
    assignments: [{ partitionIndex: 0, brokerIds: [1, 2, 3] }],
    configs: Object.entries(CONFIGS).map(([name, value]) => ({ name, value })),
  }
  const created = await world.settle(
    client.send(1, CreateTopicsRequest, CreateTopicsResponse, {
      topics: [topic],
      timeoutMs: 10_000,
    }),
  )
  const topicId = created.kind === 'answer' ? (created.answer.topics[0]?.topicId ?? '') : ''
  const produce = async (text: string): Promise<void> => {
    const topicData = [{ name: 't', topicId, partitionData: [{ index: 0, records: keyed(text) }] }]
    await world.settle(
      client.send(1, ProduceRequest, ProduceResponse, { acks: -1, timeoutMs: 10_000, topicData }),
    )
  }
  await world.run({ forMs: 2_000 })
  await produce('a=1 b=1')
  await world.settle(away.stop())
  for (const text of ['a=', 'c=1']) await produce(text)
  await world.run({ forMs: 50_000 })
  expect(nodes.map(storedOn)).toEqual(['b=1 a= c=1', 'b=1 a= c=1', 'a=1 b=1'])
  away.start()
  await world.run({ forMs: 55_000 })
  expect(nodes.map(storedOn)).toEqual(['b=1 c=1', 'b=1 c=1', 'b=1 c=1'])
})
