import { describe, expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import { seeds } from '../../../../test/harness/depth.ts'
import { sizeOf } from '../point.ts'
import { HOUR_MS, MINUTE_MS, Rig } from './model.fixture.ts'
import { LARGE_EXTENT_BYTES } from './rules.ts'

describe('every exact point is a state that the source had', () => {
  it.each(seeds(1, 2, 30))('seed %i', async (seed) => {
    const rig = new Rig(seed, { retentionMs: 4 * MINUTE_MS, intervalMs: 4_000 })
    const { source, store } = rig
    const prng = new Prng(seed)
    let count = 0
    const create = () =>
      prng.chance(0.5)
        ? source.create(`plain-${count++}`)
        : source.create(`compacted-${count++}`, prng.pick([0, 3_000, 40_000, HOUR_MS]))
    const change = (): void => {
      const [name, log] = prng.pick([...source.logs])
      const pair = () => [`k${prng.int(0, 5)}`, prng.chance(0.3) ? null : `v${count++}`] as const
      if (prng.chance(0.8)) log.append(...Array.from({ length: prng.int(1, 3) }, pair))
      if (log.tombstoneMs !== null && prng.chance(0.3)) log.compact(rig.nowMs)
      if (prng.chance(0.02)) log.removeBefore(prng.int(log.start, log.end))
      if (prng.chance(0.02)) log.cut(log.tombstoneMs === null ? prng.int(0, 6) : 0)
      if (prng.chance(0.02)) source.file = `file ${count++}`
      log.isReachable = !prng.chance(0.01)
      if (prng.chance(0.005) && source.logs.delete(name)) create()
    }
    for (let index = 0; index < 3; index++) create()
    source.batchesMax = prng.pick([2, 5, 100])
    source.answersMax = prng.pick([1, 100])
    source.fetchMs = prng.pick([1, 200])
    source.beforeFetch = () => prng.chance(0.3) && change()
    store.faults = { failChance: 0.02, lostAnswerChance: 0.02 }
    for (let phase = 0; phase < 8; phase++) {
      store.condition = prng.chance(0.2) ? 'down' : 'up'
      await rig.run(1_000, 50, change)
      if (prng.chance(0.3)) await rig.restart()
    }
    ;[store.condition, store.faults, source.beforeFetch] = ['up', {}, () => {}]
    for (const log of source.logs.values()) log.isReachable = true
    await rig.run(MINUTE_MS)
    expect(rig.archiver.status.troubles).toEqual([])
    const state = await rig.stateAt(rig.point)
    for (const [name, log] of source.logs) expect(state.get(name)).toBe(log.state)
    await rig.checkPoints()
  })
})

describe('a full store', () => {
  it('runs that fail leave no claims and packs behind, and the next one cleans first', async () => {
    const rig = new Rig(1, { retentionMs: 4 * MINUTE_MS })
    const log = rig.source.create('plain')
    log.append(['a', '1'])
    await rig.run(1_000)
    let cleaningCount = 0
    rig.store.intercept = ({ operation, key }) => {
      if (operation === 'list' && key.includes('holds/')) cleaningCount++
      return operation === 'put' && key.includes('packs/') ? 'lost-answer' : undefined
    }
    log.append(['b', '2'])
    await rig.run(5 * MINUTE_MS)
    expect(rig.archiver.status.failures).toBeGreaterThan(4)
    expect(cleaningCount).toBeGreaterThan(3)
    // Those of the first point, and of the run that is failing now.
    expect(rig.store.keys('packs/').length).toBeLessThanOrEqual(2)
    expect(rig.store.keys('claims/').length).toBeLessThanOrEqual(2)
    await rig.checkPoints()
  })
})

describe('compaction and retention', () => {
  it('retention and compaction overtake the archiver: the gap is reported, and no deleted key returns', async () => {
    const rig = new Rig()
    const plain = rig.source.create('plain')
    const table = rig.source.create('compacted', MINUTE_MS)
    plain.append(['a', '1'])
    table.append(['secret', '1'], ['kept', '1'])
    await rig.run(1_000)
    rig.store.condition = 'down'
    const young = rig.source.create('young')
    table.append(['secret', null])
    await rig.run(MINUTE_MS, 4, (step) => {
      for (const log of [plain, young, table]) log.append(['other', `${step}`])
      for (const log of [plain, young]) log.removeBefore(log.end - 1)
      table.compact(rig.nowMs)
    })
    expect(rig.archiver.status.ageMs).toBeGreaterThan(4 * MINUTE_MS)
    expect(rig.archiver.status.troubles.join()).toContain('down')
    rig.store.condition = 'up'
    await rig.run(MINUTE_MS)
    expect((await rig.stateAt(rig.point)).get('compacted')).toBe('0..7 1:kept=1 6:other=3')
    expect(rig.archiver.status.gaps).toMatchObject([
      { log: 'plain', offset: 1, offsetEnd: 4 },
      { log: 'young', offset: 0, offsetEnd: 3 },
    ])
    expect(rig.events.filter(({ kind }) => kind === 'gap')).toHaveLength(2)
  })

  it.each([HOUR_MS, null])(
    'no deleted key returns if tombstones were briefly kept shorter during an outage, then %s',
    async (tombstoneMs) => {
      const rig = new Rig()
      const table = rig.source.create('compacted', HOUR_MS)
      table.append(['secret', '1'], ['kept', '1'])
      await rig.run(1_000)
      rig.store.condition = 'down'
      await rig.restart()
      table.append(['secret', null])
      table.append(['last', '1'])
      table.tombstoneMs = 0
      await rig.run(MINUTE_MS, 2, () => table.compact(rig.nowMs))
      table.tombstoneMs = tombstoneMs
      rig.store.condition = 'up'
      await rig.run(MINUTE_MS)
      expect((await rig.stateAt(rig.point)).get('compacted')).toBe('0..4 1:kept=1 3:last=1')
    },
  )

  it.each(['unreachable', 'takeover'])('reports what a log lost unseen (%s)', async (cause) => {
    const rig = new Rig()
    await rig.run(1_000)
    const log = rig.source.create('plain')
    for (const key of 'abc') log.append([key, 'v'])
    log.removeBefore(2)
    log.isReachable = cause !== 'unreachable'
    if (cause === 'takeover') await rig.restart()
    await rig.run(15_000, 2, (step) => void (log.isReachable ||= step > 0))
    expect(rig.point.gaps).toMatchObject([{ log: 'plain', offset: 0, offsetEnd: 2 }])
  })

  it('reports what a new log loses during its first copy', async () => {
    const rig = new Rig()
    await rig.run(1_000)
    const log = rig.source.create('plain')
    for (const key of 'abcd') log.append([key, 'v'])
    log.removeBefore(1)
    rig.source.beforeFetch = () => log.removeBefore(3)
    await rig.run(15_000)
    expect(rig.point.gaps).toMatchObject([{ log: 'plain', offset: 1, offsetEnd: 3 }])
  })

  it('reads again when a record was compacted away for one beyond the reading', async () => {
    const rig = new Rig()
    const table = rig.source.create('compacted', HOUR_MS)
    table.append(['k', 'old'], ['other', '1'])
    rig.source.beforeFetch = () => {
      rig.source.beforeFetch = () => {}
      table.append(['k', 'new'])
      table.append(['last', '1'])
      table.compact(rig.nowMs)
    }
    await rig.run(1_000)
    expect(rig.points).toHaveLength(1)
    expect((await rig.stateAt(rig.point)).get('compacted')).toBe(table.state)
  })

  it('takes old holes and a late start for neither a doubt nor a gap, even if tombstones go at once', async () => {
    const rig = new Rig()
    rig.source.batchesMax = 1
    const table = rig.source.create('compacted', 0)
    for (const key of 'abcbdcefe') table.append([key, '1'])
    table.compact(0)
    table.removeBefore(1)
    await rig.run(1_000)
    expect(rig.points).toMatchObject([{ isExact: true, gaps: [] }])
    await rig.checkPoints()
  })

  it('does not trust a copy during which a value and its tombstone have gone', async () => {
    const rig = new Rig()
    rig.source.batchesMax = 1
    const table = rig.source.create('compacted', 0)
    for (const key of 'abcdb') table.append([key, '1'])
    table.append(['a', null])
    table.append(['z', '1'])
    table.batches.splice(1, 1)
    let fetchCount = 0
    rig.source.beforeFetch = () => {
      // The third fetch was the first of the new copy, and has brought 'a'.
      if (++fetchCount === 4) for (let count = 0; count < 2; count++) table.compact(rig.nowMs)
    }
    await rig.run(1_000)
    expect((await rig.stateAt(rig.point)).get('compacted')).toBe('0..7 2:c=1 3:d=1 4:b=1 6:z=1')
  })

  it('does not merge a tombstone away while an older extent has its value', async () => {
    const rig = new Rig()
    const table = rig.source.create('compacted', 1_000)
    table.append(['secret', 'x'.repeat(LARGE_EXTENT_BYTES)])
    rig.source.states = null
    await rig.run(5_000)
    await rig.run(10_000, 20, (step) => {
      table.append(step === 0 ? ['secret', null] : [`k${step}`, 'v'])
      table.compact(rig.nowMs)
    })
    expect(rig.point.logs.get('compacted')?.extents.length).toBeLessThan(10)
    expect((await rig.stateAt(rig.point)).get('compacted')?.includes('secret')).toBe(false)
  })

  it('writes exact points under steady compaction', async () => {
    const rig = new Rig()
    const table = rig.source.create('compacted', 100)
    await rig.run(500, 120, (step) => {
      table.append([`k${step % 3}`, step % 5 === 0 ? null : `${step}`])
      table.compact(rig.nowMs)
    })
    expect(rig.points.filter(({ isExact }) => !isExact)).toEqual([])
    expect(rig.points.length).toBeGreaterThan(5)
    await rig.checkPoints()
  })
})

describe('cost', () => {
  it('makes as many requests for 200 logs as for one, and asks only for those that changed', async () => {
    const requests: number[] = []
    for (const logCount of [1, 200]) {
      const rig = new Rig()
      rig.source.states = null
      const logs = Array.from({ length: logCount }, (_, index) => rig.source.create(`l${index}`))
      await rig.run(10_000, 4, () => logs.forEach((log) => log.append(['k', 'v'])))
      await rig.run(15_000)
      requests.push(rig.store.counts.requests)
      expect(rig.archiver.status.requests).toBe(rig.store.counts.requests)
      rig.source.wantCount = 0
      await rig.run(20_000, 1, () => logs[0]?.append(['k', 'v']))
      expect(rig.source.wantCount).toBe(1)
    }
    expect(requests[1]).toBe(requests[0])
  })

  it('writes one point an hour while idle, and does not age', async () => {
    const rig = new Rig(1, { intervalMs: MINUTE_MS })
    rig.source.create('plain').append(['k', 'v'])
    await rig.run(1_000)
    const { put } = rig.store.counts
    await rig.run(2.5 * HOUR_MS)
    expect(rig.store.counts.put - put).toBe(2)
    expect(rig.archiver.status.ageMs).toBeLessThanOrEqual(MINUTE_MS)
  })

  it('a few updates to a large compacted log add little, however often it is compacted', async () => {
    const rig = new Rig()
    rig.source.states = null
    const table = rig.source.create('compacted', 24 * HOUR_MS)
    table.append(['large', 'x'.repeat(LARGE_EXTENT_BYTES)])
    await rig.run(5_000)
    const { uploadedBytes } = rig.archiver.status
    await rig.run(10_000, 150, (step) => {
      table.append([`k${step % 3}`, 'x'.repeat(1_000)])
      table.compact(rig.nowMs)
    })
    expect(rig.archiver.status.uploadedBytes - uploadedBytes).toBeLessThan(4 * 150_000)
    expect(rig.point.logs.get('compacted')?.extents.length).toBeLessThan(32)
    expect((await rig.restored()).get('compacted')).toBe(table.state)
  })

  it('keeps extents and stored bytes bounded over days', { tags: 'ci' }, async () => {
    const rig = new Rig(1, { intervalMs: 10 * MINUTE_MS, retentionMs: 4 * HOUR_MS })
    rig.source.states = null
    const { source, store } = rig
    const [brief, lasting] = [source.create('brief'), source.create('lasting')]
    const table = source.create('compacted', HOUR_MS)
    const storedBytes: number[] = []
    for (let day = 0; day < 3; day++) {
      await rig.run(10 * MINUTE_MS, 144, (step) => {
        brief.append(['k', 'x'.repeat(2_000)])
        brief.removeBefore(brief.end - 6)
        lasting.append(['k', 'v'])
        table.append([`k${step % 4}`, 'x'.repeat(2_000)])
        if (step % 40 === 0) table.compact(rig.nowMs)
      })
      storedBytes.push(store.keys().reduce((sum, key) => sum + store.peek(key).length, 0))
    }
    for (const { logs } of rig.points) {
      expect(Math.max(...[...logs.values()].map(({ extents }) => extents.length))).toBeLessThan(40)
      expect(sizeOf(logs.get('compacted')?.extents ?? [])).toBeLessThan(200_000)
    }
    // 1.8 MB were written.
    expect(Math.max(...storedBytes)).toBeLessThan(600_000)
    const state = await rig.stateAt(await rig.finish(rig.archiver.archiveNow()))
    for (const [name, log] of source.logs) expect(state.get(name)).toBe(log.state)
  })
})

describe('a backlog', () => {
  it('does not starve other logs, and is not copied again after a restart', async () => {
    const rig = new Rig()
    Object.assign(rig.source, { fetchMs: 1_000, batchesMax: 1, answersMax: 1 })
    const [long, short] = [rig.source.create('long'), rig.source.create('short')]
    for (let count = 0; count < 60; count++) long.append(['k', 'v'])
    await rig.run(15_000, 3, () => short.append(['k', 'v']))
    expect(rig.archiver.status).toMatchObject({ point: null })
    expect(rig.archiver.status.troubles).toEqual(['The log long is still being copied.'])
    expect(rig.points.at(-1)?.logs.get('short')?.end).toBe(3)
    await rig.restart()
    await rig.run(35_000)
    expect(rig.point.logs.get('long')?.end).toBe(60)
  })

  it('gives exact points even while it grows', async () => {
    const rig = new Rig()
    Object.assign(rig.source, { fetchMs: 1_000, batchesMax: 1 })
    const log = rig.source.create('plain')
    for (let count = 0; count < 20; count++) log.append(['k', 'v'])
    await rig.run(800, 150, () => log.append(['k', 'v']))
    expect(rig.points.filter(({ isExact }) => isExact).length).toBeGreaterThan(1)
    await rig.checkPoints()
  })
})

describe('failures', () => {
  it('deleting a topic does not delete its backup', async () => {
    const rig = new Rig()
    rig.source.create('plain').append(['k', 'v'])
    const before = await rig.finish(rig.archiver.archiveNow())
    rig.source.logs.delete('plain')
    expect((await rig.finish(rig.archiver.archiveNow())).logs.size).toBe(0)
    expect((await rig.stateAt(before)).get('plain')).toBe('0..1 0:k=v')
  })

  it('keeps out a damaged batch that the source sends, and says so', async () => {
    const rig = new Rig()
    const log = rig.source.create('plain')
    for (const key of 'abc') log.append([key, 'v'])
    Object.assign(log.batches[1] ?? {}, { bytes: Buffer.alloc(80) })
    await expect(rig.finish(rig.archiver.archiveNow())).rejects.toThrow(
      /plain is damaged, so the backup lacks its offsets 1 to 1/,
    )
    expect((await rig.restored()).get('plain')).toBe('0..3 0:a=v 2:c=v')
  })

  it('an unmounted folder begins no new archive', async () => {
    const rig = new Rig()
    const log = rig.source.create('plain')
    await rig.run(1_000)
    rig.store.condition = 'unmounted'
    await rig.run(MINUTE_MS, 1, () => log.append(['k', 'v']))
    expect(rig.archiver.status.troubles.join()).toContain('may not be mounted')
    expect(await rig.finish(rig.store.folders())).toEqual([])
  })

  it('notices that the archive is gone although there is nothing to write', async () => {
    const [idle, asked] = [new Rig(), new Rig()]
    for (const rig of [idle, asked]) {
      rig.source.create('plain').append(['k', 'v'])
      await rig.run(1_000)
      rig.store.condition = 'unmounted'
    }
    await expect(asked.finish(asked.archiver.archiveNow())).rejects.toThrow('may not be mounted')
    await idle.run(3 * MINUTE_MS)
    expect(idle.archiver.status.troubles.join()).toContain('may not be mounted')
    expect(idle.archiver.status.ageMs).toBeGreaterThan(MINUTE_MS)
  })

  it('writes a last point when it stops, but does not wait for a store that is down', async () => {
    const rig = new Rig()
    const log = rig.source.create('plain')
    await rig.run(1_000)
    log.append(['k', 'v'])
    await rig.finish(rig.archiver.stop({ finalPointMs: 1_000 }))
    expect(rig.point.logs.get('plain')?.end).toBe(1)

    await rig.restart()
    rig.store.condition = 'down'
    await rig.run(10)
    const { nowMs } = rig
    await rig.finish(rig.archiver.stop({ finalPointMs: 1_000 }))
    expect(rig.nowMs - nowMs).toBeLessThan(1_100)
    const { requests } = rig.store.counts
    await rig.run(MINUTE_MS)
    expect(rig.store.counts.requests).toBe(requests)
  })
})
