/** A log that has lost records moves between log dirs. The mark of its loss must go with it. */
import { expect, test } from 'vitest'
import { sleep, writeDurably } from '#foundation/io'
import { sample } from '../../../../test/harness/depth.ts'
import type { StoredLog } from '../dirs/stored-log.ts'
import { LOST_MARKER_FILE } from '../names.ts'
import { Scene, TOPIC_ID } from './moving.fixture.ts'

/** Opens `t-0` as a replica, after a power cut. */
async function restart(scene: Scene): Promise<StoredLog> {
  scene.crash('powerCut')
  const manager = await scene.start({ topicIdOf: () => TOPIC_ID })
  await scene.log()
  return manager.get('t', 0) ?? expect.unreachable()
}

/** Runs `work` with a log of 3 records that once had 99. */
function afterLoss(work: (scene: Scene, stored: StoredLog) => Promise<void>): Promise<void> {
  const scene = new Scene()
  return scene.run(async () => {
    await scene.start()
    const log = await scene.log()
    scene.append(log, 3)
    await log.flush()
    await writeDurably(scene.io.disk, '/a/t-0', LOST_MARKER_FILE, '99\n')
    await work(scene, await restart(scene))
  })
}

/** As when another program holds the file open. */
function slowDownRemovals({ io: { clock, disk } }: Scene): void {
  const remove = disk.removeAsync.bind(disk)
  disk.removeAsync = (path) =>
    remove(path).then(() => sleep(clock, path.endsWith(LOST_MARKER_FILE) ? 500 : 0))
}

test('the loss of records is still known after a move and a restart', () =>
  afterLoss(async (scene) => {
    await scene.move('/b')
    expect(await restart(scene)).toMatchObject({ logDir: '/b', endsBeforeLoss: { logEnd: 99 } })
  }))

test('the loss of records can be forgotten at any moment of a move', async () => {
  let moveMs = 0
  await afterLoss(async (scene) => {
    const startMs = scene.io.clock.monotonicMs()
    await scene.move('/b')
    moveMs = scene.io.clock.monotonicMs() - startMs
  })
  const moments = Array.from({ length: 100 }, (_, index) => (index * moveMs) / 100)
  for (const delayMs of sample(moments, 5, 20)) {
    await afterLoss(async (scene, stored) => {
      slowDownRemovals(scene)
      const moved = scene.move('/b')
      await sleep(scene.io.clock, delayMs)
      stored.clearLossMarker()
      await moved
      await sleep(scene.io.clock, 5_000)
      const errors = scene.telemetry.lines.filter(({ event }) => event === 'log.dir.failed')
      expect(errors, `after ${delayMs} ms`).toEqual([])
      expect(await restart(scene), `after ${delayMs} ms`).toMatchObject({
        endsBeforeLoss: { logEnd: 0 },
      })
    })
  }
})
