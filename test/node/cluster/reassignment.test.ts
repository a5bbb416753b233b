/**
 * What was on disk stays on disk when all nodes lose power around a change of replicas.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { present } from '#foundation/base'
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from '#kafka/protocol'
import { cluster } from '../storage/nodes.fixture.ts'
import type { TestNode } from '../storage/nodes.fixture.ts'

const SETTINGS = {
  'log.dir.reserve.bytes': '0',
  'log.flush.journal.bytes': '1048576',
  'log.flush.before.ack': 'false',
}
const RECORDS = 2

/** Node 1 is the controller. Only the leader of `t-0` has flushed its records. */
async function started(replicas: number[], nodeCount: number, settings = {}) {
  const roles = Array.from({ length: nodeCount }, (_, i) => (i === 0 ? 'controller' : 'broker'))
  const nodes = await cluster(roles, { ...SETTINGS, ...settings })
  const node = (id = -1): TestNode => present(nodes[id - 1], `Node ${id} exists`)
  const image = () =>
    present(node(1).running.metadata.image.topics.byName('t')?.partitions[0], 'It exists')
  const leader = () => node(image().leader)
  const logOf = (id: number) => {
    const [partition] = node(id).running.parts.membership.partitions?.openPartitions() ?? []
    return present(partition, 'It is open').log
  }
  const until = async (isSo: () => boolean) => {
    for (let i = 0; i < 3_000 && !isSo(); i++) await node(1).pass(10)
    expect(isSo()).toBe(true)
  }
  await node(1).start({}, nodes.slice(1))
  await node(2).create('t', replicas)
  for (let i = 0; i < RECORDS; i++) expect(await leader().produce('t')).toBe(i)
  await leader().ask(() => logOf(image().leader).flush())
  return {
    node,
    image,
    until,
    move: async (to: number[]) => {
      const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas: to }] }]
      await leader().ask((it) =>
        it.send(AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, {
          topics,
        }),
      )
    },
    moved: () => until(() => image().addingReplicas.length + image().removingReplicas.length === 0),
    /** Returns the replicas that had flushed all records, which must be there afterwards. */
    cutPower: async () => {
      const flushed = image().replicas.filter((id) => logOf(id).durableEnd === RECORDS)
      for (const { machine } of nodes) machine.powerCut(0)
      for (const { machine } of nodes) {
        machine.powerOn()
        machine.volume.extraSyncMs = 0
      }
      await node(1).start({}, nodes.slice(1))
      await until(() => image().isr.length === image().replicas.length)
      expect(await leader().produce('t')).toBe(RECORDS)
      return flushed
    },
  }
}

test.for<[number[], number[], string]>([
  [[2], [3], 'auto'],
  [[2], [3], 'false'],
  [[2, 3], [4, 5], 'false'],
  [[2, 3], [3, 4], 'false'],
  [[2, 3], [3], 'false'],
  [[2, 3, 4], [3, 4], 'false'],
])('a move from %j to %j with flush.before.ack=%s ends on disk', async ([from, to, setting]) => {
  const scene = await started(from, Math.max(...to), { 'log.flush.before.ack': setting })
  for (const id of to) scene.node(id).machine.volume.extraSyncMs = 300
  await scene.move(to)
  await scene.moved()
  expect(await scene.cutPower()).toEqual(to)
})

test('a new controller completes a move that only removes replicas, after the flush', async () => {
  const scene = await started([2, 3, 4], 4)
  scene.node(3).machine.volume.extraSyncMs = 900
  await scene.move([3, 4])
  expect(scene.image().removingReplicas).toEqual([2])
  scene.node(1).kill()
  await scene.node(1).start()
  await scene.moved()
  expect(await scene.cutPower()).toEqual([3, 4])
})

test('a move to a replica that has left the ISR for a slow disk ends', async () => {
  const { node, image, until, move, moved } = await started([2, 3, 4], 4)
  node(4).machine.volume.extraSyncMs = 400
  for (let i = 0; i < 30 && image().isr.includes(4); i++) {
    await node(2).create(`keeps-the-disks-busy-${i}`, [2])
    await node(2).pass(500)
  }
  await until(() => !image().isr.includes(4))
  await move([2, 4])
  await moved()
})

test('a replica with a new disk is in sync only when its copy is flushed', async () => {
  const { node, image, until, cutPower } = await started([2, 3], 3)
  await node(3).stop()
  node(3).disk.removeTree('/a')
  await node(3).format()
  await node(3).begin()
  await until(() => image().isr.includes(3))
  expect(await cutPower()).toEqual([2, 3])
})

test('one replica takes acks=all while it moves to a stopped broker, with min.insync.replicas=2', async () => {
  const { node, move, moved } = await started([2], 3, { 'min.insync.replicas': '2' })
  await node(3).stop()
  await move([3])
  expect(await node(2).produce('t')).toBe(RECORDS)
  await node(3).start()
  await moved()
  expect(await node(3).produce('t')).toBe(RECORDS + 1)
})
