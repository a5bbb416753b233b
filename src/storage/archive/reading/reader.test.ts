import { describe, expect, it } from 'vitest'
import { crc32c, present } from '#foundation/base'
import { byDepth } from '../../../../test/harness/depth.ts'
import { unwrap, wrap } from '../format/envelope.ts'
import { ArchiveError, ArchiveReader, findArchives, inStoredOrder } from '../index.ts'
import type { Point } from '../index.ts'
import { HOUR_MS, KEY, Shelf, START_MS } from '../shelf.fixture.ts'

/** Two runs. The first has a base and two changes, and the second a base. */
async function small(key?: Buffer): Promise<Shelf> {
  const shelf = new Shelf({ key })
  const scribe = await shelf.scribe()
  await scribe.append('quiet')
  await scribe.commit()
  for (let count = 0; count < 2; count++) {
    await scribe.renew('busy')
    await scribe.commit()
  }
  await (await shelf.scribe()).commit()
  return shelf
}

/** Checks that `verify` names the object and nothing else, and exactly the points that fail by it. */
async function expectNamed(shelf: Shelf, object: string, code: string, isThorough: boolean) {
  const named = { code, object, message: expect.stringContaining(object) }
  if (object.endsWith('.json')) return expect(shelf.reader()).rejects.toMatchObject(named)
  const reader = await shelf.reader()
  const verdict = await reader.verify({})
  if (!isThorough)
    return expect(verdict.problems.map((problem) => problem.object).join()).toBe(object)
  expect(verdict.problems).toMatchObject([named])
  const broken: string[] = []
  for (const { id } of await reader.points()) {
    const error = await shelf.restore(reader, id).catch((thrown: unknown) => thrown)
    const { problems } = await reader.verify({ id })
    expect(problems).toMatchObject(error === undefined ? [] : [named])
    if (error === undefined) continue
    expect(error).toMatchObject(named)
    broken.push(id)
  }
  const { count = 0, first, last } = verdict.problems[0]?.points ?? {}
  expect([count, first?.id, last?.id]).toEqual([broken.length, broken[0], broken.at(-1)])
  expect(verdict.brokenPointCount).toBe(broken.length)
  expect(broken).not.toContain(verdict.newestWhole?.id)
}

describe('damage', () => {
  it.each(['plain', 'encrypted'])(
    'names the object when each byte is flipped in turn, %s',
    async (kind) => {
      const key = kind === 'plain' ? undefined : KEY
      const shelf = await small(key)
      for (const object of shelf.store.keys()) {
        const { length } = shelf.store.peek(object)
        // The checksum comes before the decryption, so a sample will do with a key.
        const stride = key === undefined ? byDepth(17, 1, 1) : 41
        for (let position = 0; position < length; position += stride) {
          shelf.store.flip(object, position)
          await expectNamed(shelf, object, 'DAMAGED', position === 0)
          shelf.store.flip(object, position)
        }
      }
    },
  )

  it('names each object that is dropped or cut short', async () => {
    const shelf = await small()
    const newest = shelf.store.keys('bases/').at(-1)
    for (const object of shelf.store.keys()) {
      const bytes = shelf.store.peek(object)
      shelf.store.drop(object)
      // Nothing refers to the newest point.
      if (object !== newest) await expectNamed(shelf, object, 'MISSING', true)
      shelf.store.plant(object, bytes.subarray(0, 5))
      await expectNamed(shelf, object, 'DAMAGED', true)
      shelf.store.plant(object, bytes)
    }
  })

  it('refuses an object under the name of another', async () => {
    const shelf = await small()
    const [one = '', other = ''] = shelf.store.keys('changes/')
    shelf.store.plant(other, shelf.store.peek(one))
    await expectNamed(shelf, other, 'DAMAGED', true)
  })

  it('refuses an encrypted block from another place, though its checksum fits', async () => {
    const shelf = new Shelf({ key: KEY })
    const scribe = await shelf.scribe()
    const [one, other] = [await scribe.add(), await scribe.add()]
    await scribe.commit()
    const object = `a/packs/${one.pack}`
    shelf.store.plant(object, shelf.store.peek(object).subarray(other.position))
    const blocks = (await shelf.reader()).read([{ ...other, position: 0 }])
    await expect(blocks.next()).rejects.toThrow("not written with the archive's key")
  })

  it('trusts no count or size in a body whose checksum fits', async () => {
    const shelf = await small()
    const owner = { identity: { id: 'a' }, cipher: null }
    const object = shelf.store.keys('changes/')[1] ?? ''
    const body = unwrap(owner, object.slice(2), object, shelf.store.peek(object))
    const reader = await shelf.reader()
    const id = (await reader.points())[2]?.id ?? ''
    const huge = Buffer.from([0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x7f])
    let refusedCount = 0
    for (let position = 0; position < body.length; position++) {
      const changed = Buffer.concat([body.subarray(0, position), huge, body.subarray(position + 1)])
      shelf.store.plant(object, wrap(owner, object.slice(2), changed))
      await reader.load(id).catch((error: unknown) => {
        expect(error).toBeInstanceOf(ArchiveError)
        refusedCount += 1
      })
    }
    expect(refusedCount).toBeGreaterThan(body.length * 0.8)
  })

  it('refuses a newer version by name, and writes nothing over it', async () => {
    const shelf = await small()
    const { store } = shelf
    const refusal = { code: 'NEWER_VERSION', message: expect.stringContaining('version 2') }
    const object = store.keys('bases/').at(-1) ?? ''
    const bytes = store.peek(object)
    bytes.writeUInt16BE(2, 4)
    bytes.writeUInt32BE(
      crc32c(Buffer.concat([Buffer.from(object), bytes.subarray(0, -4)])),
      bytes.length - 4,
    )
    store.plant(object, bytes)
    await expect(shelf.restoreAll()).rejects.toMatchObject(refusal)
    await expect(shelf.scribe()).rejects.toMatchObject(refusal)
    const head = '{ "version": 2, '
    const checksum = crc32c(Buffer.from(head)).toString(16).padStart(8, '0')
    store.plant('a/archive.json', Buffer.from(`${head}"checksum": "${checksum}"\n}\n`))
    await expect(shelf.reader()).rejects.toMatchObject(refusal)
  })

  it('finds nothing wrong with points that come and go while it verifies', async () => {
    for (const [operation, text] of [
      ['list', 'changes/'],
      ['get', 'bases/'],
      ['get', 'packs/'],
    ]) {
      const shelf = new Shelf()
      const scribe = await shelf.scribe('writer')
      await scribe.work(6)
      const reader = await shelf.reader()
      const { reached, resume } = shelf.pause('', operation ?? '', text ?? '')
      const verifying = reader.verify({})
      await reached
      await scribe.work(2)
      resume()
      expect((await verifying).problems).toEqual([])
    }
  })
})

describe('choosing', () => {
  it('takes the newest exact point at a time, and tells of a newer inexact one', async () => {
    const shelf = new Shelf()
    const scribe = await shelf.scribe()
    const reader = await shelf.reader()
    await expect(reader.choose({})).rejects.toThrow('has no point yet')
    const ids: string[] = []
    for (const doubts of [['?'], [], ['?'], [], ['?'], ['?']]) {
      ids.push((await scribe.commit(doubts)).id)
      shelf.clock.advance(HOUR_MS / 2)
    }
    const choose = async (wish: Parameters<ArchiveReader['choose']>[0]) => {
      const { point, newerInexact } = await reader.choose(wish)
      return [ids.indexOf(point.id), ids.indexOf(newerInexact?.id ?? '')]
    }
    expect(await choose({})).toEqual([3, 5])
    expect(await choose({ mayBeInexact: true })).toEqual([5, -1])
    expect(await choose({ timeMs: START_MS + HOUR_MS })).toEqual([1, 2])
    expect(await choose({ timeMs: START_MS + HOUR_MS - 1 })).toEqual([1, -1])
    expect(await choose({ id: ids[2], mayBeInexact: true })).toEqual([2, -1])
    await expect(choose({ id: ids[2] })).rejects.toThrow('it is inexact')
    await expect(choose({ id: '../x' })).rejects.toThrow('has no point "../x"')
    await expect(choose({ timeMs: START_MS })).rejects.toThrow('only inexact')
    await expect(choose({ timeMs: 0 })).rejects.toThrow('the oldest is of 2026-01-01')
  })

  it('finds the last point of a deleted log without reading every change', async () => {
    const shelf = new Shelf()
    const scribe = await shelf.scribe('', { retentionMs: -1 })
    const live = async (name: string, hours: number) => {
      await scribe.append(name)
      await scribe.work(hours)
      const point = await scribe.commit()
      await scribe.commit(['A doubt.'])
      scribe.logs.delete(name)
      await scribe.work(3)
      return point
    }
    const long = await live('long', 2)
    // No base has this one.
    const short = await live('short', 0)
    const reader = await shelf.reader()
    const has = (name: string) => (point: Point) => point.logs.has(name)
    expect(await reader.findNewest(has('short'))).toEqual(short)
    expect(await reader.findNewest(has('long'))).toEqual(long)
    expect(await reader.findNewest(has('short'), { timeMs: short.timeMs - 1 })).toBeNull()
    const read: string[] = []
    shelf.store.intercept = ({ key }) => void read.push(key)
    expect(await reader.findNewest(has('never'))).toBeNull()
    const unread = shelf.store.keys('changes/').filter((key) => !read.includes(key))
    expect(unread.length).toBeGreaterThan(5)
  })

  it('lists the archives if there are several, and opens one by id, by kind or by its folder', async () => {
    const shelf = await small()
    const { deps, store } = shelf
    await shelf.scribe('', { id: 'b', kind: 'log' })
    await expect(shelf.reader()).rejects.toThrow(/there are a \(of a cluster, .*\), b \(of a log/)
    const idOf = async (options: object) =>
      (await ArchiveReader.open(deps, store, options)).identity.id
    expect([await idOf({ id: 'a' }), await idOf({ kind: 'log' })]).toEqual(['a', 'b'])
    await expect(idOf({ id: 'a', kind: 'log' })).rejects.toMatchObject({ code: 'NO_ARCHIVE' })
    await expect(shelf.scribe('', { id: 'b' })).rejects.toMatchObject({ code: 'INVALID' })
    await expect(shelf.scribe('', { id: '../b' })).rejects.toMatchObject({ code: 'INVALID' })
    for (const key of store.keys()) {
      if (key.startsWith('a/')) store.plant(key.slice(2), store.peek(key))
      store.drop(key)
    }
    expect(await findArchives(deps, store)).toMatchObject([{ id: 'a' }])
    expect(await shelf.restoreAll()).toHaveLength(4)
  })
})

describe('reading', () => {
  it('reads each pack with one request, and each log in order', async () => {
    const shelf = new Shelf()
    const scribe = await shelf.scribe()
    for (let round = 0; round < 5; round++) {
      for (let log = 0; log < 20; log++) await scribe.append(`log-${log}`)
      await scribe.commit()
    }
    const point = await scribe.commit()
    const reader = await shelf.reader()
    const getCount = shelf.store.counts.get
    const ends = new Map<string, number>()
    for await (const { block } of reader.read(inStoredOrder(point, ['log-7', 'log-3', 'none']))) {
      expect(block.offset).toBe(ends.get(block.log) ?? 0)
      ends.set(block.log, block.offsetEnd)
    }
    expect([...ends.values(), shelf.store.counts.get - getCount]).toEqual([50, 50, 5])
  })

  it('reads only a bounded way ahead', async () => {
    const shelf = await small()
    const [extent] = [...shelf.points.values()][0]?.logs.get('quiet')?.extents ?? []
    function* many() {
      for (let count = 0; count < 10_000; count++) yield present(extent, 'an extent')
    }
    const blocks = (await shelf.reader()).read(many())
    expect((await blocks.next()).done).toBe(false)
    expect(shelf.store.counts.get).toBeLessThan(100)
  })
})
