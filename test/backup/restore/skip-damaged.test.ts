import { expect, it } from 'vitest'
import { present } from '#foundation/base'
import { buildEndTransactionMarker } from '#kafka/records'
import { logNameOf } from '../../../src/operations/backup/names.ts'
import { ALONE, clusterOf, fetchFrom, OLD_EPOCH, Scene, topicIdOf } from './restoring.fixture.ts'

const SKIP = { skipDamaged: true }
const BOTH = 'broker,controller'

/** Batches that no other topic has. */
function batchesOf(scene: Scene, ageMs: number, count: number): Buffer[] {
  const timestampMs = Math.floor(scene.nowMs) - ageMs
  return Array.from({ length: count }, (_, offset) => scene.batch(offset, { timestampMs }))
}

function flipAt(scene: Scene, batches: readonly Buffer[], ...indexes: number[]): void {
  for (const index of indexes) scene.flip(present(batches[index], 'There is such a batch'))
}

it('restores the rest, names what is missing, and uses no offset again', async () => {
  const scene = new Scene()
  const inTxn = (offset: number, producerId: number) =>
    scene.batch(offset, { producerId, producerEpoch: 0, baseSequence: 0, transactional: true })
  const marker = (baseOffset: number, commit: boolean) =>
    buildEndTransactionMarker(
      { commit, coordinatorEpoch: OLD_EPOCH, producerId: 5, producerEpoch: 0 },
      { baseOffset, leaderEpoch: OLD_EPOCH, timestampMs: scene.nowMs },
    )
  const txn = [inTxn(0, 5), marker(1, false), inTxn(2, 5), marker(3, true)]
  const tight = [inTxn(0, 6), inTxn(1, 7), inTxn(2, 8)]
  const [plain, table, whole] = [
    batchesOf(scene, 1, 6),
    batchesOf(scene, 2, 2),
    batchesOf(scene, 3, 2),
  ]
  await scene.archive({
    plain: { batches: plain },
    table: { batches: table, configs: { 'cleanup.policy': 'compact' } },
    tight: { batches: tight },
    txn: { batches: txn },
    whole: { batches: whole },
  })
  flipAt(scene, plain, 1, 2, 5)
  flipAt(scene, table, 0, 1)
  flipAt(scene, tight, 2)
  flipAt(scene, txn, 1)
  await expect(scene.restore(1, ALONE)).rejects.toMatchObject({ code: 'DAMAGED' })
  const { missing, warnings } = await scene.restore(1, ALONE, SKIP)
  expect(missing).toMatchObject([
    { topic: 'plain', partition: 0, offset: 1, offsetEnd: 3, abortedTransactions: [] },
    { topic: 'plain', offset: 5, offsetEnd: 6 },
    { topic: 'table', offset: 0, offsetEnd: 2 },
    { topic: 'tight', offset: 2, offsetEnd: 4, abortedTransactions: { length: 2 } },
    { topic: 'txn', offset: 1, offsetEnd: 2, abortedTransactions: [{ producerId: 5, offset: 0 }] },
  ])
  expect(warnings.join()).toMatch(/deleted key may be back: table/)

  await scene.start(ALONE)
  const read = (topic: string) => fetchFrom(scene, 1, topic)
  expect(await read('plain')).toMatchObject({ offsets: [0, 1, 2, 3, 4, 5], highWatermark: 6 })
  expect(await read('table')).toMatchObject({ errorCode: 0, highWatermark: 2 })
  expect(await read('tight')).toMatchObject({ highWatermark: 4, lastStableOffset: 4 })
  expect(await read('txn')).toMatchObject({
    lastStableOffset: 4,
    abortedTransactions: [{ producerId: 5, firstOffset: 0 }],
  })
  expect((await read('whole')).records).toEqual(Buffer.concat(whole))
  expect(scene.complaints).toEqual([])
})

it('fills a hole that the point lists, so that no later marker commits an aborted transaction', async () => {
  const scene = new Scene()
  const producer = { producerId: 5, producerEpoch: 0 }
  const inTxn = (offset: number) =>
    scene.batch(offset, { ...producer, baseSequence: 0, transactional: true })
  const commit = buildEndTransactionMarker(
    { ...producer, commit: true, coordinatorEpoch: OLD_EPOCH },
    { baseOffset: 3, leaderEpoch: OLD_EPOCH, timestampMs: scene.nowMs },
  )
  const log = logNameOf({ topic: 'txn', topicId: topicIdOf('txn'), partition: 0 })
  const gaps = [{ log, offset: 1, offsetEnd: 2, noticedMs: 0 }]
  await scene.archive({ txn: { batches: [inTxn(0), inTxn(2), commit] } }, { gaps })
  expect((await scene.restore(1, ALONE)).missing).toMatchObject([{ offset: 1, offsetEnd: 2 }])
  await scene.start(ALONE)
  expect(await fetchFrom(scene, 1, 'txn')).toMatchObject({
    lastStableOffset: 4,
    abortedTransactions: [{ producerId: 5, firstOffset: 0 }],
  })
})

it('gives all nodes the same holes, or refuses', async () => {
  const scene = new Scene()
  const batches = batchesOf(scene, 1, 4)
  const pointId = await scene.archive({ t: { batches } })
  const nodes = clusterOf(BOTH, BOTH, BOTH)
  const [first = {}, second = {}, third = {}] = nodes
  const early = await scene.restore(2, second)
  flipAt(scene, batches, 1)
  const { clusterId, damagedPacks } = await scene.restore(1, first, SKIP)
  expect(clusterId).not.toBe(early.clusterId)
  const told = { clusterId, pointId, skipDamaged: damagedPacks }
  for (const index of [1, 2]) {
    flipAt(scene, batches, index)
    await expect(scene.restore(3, third, told)).rejects.toThrow('Cannot use --cluster-id')
    flipAt(scene, batches, index)
  }
  await scene.restore(3, third, told)
  // Node 2 had read the batch before it was damaged.
  await scene.restore(2, second, told)
  const [files, ...others] = [1, 2, 3].map((id) => scene.world.node(id).files('/data/t-0'))
  expect(others).toEqual([files, files])
  await scene.start(...nodes)
  expect(scene.complaints).toEqual([])
})

it('keeps no hole of an earlier run when the object is repaired', async () => {
  const scene = new Scene()
  const batches = batchesOf(scene, 1, 3)
  await scene.archive({ t: { batches } })
  flipAt(scene, batches, 1)
  const stop = new Error('Interrupted')
  let count = 0
  const onProgress = (): void => {
    if (++count === 3) throw stop
  }
  await expect(scene.restore(1, ALONE, { ...SKIP, onProgress })).rejects.toBe(stop)
  flipAt(scene, batches, 1)
  expect((await scene.restore(1, ALONE)).missing).toEqual([])
  expect(scene.world.node(1).disk.readFile('/data/t-0/00000000000000000000.log')).toEqual(
    Buffer.concat(batches),
  )
})

it('keeps no state of a transaction from before a hole', async () => {
  const scene = new Scene()
  const batches = batchesOf(scene, 1, 4)
  await scene.archive({ __transaction_state: { batches } })
  flipAt(scene, batches, 2)
  const { missing, warnings } = await scene.restore(1, ALONE, { ...SKIP, isDryRun: true })
  expect(missing).toMatchObject([{ offset: 0, offsetEnd: 3 }])
  expect(warnings.join()).toContain('txn hanging')
})

it('searches the whole point again only after it has met more damage', async () => {
  const scene = new Scene()
  const [a, b] = [batchesOf(scene, 1, 1), batchesOf(scene, 2, 1)]
  await scene.archive({ a: { batches: a, endsPack: true }, b: { batches: b } })
  flipAt(scene, a, 0)
  const onProgress = (): void => {
    throw new Error('Interrupted')
  }
  await expect(scene.restore(1, ALONE, { ...SKIP, onProgress })).rejects.toThrow('Interrupted')
  flipAt(scene, b, 0)
  await expect(scene.restore(1, ALONE, SKIP)).rejects.toMatchObject({ code: 'DAMAGED' })
  expect((await scene.restore(1, ALONE, SKIP)).missing).toMatchObject([
    { topic: 'a' },
    { topic: 'b' },
  ])
  await expect(scene.restore(2, ALONE, { skipDamaged: ['x'] })).rejects.toThrow('no such pack')
})
