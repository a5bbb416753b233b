/** @module-tag ci */
import { describe, expect, it } from 'vitest'
import { HOUR_MS, Shelf } from '../shelf.fixture.ts'
import { newFloorOf } from './cleaning.ts'

const YEAR_MS = 365 * 24 * HOUR_MS
const NOTHING = { points: 0, packs: 0 }

/** Six hours of points that were never cleaned. The last is a base. */
async function overdue() {
  const shelf = new Shelf()
  const scribe = await shelf.scribe('writer')
  await scribe.append('quiet')
  await scribe.work(6, { mayClean: false })
  await scribe.commitBase()
  return { shelf, scribe }
}

describe('a full store', () => {
  it('is cleaned by a lowered retention before the next run writes', async () => {
    const { shelf } = await overdue()
    const countMax = shelf.store.keys('').length
    shelf.store.intercept = ({ operation, key }) => {
      const needsRoom = operation === 'put' && !key.includes('floors/')
      return needsRoom && shelf.store.keys('').length >= countMax ? 'fail' : undefined
    }
    await expect(shelf.scribe('', { followsFailure: true, retentionMs: -1 })).rejects.toThrow(/sim/)
    const scribe = await shelf.scribe('', { followsFailure: true, retentionMs: HOUR_MS })
    await scribe.append('quiet')
    const { id } = await scribe.commit()
    expect(await shelf.restoreAll()).toContain(id)
  })

  it('keeps the packs of a point that has failed and still appears', async () => {
    const { shelf, scribe } = await overdue()
    await scribe.append('quiet')
    const { length } = await shelf.restoreAll()
    shelf.store.intercept = ({ operation, key }) =>
      operation === 'put' && key.includes('changes/') ? 'lost-answer' : undefined
    await expect(scribe.commit()).rejects.toThrow(/sim/)
    await scribe.writer.abandon()
    expect(await shelf.restoreAll()).toHaveLength(length + 1)
  })
})

describe('retention', () => {
  it('keeps a point for each time of the retention, and only the packs that points need', async () => {
    const shelf = new Shelf()
    const scribe = await shelf.scribe()
    await scribe.append('quiet')
    await scribe.work(12)
    const ids = await shelf.restoreAll()
    const points = ids.map((id) => shelf.points.get(id))
    expect(shelf.clock.wallMs() - (points[0]?.timeMs ?? 0)).toBe(4.5 * HOUR_MS)
    const needed = new Set(points.flatMap((point) => [...(point?.packs.keys() ?? [])]))
    expect(shelf.store.keys('packs/')).toEqual([...needed].sort().map((pack) => `a/packs/${pack}`))
    expect(shelf.store.keys('exact')).toHaveLength(ids.length)
    expect(shelf.store.keys('floors/')).toHaveLength(1)
  })

  it('keeps the newest exact point however old, and everything without a retention', async () => {
    const shelf = new Shelf()
    const scribe = await shelf.scribe()
    await scribe.work(1)
    const { id } = await scribe.commit()
    await scribe.work(8, { doubts: ['A doubt.'] })
    expect(await shelf.restoreAll()).toContain(id)
    await (await shelf.scribe('', { retentionMs: -1 })).work(8)
    expect(shelf.store.counts.delete).toBe(0)
  })

  it('keeps a pending block until a point uses it', async () => {
    const shelf = new Shelf()
    const scribe = await shelf.scribe()
    scribe.pending = [await scribe.add()]
    await scribe.work(8)
    scribe.files.set('file', scribe.pending)
    await scribe.commit()
    await shelf.restoreAll()
  })
})

describe('traps', () => {
  it('crashes at every deletion, and every listed point restores', async () => {
    const { shelf, scribe } = await overdue()
    const { store } = shelf
    const moments = [store.copy()]
    store.intercept = ({ operation }) => {
      if (operation === 'delete') moments.push(store.copy())
    }
    // One at a time, so that each copy has one deletion more.
    store.faults = { pageSizeMax: 1 }
    expect(await scribe.writer.clean()).toEqual({ points: 4, packs: 3 })
    for (const moment of moments) {
      shelf.store = moment
      expect((await shelf.restoreAll()).length).toBeGreaterThanOrEqual(9)
      expect((await (await shelf.reader()).verify({})).problems).toEqual([])
    }
    // The next writer finishes the work.
    shelf.store = moments[2] ?? store
    const next = await shelf.scribe()
    await next.commit()
    await next.writer.clean()
    expect(shelf.store.keys('packs/')).toEqual(store.keys('packs/'))
  })

  it('restores the oldest point during cleaning, for longer than one hold lasts', async () => {
    const { shelf, scribe } = await overdue()
    const reader = await shelf.reader()
    const hold = await reader.hold((message) => expect.fail(message))
    const [oldest] = await reader.points()
    for (let count = 0; count < 40; count++) {
      expect(await scribe.writer.clean()).toEqual(NOTHING)
      shelf.clock.advance(3 * 60_000)
      await new Promise((resolve) => setImmediate(resolve))
    }
    await shelf.restore(reader, oldest?.id ?? '')
    await hold.release()
    expect(shelf.store.keys('holds/')).toEqual([])
    expect((await scribe.writer.clean()).points).toBe(4)
    await expect(reader.load(oldest?.id ?? '')).rejects.toThrow('its retention has passed')
  })

  it('spares a restore that begins just before the floor rises', async () => {
    const { shelf, scribe } = await overdue()
    const { reached, resume } = shelf.pause('writer', 'put', 'floors/')
    const cleaning = scribe.writer.clean()
    await reached
    await (await shelf.reader()).hold((message) => expect.fail(message))
    expect(await shelf.restoreAll()).toHaveLength(13)
    resume()
    expect(await cleaning).toEqual(NOTHING)
  })

  it("lets a dead reader's hold run out, even if its clock was a year ahead", async () => {
    const { shelf, scribe } = await overdue()
    shelf.store.plant(`a/holds/00${shelf.clock.wallMs() + YEAR_MS}.0a0b0c0d`, Buffer.alloc(0))
    expect(await scribe.writer.clean()).toEqual(NOTHING)
    shelf.clock.advance(HOUR_MS)
    expect((await scribe.writer.clean()).points).toBe(4)
    expect(shelf.store.keys('holds/')).toEqual([])
  })

  it('warns a reader that may not write, and lets it go on', async () => {
    const { shelf } = await overdue()
    shelf.store.condition = 'read-only'
    const hold = await (await shelf.reader()).hold((message) => shelf.warnings.push(message))
    await hold.release()
    expect(shelf.warnings).toEqual([expect.stringContaining('denied')])
  })

  it.each([
    ['put', 'packs/'],
    ['put', 'bases/'],
    ['put', 'changes/'],
    ['put', 'floors/'],
    ['list', 'claims/'],
    ['list', 'packs/'],
    ['delete', 'packs/'],
  ])('lets a deposed writer wake hours later at its %s in %s', async (operation, text) => {
    for (const hours of [1, 7]) {
      const { shelf, scribe } = await overdue()
      const { reached, resume } = shelf.pause('writer', operation, text)
      const deposed = scribe.work(9)
      await reached
      const successor = await shelf.scribe()
      await successor.work(hours)
      resume()
      await expect(deposed).rejects.toMatchObject({ code: 'SUPERSEDED' })
      await scribe.writer.clean()
      expect((await shelf.restoreAll()).at(-1)).toBe(successor.writer.last?.id)
    }
  })

  it('keeps what a new writer has taken over, though it pauses for hours before its first point', async () => {
    const { shelf, scribe } = await overdue()
    const sleeper = await shelf.scribe()
    await scribe.work(8)
    const { id } = await sleeper.commit()
    expect((await shelf.restoreAll()).at(-1)).toBe(id)
  })

  it('turns a new writer away whose point was cleaned before it could claim it', async () => {
    const { shelf, scribe } = await overdue()
    const { reached, resume } = shelf.pause('sleeper', 'put', 'claims/')
    const opening = shelf.scribe('sleeper')
    await reached
    await scribe.work(8)
    resume()
    await expect(opening).rejects.toMatchObject({ code: 'SUPERSEDED' })
  })

  it('deletes nothing in an unmounted folder, or if a listing fails', async () => {
    const { shelf, scribe } = await overdue()
    shelf.store.condition = 'unmounted'
    await expect(scribe.writer.clean()).rejects.toThrow('does not list')
    shelf.store.condition = 'up'
    for (const folder of ['floors/', 'bases/', 'holds/', 'claims/']) {
      shelf.store.intercept = ({ key }) => (key.endsWith(folder) ? 'fail' : undefined)
      await expect(scribe.writer.clean()).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    }
    expect(shelf.store.counts.delete).toBe(0)
  })

  it('gives up no older point for a base that is damaged', async () => {
    const { shelf, scribe } = await overdue()
    shelf.store.flip(shelf.store.keys('bases/')[2] ?? '', 20)
    await expect(scribe.writer.clean()).rejects.toMatchObject({ code: 'DAMAGED' })
    expect(await (await shelf.reader()).points()).toHaveLength(13)
  })

  it('loses a quarter of the retention at most when the clock jumps a year ahead, and warns', async () => {
    const { shelf, scribe } = await overdue()
    const { timeMs } = await scribe.commit()
    shelf.clock.skewMs = YEAR_MS
    await scribe.commitBase()
    await scribe.writer.clean()
    const [oldest] = await (await shelf.reader()).points()
    expect(oldest?.timeMs).toBeLessThanOrEqual(timeMs - 3 * HOUR_MS)
    expect(shelf.warnings).toEqual([expect.stringContaining('a clock has jumped')])
  })

  it('counts the jump between two clocks once, however often they take turns', () => {
    const floorOf = (times: number[]) =>
      newFloorOf(
        times.map((timeMs, index) => ({ place: String(index), timeMs })),
        { exactPlace: null, retentionMs: 40 },
      )
    expect(floorOf([0, 1e9, 1, 1e9, 2, 1e9, 3, 1e9, 4, 1e9])).toBeNull()
    // A point from the future does not stay for ever.
    expect(floorOf([0, 1e9, 10, 20, 30, 40, 50])).toBe('2')
  })
})
