/**
 * A node whose directories show that it has run before never starts as a new one.
 *
 * @module-tag ci
 */
import { describe, expect, test } from 'vitest'
import { cluster, standalone } from './nodes.fixture.ts'
import type { TestNode } from './nodes.fixture.ts'

const BOTH = 'broker,controller'
const METADATA = '/a/__cluster_metadata-0'
const SEGMENT = `${METADATA}/00000000000000000000.log`
const MARKER = '/a/.kafka_cleanshutdown'
const TWO_DIRS = { 'log.dirs': '/a,/b' }
const SWAPPED = { 'log.dirs': '/b,/a' }

/** Starts the node, and writes one record into `t-0`. */
async function fill(node: TestNode, peers: readonly TestNode[] = []): Promise<TestNode> {
  await node.start({}, peers)
  await node.create('t', [node.id])
  expect(await node.produce('t')).toBe(0)
  return node
}

async function used(node: TestNode, peers: readonly TestNode[] = []): Promise<TestNode> {
  await (await fill(node, peers)).stop()
  return node
}

async function expectRefusal(
  node: TestNode,
  message: RegExp,
  changes: Record<string, string> = {},
): Promise<void> {
  // As text, because `toEqual` takes seconds for buffers of some megabytes.
  const files = () =>
    ['/a', '/b', '/new'].map(
      (dir) => new Map(Array.from(node.files(dir), ([name, it]) => [name, it.toString('base64')])),
    )
  const before = files()
  await expect(node.start(changes)).rejects.toThrow(message)
  expect(files()).toEqual(before)
}

describe('the place of the metadata log', () => {
  test('log.dirs in another order is refused, and the way out works', async () => {
    const [voter] = await cluster([BOTH], TWO_DIRS)
    for (const node of [voter, standalone(TWO_DIRS)]) {
      await used(node)
      await expectRefusal(node, /is in \/a\/__cluster_metadata-0.*metadata.log.dir=\/a/, SWAPPED)
      await node.start({ ...SWAPPED, 'metadata.log.dir': '/a' })
      expect([await node.produce('t'), node.warnings]).toEqual([1, []])
    }
  })

  test('a new metadata.log.dir is refused, formatted or not', async () => {
    const moved = { 'metadata.log.dir': '/new' }
    await expectRefusal(await used(standalone()), /Set metadata.log.dir=\/a/, moved)
    const [node] = await cluster([BOTH])
    await (await used(node)).format(moved)
    await expectRefusal(node, /Set metadata.log.dir=\/a/, moved)
  })

  test('another order between formatting and the first start is refused', async () => {
    const [node] = await cluster([BOTH], TWO_DIRS)
    await expectRefusal(node, /\/a was formatted for the metadata log/, SWAPPED)
  })

  test('a node that is only a controller may have it below log.dirs', async () => {
    const nested = { 'metadata.log.dir': '/a/meta' }
    const [controller, broker] = await cluster(['controller', 'broker'], nested)
    for (let i = 0; i < 2; i++) {
      await controller.start()
      expect(controller.warnings).toEqual([])
      await controller.stop()
    }
    await expect(broker.start()).rejects.toThrow('lies in the log directory /a')
  })

  test('a second metadata log is reported, and the configured one is used', async () => {
    const node = await used(standalone(TWO_DIRS))
    node.restore('/b/__cluster_metadata-0', node.files(METADATA))
    await node.start()
    expect(await node.produce('t')).toBe(1)
    expect(node.warnings).toEqual([expect.stringContaining('Ignoring the metadata log in /b/')])
  })

  test('a broker copies its metadata log again, wherever the old one is', async () => {
    const [controller, broker] = await cluster(['controller', 'broker'], TWO_DIRS)
    await used(broker, [controller])
    await broker.start(SWAPPED)
    expect(broker.warnings).toEqual([expect.stringContaining('Ignoring the metadata log in /a/')])
    await broker.stop()
    for (const dir of ['/a', '/b']) broker.disk.removeTree(`${dir}/__cluster_metadata-0`)
    await broker.start()
    expect([await broker.produce('t'), broker.warnings]).toEqual([1, []])
  })
})

describe('a lost metadata log', () => {
  test('stops the only voter, after a clean stop and after a crash', async () => {
    for (const isClean of [true, false]) {
      const node = await fill(standalone())
      if (isClean) await node.stop()
      else node.kill()
      node.disk.removeTree(METADATA)
      await expectRefusal(node, /as a new cluster.*a node has run here: \/a has.* t-0/)
    }
  })

  test('is noticed if only its segments are gone', async () => {
    const [node] = await cluster([BOTH])
    ;(await used(node)).disk.removeFile(SEGMENT)
    await expectRefusal(node, /as a new cluster/)
  })

  test('is noticed if its log dir is an empty mount point, or is left out', async () => {
    const node = await used(standalone(TWO_DIRS))
    await expectRefusal(node, /as a new cluster.*\/b was left by a broker/, { 'log.dirs': '/b' })
    node.disk.removeTree('/a')
    node.disk.makeDirectory('/a')
    await expectRefusal(node, /as a new cluster/)
  })

  test('stops one of several voters, unless its directory was formatted anew', async () => {
    const [one, ...peers] = await cluster([BOTH, 'controller', 'controller'], {
      'log.dirs': '/b',
      'metadata.log.dir': '/a',
    })
    ;(await used(one, peers)).disk.removeTree(METADATA)
    await expectRefusal(one, /as a new voter/)
    one.disk.removeTree('/a')
    await one.format()
    await one.start()
    expect(await one.produce('t')).toBe(1)
    expect(one.warnings).toContainEqual(expect.stringContaining('without its earlier metadata'))
  })

  test('stops a node that is only a controller', async () => {
    const [node] = await cluster(['controller'])
    await node.start()
    await node.stop()
    node.disk.removeTree(METADATA)
    await expectRefusal(node, /has the marker of a clean stop/)
  })

  test('is only reported in a directory without an identity', async () => {
    const node = await used(standalone())
    node.disk.removeTree(METADATA)
    node.disk.removeFile('/a/meta.properties')
    await node.start()
    expect(node.warnings).toContainEqual(expect.stringMatching(/^log.lost: .*checkpoints of t-0/))
  })

  test('is not suspected in a new voter that was stopped before its first election', async () => {
    const [one, two] = await cluster([BOTH, BOTH])
    one.restore('/a/copied-0', new Map([['00000000000000000000.log', Buffer.from('records')]]))
    await one.startAndGiveUp()
    await one.start({}, [two])
    expect(one.warnings).toEqual([expect.stringMatching(/^log.stray/)])
  })
})

describe('a metadata log that lacks its end', () => {
  function damage({ disk }: TestNode): Buffer {
    const bytes = Buffer.from(disk.readFile(SEGMENT))
    bytes.write('?', bytes.length - 2)
    disk.writeFile(SEGMENT, bytes)
    return bytes
  }

  test('an older copy stops the only voter, until the operator accepts it', async () => {
    const node = await used(standalone())
    const older = node.files(METADATA)
    await node.start()
    await node.stop()
    node.restore(METADATA, older)
    for (let i = 0; i < 2; i++) await expect(node.start()).rejects.toThrow('It is an older copy')
    node.disk.removeFile(MARKER)
    await node.start()
  })

  test('damage after a clean stop is not cut off the only copy, until the operator accepts it', async () => {
    const node = await used(standalone())
    const bytes = damage(node)
    for (let i = 0; i < 2; i++) await expect(node.start()).rejects.toThrow(`remove ${MARKER}`)
    expect(node.disk.readFile(SEGMENT)).toEqual(bytes)
    node.disk.removeFile(MARKER)
    await node.start()
    expect(node.warnings).toContainEqual(expect.stringMatching(/^log.cut/))
  })

  test('one of several voters cuts the damage off, and copies the rest', async () => {
    const [one, ...peers] = await cluster([BOTH, 'controller', 'controller'])
    damage(await used(one, peers))
    await one.start()
    expect(await one.produce('t')).toBe(1)
  })

  test('a snapshot without the segments after it is reported', async () => {
    const node = await fill(standalone({ 'metadata.log.max.record.bytes.between.snapshots': '1' }))
    await node.pass(10_000)
    await node.stop()
    for (const name of node.files(METADATA).keys()) {
      if (name.endsWith('.log')) node.disk.removeFile(`${METADATA}/${name}`)
    }
    await node.start()
    expect(node.warnings).toEqual([expect.stringContaining('does not continue its snapshot')])
  })
})

test('a voter without its quorum-state is reported', async () => {
  const node = await used(standalone())
  node.disk.removeFile(`${METADATA}/quorum-state`)
  await node.start()
  expect(node.warnings).toEqual([expect.stringContaining('has forgotten its last vote')])
})

test('two log dirs with one directory id are refused', async () => {
  const node = await used(standalone())
  node.restore('/b', node.files('/a'))
  await expectRefusal(node, /\/a and \/b: they have the same directory.id/, TWO_DIRS)
})

test('a log dir without meta.properties stops a node of a cluster', async () => {
  const [node] = await cluster([BOTH], TWO_DIRS)
  ;(await used(node)).disk.removeTree('/b')
  await expect(node.start()).rejects.toThrow(/\/b: it has no meta.properties.*mount it/)
})
