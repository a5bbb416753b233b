/**
 * Whole nodes in the simulator that format themselves by `CLUSTER_ID`, as in containers.
 *
 * @module-tag ci
 */
import { describe, expect, it } from 'vitest'
import { present } from '#foundation/base'
import type { Disk } from '#foundation/io'
import { ArchiveReader } from '#storage/archive'
import { readRestoreNode, StartGivenUp } from '#app/node'
import type { RestoreOptions } from '../../../src/operations/backup/restore/options.ts'
import {
  nodesThatRan,
  prepareRestore,
  restorePrepared,
} from '../../../src/operations/backup/restore/prepared.ts'
import type { PreparedOptions } from '../../../src/operations/backup/restore/prepared.ts'
import { sourceOf } from '../../harness/test-world.ts'
import type { Settings } from '../../harness/test-world.ts'
import { ALONE, clusterOf, OLD_CLUSTER, Scene } from './restoring.fixture.ts'

const BOTH = 'broker,controller'
const THREE = clusterOf(BOTH, BOTH, BOTH)

/** An archive with three records, and stopped nodes that have begun anew with its cluster id. */
async function afterTheLoss(nodes: readonly Settings[]) {
  const scene = new Scene()
  const { world } = scene
  const ids = nodes.map((_, index) => index + 1)
  const pointId = await scene.archive({ orders: { batches: [0, 1, 2].map((i) => scene.batch(i)) } })
  const notes: string[] = []
  const settingsOf = (id: number) => present(nodes[id - 1], 'There is such a node')
  const open = async (id: number) => {
    const { io } = world.node(id)
    const reader = await ArchiveReader.open(io, scene.store.handle(io.clock), {})
    return [io, reader, [readRestoreNode([sourceOf(settingsOf(id))])]] as const
  }
  const launch = (id: number, clusterId: string, givenUp?: Promise<unknown>) =>
    world.node(id).launch({ ...sourceOf(settingsOf(id)), clusterId }, givenUp)
  const restoreNow = async (id: number, clusterId: string, more: Partial<PreparedOptions> = {}) =>
    restorePrepared(...(await open(id)), {
      pointId,
      clusterId,
      oldData: 'keep',
      startedIds: [],
      onNote: (message) => notes.push(message),
      ...more,
    })
  const cluster = {
    scene,
    notes,
    open,
    launch,
    restoreNow,
    start: (clusterId: string, which = ids) =>
      world.run(() => Promise.all(which.map((id) => launch(id, clusterId)))),
    kill: (which = ids) => which.forEach((id) => world.node(id).kill()),
    prepare: (options: RestoreOptions = {}) =>
      world.run(async () => (await prepareRestore(...(await open(1)), options)).clusterId),
    restore: (...args: Parameters<typeof restoreNow>) => world.run(() => restoreNow(...args)),
    namesIn: (id: number, path = '/data') =>
      world
        .node(id)
        .disk.list(path)
        .map(({ name }) => name)
        .sort(),
  }
  await cluster.start(OLD_CLUSTER)
  cluster.kill()
  return cluster
}

type Cluster = Awaited<ReturnType<typeof afterTheLoss>>

async function expectRestored(cluster: Cluster, clusterId: string, which?: number[]) {
  for (const node of await cluster.start(clusterId, which)) {
    expect(node.clusterId).toBe(clusterId)
    expect(node.metadata.image.topics.byName('orders')).toBeDefined()
    expect(
      (await cluster.scene.world.run(async () => node.parts.logs.get('orders', 0)?.open()))?.logEnd,
    ).toBe(3)
  }
}

function dyingAtSecondRename(disk: Disk): Disk {
  let count = 0
  const renameAsync: Disk['renameAsync'] = (from, to) =>
    ++count < 2 ? disk.renameAsync(from, to) : Promise.reject(new Error('killed'))
  return new Proxy(disk, {
    get: (_, name) =>
      name === 'renameAsync' ? renameAsync : (Reflect.get(disk, name) as () => unknown).bind(disk),
  })
}

describe('a prepared restore', () => {
  it('moves the data of all nodes aside, and they start as one new cluster', async () => {
    const cluster = await afterTheLoss(THREE)
    const before = cluster.namesIn(1)
    const id = await cluster.prepare()
    await cluster.restore(1, id, { isDryRun: true })
    await expect(cluster.restore(1, id, { oldData: undefined })).rejects.toThrow('Add --old-data')
    expect(cluster.namesIn(1)).toEqual(before)

    for (const node of [1, 2, 3]) await cluster.restore(node, id)
    expect((await cluster.restore(1, id)).found).toBe('finished')
    await expectRestored(cluster, id)
    expect(cluster.scene.complaints).toEqual([])
    expect(cluster.namesIn(1, `/data/highwater.before.${id}`)).toEqual(
      before.filter((name) => name !== '.lock'),
    )
  })

  it('changes nothing for an id that was made for something else', async () => {
    const cluster = await afterTheLoss([ALONE])
    const before = cluster.namesIn(1)
    const id = await cluster.prepare()
    const pointId = await cluster.scene.archive({})
    for (const other of [{ pointId }, { suspendsRetention: true }]) {
      await expect(cluster.restore(1, id, other)).rejects.toThrow('made for another point')
    }
    expect(cluster.namesIn(1)).toEqual(before)
  })

  it('happens once, unless it is prepared again', async () => {
    const cluster = await afterTheLoss([ALONE])
    const id = await cluster.prepare()
    await cluster.restore(1, id)
    await cluster.start(id)
    cluster.kill()
    await expect(cluster.restore(1, id)).rejects.toThrow('has run in the restored cluster')

    const next = await cluster.prepare()
    await cluster.restore(1, next)
    await expectRestored(cluster, next)
    expect(cluster.namesIn(1).filter((name) => name.includes('.before.'))).toHaveLength(2)
  })

  it('does not replace a node whose disk is lost later', async () => {
    const cluster = await afterTheLoss(THREE)
    const id = await cluster.prepare()
    const { world } = cluster.scene
    const startedIds = await world.run(async () => nodesThatRan((await cluster.open(1))[1]))
    expect(startedIds).toEqual([1, 2, 3])
    world.node(1).disk.removeTree('/data')
    await expect(cluster.restore(1, id, { startedIds })).rejects.toThrow('has run in the restored')
  })

  it('waits for a node that still runs', async () => {
    const cluster = await afterTheLoss([ALONE])
    const id = await cluster.prepare()
    const { world } = cluster.scene
    const [node] = await cluster.start(OLD_CLUSTER)
    await world.run(async () => {
      const restored = cluster.restoreNow(1, id)
      await world.sleep(5000)
      expect(cluster.notes).toEqual(['Waiting for the node that uses /data to stop'])
      await node?.stop()
      await restored
    })
    await expectRestored(cluster, id)
  })

  it('deletes the old data only for a point that is whole', async () => {
    const cluster = await afterTheLoss([ALONE])
    const id = await cluster.prepare()
    const [io, reader, nodes] = await cluster.scene.world.run(() => cluster.open(1))
    const damaged = Object.assign(reader, {
      verify: () =>
        Promise.resolve({
          problems: [
            { code: 'GAP', message: 'Records have expired' },
            { code: 'DAMAGED', message: 'A pack is damaged' },
            { code: 'HOLE', message: 'Records are unreadable' },
          ],
        }),
    })
    const before = cluster.namesIn(1)
    const options = { clusterId: id, oldData: 'delete', startedIds: [], onNote() {} } as const
    await expect(
      cluster.scene.world.run(() => restorePrepared(io, damaged, nodes, options)),
    ).rejects.toThrow('is not whole: A pack is damaged; Records are unreadable.')
    expect(cluster.namesIn(1)).toEqual(before)

    await cluster.restore(1, id, { oldData: 'delete' })
    expect(cluster.namesIn(1).filter((name) => name.includes('.before.'))).toEqual([])
    await expectRestored(cluster, id)
  })

  it.each(['keep', 'delete'] as const)(
    'lets nothing start on what an interruption leaves, and goes on (%s)',
    async (oldData) => {
      const cluster = await afterTheLoss([ALONE])
      const id = await cluster.prepare()
      const { world } = cluster.scene
      const before = cluster.namesIn(1).filter((name) => name !== '.lock')
      const options = { clusterId: id, oldData, startedIds: [], onNote() {} }
      // Each run is killed at its second rename, so it moves one more file than the last.
      while (!cluster.namesIn(1).includes('highwater.restoring')) {
        const [io, reader, nodes] = await world.run(() => cluster.open(1))
        const deps = { ...io, disk: dyingAtSecondRename(io.disk) }
        const run = world.run(() => restorePrepared(deps, reader, nodes, options))
        await expect(run).rejects.toThrow('killed')
        for (const clusterId of [OLD_CLUSTER, id]) {
          await expect(cluster.start(clusterId)).rejects.toThrow(
            /is not complete|names the restored/,
          )
        }
      }
      await cluster.restore(1, id, { oldData })
      await expectRestored(cluster, id)
      if (oldData === 'keep')
        expect(cluster.namesIn(1, `/data/highwater.before.${id}`)).toEqual(before)
    },
  )
})

describe('a node that a restore has left out', () => {
  it('does not start on the old data, nor a restored one with the old id', async () => {
    const cluster = await afterTheLoss(THREE)
    const id = await cluster.prepare()
    await cluster.restore(1, id)
    await expect(cluster.start(id, [2])).rejects.toThrow(`names the restored cluster ${id}`)
    await expect(cluster.start(OLD_CLUSTER, [1])).rejects.toThrow(`Set CLUSTER_ID=${id}`)
  })

  it('does not format itself as a voter, and joins when it is restored', async () => {
    const cluster = await afterTheLoss(THREE)
    const { world } = cluster.scene
    const id = await cluster.prepare()
    for (const node of [1, 2]) await cluster.restore(node, id)
    world.node(3).disk.removeTree('/data')
    await cluster.start(id, [1, 2])
    const waiting = world.run(() => cluster.launch(3, id, world.sleep(4000)))
    await expect(waiting).rejects.toThrow(StartGivenUp)
    expect(world.log.join('\n')).toContain('which never begins empty')
    await cluster.restore(3, id)
    await expectRestored(cluster, id, [3])
  })

  it('does not lead with empty logs as a broker, while a new broker joins', async () => {
    const cluster = await afterTheLoss(clusterOf('controller', 'broker', 'broker'))
    const { world } = cluster.scene
    const brokers = [{ id: 2 }]
    const id = await cluster.prepare({ brokers })
    await cluster.restore(1, id, { brokers })
    for (const node of [2, 3]) world.node(node).disk.removeTree('/data')
    const both = world.run(() => Promise.all([cluster.launch(1, id), cluster.launch(2, id)]))
    await expect(both).rejects.toThrow('expects orders-0 on broker 2, which is not restored')
    await cluster.restore(2, id, { brokers })
    await expectRestored(cluster, id, [2])
    await cluster.start(id, [3])
  })
})
