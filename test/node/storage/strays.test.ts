/** @module-tag ci */
import { expect, test } from 'vitest'
import { wholeBatches } from '#kafka/records'
import { deleteStrays, findStrays } from '../../../src/app/node/storage/strays.ts'
import { cluster, standalone } from './nodes.fixture.ts'
import type { TestNode } from './nodes.fixture.ts'

const ASIDE = `t-0.${'a'.repeat(32)}-stray`
const FUTURE = `t-0.${'b'.repeat(32)}-future`

/** A running node with the replica `t-0`, and one stray of each kind. */
async function withStrays(): Promise<TestNode> {
  const node = standalone()
  await node.start()
  await node.create('t', [1])
  await node.create('u', [1])
  await node.produce('t')
  await node.stop()
  await node.start()
  for (const name of [ASIDE, FUTURE, 't-1', 'u-0', 'gone-0']) {
    node.restore(`/a/${name}`, node.files('/a/t-0'))
  }
  node.restore('/a/backup-2026', new Map([['notes.txt', Buffer.from('mine')]]))
  return node
}

async function deleted({ machine, disk }: TestNode, dirs = ['/a']): Promise<string[]> {
  const entropy = { randomBytes: (size: number) => Buffer.alloc(size), random: () => 0 }
  const deletions = await machine.world.settle(deleteStrays({ disk, entropy }, dirs, (all) => all))
  return deletions.flatMap(({ stray, refusal }) => (refusal === null ? stray.name : []))
}

test('each stray is listed with its reason and size, and no replica is', async () => {
  const node = await withStrays()
  const sizeBytes = Buffer.concat([...node.files('/a/t-0').values()]).length
  expect(findStrays(node.disk, ['/a']).map((it) => [it.name, it.reason, it.sizeBytes])).toEqual([
    ['backup-2026', 'not-a-log', 4],
    ['gone-0', 'unknown-topic', sizeBytes],
    [ASIDE, 'set-aside', sizeBytes],
    [FUTURE, 'unfinished-move', sizeBytes],
    ['t-1', 'not-assigned', sizeBytes],
    ['u-0', 'other-topic-id', sizeBytes],
  ])
})

test('only what the node has set aside is deleted while it runs, or after a crash', async () => {
  const node = await withStrays()
  expect(await deleted(node)).toEqual([ASIDE])
  node.kill()
  expect(await deleted(node)).toEqual([])
})

test('after a clean stop all strays that hold a log are deleted, and the node goes on', async () => {
  const node = await withStrays()
  await node.stop()
  expect(await deleted(node)).toEqual(['gone-0', ASIDE, FUTURE, 't-1', 'u-0'])
  const folders = node.disk.list('/a').filter(({ kind }) => kind === 'directory')
  expect(folders.map(({ name }) => name).sort()).toEqual([
    '__cluster_metadata-0',
    'backup-2026',
    't-0',
  ])
  await node.start()
  expect(await node.produce('t')).toBe(1)
})

test('an older copy of the metadata log does not get a replica deleted', async () => {
  const node = standalone()
  await node.start()
  await node.stop()
  const older = node.files('/a/__cluster_metadata-0')
  await node.start()
  await node.create('t', [1])
  await node.produce('t')
  await node.stop()
  node.restore('/a/__cluster_metadata-0', older)
  expect(await deleted(node)).toEqual([])
})

test('the log dirs must be those of one node, with its metadata log', async () => {
  const [node] = await cluster(['broker,controller'], { 'log.dirs': '/a,/b' })
  await node.start()
  expect(() => findStrays(node.disk, ['/b'])).toThrow('there is no metadata log in /b')
  await expect(deleted(node, ['/a', '/c'])).rejects.toThrow('/c: it has no meta.properties')
  await node.format({ 'log.dirs': '/c', 'node.id': '2' })
  expect(() => findStrays(node.disk, ['/a', '/c'])).toThrow('wanted those of one node')
})

test.each([8, 30])(
  'no replica is deleted if the metadata log is damaged before its topic, at byte %i of a batch',
  async (at) => {
    const node = standalone()
    await node.start()
    await node.create('t', [1])
    await node.produce('t')
    await node.stop()
    const folder = '/a/__cluster_metadata-0'
    const files = node.files(folder)
    const segment = files.get('00000000000000000000.log') as Buffer
    const name = segment.indexOf('\x02t')
    const batch = [...wholeBatches(segment)].findLast(({ position }) => position < name)
    segment[(batch?.position ?? 0) + at]! ^= 0x40
    node.restore(folder, files)
    expect(findStrays(node.disk, ['/a']).map((it) => it.name)).toEqual(['t-0'])
    expect(await deleted(node)).toEqual([])
  },
)

test.for([0.3, 0.7])(
  'a power cut before the first flush of new partitions leaves nothing to warn of, if %s of the unflushed changes survive',
  async (keepChance) => {
    const [one, two] = await cluster(['broker,controller', 'broker'], {
      'log.flush.before.ack': 'false',
    })
    await one.start({}, [two])
    await one.create('t', ...Array.from({ length: 20 }, () => [1, 2]))
    await one.pass(2_000)
    two.machine.powerCut(keepChance)
    two.machine.powerOn()
    for (let start = 0; start < 2; start++) {
      await one.pass(10_000)
      await two.start()
      expect(await one.produce('t', 19)).toBe(start)
      expect(two.warnings).toEqual([])
      await two.stop()
    }
    expect(findStrays(two.machine.process('after').io.disk, ['/a'])).toEqual([])
  },
)

test('an empty directory of an unknown topic stays, without a warning', async () => {
  const node = standalone()
  await node.start()
  await node.stop()
  node.disk.makeDirectory('/a/gone-0')
  await node.start()
  expect([node.warnings, node.disk.exists('/a/gone-0')]).toEqual([[], true])
})
