/**
 * Voters that were formatted with a restored cluster's id, instead of being restored.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { formatDirectories, newRestoredClusterId } from '#broker/quorum'
import type { RestoreOptions } from '../../../src/operations/backup/restore/options.ts'
import { CLUSTER_ID, sourceOf } from '../../harness/test-world.ts'
import { clusterOf, fetchFrom, Scene } from './restoring.fixture.ts'

const BOTH = 'broker,controller'
const NODES = clusterOf(BOTH, BOTH, BOTH)

/** Restores only node 1. */
async function restoreFirst(options: (scene: Scene) => RestoreOptions = () => ({})) {
  const scene = new Scene()
  const { world } = scene
  await scene.archive({ t: { batches: [scene.batch(0)] } })
  const { clusterId } = await scene.restore(1, NODES[0] ?? {}, options(scene))
  /** Why each node has stopped. */
  const refusals = new Map<number, string>()

  const format = (id: number) => {
    const dirs = { dirs: ['/data'], metadataLogDir: '/data', ignoreFormatted: false }
    const node = { clusterId, nodeId: id, standalone: null }
    return world.run(() => formatDirectories(world.node(id).io, { ...node, ...dirs }))
  }
  const start = (ids: readonly number[]) =>
    world.run(async () => {
      for (const id of ids) {
        const source = { ...sourceOf(NODES[id - 1] ?? {}), clusterId }
        void world
          .node(id)
          .launch(source)
          .catch((error: Error) => refusals.set(id, error.message))
      }
      await world.sleep(8000)
    })
  const restoreAnew = (id: number) => {
    world.node(id).kill()
    refusals.delete(id)
    world.node(id).disk.removeTree('/data')
    return scene.restore(id, NODES[id - 1] ?? {}, { clusterId })
  }
  const servedOffsets = async () => {
    const leader = world.node(1).running.metadata.image.topics.byName('t')?.partitions[0]?.leader
    return (await fetchFrom(scene, leader ?? 1, 't')).offsets
  }
  return { scene, refusals, format, start, restoreAnew, servedOffsets }
}

test.for([
  { how: 'were formatted', isFormatted: true, isPrepared: false },
  { how: 'have empty disks', isFormatted: false, isPrepared: false },
  { how: 'were formatted with the id of --prepare', isFormatted: true, isPrepared: true },
])('two voters that $how begin no empty cluster in place of a restored one', async (row) => {
  const { scene, refusals, format, start, restoreAnew, servedOffsets } = await restoreFirst(
    ({ world }) => (row.isPrepared ? { idBeginning: newRestoredClusterId(world.io.entropy) } : {}),
  )
  if (row.isFormatted) for (const id of [2, 3]) await format(id)
  await start([2, 3])
  expect([...refusals.values()]).toContainEqual(expect.stringContaining('was formatted instead'))
  expect(() => scene.world.node(2).running).toThrow('Node 2 runs')
  expect(() => scene.world.node(3).running).toThrow('Node 3 runs')

  // The step that the refusal names.
  await start([1])
  for (const id of [2, 3]) await restoreAnew(id)
  await start([2, 3])
  expect(refusals).toEqual(new Map())
  expect(await servedOffsets()).toEqual([0])
})

test('a restored node does not join a cluster that has begun empty with its id', async () => {
  // Like Apache Kafka's controllers, these voters cannot tell that a restore has made the id.
  const { scene, refusals, format, start } = await restoreFirst(() => ({ idBeginning: CLUSTER_ID }))
  const restored = scene.world.node(1).files('/data/t-0')
  for (const id of [2, 3]) await format(id)
  await start([2, 3])
  await start([1])
  expect(refusals).toEqual(new Map([[1, expect.stringContaining('has begun empty')]]))
  await start([1])
  expect(() => scene.world.node(1).running).toThrow('Node 1 runs')
  expect(scene.world.node(1).files('/data/t-0')).toEqual(restored)
})

test('a formatted voter replaces a lost one in a restored cluster that has run', async () => {
  const { scene, refusals, format, start, restoreAnew, servedOffsets } = await restoreFirst()
  for (const id of [2, 3]) await restoreAnew(id)
  await start([1, 2, 3])
  scene.world.node(3).kill()
  scene.world.node(3).disk.removeTree('/data')
  await format(3)
  await start([3])
  expect(refusals).toEqual(new Map())
  expect(scene.world.node(3).running.metadata.image.topics.byName('t')).toBeDefined()
  expect(await servedOffsets()).toEqual([0])
})
