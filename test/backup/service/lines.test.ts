/**
 * Whole simulated nodes whose disks are lost, rolled back or cut.
 *
 * @module-tag ci
 */
import { beforeEach, describe, expect, onTestFinished, test, vi } from 'vitest'
import type { SimStore } from '#foundation/simulated'
import { ArchiveReader } from '#storage/archive'
import { StampKeeper } from '../../../src/operations/backup/service/stamp-keeper.ts'
import { CLUSTER_ID } from '../../harness/test-world.ts'
import { cluster } from '../../node/storage/nodes.fixture.ts'
import type { TestNode } from '../../node/storage/nodes.fixture.ts'
import { archivedEnd, BACKUP, BOTH, get, reportOf, settle, storeFor } from './service.fixture.ts'

const SECOND = `${CLUSTER_ID}.2`

/** A node whose topic `t` has one archived record. Its metadata lies in `/meta`, its logs in `/a`. */
async function archived() {
  const [node] = await cluster([BOTH], { ...BACKUP, 'metadata.log.dir': '/meta' })
  const store = storeFor(node)
  await node.start()
  await node.create('t', [1])
  await write(node)
  return { node, store }
}

async function write(node: TestNode, count = 1): Promise<void> {
  for (let done = 0; done < count; done++) await node.produce('t')
  await node.pass(2_500)
}

/** Returns a function that rolls the directories back. */
function snapshot({ machine: { volume } }: TestNode, ...paths: string[]): () => void {
  const snapshots = paths.map((path) => volume.snapshot(path))
  return () => snapshots.forEach((one) => volume.restore(one))
}

async function expectFork(node: TestNode, store: SimStore, reason: string, ends: unknown[]) {
  const { line, troubles } = await reportOf(node)
  expect({ ...line, troubles }).toMatchObject({ id: SECOND, others: [CLUSTER_ID], troubles: [] })
  expect(line?.forkReason).toContain(reason)
  expect(node.log.filter((text) => text.startsWith('error backup.forked'))).toHaveLength(1)
  expect(await settle(node, get(node, '/metrics'))).toMatch(/^highwater_backup_forked 1$/m)
  expect([
    await archivedEnd(node, store, CLUSTER_ID),
    await archivedEnd(node, store, SECOND),
  ]).toEqual(ends)
  const unnamed = settle(node, ArchiveReader.open(node.io, store, {}))
  await expect(unnamed).rejects.toMatchObject({ code: 'AMBIGUOUS' })
}

// Points have no stamp if an earlier version has written them, or the controller refuses the setting.
describe.each(['with', 'without'])('an archive %s stamps', (stamps) => {
  beforeEach(() => {
    if (stamps === 'with') return
    const spy = vi.spyOn(StampKeeper.prototype, 'keep').mockResolvedValue(false)
    onTestFinished(() => spy.mockRestore())
  })

  test('is continued after a stop and after a crash, and stamps are no news', async () => {
    const { node, store } = await archived()
    await node.stop()
    await node.start()
    await write(node)
    node.kill()
    vi.restoreAllMocks()
    await node.start()
    await write(node)
    expect(await archivedEnd(node, store)).toBe(3)
    expect(node.log.join()).not.toContain('stamps')
  })

  test('is left by a cluster that has formatted itself anew', async () => {
    const { node, store } = await archived()
    node.kill()
    for (const path of ['/a', '/meta']) node.disk.removeTree(path)
    await node.format()
    await node.start()
    await node.pass(2_000)
    await expectFork(node, store, 'lost or replaced', [1, undefined])
  })

  test('is left by a node that was rolled back, although epochs and offsets fit again', async () => {
    const { node, store } = await archived()
    await node.stop()
    const rollBack = snapshot(node, '/a', '/meta')
    await node.start()
    await write(node)
    await node.stop()
    rollBack()
    store.condition = 'down'
    await node.start()
    await write(node, 2)
    store.condition = 'up'
    await node.pass(6_000)
    await expectFork(node, store, 'rolled back', [2, 3])
  })
})

test.each([
  ['all its disks', ['/a', '/meta']],
  ['only its logs', ['/a']],
])('a running node has a snapshot of %s taken, and is rolled back to it', async (_, paths) => {
  const { node, store } = await archived()
  const rollBack = snapshot(node, ...paths)
  await write(node)
  node.kill()
  rollBack()
  await node.start()
  await write(node, 2)
  await expectFork(node, store, 'lost archived records', [2, 3])
})

test("a lone node gets an older copy of one partition's folder, and writes past the archive", async () => {
  const { node, store } = await archived()
  await node.stop()
  const rollBack = snapshot(node, '/a/t-0')
  await node.start()
  await write(node)
  await node.stop()
  rollBack()
  store.condition = 'down'
  await node.start()
  // The partition waits until somebody accepts the loss.
  expect(await node.produce('t')).toBe('NOT_LEADER_OR_FOLLOWER')
  await node.pass(1_000)
  await node.electUnclean('t')
  expect(await node.produce('t')).toBe(1)
  await write(node)
  store.condition = 'up'
  await node.pass(6_000)
  await expectFork(node, store, 'lost archived records', [2, 3])
})

test('a rollback that takes only a topic is no deletion of that topic', async () => {
  const { node, store } = await archived()
  const rollBack = snapshot(node, '/a', '/meta')
  await node.create('later', [1])
  await node.pass(2_500)
  node.kill()
  rollBack()
  await node.start()
  await node.pass(2_000)
  await expectFork(node, store, 'rolled back', [1, 1])
})
