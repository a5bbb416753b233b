/**
 * A cluster with the defaults that `cluster grow` stores is restored on other machines.
 *
 * @module-tag ci
 */
import { expect, it } from 'vitest'
import { configResourceTypes, metadataRecord } from '#kafka/metadata'
import type { MetadataRecord } from '#kafka/metadata'
import { ClusterClient } from '#client'
import { createTopic, describeQuorum } from '#client/admin'
import { replicationSettings } from '../../../src/app/cli/local-cluster/plan.ts'
import { sourceOf } from '../../harness/test-world.ts'
import { ALONE, configRecord, fetchFrom, Scene, topicIdOf } from './restoring.fixture.ts'

async function grownScene(...changes: MetadataRecord[]): Promise<Scene> {
  const scene = new Scene()
  const more = replicationSettings(3).map(([key, value]) =>
    configRecord(configResourceTypes.BROKER, '', key, value),
  )
  await scene.archive({ t: { batches: [scene.batch(0)] } }, { more: [...more, ...changes] })
  return scene
}

function machines(count: number) {
  const ids = Array.from({ length: count }, (_, index) => index + 1)
  const list = ids.map((id) => `m${id}`).join()
  const small = { 'log.flush.journal.bytes': '0', 'log.dir.reserve.bytes': '0' }
  return ids.map((id) => ({ ...small, 'cluster.join': list, 'node.id': String(id) }))
}

async function restoreOn(scene: Scene, nodes: ReturnType<typeof machines>) {
  let clusterId: string | undefined
  for (const [index, settings] of nodes.entries()) {
    ;({ clusterId } = await scene.restore(index + 1, settings, { clusterId }))
  }
  return clusterId
}

function clientOf({ world }: Scene, id: number): ClusterClient {
  return new ClusterClient(world.io as never, [{ host: `m${id}`, port: 9092 }], 30_000, 'test')
}

it('on one machine, it has the defaults of one, and creates topics', async () => {
  const scene = await grownScene()
  await scene.restore(1, ALONE)
  const { image } = (await scene.start(ALONE)).running.metadata
  await scene.world.run(() => createTopic(clientOf(scene, 1), { name: 'new' }))
  expect(image.configs.ofDefaultBroker()).toEqual(
    new Map([...replicationSettings(1), ['backup.restored.at.ms', expect.any(String)]]),
  )
})

it.each([
  [2, [1]],
  [3, [1, 2, 3]],
  [4, [1, 2, 3]],
])('on %i machines with cluster.join, it has the voters %j', async (count, voterIds) => {
  const scene = await grownScene()
  await restoreOn(scene, machines(count))
  await scene.start(...machines(count))
  const client = clientOf(scene, 2)
  await scene.world.run(async () => {
    expect((await describeQuorum(client)).voters.map(({ id }) => id)).toEqual(voterIds)
    await createTopic(client, { name: 'new' })
    if (voterIds.length > 1) scene.world.node(1).kill()
    await scene.world.sleep(10_000)
  })
  const { topics } = scene.world.node(2).running.metadata.image
  expect(topics.byName('new')?.partitions[0]?.replicas).toHaveLength(Math.min(count, 3))
  const leader = topics.byName('t')?.partitions[0]?.leader ?? -1
  expect((await fetchFrom(scene, leader, 't')).offsets).toEqual([0])
})

it('refuses a machine with another list, and a voter that is no controller', async () => {
  const scene = await grownScene()
  const clusterId = await restoreOn(scene, machines(3).slice(0, 1))
  const restoreWith = (change: object) =>
    scene.restore(2, { ...machines(3)[1], ...change }, { clusterId })
  await expect(restoreWith({ 'cluster.join': 'm1,m2,m9' })).rejects.toThrow('--join')
  await expect(restoreWith({ 'process.roles': 'broker' })).rejects.toThrow('is no controller')
})

it('a machine that was not restored does not lead with an empty log', async () => {
  const onlyThird = { topicId: topicIdOf('t'), partitionId: 0, removingReplicas: [1, 2] }
  const scene = await grownScene(metadataRecord('partitionChange', onlyThird))
  await restoreOn(scene, machines(3).slice(0, 2))
  const { world } = scene
  const starts = machines(3).map((it, index) => world.node(index + 1).launch(sourceOf(it)))
  await expect(world.run(() => Promise.all(starts))).rejects.toThrow('which is not restored')
})
