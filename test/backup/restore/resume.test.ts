/**
 * A second run goes on from what the first has written, and ends with the same files as one run.
 *
 * @module-tag ci
 */
import { expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import type { Disk } from '#foundation/io'
import { buildEndTransactionMarker } from '#kafka/records'
import { seeds } from '../../harness/depth.ts'
import { ALONE, OLD_EPOCH, Scene } from './restoring.fixture.ts'
import type { OldTopic } from './restoring.fixture.ts'

const BATCH_COUNT = 120
const STOP = new Error('Interrupted')

/** Several segments, with transactions, a trimmed start, and the holes of compaction. */
function topicOf(scene: Scene, timestampMs = scene.nowMs): OldTopic {
  const producer = { producerId: 5, producerEpoch: 0 }
  const batches = Array.from({ length: BATCH_COUNT }, (_, index) =>
    index % 7 === 6
      ? buildEndTransactionMarker(
          { ...producer, commit: index % 2 === 0, coordinatorEpoch: 1 },
          { baseOffset: 2 * index, leaderEpoch: OLD_EPOCH, timestampMs },
        )
      : scene.batch(2 * index, { ...producer, baseSequence: 0, transactional: true, timestampMs }),
  )
  const configs = { 'internal.segment.bytes': '2000', 'index.interval.bytes': '200' }
  return { batches, start: 3, end: 2 * BATCH_COUNT + 5, configs }
}

function filesOf(disk: Disk): Record<string, string> {
  const paths = disk.list('/data/t-0').map(({ name }) => `/data/t-0/${name}`)
  return Object.fromEntries(paths.map((path) => [path, disk.readFile(path).toString('hex')]))
}

async function interrupt(scene: Scene, id: number, batchCount: number): Promise<void> {
  let count = 0
  const onProgress = (): void => {
    if (++count >= batchCount) throw STOP
  }
  await expect(scene.restore(id, ALONE, { onProgress })).rejects.toBe(STOP)
}

it('reads only what the first run has not written', async () => {
  const scene = new Scene()
  await scene.archive({ t: topicOf(scene) })
  await interrupt(scene, 1, BATCH_COUNT - 10)
  const sizes: number[] = []
  const report = await scene.restore(1, ALONE, { onProgress: (it) => void sizes.push(it) })
  expect(report).toMatchObject({ found: 'unfinished', isResumed: true })
  expect(sizes).toHaveLength(1 + 10)
  expect(sizes.reduce((a, b) => a + b)).toBe(report.sizeBytes)
})

it('ends the same, whatever a power cut has left of the files', async () => {
  const scene = new Scene()
  await scene.archive({ t: topicOf(scene) })
  await scene.restore(1, ALONE)
  const wanted = filesOf(scene.world.node(1).io.disk)
  const { disk } = scene.world.node(2).io
  for (const seed of seeds(5, 20, 100)) {
    const prng = new Prng(seed)
    disk.removeTree('/data')
    await interrupt(scene, 2, prng.int(3, BATCH_COUNT))
    for (const path of Object.keys(filesOf(disk)).filter(() => prng.chance(0.25))) {
      const bytes = disk.readFile(path)
      const firstBatchEnd = bytes.length < 12 ? 0 : 12 + bytes.readInt32BE(8)
      const from = prng.int(0, bytes.length)
      prng.pick([
        () => disk.removeFile(path),
        () => disk.writeFile(path, bytes.subarray(0, from)),
        () => disk.writeFile(path, bytes.subarray(0, firstBatchEnd)),
        () => disk.writeFile(path, bytes.fill(0, from, Math.min(from + 512, bytes.length))),
        () => disk.writeFile(path, Buffer.concat([bytes, prng.bytes(100)])),
      ])()
    }
    await scene.restore(2, ALONE)
    expect(filesOf(disk), `seed ${seed}`).toEqual(wanted)
  }
})

it('keeps nothing of another point, wherever the power fails in between', async () => {
  const scene = new Scene()
  await scene.archive({ t: topicOf(scene, 1) })
  const ids = Array.from({ length: 10 }, (_, index) => index + 2)
  for (const id of ids) await interrupt(scene, id, BATCH_COUNT)
  const pointId = await scene.archive({ t: topicOf(scene) })
  await scene.restore(1, ALONE)
  for (const id of ids) {
    const { machine, io } = scene.world.node(id)
    await scene.world.run(async () => {
      for (const path of Object.keys(filesOf(io.disk))) await io.disk.open(path, 'write').sync()
      for (const path of ['/data/t-0', '/data']) await io.disk.syncDirectory(path)
    })
    const effect = { kind: 'powerCut', when: 'after' } as const
    machine.volume.inject({ nth: id - 1, operations: ['rename', 'sync', 'syncDirectory'], effect })
    const process = machine.process('restore')
    void scene.restoreOn(process.io, ALONE, { pointId })
    await scene.world.world.run({ forMs: 60_000, until: () => process.isDead })
    machine.powerOn()
    const again = machine.process('again').io
    await scene.world.run(() => scene.restoreOn(again, ALONE, { pointId }))
    expect(filesOf(again.disk), `step ${id - 1}`).toEqual(filesOf(scene.world.node(1).io.disk))
  }
})

it('does not trust a segment whose flush has failed', async () => {
  const scene = new Scene()
  await scene.archive({ t: { batches: [scene.batch(0)] } })
  const { machine, disk } = scene.world.node(1)
  const path = '/data/t-0/00000000000000000000.log'
  machine.volume.inject({
    path: /\.log$/,
    operations: ['sync'],
    effect: { kind: 'fail', code: 'IO' },
  })
  await expect(scene.restore(1, ALONE)).rejects.toMatchObject({ code: 'IO' })
  expect(disk.exists(path)).toBe(false)
})
