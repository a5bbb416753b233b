/**
 * Crashes a move at every rename and sync, and starts again with one log dir and with both.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { batch, SMALL } from '../logs.fixture.ts'
import { contentsOf, Scene, T0, TOPIC_ID } from './moving.fixture.ts'

const CALLS_MAX = 100
const JOURNAL = { journalBytes: 128 * 1024 }
const CHANGING = ['rename', 'sync', 'syncDirectory'] as const

const CRASHES = [
  { kind: 'kill', when: 'after', alone: '/a' },
  { kind: 'powerCut', when: 'midway', alone: '/b' },
  { kind: 'powerCut', when: 'after', alone: '/a' },
] as const

/** A log with a log start, whose last records are durable only in the journal. */
async function prepare(scene: Scene): Promise<object> {
  const manager = await scene.start(JOURNAL)
  const log = await scene.log()
  scene.append(log, 4)
  await log.deleteRecordsBefore(1)
  manager.moves.setPreferredLogDir({ topic: 'other', partition: 0 }, '/a')
  const other = await manager.openOrCreate('other', 0, TOPIC_ID, SMALL)
  while (manager.dirs[0]?.journalStats?.sizeBytes === 0) {
    other.append(batch(), { leaderEpoch: 0 })
    await other.flush()
  }
  for (let count = 0; count < 3; count++) {
    scene.append(log, 1)
    await log.flush()
  }
  expect(manager.dirs[0]?.journalStats?.commits).toBeGreaterThan(0)
  return contentsOf(log)
}

test.each(CRASHES)(
  'a move survives a $kind ($when) at every step, followed by a startup with only $alone',
  async (crash) => {
    const seen = new Set<string>()
    for (let nth = 1; nth < CALLS_MAX; nth++) {
      const scene = new Scene(CRASHES.indexOf(crash) + 1)
      const { world, volume } = scene.machine
      const before = await scene.run(() => prepare(scene))
      const disarm = volume.inject({ nth, operations: CHANGING, effect: crash })
      let isDone = false
      world.schedule(0, 'move', () => {
        scene.move('/b').then(
          () => (isDone = true),
          (error: unknown) => world.fail(error),
        )
      })
      await world.run({ forMs: 60_000, until: () => isDone || scene.process.isDead })
      disarm()
      scene.crash(crash.kind)
      seen.add(scene.directories().join(' '))

      // The log is there and whole, or known to be missing, or unknown in a log dir that never had it.
      await scene.run(async () => {
        const manager = await scene.start({
          dirs: [crash.alone],
          whenConfigsLoaded: new Promise(() => {}),
        })
        const found = await manager.get('t', 0)?.open()
        if (found !== undefined) expect(await contentsOf(found), `call ${nth}`).toEqual(before)
        else if (crash.alone === '/a') expect(manager.missing(), `call ${nth}`).toMatchObject([T0])
        await manager.close()
      })
      scene.crash('kill')

      const after = await scene.run(async () => {
        const manager = await scene.start(JOURNAL)
        expect([manager.missing(), manager.get('t', 0) === null], `call ${nth}`).toEqual([
          [],
          false,
        ])
        const log = await scene.log()
        expect(await contentsOf(log), `call ${nth}`).toEqual(before)
        await log.movePause
        scene.append(log, 1)
        await log.flush()
        return contentsOf(log)
      })
      scene.crash('powerCut')
      const last = await scene.run(() =>
        scene.start(JOURNAL).then(() => scene.log().then(contentsOf)),
      )
      expect(last, `call ${nth}`).toEqual(after)
      if (isDone) break
    }
    expect([...seen]).toEqual(
      expect.arrayContaining([
        '/a/t-0 /b/t-0-future',
        '/a/t-0-delete /b/t-0-future',
        '/a/t-0-delete /b/t-0',
      ]),
    )
  },
)
