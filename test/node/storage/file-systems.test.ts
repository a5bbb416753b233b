/**
 * Nodes on file systems with the rules of macOS and Windows.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import { cluster, standalone } from './nodes.fixture.ts'
import type { TestNode } from './nodes.fixture.ts'

const MAC = { ignoresCase: true }
const WINDOWS = { ignoresCase: true, holdsFiles: { scanChance: 0 } }

const topicsOf = ({ running }: TestNode) => Array.from(running.metadata.image.topics, (t) => t.name)
const foldersOf = ({ disk }: TestNode) =>
  disk.list('/a').flatMap(({ name }) => (/^t-/i.test(name) ? name : []))

/** A controller and broker 3 on Linux, and broker 2 on a Mac. The controller accepts `t` and `T`. */
async function mixed() {
  const nodes = await cluster(['controller', 'broker', 'broker'], {}, [{}, MAC, {}])
  const [controller, mac, linux] = nodes
  await controller.start({}, [mac, linux])
  return { mac, linux }
}

describe('where letter case is ignored', () => {
  test('only one spelling of a topic exists at a time', async () => {
    const node = standalone({}, MAC)
    await node.start()
    for (const name of ['t', 'T']) await node.create(name, [1])
    expect([topicsOf(node), await node.produce('t')]).toEqual([['t'], 0])
    await node.delete('t')
    await node.create('T', [1])
    expect([topicsOf(node), await node.produce('T'), node.warnings]).toEqual([['T'], 0, []])
  })

  test('two replicas that open at the same moment do not share a directory, and the log says why', async () => {
    const { mac, linux } = await mixed()
    await mac.stop()
    for (const name of ['t', 'T']) await linux.create(name, [3, 2])
    await mac.start()
    await mac.pass(16_000)
    expect(Array.from(mac.running.logs.opened(), ({ topic }) => `${topic}-0`)).toEqual(
      foldersOf(mac),
    )
    expect(mac.warnings).toEqual([
      expect.stringMatching(/^replica.open.failed: Cannot open t-0: .*upper and lower case/i),
    ])
  })

  test('a partition that is opened by its first write says why it fails, and works once its twin is gone', async () => {
    const { mac } = await mixed()
    for (const name of ['t', 'T']) await mac.create(name, [2])
    expect(await mac.produce('t')).toBe(0)
    for (let i = 0; i < 2; i++) expect(await mac.produce('T')).toBe('KAFKA_STORAGE_ERROR')
    expect(mac.warnings).toEqual([expect.stringMatching(/Cannot open T-0: .* t-0 is in use/)])
    await mac.delete('t')
    expect(await mac.produce('T')).toBe(0)
  })

  test('a stray with another spelling is set aside', async () => {
    const node = standalone({}, MAC)
    await node.start()
    node.restore('/a/t-0', new Map([['notes.txt', Buffer.from('mine')]]))
    await node.create('T', [1])
    expect(await node.produce('T')).toBe(0)
    expect(foldersOf(node).sort()).toEqual(['T-0', expect.stringMatching(/^t-0\..*-stray$/)])
  })

  test('the metadata log is never set aside', async () => {
    const { mac } = await mixed()
    await mac.create('__CLUSTER_METADATA', [2])
    expect(await mac.produce('__CLUSTER_METADATA')).toBe('KAFKA_STORAGE_ERROR')
  })
})

describe('where open files hold up renames', () => {
  async function used(): Promise<TestNode> {
    const node = standalone({ 'log.segment.delete.delay.ms': '0' }, WINDOWS)
    await node.start()
    for (const name of ['t', 'u']) {
      await node.create(name, [1])
      await node.produce(name)
    }
    await node.pass(6_000)
    return node
  }

  test('a reader of a checkpoint delays it, and nothing else', async () => {
    const node = await used()
    const path = '/a/replication-offset-checkpoint'
    const reader = node.disk.open(path, 'read')
    await node.produce('t')
    await node.pass(8_000)
    expect(await node.produce('t')).toBe(2)
    reader.close()
    await node.pass(6_000)
    expect(node.disk.readFile(path).toString()).toContain('t 0 3')
    expect(node.warnings).toEqual([])
  })

  test('a deleted topic goes when its last file is closed', async () => {
    const node = await used()
    const reader = node.disk.open('/a/t-0/partition.metadata', 'read')
    await node.delete('t')
    await node.pass(5_000)
    expect([foldersOf(node), await node.produce('u')]).toEqual([['t-0'], 1])
    reader.close()
    await node.pass(1_000)
    expect([foldersOf(node), node.warnings]).toEqual([[], []])
  })

  test('a directory that is held for good stays as a stray, and the node goes on', async () => {
    const node = await used()
    const reader = node.disk.open('/a/t-0/partition.metadata', 'read')
    await node.delete('t')
    await node.pass(61_000)
    expect(node.warnings).toEqual([expect.stringMatching(/^log.remove.failed: .*t-0/)])
    expect([node.running.logs.dirs[0]?.strays, await node.produce('u')]).toEqual([['t-0'], 1])
    reader.close()
    await node.create('t', [1])
    expect(await node.produce('t')).toBe(0)
  })
})
