/** @module-tag ci */
import { describe, expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import { seeds } from '../../../../test/harness/depth.ts'
import { HOUR_MS, MINUTE_MS, Rig } from '../archiver/model.fixture.ts'
import type { ModelLog } from '../archiver/model.fixture.ts'

const FILLER = 'x'.repeat(1_000)

/** Five points, each with a pack of its own that has one batch of each log. */
async function filled(checkIntervalMs = 30_000, ...names: string[]) {
  const rig = new Rig(1, { checkIntervalMs })
  const logs = ['plain', ...names].map((name) =>
    rig.source.create(name, name.startsWith('compacted') ? 1_000 : null),
  )
  await rig.run(10_000, 5, (step) => logs.forEach((log) => log.append([`k${step}`, FILLER])))
  return { rig, log: logs[0] as ModelLog, other: logs[1] as ModelLog }
}

function placeOfBatch(rig: Rig, log: string, index: number): [key: string, position: number] {
  const { pack = '', position = 0 } = rig.point.logs.get(log)?.extents[index] ?? {}
  return [`a/packs/${pack}`, position + 100]
}

async function expectWell(rig: Rig): Promise<void> {
  expect(rig.archiver.status).toMatchObject({ condition: 'whole', troubles: [] })
  const state = await rig.restored()
  for (const [name, log] of rig.source.logs) expect(state.get(name)).toBe(log.state)
  expect(state.get('file')).toBe(rig.source.file)
}

describe('damage in the archive is found and repaired', () => {
  const at = (rig: Rig, folder: string, index: number) => rig.store.keys(folder).at(index) ?? ''
  const objects: Array<[string, (rig: Rig) => string]> = [
    ['the first pack', (rig) => at(rig, 'packs/', 0)],
    ['a pack in the middle', (rig) => at(rig, 'packs/', 2)],
    ['the last pack', (rig) => at(rig, 'packs/', -1)],
    ['the base', (rig) => at(rig, 'bases/', -1)],
    ['a change', (rig) => at(rig, 'changes/', 0)],
    ['the newest point', (rig) => at(rig, 'changes/', -1)],
    ['archive.json', () => 'a/archive.json'],
  ]

  it.each(objects)('%s is missing, and nothing is read back', async (_, keyOf) => {
    const { rig } = await filled(-1)
    rig.store.drop(keyOf(rig))
    await rig.run(MINUTE_MS)
    await expectWell(rig)
    expect(rig.point.gaps).toEqual([])
  })

  const resizings: Array<[string, (bytes: Buffer) => Buffer]> = [
    ['is cut short', (bytes) => bytes.subarray(0, bytes.length >> 1)],
    ['is empty', () => Buffer.alloc(0)],
    ['has grown', (bytes) => Buffer.concat([bytes, Buffer.from('x')])],
  ]

  describe.each(resizings)('an object that %s is found by its size', (_, resize) => {
    it.each(objects)('%s', async (_, keyOf) => {
      const { rig } = await filled(-1)
      const key = keyOf(rig)
      rig.store.plant(key, resize(rig.store.peek(key)))
      await rig.run(MINUTE_MS)
      await expectWell(rig)
      expect(rig.point.gaps).toEqual([])
      expect([...rig.point.packs.keys()].map((name) => `a/packs/${name}`)).not.toContain(key)
    })
  })

  it.each(objects)('%s has a flipped bit', async (_, keyOf) => {
    const { rig } = await filled()
    const flippedMs = rig.nowMs
    rig.store.flip(keyOf(rig), 20)
    await rig.run(45_000)
    expect(rig.archiver.status.checkedAtMs).toBeGreaterThan(flippedMs)
    await expectWell(rig)
    expect(rig.point.gaps).toEqual([])
  })

  describe.each(['flip', 'drop'] as const)(
    'a %s has hit archive.json and another object',
    (harm) => {
      it.each(objects.slice(0, -1))('%s', async (_, keyOf) => {
        for (const isRestarted of [false, true]) {
          const { rig } = await filled()
          for (const key of [keyOf(rig), 'a/archive.json']) rig.store[harm](key, 20)
          if (isRestarted) await rig.restart()
          await rig.run(2 * MINUTE_MS)
          await expectWell(rig)
        }
      })
    },
  )

  it('a pack that the store fails to read for good counts as damaged', async () => {
    const { rig } = await filled()
    const [key] = placeOfBatch(rig, 'plain', 2)
    rig.store.intercept = (it) => (it.operation === 'get' && it.key === key ? 'fail' : undefined)
    await rig.run(3 * MINUTE_MS)
    await expectWell(rig)
  })

  it('only the damaged range comes from the source again', async () => {
    const { rig } = await filled(30_000, 'other')
    rig.store.flip(...placeOfBatch(rig, 'plain', 2))
    const { uploadedBytes } = rig.archiver.status
    // The pack has the only sound copy of this one.
    rig.source.logs.get('other')?.damage(2)
    await rig.run(45_000)
    await expectWell(rig)
    expect(rig.archiver.status.uploadedBytes - uploadedBytes).toBeLessThan(3_000)
  })

  it.each([2, 4])('no deleted key returns if its tombstone was in pack %i', async (index) => {
    const rig = new Rig(1, { checkIntervalMs: 30_000 })
    const table = rig.source.create('compacted', 1_000)
    await rig.run(10_000, 5, (step) => {
      if (step === index) table.append(['k0', null])
      table.append([`k${step}`, FILLER])
    })
    await rig.run(2_000, 2, () => table.compact(rig.nowMs))
    rig.store.flip(...placeOfBatch(rig, 'compacted', index))
    await rig.run(45_000)
    await expectWell(rig)
  })

  it('what the source has dropped meanwhile becomes a gap', async () => {
    const { rig, log } = await filled(-1)
    rig.store.drop(placeOfBatch(rig, 'plain', 1)[0])
    log.removeBefore(3)
    await rig.finish(rig.archiver.look())
    await rig.run(1_000)
    await expectWell(rig)
    expect(rig.point.gaps).toMatchObject([{ log: 'plain', offset: 1, offsetEnd: 2 }])
  })

  it('a broken point does not count, also for the next archiver, until it is repaired', async () => {
    const { rig, log } = await filled()
    log.isReachable = false
    rig.store.flip(...placeOfBatch(rig, 'plain', 2))
    const broken = { point: null, condition: 'broken' }
    for (let count = 0; count < 2; count++) {
      await rig.run(45_000)
      expect(rig.archiver.status).toMatchObject(broken)
      expect(rig.archiver.status.troubles[0]).toMatch(/packs.*is damaged/)
      await rig.restart()
    }
    log.isReachable = true
    await rig.run(15_000)
    await expectWell(rig)
  })
})

describe('the status', () => {
  it('has no point while a pack is cut short and the source cannot repair it', async () => {
    const { rig, log } = await filled(-1)
    const [key, position] = placeOfBatch(rig, 'plain', 2)
    log.isReachable = false
    rig.store.plant(key, rig.store.peek(key).subarray(0, position))
    await rig.finish(rig.archiver.look())
    expect(rig.archiver.status).toMatchObject({ point: null, condition: 'broken' })
    expect(rig.archiver.status.troubles[0]).toContain(`it has ${position} bytes`)
    log.isReachable = true
    await rig.run(15_000)
    await expectWell(rig)
  })

  it('has no point once the archive is emptied, as soon as somebody asks', async () => {
    const { rig } = await filled(-1)
    for (const key of rig.store.keys()) rig.store.drop(key)
    await rig.finish(rig.archiver.look())
    expect(rig.archiver.status).toMatchObject({ point: null, condition: 'broken' })
    await rig.restart()
    await rig.run(1_000)
    expect(rig.archiver.status).toMatchObject({ point: null, condition: 'broken' })
  })

  it.each([
    ['down', 'unconfirmed'],
    ['unmounted', 'broken'],
  ] as const)('of a store that is %s is %s, and nothing is copied again', async (state, wanted) => {
    const { rig } = await filled()
    const packs = rig.store.keys('packs/')
    rig.store.condition = state
    await rig.run(2 * MINUTE_MS)
    expect(rig.archiver.status.condition).toBe(wanted)
    rig.store.condition = 'up'
    await rig.run(2 * MINUTE_MS)
    await expectWell(rig)
    expect([...rig.point.packs.keys()]).toEqual(
      expect.arrayContaining(packs.map((key) => key.slice('a/packs/'.length))),
    )
  })
})

describe('the cost of the check', () => {
  it('a pass is spread out, goes on after restarts, and is not repeated within the interval', async () => {
    const rig = new Rig(1, { checkIntervalMs: HOUR_MS, intervalMs: 1_000 })
    rig.source.states = null
    // A log for each pack, so that no upkeep merges them.
    await rig.run(1_000, 60, (step) => rig.source.create(`l${step}`).append(['k', 'v']))
    rig.options.intervalMs = MINUTE_MS
    await rig.restart()
    const reads: string[] = []
    rig.store.intercept = ({ operation, key }) => {
      if (operation === 'get' && rig.store.keys('packs/').includes(key)) reads.push(key)
    }
    while (reads.length === 0) await rig.run(1_000)
    const beganMs = rig.nowMs
    expect(reads.length).toBeLessThan(10)
    // None of these archivers lives long enough for a pass.
    for (let count = 0; count < 6; count++) {
      await rig.run(6_000)
      await rig.restart()
    }
    await rig.run(MINUTE_MS)
    expect(rig.archiver.status.checkedAtMs).toBeLessThanOrEqual(beganMs)
    expect(new Set(reads).size).toBeGreaterThanOrEqual(60)
    expect(reads.length).toBeLessThan(90)
    expect(rig.store.keys('checks/')).toHaveLength(1)
  })
})

describe('damage in the source', () => {
  it.each([
    ['first', [0]],
    ['last', [7]],
    ['several', [2, 3, 4]],
  ])('points go around the %s batch, name it, and get it after a repair', async (_, indexes) => {
    const rig = new Rig()
    const log = rig.source.create('plain')
    for (let count = 0; count < 8; count++) log.append(['a', 'v'], ['b', 'v'], ['c', 'v'])
    for (const index of indexes) log.damage(index)
    const [offset, offsetEnd] = [3 * Math.min(...indexes), 3 * Math.max(...indexes) + 3]
    const hole = { log: 'plain', offset, offsetEnd }
    await expect(rig.finish(rig.archiver.archiveNow())).rejects.toThrow('lacks its offsets')
    for (let count = 0; count < 2; count++) {
      await rig.run(2 * MINUTE_MS, 1, () => count > 0 && log.append(['d', 'v']))
      expect(rig.point).toMatchObject({ isExact: true, gaps: [hole] })
      expect(rig.archiver.status.troubles).toEqual([expect.stringContaining(`${offset} to`)])
      const kept = (await rig.restored()).get('plain')?.match(/\d+:/g)
      expect(kept).toHaveLength(log.end - (offsetEnd - offset))
      await rig.restart()
    }
    expect(rig.events.filter(({ kind }) => kind === 'gap')).toMatchObject([{ isHole: true }])
    await rig.run(1_000)
    log.repair()
    await rig.run(MINUTE_MS + 10_000)
    await expectWell(rig)
    expect(rig.point.gaps).toEqual([])
  })

  it('makes no gap if the source repairs it in time', async () => {
    const rig = new Rig(1, { repairMs: 5_000 })
    const log = rig.source.create('plain')
    for (const key of 'abc') log.append([key, 'v'])
    log.damage(1)
    await rig.run(3_000, 5, (step) => step === 1 && log.repair())
    await expectWell(rig)
    expect(rig.points.flatMap(({ gaps }) => gaps)).toEqual([])
  })
})

describe('once the check has come round, a good status means that the point restores', () => {
  it.each(seeds(1, 1, 20))('seed %i', async (seed) => {
    const rig = new Rig(seed, { intervalMs: 2_000, checkIntervalMs: 5_000 })
    const { source, store } = rig
    const prng = new Prng(seed)
    source.create('plain')
    source.create('compacted-brief', 3_000)
    source.create('compacted-lasting', HOUR_MS)
    source.batchesMax = prng.pick([2, 100])
    source.fetchMs = prng.pick([1, 100])
    store.faults = { failChance: 0.02, delayMsMax: prng.pick([0, 200]) }
    let count = 0
    const change = (): void => {
      const log = prng.pick([...source.logs.values()])
      log.append([`k${prng.int(0, 5)}`, prng.chance(0.3) ? null : `v${count++}`])
      if (log.tombstoneMs !== null && prng.chance(0.3)) log.compact(rig.nowMs)
      if (prng.chance(0.02)) log.removeBefore(prng.int(log.start, log.end))
      if (prng.chance(0.02)) log.damage(prng.int(0, log.batches.length - 1))
      if (prng.chance(0.02)) source.file = `file ${count++}`
    }
    for (let phase = 0; phase < 4; phase++) {
      await rig.run(500, 40, change)
      for (let left = prng.int(1, 4); left > 0; left--) {
        const key = prng.pick(store.keys().filter((it) => store.peek(it).length > 0))
        const position = prng.int(0, store.peek(key).length - 1)
        if (prng.chance(0.4)) store.drop(key)
        else if (prng.chance(0.3)) store.plant(key, store.peek(key).subarray(0, position))
        else store.flip(key, position)
        await rig.run(500, prng.int(0, 6), change)
        if (prng.chance(0.2)) await rig.restart()
      }
      const harmedMs = rig.nowMs
      for (const log of source.logs.values()) log.repair()
      const isGood = (): boolean => {
        const { point, troubles, checkedAtMs } = rig.archiver.status
        return point !== null && troubles.length === 0 && (checkedAtMs ?? 0) > harmedMs
      }
      for (let step = 0; step < 400 && !isGood(); step++) await rig.run(500)
      expect(isGood()).toBe(true)
      const { id, timeMs } = rig.point
      expect(await rig.restored(id)).toEqual(source.states?.get(timeMs)?.at(-1))
    }
    for (const event of rig.events) {
      if (event.kind === 'failure') expect(event.error).toHaveProperty('code')
    }
  })
})
