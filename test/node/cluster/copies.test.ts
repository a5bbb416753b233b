/**
 * Nodes that start from copies of disks, or at other addresses. The simulator's profile `join` does
 * that under load, and in random orders.
 *
 * @module-tag ci
 */
import { expect, it } from 'vitest'
import type { DiskSnapshot } from '#foundation/simulated'
import { RefusedByPeers } from '../../../src/app/node/config/config-error.ts'
import { JoiningWorld } from './join.fixture.ts'

const ALL = [1, 2, 3]
const VOTING = { 'controller.quorum.auto.join.enable': 'true' }
const BROKER = { 'process.roles': 'broker' }

class CopyingWorld extends JoiningWorld {
  snapshot(machine: number): DiskSnapshot {
    return this.node(machine).machine.volume.snapshot('/data')
  }

  restore(machine: number, snapshot: DiskSnapshot): void {
    this.node(machine).kill()
    this.node(machine).machine.volume.restore(snapshot)
  }

  /** Starts a copy of node `id` on the machine `id + 3`. */
  startCopy(id: number, list: string, settings = {}) {
    this.restore(id + 3, this.snapshot(id))
    return this.join(id + 3, { 'cluster.join': list, 'node.id': String(id), ...settings })
  }

  /** Where this machine's voter set has the voters. */
  hostsOn(machine: number): string {
    const { voters } = this.node(machine).running.parts.quorum
    return voters
      .map(({ endpoints }) => endpoints[0]?.host ?? '')
      .sort()
      .join()
  }

  async grow(): Promise<void> {
    await Promise.all(ALL.map((id) => this.join(id, VOTING)))
    await this.until(() => ALL.every((id) => this.hostsOn(id) === 'm1,m2,m3'))
    await this.sleep(1_000)
  }

  brokerEpochs(): number[] {
    return Array.from(
      this.node(1).running.metadata.image.cluster.brokers.values(),
      (it) => it.epoch,
    )
  }
}

/** Runs `test` with the disk of a single node, which has stopped. */
function withSingleNode(test: (world: CopyingWorld, single: DiskSnapshot) => Promise<void>) {
  const world = new CopyingWorld()
  return world.run(async () => {
    await world.startAlone(1)
    await world.stop(1)
    await test(world, world.snapshot(1))
  }, 60_000)
}

/** What `cluster.join` stands for. */
function kafkaKeys(machine: number, servers: string) {
  return {
    'cluster.join': '',
    'process.roles': 'broker,controller',
    'controller.listener.names': 'CONTROLLER',
    'controller.quorum.bootstrap.servers': servers,
    listeners: `PLAINTEXT://m${machine}:9092,CONTROLLER://m${machine}:9093`,
  }
}

it.each([
  ['cluster.join', {}],
  ["Kafka's keys", kafkaKeys(1, 'm1:9093,m2:9093,m3:9093')],
])('a disk from before the growth is refused before it leads, with %s', (_, settings) =>
  withSingleNode(async (world, single) => {
    await world.grow()
    world.restore(1, single)
    const started = world.join(1, settings)
    await expect(started).rejects.toThrow(RefusedByPeers)
    await expect(started).rejects.toMatchObject({
      name: 'ConfigError',
      message: expect.stringContaining('the cluster has grown since'),
    })
    expect(world.node(1).log.join()).not.toContain('quorum.leader')
  }),
)

it('a disk from before the growth that starts first stops, and the others do not follow it', () =>
  withSingleNode(async (world, single) => {
    await world.grow()
    for (const id of ALL) world.node(id).kill()
    world.restore(1, single)
    const { failed } = await world.join(1)
    await Promise.all([world.join(2), world.join(3)])
    expect(world.hostsOn(2)).toBe('m1,m2,m3')
    expect((await failed).message).toContain('it is an old copy')
  }))

it('an old disk of the only voter is refused if an observer has later metadata', () =>
  withSingleNode(async (world) => {
    await world.join(1)
    const sameEpoch = world.snapshot(1)
    await world.join(2)
    world.restore(1, sameEpoch)
    await expect(world.join(1)).rejects.toThrow('m2:9093 has later metadata')
  }))

it('the only voter serves observers whose controller port it cannot reach, or that have none', () =>
  withSingleNode(async (world) => {
    await Promise.all([world.join(1), world.join(2), world.join(3, BROKER)])
    for (const id of [3, 2, 1]) await world.stop(id)
    world.world.network.refuse(world.node(2).machine, 9093, true)
    await world.join(1)
    const [, broker] = await Promise.all([world.join(2), world.join(3, BROKER)])
    expect(broker.startedInMs).toBeLessThan(1_000)
  }))

it('a cluster that has shrunk to one voter starts beside a voter that has missed its removal', () =>
  withSingleNode(async (world) => {
    await world.grow()
    await world.stop(2)
    await world.join(2)
    await world.stop(3)
    const { quorum } = world.node(1).running.parts
    for (const { id, directoryId } of quorum.peers.toSorted((a, b) => b.id - a.id))
      await quorum.removeRaftVoter({ clusterId: null, voterId: id, voterDirectoryId: directoryId })
    await world.stop(1)
    const third = world.join(3)
    await world.sleep(1_000)
    await Promise.all([world.join(1), third])
    expect(world.hostsOn(3)).toBe('m1')
  }))

it.each([
  ['a grown cluster', (world: CopyingWorld) => world.grow(), 'm4,m5,m6'],
  [
    'a cluster with one voter',
    (world: CopyingWorld) => Promise.all(ALL.map((id) => world.join(id))),
    'm4',
  ],
])('two copies of %s run beside it, and keep none of its addresses', (_, start, hosts) =>
  withSingleNode(async (world) => {
    await start(world)
    const before = [world.hostsOn(1), world.brokerEpochs()]
    await Promise.all([1, 2].map((id) => world.startCopy(id, 'm4,m5,m6')))
    await world.sleep(5_000)
    expect([world.hostsOn(1), world.brokerEpochs()]).toEqual(before)
    expect(world.hostsOn(5)).toBe(hosts)
    expect(world.node(5).running.metadata.image.cluster.broker(3)?.endpoints).toEqual([])
  }),
)

it.each([
  ['the other originals in its list', 'm1,m5,m3', {}, 'runs already at m2:9093'],
  ["the original's command", 'm1,m2,m3', { listeners: 'PLAINTEXT://:9092' }, 'runs already'],
  [
    "the original's advertised listener",
    'm4,m5,m6',
    { 'advertised.listeners': 'PLAINTEXT://m2:9092' },
    'runs already',
  ],
  ["Kafka's keys", '', kafkaKeys(5, 'm4:9093,m5:9093,m6:9093'), 'runs already'],
  ['a list that lacks a voter', 'm4,m5', {}, 'lacks the voters 3'],
])('a copy of a running voter is refused with %s', (_, list, settings, reason) =>
  withSingleNode(async (world) => {
    await world.grow()
    await expect(world.startCopy(2, list, settings)).rejects.toThrow(reason)
  }),
)

it.each(['m1,m5', 'm1,m2'])(
  'a copy of a running broker does not oust it, with the list %s',
  (list) =>
    withSingleNode(async (world) => {
      await Promise.all([world.join(1), world.join(2, BROKER)])
      const before = world.brokerEpochs()
      const settings = {
        ...BROKER,
        listeners: 'PLAINTEXT://:9092',
        'initial.broker.registration.timeout.ms': '5000',
      }
      await expect(world.startCopy(2, list, settings)).rejects.toThrow('DUPLICATE_BROKER')
      expect(world.brokerEpochs()).toEqual(before)
    }),
)

it('a killed node rejoins without waiting for its session to end', () =>
  withSingleNode(async (world) => {
    await world.grow()
    for (const ids of [[2], [1], ALL]) {
      for (const id of ids) world.node(id).kill()
      const nodes = await Promise.all(ids.map((id) => world.join(id)))
      for (const { startedInMs } of nodes) expect(startedInMs).toBeLessThan(1_000)
      await world.sleep(1_000)
    }
  }))

it('a node that has moved keeps its place when its old machine starts again', () =>
  withSingleNode(async (world) => {
    await world.grow()
    await world.stop(2)
    await world.startCopy(2, 'm1,m5,m3')
    await world.until(() => world.hostsOn(1) === 'm1,m3,m5')
    await expect(world.join(2)).rejects.toThrow('runs already at m5:9093')
  }))

it('voters whose addresses have all changed name cluster.join, and start with it', () =>
  withSingleNode(async (world) => {
    await world.grow()
    for (const id of ALL) world.node(id).kill()
    void world.startCopy(1, '', kafkaKeys(4, 'm4:9093,m5:9093,m6:9093'))
    await world.sleep(4_000)
    expect(world.node(4).log.join()).toContain('with the new ones in cluster.join')
    await Promise.all(ALL.map((id) => world.startCopy(id, 'm4,m5,m6')))
    expect(world.hostsOn(4)).toBe('m4,m5,m6')
  }))

it("voters that have taken each other's addresses start", () =>
  withSingleNode(async (world) => {
    await world.grow()
    const disks = ALL.map((id) => ({ id, machine: (id % 3) + 1, disk: world.snapshot(id) }))
    for (const { machine, disk } of disks) world.restore(machine, disk)
    const nodes = disks.map(async ({ id, machine }) => {
      await world.sleep(id * 500)
      return world.join(machine, { 'cluster.join': 'm2,m3,m1', 'node.id': String(id) })
    })
    expect((await Promise.all(nodes)).map(({ kafka }) => kafka[0]?.host)).toEqual([
      'm2',
      'm3',
      'm1',
    ])
  }))

it('a broker that runs on while its controller moves gives its address again', () =>
  withSingleNode(async (world) => {
    const servers = { 'controller.quorum.bootstrap.servers': 'm1:9093,m4:9093' }
    await Promise.all([world.join(1), world.join(2, { ...BROKER, ...servers })])
    world.node(1).kill()
    const { metadata } = await world.startCopy(1, 'm4,m2')
    await world.sleep(5_000)
    expect(metadata.image.cluster.broker(2)).toMatchObject({
      fenced: false,
      endpoints: [{ host: 'm2' }],
    })
  }))
