/**
 * What a starting broker does when its partition directories and the metadata disagree.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from '#kafka/protocol'
import { cluster, standalone } from './nodes.fixture.ts'
import type { TestNode } from './nodes.fixture.ts'

const NO_LEADER = 'NOT_LEADER_OR_FOLLOWER'
const AT_ONCE = { 'log.segment.delete.delay.ms': '0' }

/** A stopped node with one record in each of two partitions of `t`. */
async function used(settings: Record<string, string> = {}): Promise<TestNode> {
  const node = standalone({ ...AT_ONCE, ...settings })
  await node.start()
  await node.create('t', [1], [1])
  for (const index of [0, 1]) expect(await node.produce('t', index)).toBe(0)
  await node.stop()
  return node
}

/** A controller and the brokers 2 and 3, with one record in `t-0`, which broker 2 leads. */
async function replicated(settings: Record<string, string> = {}) {
  const nodes = await cluster(['controller', 'broker', 'broker'], { ...AT_ONCE, ...settings })
  const [controller, two, three] = nodes
  await controller.start({}, [two, three])
  await two.create('t', [2, 3])
  expect(await two.produce('t')).toBe(0)
  return nodes
}

const losses = ({ warnings }: TestNode) => warnings.filter((line) => line.startsWith('log.lost'))
const foldersOf = ({ disk }: TestNode) =>
  disk.list('/a').flatMap(({ name }) => (name.startsWith('t-') ? name : []))
const logEndOf = (node: TestNode) => [...node.running.logs.opened()][0]?.logEnd

describe('a partition whose directory is gone', () => {
  test('has no leader, at every start, until the directory is back', async () => {
    const node = await used()
    const saved = node.files('/a/t-0')
    node.disk.removeTree('/a/t-0')
    for (let i = 0; i < 2; i++) {
      await node.start()
      expect([await node.produce('t'), await node.produce('t', 1)]).toEqual([NO_LEADER, i + 1])
      expect(losses(node)).toEqual([expect.stringMatching(/missing \(t-0\).*--accept-data-loss/)])
      await node.stop()
    }
    node.restore('/a/t-0', saved)
    await node.start()
    expect([await node.produce('t'), node.warnings]).toEqual([1, []])
  })

  test('starts empty after an unclean election', async () => {
    const node = await used()
    node.disk.removeTree('/a/t-0')
    await node.start()
    await node.electUnclean('t')
    expect(await node.produce('t')).toBe(0)
    await node.stop()
    await node.start()
    expect([await node.produce('t'), node.warnings]).toEqual([1, []])
  })

  test('starts empty if the operator creates an empty directory for it', async () => {
    const node = await used()
    node.disk.removeTree('/a/t-0')
    await node.start()
    await node.stop()
    node.disk.makeDirectory('/a/t-0')
    await node.start()
    expect(await node.produce('t')).toBe(0)
  })

  test('is copied from its leader', async () => {
    const [, two, three] = await replicated()
    await three.stop()
    three.disk.removeTree('/a/t-0')
    await three.start()
    await two.stop()
    expect(await three.produce('t')).toBe(1)
  })

  test('does not make the other replicas drop their records', async () => {
    const [, two, three] = await replicated()
    await three.stop()
    await two.stop()
    two.disk.removeTree('/a/t-0')
    await two.start({}, [three])
    expect(await two.produce('t')).toBe(NO_LEADER)
    await two.electUnclean('t')
    await two.pass(2_000)
    expect([await three.produce('t'), logEndOf(two)]).toEqual([1, 2])
  })

  test('does not hand over to a replica that a reassignment has not filled yet', async () => {
    const roles = ['controller', 'broker', 'broker'] as const
    const [controller, two, three] = await cluster(roles, { 'min.insync.replicas': '2' })
    await controller.start({}, [two, three])
    await three.stop()
    await two.create('t', [2])
    expect(await two.produce('t')).toBe(0)
    const topics = [{ name: 't', partitions: [{ partitionIndex: 0, replicas: [2, 3] }] }]
    await two.ask((to) =>
      to.send(AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, { topics }),
    )
    await two.stop()
    const saved = two.files('/a/t-0')
    two.disk.removeTree('/a/t-0')
    await two.start({}, [three])
    await two.pass(2_000)
    expect([await two.produce('t'), await three.produce('t')]).toEqual([NO_LEADER, NO_LEADER])
    await two.stop()
    two.restore('/a/t-0', saved)
    await two.start()
    expect(await two.produce('t')).toBe(1)
  })

  test('is still noticed after a start that did not get far', async () => {
    const [controller, two, three] = await replicated()
    for (const node of [three, two, controller]) await node.stop()
    two.disk.removeTree('/a/t-0')
    await two.startAndGiveUp()
    await two.start({}, [controller])
    expect(await two.produce('t')).toBe(NO_LEADER)
  })

  test('is no loss if it was moved to another log dir', async () => {
    const node = await used({ 'log.dirs': '/a,/b' })
    node.disk.rename('/a/t-0', '/b/t-0')
    await node.start()
    expect([await node.produce('t'), node.warnings]).toEqual([1, []])
  })

  test('is no loss if a crash interrupted the deletion of an earlier topic', async () => {
    const node = await used()
    const path = '/a/recovery-point-offset-checkpoint'
    const lines = node.disk.readFile(path)
    await node.start()
    await node.delete('t')
    await node.create('t', [1])
    node.kill()
    node.disk.writeFile(path, lines)
    node.disk.makeDirectory(`/a/t-0.${'0'.repeat(32)}-delete`)
    await node.start()
    node.kill()
    await node.start()
    expect([await node.produce('t'), losses(node)]).toEqual([0, []])
  })

  test('is no loss if it belonged to an earlier topic with that name', async () => {
    const [, two, three] = await replicated()
    await three.stop()
    await two.delete('t')
    await two.create('t', [3, 2])
    three.disk.removeTree('/a/t-0')
    await three.start()
    expect(losses(three)).toEqual([])
  })
})

test('a log dir that is left out or empty is reported, and its partitions wait for it', async () => {
  const node = await used({ 'log.dirs': '/a,/b' })
  const saved = node.files('/b')
  node.disk.removeTree('/b')
  for (const dirs of ['/a', '/a,/b']) {
    await node.start({ 'log.dirs': dirs })
    expect(await node.produce('t', 1)).toBe(NO_LEADER)
    expect(losses(node)).toEqual([expect.stringMatching(/missing \(t-1\).*is not mounted/)])
    await node.stop()
  }
  node.restore('/b', saved)
  await node.start()
  expect([await node.produce('t', 1), node.warnings]).toEqual([1, []])
})

describe('the only replica of a partition, whose segments are gone', () => {
  const SEGMENT = '/a/t-0/00000000000000000000.log'
  const leaderOf = (node: TestNode) =>
    node.running.metadata.image.topics.byName('t')?.partitions[0]?.leader

  test.each(['stop', 'kill'] as const)(
    'has no leader, at every start after a %s, until the files are back',
    async (end) => {
      const node = await used()
      const saved = node.disk.readFile(SEGMENT)
      node.disk.removeFile(SEGMENT)
      for (let i = 0; i < 3; i++) {
        await node.start()
        expect([await node.produce('t'), await node.produce('t', 1)]).toEqual([NO_LEADER, i + 1])
        expect(leaderOf(node)).toBe(-1)
        expect(losses(node)).toEqual([
          expect.stringContaining('t-0 ends at offset 0, but had reached 1'),
        ])
        expect(node.log).toContainEqual(
          expect.stringMatching(/^error partition.waiting: .* t-0: .*--accept-data-loss/),
        )
        await node[end]()
      }
      node.disk.writeFile(SEGMENT, saved)
      await node.start()
      expect([await node.produce('t'), losses(node)]).toEqual([1, []])
    },
  )

  test('waits although a crash came before its first use', async () => {
    const node = await used()
    await node.start()
    node.kill()
    node.disk.removeFile(SEGMENT)
    await node.start()
    await node.pass(70_000)
    node.kill()
    await node.start()
    expect(await node.produce('t')).toBe(NO_LEADER)
  })

  test.each([0, 1])('goes on after an unclean election, %i restarts later', async (restarts) => {
    const node = await used()
    node.disk.removeFile(SEGMENT)
    await node.start()
    expect(await node.produce('t')).toBe(NO_LEADER)
    if (restarts > 0) {
      await node.stop()
      await node.start()
    }
    await node.electUnclean('t')
    expect(await node.produce('t')).toBe(0)
    expect(node.log).toContainEqual(
      expect.stringMatching(/^error partition.shortened: t-0 has lost/),
    )
    await node.stop()
    await node.start()
    expect([await node.produce('t'), node.warnings]).toEqual([1, []])
  })

  test('does not wait if its topic allows unclean elections', async () => {
    const node = await used({ 'unclean.leader.election.enable': 'true' })
    node.disk.removeFile(SEGMENT)
    await node.start()
    await node.produce('t')
    await node.pass(1_000)
    expect(await node.produce('t')).toBeTypeOf('number')
  })
})

describe('a topic that was deleted while the broker was down', () => {
  test('is removed, after a clean stop and after a crash', async () => {
    for (const isClean of [true, false]) {
      const [, two, three] = await replicated()
      if (isClean) await three.stop()
      else three.kill()
      await two.delete('t')
      await three.start()
      expect([foldersOf(three), three.warnings]).toEqual([[], []])
    }
  })

  test('makes way for a new topic with its name', async () => {
    const [, two, three] = await replicated()
    await three.stop()
    await two.delete('t')
    await two.create('t', [2, 3])
    await three.start()
    expect([foldersOf(three), logEndOf(three), three.warnings]).toEqual([['t-0'], 0, []])
  })

  test('stays if a snapshot has replaced the record, because restored controllers look the same', async () => {
    const [controller, two, three] = await replicated()
    await three.stop()
    await controller.stop()
    await controller.start({
      'metadata.log.max.record.bytes.between.snapshots': '1',
      'metadata.max.retention.bytes': '1',
    })
    await two.delete('t')
    for (const name of ['u', 'v']) {
      await two.pass(6_000)
      await two.create(name, [2])
    }
    await two.pass(6_000)
    expect(controller.disk.exists('/a/__cluster_metadata-0/00000000000000000000.log')).toBe(false)
    await three.start()
    expect(foldersOf(three)).toEqual(['t-0'])
  })

  test('is removed if a crash came between the record and the removal', async () => {
    const node = await used()
    const before = [...node.files('/a')].filter(([name]) => /^t-|offset-checkpoint$/.test(name))
    await node.start()
    await node.delete('t')
    node.kill()
    node.restore('/a', new Map([...node.files('/a'), ...before]))
    await node.start()
    expect(foldersOf(node)).toEqual([])
  })

  test('stays if an operator has put a backup of it back', async () => {
    const [, two, three] = await replicated()
    const backup = three.files('/a/t-0')
    await two.delete('t')
    await three.stop()
    three.restore('/a/t-0', backup)
    for (let i = 0; i < 3; i++) {
      await three.start()
      if (i === 0) three.kill()
      else await three.stop()
    }
    expect(three.files('/a/t-0')).toEqual(backup)
  })

  test('stays if the controllers have only lost their metadata', async () => {
    const [controller, two, three] = await replicated({
      'metadata.log.max.record.bytes.between.snapshots': '1',
      'metadata.max.retention.bytes': '1',
    })
    for (const node of [three, two, controller]) await node.stop()
    for (const node of [two, controller]) {
      node.disk.removeTree('/a')
      await node.format()
    }
    // The new history gets longer than the old one, in its epochs and its offsets.
    for (let i = 0; i < 3; i++) {
      await controller.start()
      await controller.stop()
    }
    await controller.start({}, [two])
    for (const name of ['u', 'v', 'w']) {
      await two.create(name, ...Array.from({ length: 20 }, () => [2]))
      await two.pass(6_000)
    }
    await three.start()
    expect(foldersOf(three)).toEqual(['t-0'])
  })
})
