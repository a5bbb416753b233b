/** A second frame while the first is in flight. */
import { expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import { seeds } from '../../../../test/harness/depth.ts'
import type { LogError } from '../errors.ts'
import { syncSegments } from '../flush/log-flush.ts'
import { LogManager } from '../log-manager.ts'
import { batch, EPOCH, recordingTelemetry, SMALL } from '../logs.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'
import { filePositionOf } from './format.ts'
import type { Journal } from './journal.ts'
import { readJournal } from './replay.ts'

const CONFIG = { ...SMALL, segmentBytes: 1024 * 1024 }
const JOURNAL = '/d/log/highwater.journal'
const SLOW = { kind: 'delay', delayMs: 100 } as const

function commit(log: PartitionLog): Promise<void> {
  log.append(batch({ valueBytes: 3000 }), EPOCH)
  return log.flush()
}

/** Three logs whose commits go through the journal, on a disk that flushes in 1 ms. */
async function begin({ seed = 1, hasDirectWrites = true } = {}) {
  const world = new World({ seed })
  const disk = { syncMs: [1, 1], transferMs: [0.01, 0.01], hasDirectWrites } as const
  const machine = world.machine('a', { disk })
  const { volume } = machine
  machine.process('setup').io.disk.makeDirectory('/d')
  const telemetry = recordingTelemetry()
  const open = async (): Promise<[PartitionLog, PartitionLog, PartitionLog]> => {
    const manager = await LogManager.open(
      { ...machine.process('node').io, telemetry },
      {
        dirs: ['/d/log'],
        clusterId: 'c',
        nodeId: 1,
        format: true,
        configOf: () => CONFIG,
        journalBytes: 240 * 1024,
      },
    )
    const log = (index: number) => manager.openOrCreate('t', index, 'A'.repeat(21) + 'Q', CONFIG)
    return Promise.all([log(0), log(1), log(2)])
  }
  const logs = await world.settle(open())
  /** Begins a commit of each log, 0.2 ms apart. Resolves without waiting for their `outcomes`. */
  const stagger = async (some: readonly PartitionLog[]) => {
    const outcomes: Promise<string>[] = []
    for (const log of some) {
      outcomes.push(
        commit(log).then(
          () => 'durable',
          ({ code }: LogError) => code,
        ),
      )
      await world.run({ forMs: 0.2 })
    }
    return { outcomes: Promise.all(outcomes) }
  }
  for (let round = 0; round < 8; round++) await world.settle((await stagger(logs)).outcomes)
  return {
    world,
    volume,
    logs,
    stagger,
    frames: () => readJournal(volume.durableBytes(JOURNAL)).frames,
    unflushed: () => logs.map(({ logEnd, durableEnd }) => logEnd - durableEnd),
    errors: () => telemetry.lines.filter(({ level }) => level === 'error').map((it) => it.event),
    warnings: () => telemetry.lines.filter(({ level }) => level === 'warn').map((it) => it.event),
    injectIntoFrame: (nth: number, effect: Parameters<typeof volume.inject>[0]['effect']) =>
      volume.inject({ operations: ['sync'], path: /journal$/, nth, effect }),
    powerCut: () => {
      machine.powerCut()
      machine.powerOn()
    },
    reopenedEnds: async () => (await world.settle(open())).map(({ logEnd }) => logEnd),
  }
}

test.each([
  { hasDirectWrites: true, unflushed: [0, 0, 1] },
  { hasDirectWrites: false, unflushed: [0, 1, 1] },
])(
  'of three commits in a row, one flush later $unflushed are left (direct writes: $hasDirectWrites)',
  async ({ hasDirectWrites, unflushed }) => {
    const scene = await begin({ hasDirectWrites })
    await scene.stagger(scene.logs)
    await scene.world.run({ forMs: 0.9 })
    expect(scene.unflushed()).toEqual(unflushed)
  },
)

test('a log is never in both frames', async () => {
  const { world, logs, stagger, unflushed } = await begin()
  await stagger([logs[0], logs[0], logs[1]])
  await world.run({ forMs: 0.9 })
  expect(unflushed()).toEqual([1, 0, 0])
})

test('a second frame that ends first is confirmed after the first, and no third begins', async () => {
  const { world, logs, stagger, unflushed, frames, injectIntoFrame } = await begin()
  injectIntoFrame(1, SLOW)
  const { outcomes } = await stagger(logs)
  await world.run({ forMs: 50 })
  expect(frames().at(-1)?.entries).toMatchObject([{ name: 't-1' }])
  expect(unflushed()).toEqual([1, 1, 1])
  expect(await world.settle(outcomes)).toEqual(['durable', 'durable', 'durable'])
})

test('a torn frame before a whole one is no damage, and the whole one is replayed', async () => {
  let tornCount = 0
  for (const seed of seeds(8, 30, 300)) {
    const { world, logs, stagger, frames, injectIntoFrame, ...scene } = await begin({ seed })
    const [first, second, third] = logs.map(({ logEnd }) => logEnd) as [number, number, number]
    injectIntoFrame(1, SLOW)
    await stagger(logs.slice(0, 2))
    await world.run({ forMs: 50 })
    scene.powerCut()
    if (frames().at(-2)?.logicalPosition !== frames().at(-1)?.previousPosition) tornCount += 1
    const ends = await scene.reopenedEnds()
    expect(ends).toEqual([expect.toBeOneOf([first, first + 1]), second + 1, third])
    expect(scene.errors()).toEqual([])
  }
  expect(tornCount).toBeGreaterThan(0)
})

test.each([0, 1])('damage in frame %i of two that overlapped is reported', async (index) => {
  const { world, volume, logs, stagger, frames, ...scene } = await begin()
  await world.settle((await stagger(logs.slice(0, 2))).outcomes)
  await world.settle(commit(logs[2]))
  const last = frames().slice(-3)
  expect(last.map((it) => it.overlapsPrevious)).toEqual([false, true, false])
  scene.powerCut()
  const position = filePositionOf(last[index]?.logicalPosition as number, 240 * 1024)
  volume.overwrite(JOURNAL, position + 100, Buffer.from('rot'))
  await scene.reopenedEnds()
  expect(scene.errors()).toContain('log.journal.damaged')
})

test.each([
  { restMs: 0, event: 'log.journal.torn' },
  { restMs: 110, event: 'log.journal.damaged' },
])(
  '$restMs ms after a last pair, damage in its first frame is $event',
  async ({ restMs, event }) => {
    const { world, volume, logs, stagger, frames, ...scene } = await begin()
    await world.settle((await stagger(logs.slice(0, 2))).outcomes)
    const [first, second] = frames().slice(-2)
    expect(second?.overlapsPrevious).toBe(true)
    await world.run({ forMs: restMs })
    scene.powerCut()
    const position = filePositionOf(first?.logicalPosition as number, 240 * 1024)
    volume.overwrite(JOURNAL, position + 100, Buffer.from('rot'))
    await scene.reopenedEnds()
    expect([...scene.errors(), ...scene.warnings()]).toContain(event)
  },
)

test('a frame that is ahead of its segment stays needed when another follows', async () => {
  const { world, logs, stagger, frames } = await begin()
  await world.settle(Promise.all(logs.map((log) => syncSegments(log.state))))
  const { buffer } = batch({ valueBytes: 3000 })
  logs[0].appendLeaderBatches([buffer], { ...EPOCH, beginsFlush: true })
  const first = logs[0].flush()
  await world.run({ forMs: 0.2 })
  const { outcomes } = await stagger([logs[1]])
  await world.settle(Promise.all([first, outcomes]))
  expect(frames().at(-2)).toMatchObject({ isNeeded: true, entries: [{ name: 't-0' }] })
})

test.each([
  { nth: 1, code: 'IO', outcome: 'FAILED' },
  { nth: 2, code: 'IO', outcome: 'FAILED' },
  { nth: 1, code: 'NO_SPACE', outcome: 'durable' },
  { nth: 2, code: 'NO_SPACE', outcome: 'durable' },
] as const)(
  'if frame $nth of two fails with $code before the other has ended, both commits end $outcome',
  async ({ nth, code, outcome }) => {
    const { world, volume, logs, stagger, injectIntoFrame, ...scene } = await begin()
    const journal = logs[0].state.env.journal as Journal
    const { flushes } = journal.stats
    injectIntoFrame(nth, { kind: 'fail', code })
    injectIntoFrame(3 - nth, SLOW)
    const { outcomes } = await stagger(logs.slice(0, 2))
    expect(await world.settle(outcomes)).toEqual([outcome, outcome])
    if (outcome === 'FAILED') return
    // Neither frame has counted: the segments were synced.
    expect([journal.stats.flushes, volume.has(JOURNAL)]).toEqual([flushes, false])
    const ends = logs.map(({ logEnd }) => logEnd)
    scene.powerCut()
    expect(await scene.reopenedEnds()).toEqual(ends)
  },
)

test('frames that keep overlapping do not hold up an invalidation', async () => {
  const { world, logs } = await begin()
  let commitsLeft = 40
  const keepCommitting = async (log: PartitionLog): Promise<void> => {
    while (commitsLeft-- > 0) await commit(log)
  }
  const writers = [keepCommitting(logs[0])]
  await world.run({ forMs: 0.5 })
  writers.push(keepCommitting(logs[1]))
  await world.settle((logs[2].state.env.journal as Journal).invalidate('t-2'))
  expect(commitsLeft).toBeGreaterThan(35)
  await world.settle(Promise.all(writers))
})
