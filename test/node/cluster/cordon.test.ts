/**
 * Cordons on whole nodes, set as `highwater broker cordon` sets them.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { present } from '#foundation/base'
import { ClusterClient } from '#client'
import {
  alterConfigs,
  cordonBroker,
  createTopic,
  describeLogDirs,
  uncordonBroker,
  updateFeatures,
} from '#client/admin'
import { cluster, standalone } from '../storage/nodes.fixture.ts'
import type { TestNode } from '../storage/nodes.fixture.ts'

const KEY = 'cordoned.log.dirs'
const TWO_DIRS = { 'log.dirs': '/a,/b' }

/** Lets simulated time pass while a client works through this node. */
async function through<T>(node: TestNode, work: (client: ClusterClient) => Promise<T>): Promise<T> {
  const io = { ...node.io, fetchJson: () => Promise.reject(new Error('No HTTP here')) }
  const client = new ClusterClient(io, [{ host: `m${node.id}`, port: 9092 }], 30_000, 'test')
  const { world } = node.machine
  try {
    return await world.settle(work(client), { forMs: 120_000 })
  } finally {
    await world.settle(client.close(), { forMs: 120_000 })
  }
}

function set(node: TestNode, value: string | null): Promise<unknown> {
  const target = { kind: 'broker', name: String(node.id) } as const
  return through(node, (client) => alterConfigs(client, target, [{ name: KEY, value }], false))
}

/** Creates a topic of four partitions with one replica. */
function create(client: ClusterClient, name: string): Promise<unknown> {
  return createTopic(client, { name, partitions: 4, replicationFactor: 1 })
}

function brokersOf(node: TestNode, topic: string): number[] {
  const { partitions } = present(node.running.metadata.image.topics.byName(topic), 'It exists')
  return [...new Set(partitions.flatMap(({ replicas }) => replicas))].sort((a, b) => a - b)
}

async function dirsOf(node: TestNode): Promise<string[]> {
  const dirs = await through(node, (client) => describeLogDirs(client, node.id))
  return dirs.map((dir) => `${dir.path} ${dir.replicas.length}${dir.isCordoned ? ' cordoned' : ''}`)
}

test('a cordon holds from its answer on, while the broker is down, and after its restart', async () => {
  const [controller, two, three] = await cluster(['controller', 'broker', 'broker'], {
    // Only a heartbeat out of turn can bring the news in time.
    'broker.heartbeat.interval.ms': '20000',
    'broker.session.timeout.ms': '60000',
  })
  await controller.start({}, [two, three])
  await through(two, async (client) => {
    await alterConfigs(client, { kind: 'broker', name: '3' }, [{ name: KEY, value: '*' }], false)
    await create(client, 'at-once')
  })
  expect(brokersOf(controller, 'at-once')).toEqual([2])

  await three.stop()
  const both = { name: 'both', partitions: 1, replicationFactor: 2 }
  await expect(through(two, (client) => createTopic(client, both))).rejects.toThrow(/cordoned/)
  await expect(through(two, (client) => uncordonBroker(client, 3))).rejects.toThrow(/it is down/)

  await three.start()
  await through(two, (client) => create(client, 'restarted'))
  expect(brokersOf(controller, 'restarted')).toEqual([2])
  expect(three.log).toContain('info log.dir.cordoned: Cordoned log directories: /a')

  await through(two, async (client) => {
    expect(await uncordonBroker(client, 3)).toEqual([])
    await create(client, 'free')
  })
  expect(brokersOf(controller, 'free')).toEqual([2, 3])
})

test('new replicas avoid a cordoned log dir, and those in it go on working', async () => {
  const node = standalone(TWO_DIRS)
  await node.start()
  await through(node, (client) => create(client, 'old'))
  expect(await dirsOf(node)).toEqual(['/a 2', '/b 2'])
  expect(await through(node, (client) => cordonBroker(client, 1, ['/a/']))).toEqual(['/a'])
  await through(node, (client) => create(client, 'new'))
  expect(await dirsOf(node)).toEqual(['/a 2 cordoned', '/b 6'])
  for (const index of [0, 1, 2, 3]) expect(await node.produce('old', index)).toBe(0)

  // This topic has no folders yet when the last log dir is cordoned.
  await through(node, (client) => create(client, 'idle'))
  expect(await through(node, (client) => cordonBroker(client, 1, ['/b']))).toEqual(['/a', '/b'])
  await expect(through(node, (client) => create(client, 'late'))).rejects.toThrow(
    'All brokers are cordoned. (INVALID_REPLICATION_FACTOR)',
  )
  expect(await node.produce('idle')).toBe(0)
})

test('a cordon in the file is overridden at run time', async () => {
  const node = standalone({ ...TWO_DIRS, [KEY]: '*' })
  await node.start()
  await expect(through(node, (client) => create(client, 't'))).rejects.toThrow(/cordoned/)
  expect(await through(node, (client) => uncordonBroker(client, 1, ['/a']))).toEqual(['/b'])
  expect(await through(node, (client) => uncordonBroker(client, 1))).toEqual([])
  await set(node, null)
  expect(await dirsOf(node)).toEqual(['/a 0 cordoned', '/b 0 cordoned'])
})

test('a path that is no log dir is refused, but a stored one keeps no node from starting', async () => {
  const node = standalone(TWO_DIRS)
  await expect(node.start({ [KEY]: '/c' })).rejects.toThrow(`Cannot set ${KEY}: found '/c'`)
  node.kill()
  await node.start()
  for (const value of ['/c', '/a,*']) {
    await expect(set(node, value)).rejects.toThrow(/wanted \* alone, .* \/a, \/b \(INVALID_REQUEST/)
  }
  await node.stop()
  await node.start({ 'log.dirs': '/a,/b,/c' })
  await set(node, '/b,/c')
  await node.stop()

  await node.start()
  expect(await dirsOf(node)).toEqual(['/a 0', '/b 0 cordoned'])
  expect(node.log.join('\n')).toContain(`An entry of ${KEY} has no effect: found '/c'`)
  expect(await through(node, (client) => cordonBroker(client, 1, ['/a']))).toEqual(['/a', '/b'])
})

test('a cordon in the file waits for its metadata.version', async () => {
  const [node] = await cluster(['broker,controller'], { [KEY]: '*' })
  node.disk.removeTree('/a')
  await node.format({}, '4.2')
  await node.start()
  expect(node.log.join('\n')).toContain(`${KEY} has no effect until metadata.version is 4.3-IV0`)
  await expect(through(node, (client) => cordonBroker(client, 1))).rejects.toThrow(/needs metadata/)
  await through(node, (client) => create(client, 'before'))
  expect(await dirsOf(node)).toEqual(['/a 4'])

  const level = { name: 'metadata.version', level: 30 }
  await through(node, (client) => updateFeatures(client, [level], 'upgrade', false))
  await node.pass(200)
  await expect(through(node, (client) => create(client, 'after'))).rejects.toThrow(/cordoned/)
})
