import { inflateRawSync } from 'node:zlib'
import { describe, expect, it } from 'vitest'
import { seeds } from '../../../../test/harness/depth.ts'
import { ArchiveReader, findArchives, parseArchiveKey } from '../index.ts'
import type { Block } from '../index.ts'
import { HOUR_MS, KEY, Shelf } from '../shelf.fixture.ts'
import type { Scribe } from '../shelf.fixture.ts'

const MIB = 1024 * 1024
const NAMES = ['t/id/0', '../up', 'ünï\n"code"', '']
const TIMESTAMPS = [-1, 0, 1.7e12, 2 ** 53 + 2, 2 ** 63, -(2 ** 63)]

/** One thing that an archiver may do between two points. */
async function edit({ prng }: Shelf, scribe: Scribe): Promise<void> {
  const name = prng.pick(NAMES)
  const log = scribe.logs.get(name)
  const choice = prng.int(0, 9)
  if (choice === 0)
    return void scribe.files.set(name, [await scribe.add(), await scribe.add(Buffer.alloc(0))])
  if (choice === 1) return void (prng.chance(0.5) ? scribe.files : scribe.logs).delete(name)
  if (choice === 2) return void scribe.pending.push(await scribe.add())
  if (choice > 5 || log === undefined) return scribe.append(name)
  const from = prng.int(0, log.extents.length)
  const dropped = log.extents.slice(from, from + prng.int(1, 2))
  const [first, last] = [dropped[0], dropped.at(-1)]
  if (first === undefined || last === undefined) return
  const block = scribe.pending.shift() ?? (await scribe.add())
  const times = { oldestMs: prng.pick(TIMESTAMPS), newestMs: prng.pick(TIMESTAMPS) }
  const merged =
    choice === 3
      ? []
      : [{ ...first, ...block, ...times, offsetEnd: last.offsetEnd, mark: -(2 ** 31) }]
  scribe.logs.set(name, { ...log, extents: log.extents.toSpliced(from, dropped.length, ...merged) })
}

describe('round trips', () => {
  it.each(seeds(1, 2, 10))(
    'keeps every listed point whole in a rough store, seed %i',
    async (seed) => {
      const shelf = new Shelf({ seed, key: seed % 2 === 0 ? KEY : undefined })
      const { prng, store, clock } = shelf
      const chances = { failChance: 0.03, lostAnswerChance: 0.03, lateEffectChance: 0.03 }
      store.faults = { ...chances, stallMsMax: 9 * HOUR_MS, pageSizeMax: 7, shortPageChance: 0.2 }
      let scribe = await shelf.scribe()
      let packs = 0
      for (let round = 1; round <= 40; round++) {
        if (prng.chance(0.1)) scribe = await shelf.scribe()
        clock.advance(prng.int(0, HOUR_MS))
        for (let count = prng.int(0, 6); count > 0; count--) await edit(shelf, scribe)
        const { id } = await scribe.commit(prng.chance(0.2) ? ['A doubt.'] : [])
        packs += (await scribe.writer.clean()).packs
        if (round % 20 === 0) expect((await shelf.restoreAll()).at(-1)).toBe(id)
      }
      expect(packs).toBeGreaterThan(0)
      expect((await (await shelf.reader()).verify({})).problems).toEqual([])
      expect(shelf.warnings).toEqual([])
    },
  )

  it('writes a change whose size follows what changed', async () => {
    const shelf = new Shelf()
    const scribe = await shelf.scribe()
    for (let index = 0; index < 600; index++) await scribe.append(`log-${index % 3}`)
    await scribe.commit()
    await scribe.append('log-1')
    await scribe.commit()
    expect(shelf.store.peek(shelf.store.keys('changes/')[0] ?? '').length).toBeLessThan(200)
  })

  it('ends a pack at 16 MiB unless one block is larger, and waits while packs pile up', async () => {
    const shelf = new Shelf()
    const scribe = await shelf.scribe()
    const answers = Promise.withResolvers<void>()
    shelf.store.intercept = () => answers.promise
    const large = Buffer.alloc(16 * MIB + 1, 'large')
    for (const bytes of [Buffer.from('a'), large, large.subarray(1)])
      await scribe.append('log', bytes)
    let isAdded = false
    const adding = scribe.append('log', Buffer.from('b')).then(() => (isAdded = true))
    await new Promise((resolve) => setImmediate(resolve))
    expect(isAdded).toBe(false)
    answers.resolve()
    await adding
    const { packs } = await scribe.commit()
    expect([...packs.values()].map(({ sizeBytes }) => sizeBytes)).toEqual([
      1,
      16 * MIB + 1,
      16 * MIB,
      1,
    ])
    await shelf.restoreAll()
  })

  it('takes no block that cleaning may have deleted', async () => {
    const scribe = await new Shelf().scribe()
    const forgotten: Block = await scribe.add()
    await scribe.commit()
    scribe.files.set('file', [forgotten])
    await expect(scribe.commit()).rejects.toThrow('cleaning has spared it')
  })
})

describe('traps', () => {
  it.each(['once', 'always'])(
    'loses the answer to each write in turn, %s, and gives no name two contents',
    async (how) => {
      for (let victim = 1, writeCount = Infinity; victim <= writeCount; victim++) {
        const shelf = new Shelf()
        const written = new Map<string, Buffer>()
        const putCounts = new Map<string, number>()
        const compare = () => {
          for (const key of shelf.store.keys('s/')) {
            if (written.get(key)?.equals(shelf.store.peek(key)) === false)
              expect.fail(`${key} has changed`)
            written.set(key, shelf.store.peek(key))
          }
        }
        shelf.store.intercept = ({ operation, key }) => {
          if (operation !== 'put') return undefined
          const count = (putCounts.get(key) ?? 0) + 1
          putCounts.set(key, count)
          const isVictim = [...putCounts.keys()][victim - 1] === key
          return isVictim && (how === 'always' || count === 1) ? 'lost-answer' : undefined
        }
        let scribe: Scribe | null = null
        let failureCount = 0
        for (let round = 0; round < 6; round++) {
          try {
            scribe ??= await shelf.scribe()
            await scribe.renew('log')
            await scribe.commitBase()
            await scribe.writer.clean()
          } catch (error) {
            expect(error).toMatchObject({ code: 'UNAVAILABLE' })
            failureCount += 1
            scribe = null
          }
          compare()
        }
        if (victim === 1) writeCount = putCounts.size
        if (how === 'once') expect(failureCount).toBe(0)
        expect((await shelf.restoreAll()).length).toBeGreaterThan(3)
      }
    },
  )

  it('uses no number again after a commit has failed', async () => {
    const shelf = new Shelf()
    const scribe = await shelf.scribe()
    shelf.store.intercept = ({ operation }) => (operation === 'put' ? 'lost-answer' : undefined)
    await expect(scribe.commit()).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    shelf.store.intercept = undefined
    await expect(scribe.commit()).rejects.toMatchObject({ code: 'CLOSED' })
  })

  it('begins no archive in an unmounted folder, and writes nothing there', async () => {
    const shelf = new Shelf()
    const scribe = await shelf.scribe()
    await scribe.commit()
    shelf.store.condition = 'unmounted'
    await expect(scribe.commit()).rejects.toMatchObject({ code: 'NO_ARCHIVE' })
    await expect(shelf.scribe('', { mayBegin: false })).rejects.toThrow('may not be mounted')
    expect(await shelf.store.folders()).toEqual([])
  })

  it('begins no archive when a listing fails', async () => {
    const shelf = new Shelf()
    shelf.store.intercept = ({ operation }) => (operation === 'list' ? 'fail' : undefined)
    await expect(shelf.scribe()).rejects.toMatchObject({ code: 'UNAVAILABLE' })
    expect(shelf.store.keys()).toEqual([])
  })

  it('goes on from the newest point that can be read, and says so', async () => {
    const shelf = new Shelf()
    const first = await shelf.scribe()
    await first.append('log')
    const exact = await first.commit()
    const inexact = await first.commit(['A doubt.'])
    await first.commit()
    await first.commit()
    const key = shelf.store.keys('changes/')[1] ?? ''
    shelf.store.flip(key, 9)
    const { writer } = await shelf.scribe()
    expect([writer.last, writer.lastExact]).toEqual([inexact, exact])
    expect(shelf.warnings).toEqual([expect.stringContaining(key)])
  })

  it('ends a commit at once when it is closed', async () => {
    const shelf = new Shelf()
    const scribe = await shelf.scribe('writer')
    const { reached } = shelf.pause('writer', 'put', 'bases/')
    const commit = scribe.commit()
    await reached
    await scribe.writer.close()
    await expect(commit).rejects.toMatchObject({ code: 'CLOSED' })
  })
})

describe('encryption', () => {
  it('leaves no plain text of records, names or files in the store', async () => {
    const stored = async (key: Buffer | undefined) => {
      const shelf = new Shelf({ key })
      const scribe = await shelf.scribe()
      await scribe.append('secret-log', Buffer.from('secret-record'))
      scribe.files.set('secret-file', [await scribe.add(Buffer.from('secret-content'))])
      await scribe.commit(['secret-doubt'])
      const texts = shelf.store.keys().map((name) => `${name} ${textOf(shelf.store.peek(name))}`)
      return new Set(texts.join().match(new RegExp(`secret-\\w{3}|${KEY.toString('hex')}`, 'g')))
    }
    expect((await stored(undefined)).size).toBe(5)
    expect((await stored(KEY)).size).toBe(0)
  })

  it('refuses a wrong key, a missing key, and a key for a plain archive', async () => {
    const [encrypted, plain] = [new Shelf({ key: KEY }), new Shelf()]
    for (const shelf of [encrypted, plain]) await (await shelf.scribe()).commit()
    for (const [shelf, key, code, text] of [
      [encrypted, Buffer.alloc(32), 'WRONG_KEY', 'another key'],
      [encrypted, undefined, 'NO_KEY', 'no encryption key is set'],
      [plain, KEY, 'WRONG_KEY', 'begun without one'],
    ] as const) {
      const refusal = { code, message: expect.stringContaining(text) }
      await expect(ArchiveReader.open(shelf.deps, shelf.store, { key })).rejects.toMatchObject(
        refusal,
      )
      await expect(shelf.scribe('', { key })).rejects.toMatchObject(refusal)
    }
    expect(await findArchives(encrypted.deps, encrypted.store)).toMatchObject([
      { isEncrypted: true },
    ])
  })

  it('writes a lost archive.json anew only with the key of the points', async () => {
    const shelf = new Shelf({ key: KEY })
    await (await shelf.scribe()).commit()
    shelf.store.drop('a/archive.json')
    await expect(shelf.scribe('', { key: Buffer.alloc(32) })).rejects.toThrow("the archive's key")
    await shelf.scribe()
    expect(await shelf.restoreAll()).toHaveLength(1)
  })

  it('reads a key as hex or base64, and does not repeat a wrong one', () => {
    const key = Buffer.alloc(32, 0xfb)
    for (const encoding of ['hex', 'base64', 'base64url'] as const) {
      expect(parseArchiveKey(`${key.toString(encoding)}\n`)).toEqual(key)
    }
    expect(() => parseArchiveKey('hunter2')).toThrow(/^(?!.*hunter2).*7 characters/)
  })
})

/** The object, and what decompressing it gives, since compression alone would hide a text. */
function textOf(object: Buffer): string {
  try {
    return `${object.toString('latin1')} ${inflateRawSync(object.subarray(6, -4)).toString('latin1')}`
  } catch {
    return object.toString('latin1')
  }
}
