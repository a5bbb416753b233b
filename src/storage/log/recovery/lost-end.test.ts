/** The disk loses the end of what was flushed. The log must keep its offsets and all else. */
import { describe, expect, test } from 'vitest'
import { seeds } from '../../../../test/harness/depth.ts'
import { FIRST_SEGMENT, Lives } from '../flush/processes.fixture.ts'
import type { PartitionLog } from '../partition-log.ts'
import { batch, EPOCH, numbered, readAll } from '../logs.fixture.ts'
import { applyRetention } from '../maintenance.ts'

const BATCHES = 12

test.each(['kill', 'stop'] as const)(
  'a sealed segment that lost whole batches is damaged, and the next one stays (%s)',
  async (end) => {
    const lives = new Lives(1)
    const first = await lives.open()
    await lives.commit(first, BATCHES)
    first.roll()
    await lives.rest()
    const keptBytes = first.sizeBytes - batch().buffer.length
    if (end === 'kill') await lives.commit(first, 3)
    const { logEnd } = first
    lives.machine.process('other').io.disk.open(`${FIRST_SEGMENT}.log`, 'write').truncate(keptBytes)

    const log = await lives.reopenAfter(end)
    expect(log.logEnd).toBe(logEnd)
    expect(log.damage).toMatchObject([{ offset: BATCHES - 1, offsetEnd: BATCHES }])
  },
)

test('damage across the recovery point ends the log there, and so does its segment', async () => {
  const lives = new Lives(1, { hasJournal: false })
  const first = await lives.open()
  await lives.commit(first, BATCHES)
  await lives.rest()
  const { sizeBytes } = first
  for (let i = 0; i < 3; i++) first.append(numbered(7, i), EPOCH)
  await lives.world.run({ forMs: 1 })
  const { length } = batch().buffer
  await lives.overwrite(`${FIRST_SEGMENT}.log`, Buffer.alloc(length + 30), sizeBytes - length)

  const log = await lives.reopenAfter('kill')
  expect(log.logEnd).toBe(BATCHES)
  expect(log.damage).toMatchObject([{ offset: BATCHES - 1, offsetEnd: BATCHES }])
  expect(log.recovery.cut).toMatchObject({ offset: BATCHES })
})

describe('after recovery has found the last flushed batch damaged', () => {
  /** Returns the reopened log, and the batch as it was. The first batch is of producer 7. */
  async function damageEnd(lives: Lives): Promise<[PartitionLog, Buffer]> {
    const last = await zeroLastBatch(lives)
    const log = await lives.reopenAfter('kill')
    expect([log.logEnd, log.damage.length]).toEqual([BATCHES, 1])
    log.highWatermark = BATCHES
    return [log, last]
  }

  async function zeroLastBatch(lives: Lives): Promise<Buffer> {
    const first = await lives.open()
    first.append(numbered(7, 0), EPOCH)
    await lives.commit(first, BATCHES - 1)
    await lives.rest()
    const last = Buffer.from((await lives.world.settle(readAll(first))).at(-1) as Buffer)
    const zeros = Buffer.alloc(last.length)
    await lives.overwrite(`${FIRST_SEGMENT}.log`, zeros, first.sizeBytes - last.length)
    return last
  }

  test('on a full disk, the log opens as soon as there is room for a new segment', async () => {
    const lives = new Lives(1)
    await zeroLastBatch(lives)
    const effect = { kind: 'fail', code: 'NO_SPACE' } as const
    lives.machine.volume.inject({ operations: ['writeFile'], path: /\.snapshot$/, effect })
    await expect(lives.reopenAfter('kill')).rejects.toMatchObject({ code: 'NO_SPACE' })

    await lives.commit(await lives.reopenAfter('stop'), 3)
    const log = await lives.reopenAfter('powerCut')
    expect([log.logEnd, log.segmentCount]).toEqual([BATCHES + 3, 2])
  })

  test('new records go to another segment, so that the repair cannot overwrite them', async () => {
    const lives = new Lives(1, { preallocate: true, hasJournal: false })
    const [log, last] = await damageEnd(lives)
    expect(log.segmentCount).toBe(2)
    await lives.commit(log, 3)
    for (const damage of log.damage) await lives.world.settle(log.repair(damage, async () => last))
    expect(await lives.survivors()).toEqual({ batches: BATCHES + 3, damage: [] })
  })

  test.each([0, 10, 11, 12])('a truncation to %i keeps the records below', async (offset) => {
    const lives = new Lives(1)
    const [log] = await damageEnd(lives)
    await lives.world.settle(log.truncateTo(offset))
    await lives.commit(log, 1)
    const { logStart, logEnd } = await lives.reopenAfter('powerCut')
    expect([logStart, logEnd]).toEqual([0, offset + 1])
  })

  test.each(['stop', 'powerCut'] as const)(
    'producers survive the deletion of the segment and a %s',
    async (end) => {
      const lives = new Lives(1)
      const [log] = await damageEnd(lives)
      await lives.world.settle(log.deleteRecordsBefore(BATCHES))
      expect((await lives.reopenAfter(end)).append(numbered(7, 0), EPOCH).kind).toBe('duplicate')
    },
  )

  test('retention on a full disk keeps the log end', async () => {
    const lives = new Lives(1, { retentionMs: 1e12 })
    const [log] = await damageEnd(lives)
    const effect = { kind: 'fail', code: 'NO_SPACE' } as const
    lives.machine.volume.inject({ operations: ['write'], path: /log-start/, effect, times: 2 })
    expect(await lives.world.settle(applyRetention(log, 9e12))).toBe(1)
    expect((await lives.reopenAfter('kill')).logEnd).toBe(BATCHES)
  })

  test('a power cut during the repair loses no later segment', async () => {
    for (const seed of seeds(4, 30, 120)) {
      const lives = new Lives(seed, { preallocate: true, hasJournal: false })
      const { machine, world } = lives
      const [log, last] = await damageEnd(lives)
      await world.run({ forMs: 1000 })
      await lives.commit(log, 3)
      const effect = { kind: 'powerCut', when: 'before' } as const
      machine.volume.inject({ operations: ['sync'], path: /0{20}\.log$/, effect })
      for (const damage of log.damage) log.repair(damage, async () => last).catch(() => {})
      await world.run({ forMs: 500 })
      expect(machine.isOn).toBe(false)
      expect((await lives.reopenAfter('powerCut')).logEnd, `seed ${seed}`).toBe(BATCHES + 3)
    }
  })
})
