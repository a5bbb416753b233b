/** Which nodes may join, in simulated time. src/app/cli/grow goes on from there. */
import { expect, it } from 'vitest'
import { ClusterClient } from '#client'
import { updateFeatures } from '#client/admin'
import { CLUSTER_ID, sourceOf } from '../../harness/test-world.ts'
import { JoiningWorld } from './join.fixture.ts'

/** Runs `test` when machine 1 has the data of a single node, and is stopped. */
function withSingleNode(test: (world: JoiningWorld, clusterId: string) => Promise<void>) {
  const world = new JoiningWorld()
  return world.run(async () => {
    const { clusterId } = await world.startAlone(1)
    await world.stop(1)
    await test(world, clusterId)
  })
}

it('empty machines wait for the one with the data, say why, and then join its cluster', () =>
  withSingleNode(async (world, clusterId) => {
    const others = Promise.all([world.join(2), world.join(3)])
    await world.sleep(20_000)
    expect(world.node(2).log.join()).toContain('must run with the same cluster.join')
    expect(world.node(2).disk.exists('/data/meta.properties')).toBe(false)
    await world.join(1)
    expect((await others).map((it) => it.clusterId)).toEqual([clusterId, clusterId])
  }))

it('the only voter does not begin a second cluster after it has lost its disk', () =>
  withSingleNode(async (world) => {
    await Promise.all([world.join(1), world.join(2)])
    world.wipe(1)
    void world.join(1)
    await world.sleep(20_000)
    expect(world.node(1).log.join()).toContain('They have no leader')
    expect(world.node(1).disk.exists('/data/meta.properties')).toBe(false)
  }))

it('a first machine that has begun another cluster meanwhile is refused', () =>
  withSingleNode(async (world, clusterId) => {
    await Promise.all([world.join(1), world.join(2)])
    world.wipe(1)
    await world.startAlone(1)
    await world.stop(1)
    await expect(world.join(1)).rejects.toThrow(`node 2 at m2:9093 is in cluster ${clusterId}`)
  }))

it('a second machine with a cluster of its own is refused, even while the first is down', () =>
  withSingleNode(async (world) => {
    await world.startAlone(2, { 'node.id': '2' })
    await world.stop(2)
    await expect(world.join(2)).rejects.toThrow('it holds a cluster of its own')
    await expect(world.join(1, { 'node.id': '3' })).rejects.toThrow('as 1@HOST')
  }))

it('an empty machine with the id of a running node is refused before it formats', () =>
  withSingleNode(async (world) => {
    await world.join(1)
    await expect(world.join(2, { 'node.id': '1' })).rejects.toThrow('its own node.id')
    expect(world.node(2).disk.exists('/data/meta.properties')).toBe(false)
  }))

it('a node that has joined refuses the command of a single node', () =>
  withSingleNode(async (world) => {
    await Promise.all([world.join(1), world.join(2)])
    await world.stop(2)
    await expect(world.startAlone(2)).rejects.toThrow('Start it with cluster.join and node.id=2')
  }))

it('a cluster with static voters can be joined after the upgrade that the refusals name', () => {
  const world = new JoiningWorld()
  const source = sourceOf({
    'process.roles': 'broker,controller',
    'node.id': '1',
    'controller.quorum.voters': '1@m1:9093',
    'controller.listener.names': 'CONTROLLER',
    listeners: 'PLAINTEXT://m1:9092,CONTROLLER://m1:9093',
  })
  const startStatic = () => world.node(1).launch({ ...source, clusterId: CLUSTER_ID })
  return world.run(async () => {
    await startStatic()
    await expect(world.join(2)).rejects.toThrow('feature upgrade kraft.version=1')
    await world.stop(1)
    await expect(world.join(1)).rejects.toThrow('feature upgrade kraft.version=1')

    await startStatic()
    const io = { ...world.io, fetchJson: () => Promise.reject(new Error('no HTTP here')) }
    const client = new ClusterClient(io, [{ host: 'm1', port: 9092 }], 10_000, 'test')
    const upgrade = [{ name: 'kraft.version', level: 1 }]
    await updateFeatures(client, upgrade, 'upgrade', false)
    await world.stop(1)
    const [, second] = await Promise.all([world.join(1), world.join(2)])
    expect(second.clusterId).toBe(CLUSTER_ID)
  })
})
