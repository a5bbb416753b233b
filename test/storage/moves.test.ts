/**
 * AlterReplicaLogDirs and DescribeLogDirs on whole nodes with the log dirs `/a` and `/b`.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import {
  AlterReplicaLogDirsRequest,
  AlterReplicaLogDirsResponse,
  DescribeLogDirsRequest,
  DescribeLogDirsResponse,
  errorName,
} from '#kafka/protocol'
import { deleteStrays } from '../../src/app/node/storage/strays.ts'
import { cluster, standalone } from '../node/storage/nodes.fixture.ts'
import type { TestNode } from '../node/storage/nodes.fixture.ts'

const DIRS = { 'log.dirs': '/a,/b', 'metadata.log.dir': '/m' }
const SLOW = { 'replica.alter.log.dirs.io.max.bytes.per.second': '400' }

async function move(node: TestNode, path: string, name = 't', index = 0): Promise<string> {
  const dirs = [{ path, topics: [{ name, partitions: [index] }] }]
  const { results } = await node.ask((to) =>
    to.send(AlterReplicaLogDirsRequest, AlterReplicaLogDirsResponse, { dirs }),
  )
  return errorName(results[0]?.partitions[0]?.errorCode ?? -1)
}

async function copies(node: TestNode, topic = 't') {
  const { results } = await node.ask((to) =>
    to.send(DescribeLogDirsRequest, DescribeLogDirsResponse, {
      topics: [{ topic, partitions: [0] }],
    }),
  )
  return results.flatMap(({ logDir, topics }) =>
    topics.flatMap(({ partitions }) => partitions.map((one) => ({ logDir, ...one }))),
  )
}

function replicaOf(node: TestNode) {
  return node.running.metadata.image.topics.byName('t')?.partitions[0]
}

function directoryIdOf(node: TestNode, path: string): string | undefined {
  return /directory\.id=(.*)/.exec(node.disk.readFile(`${path}/meta.properties`).toString())?.[1]
}

function namesIn(node: TestNode, path: string): string[] {
  return node.disk.list(path).flatMap(({ name }) => (name.startsWith('t-0') ? name : []))
}

test('leader and follower move while every write succeeds, and the controller learns of it', async () => {
  const nodes = await cluster(['broker,controller', 'broker'], { ...DIRS, ...SLOW }, [
    { syncMs: [5, 20] },
    { syncMs: [5, 20] },
  ])
  const [one, two] = nodes
  await one.start({}, [two])
  await one.create('t', [1, 2])
  let end = 0
  while (end < 10) expect(await one.produce('t')).toBe(end++)
  for (const node of nodes) expect(await move(node, '/b')).toBe('NONE')
  const [present, future] = await copies(one)
  expect(present).toMatchObject({ logDir: '/a', isFutureKey: false, offsetLag: 0 })
  expect(future).toMatchObject({ logDir: '/b', isFutureKey: true })
  expect(future?.offsetLag).toBeGreaterThan(0)

  while (nodes.some((node) => namesIn(node, '/a').length > 0) && end < 200) {
    expect(await one.produce('t')).toBe(end++)
  }
  expect(await one.produce('t')).toBe(end)
  const directories = nodes.map((node) => directoryIdOf(node, '/b'))
  expect(replicaOf(one)).toMatchObject({ leader: 1, leaderEpoch: 0, isr: [1, 2], directories })
  const [first, second] = nodes.map((node) => node.files('/b/t-0').get('00000000000000000000.log'))
  expect([first?.length, second]).toEqual([69 * (end + 1), first])
  expect([...one.warnings, ...two.warnings]).toEqual([])
})

test('refusals are those of Apache Kafka, and a replica that comes later goes to the wished log dir', async () => {
  const [one, two] = await cluster(['broker,controller', 'broker'], DIRS)
  await one.start({}, [two])
  await one.create('elsewhere', [2])
  expect([
    await move(one, '/c'),
    await move(one, '/m'),
    await move(one, '/b', 'x'.repeat(249)),
    await move(one, '/b', 'elsewhere'),
    await move(one, '/b'),
  ]).toEqual([
    'LOG_DIR_NOT_FOUND',
    'LOG_DIR_NOT_FOUND',
    'INVALID_TOPIC_EXCEPTION',
    'REPLICA_NOT_AVAILABLE',
    'UNKNOWN_TOPIC_OR_PARTITION',
  ])
  await one.create('t', [1, 2])
  expect(await copies(one)).toMatchObject([{ logDir: '/b', isFutureKey: false }])
  expect(one.log.filter((line) => line.includes('log.move'))).toEqual([])
})

test('a cordoned log dir takes no replica, but keeps its own', async () => {
  const node = standalone({ ...DIRS, ...SLOW })
  await node.start()
  await node.create('t', [1])
  await node.create('u', [1])
  for (const name of ['t', 't', 't', 't', 'u']) await node.produce(name)
  await node.stop()
  await node.start({ 'cordoned.log.dirs': '/a' })
  expect(await move(node, '/a', 'u')).toBe('INVALID_REPLICA_ASSIGNMENT')
  expect([await move(node, '/b'), await move(node, '/a')]).toEqual(['NONE', 'NONE'])
  expect(await copies(node)).toMatchObject([{ logDir: '/a' }])
})

test.each([
  ['target', 'between the renames', '/a', 'before'],
  ['source', 'between the renames', '/b', 'before'],
  ['target', 'before the controller knows', '/a', 'after'],
] as const)(
  'without the %s after a crash %s, the replica waits for it',
  async (_dir, _moment, alone, when) => {
    const node = standalone(DIRS)
    await node.start()
    await node.create('t', [1])
    expect([await node.produce('t'), await node.produce('t')]).toEqual([0, 1])
    node.machine.volume.inject({
      operations: ['rename'],
      path: /-future$/,
      effect: { kind: 'kill', when },
    })
    await move(node, '/b')
    await node.pass(1000)
    node.kill()
    expect(namesIn(node, '/a')).toEqual([expect.stringMatching(/-delete$/)])

    await node.start({ 'log.dirs': alone })
    expect([await node.produce('t'), await copies(node)]).toEqual(['NOT_LEADER_OR_FOLLOWER', []])
    expect(await move(node, alone)).toBe('KAFKA_STORAGE_ERROR')
    await node.stop()
    const deletions = await node.machine.world.settle(
      deleteStrays(node.io, [alone, '/m'], (all) => all),
    )
    const refusals = alone === '/b' ? [expect.stringContaining('the last copy')] : []
    expect(deletions.map(({ refusal }) => refusal)).toEqual(refusals)

    await node.start()
    expect(await node.produce('t')).toBe(2)
    expect([namesIn(node, '/a'), namesIn(node, '/b')]).toEqual([[], ['t-0']])
    expect(replicaOf(node)?.directories).toEqual([directoryIdOf(node, '/b')])
  },
)
