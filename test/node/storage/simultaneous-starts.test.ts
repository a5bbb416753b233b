/** Several processes use the same new directories at once, on a simulated machine. */
import { describe, expect, test } from 'vitest'
import { formatDirectories } from '#broker/quorum'
import { byDepth } from '../../harness/depth.ts'
import { CLUSTER_ID, sourceOf, TestWorld } from '../../harness/test-world.ts'
import type { Settings } from '../../harness/test-world.ts'

const LOCKED = { code: 'LOCKED' }
const FORMAT = {
  clusterId: CLUSTER_ID,
  nodeId: 1,
  dirs: ['/a', '/b'],
  metadataLogDir: '/a',
  standalone: null,
  ignoreFormatted: true,
}

const alone = (port: number): Settings => ({ listeners: `PLAINTEXT://m1:${port}` })
const onlyVoter = (port: number): Settings => ({
  'node.id': '1',
  'process.roles': 'broker,controller',
  'controller.quorum.voters': `1@m1:${port + 100}`,
  'controller.listener.names': 'CONTROLLER',
  listeners: `PLAINTEXT://m1:${port},CONTROLLER://m1:${port + 100}`,
})

describe.for([
  ['a single node', alone],
  ['a voter with CLUSTER_ID', onlyVoter],
] as const)('%s', ([, settingsAt]) => {
  const sourceAt = (port: number) => ({
    ...sourceOf({ 'log.dirs': '/a,/b', ...settingsAt(port) }),
    ...(settingsAt === onlyVoter && { clusterId: CLUSTER_ID }),
  })

  test.for(byDepth([0], [0, 1, 3, 10], [0, 0.5, 1, 2, 3, 5, 7, 10, 15, 20, 50]))(
    'of three first starts %d ms apart, one serves, two get LOCKED, and it starts again',
    async (gapMs) => {
      const world = new TestWorld()
      const node = world.node(1)
      const starts = [0, 1, 2].map(async (index) => {
        await world.sleep(index * gapMs)
        return node.launch(sourceAt(9092 + index))
      })
      const results = await world.run(() => Promise.allSettled(starts))
      const refusals = results.flatMap((it): unknown => (it.status === 'rejected' ? it.reason : []))
      expect(refusals).toMatchObject([LOCKED, LOCKED])
      const served = await Promise.any(starts)
      await world.run(() => served.stop())
      const again = await world.run(() => node.launch(sourceAt(9092)))
      expect(again.clusterId).toBe(served.clusterId)
    },
  )

  test('writes nothing but lock files while another process holds one of its directories', async () => {
    const world = new TestWorld()
    const node = world.node(1)
    node.disk.makeDirectory('/b')
    node.disk.lock('/b/.lock')
    await expect(world.run(() => node.launch(sourceAt(9092)))).rejects.toMatchObject(LOCKED)
    expect(['/a', '/b'].flatMap((dir) => node.disk.list(dir).map(({ name }) => name))).toEqual([
      '.lock',
      '.lock',
    ])
  })
})

test('of two formats at once, one gets LOCKED', async () => {
  const world = new TestWorld()
  const formats = [1, 2].map((nodeId) => formatDirectories(world.node(1).io, { ...FORMAT, nodeId }))
  expect(await world.run(() => Promise.allSettled(formats))).toMatchObject([
    { status: 'fulfilled' },
    { reason: LOCKED },
  ])
})

test('a format adds a directory while a node holds the formatted one', async () => {
  const world = new TestWorld()
  const { io, disk } = world.node(1)
  await world.run(() => formatDirectories(io, { ...FORMAT, dirs: ['/a'] }))
  disk.lock('/a/.lock')
  const dirs = await world.run(() => formatDirectories(io, FORMAT))
  expect(dirs.map(({ isNew }) => isNew)).toEqual([false, true])
})
