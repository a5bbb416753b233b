/** The commits that bypass the journal are only in their segment when the program is killed. */
import { describe, expect, test } from 'vitest'
import { sleep } from '#foundation/io'
import { verifyLogDir } from '../../../storage/log/verify/verify-log-dir.ts'
import { openLog } from '../index.ts'
import type { Log } from '../index.ts'
import { Shop, upTo } from './shop.fixture.ts'

const FLUSHED = '/d/highwater.flushed'
const LARGE = Buffer.alloc(200_000)

function withShop(work: (shop: Shop) => Promise<void>): Promise<void> {
  const shop = new Shop()
  return shop.world.settle(work(shop))
}

async function commit(log: Log, count: number): Promise<void> {
  for (const id of upTo(count)) await log.commit(String(id))
}

const lastSegment = (shop: Shop) => shop.files().findLast((file) => file.endsWith('.log')) as string
const eventsOf = (shop: Shop) => shop.events.map(({ event }) => event)

const HARMS: Record<string, (shop: Shop, file: string) => void> = {
  'a flipped bit': ({ host, disk }, file) =>
    host.volume.flipBit(file, disk.readFile(file).length - 2, 0),
  'a missing end': ({ disk }, file) => disk.writeFile(file, disk.readFile(file).subarray(0, -2)),
  'a missing segment': ({ disk }, file) => disk.removeFile(file),
}

const LAST_COMMITS: Record<string, (log: Log, shop: Shop) => Promise<unknown>> = {
  'the first of a segment': (log) => (log.roll(), log.commit('last')),
  'a large one': (log) => log.commit(LARGE),
  'a large one after a truncation': (log) => log.truncateFrom(2).then(() => log.commit(LARGE)),
  'one of the run before the last': (_, shop) => openLog('/d', shop.restart()),
}

describe.each(Object.entries(HARMS))('%s', (_, harm) => {
  test.each(Object.entries(LAST_COMMITS))('is a named loss if the last commit is %s', (_, end) =>
    withShop(async (shop) => {
      const log = await openLog('/d', shop.restart())
      await commit(log, 50)
      await end(log, shop)
      const options = shop.restart()
      harm(shop, lastSegment(shop))
      await expect(openLog('/d', options)).rejects.toThrow('acceptLossFrom')
    }),
  )

  test.each([
    [3, {}],
    [50, { journalBytes: 0 }],
  ])('stops a machine that has no journal after %i commits', (count, options) =>
    withShop(async (shop) => {
      await shop.open(options)
      await shop.commit(count)
      shop.restart()
      harm(shop, lastSegment(shop))
      const acceptLossFrom = lastSegment(shop) ? count - 1 : 0
      for (const readOnly of [true, false])
        await expect(shop.open({ readOnly })).rejects.toThrow(`acceptLossFrom: ${acceptLossFrom}.`)
      expect(await shop.open({ acceptLossFrom })).toEqual(upTo(acceptLossFrom))
      expect(await shop.open()).toEqual(upTo(acceptLossFrom))
      await shop.expectToGoOn()
    }),
  )
})

test('a torn append that nobody has flushed is cut, and is no loss', () =>
  withShop(async (shop) => {
    const log = await openLog('/d', shop.restart())
    await commit(log, 3)
    log.append('torn')
    const options = shop.restart()
    HARMS['a missing end']?.(shop, lastSegment(shop))
    expect((await openLog('/d', options)).end).toBe(3)
    expect(eventsOf(shop)).not.toContain('log.lost')
  }))

test('a truncation is no loss, and a clean close leaves no file', () =>
  withShop(async (shop) => {
    const first = await openLog('/d', shop.restart())
    await commit(first, 5)
    await first.truncateFrom(2)
    const log = await openLog('/d', shop.restart())
    expect([log.end, eventsOf(shop), shop.disk.exists(FLUSHED)]).toEqual([2, [], true])
    await log.close()
    expect(shop.disk.exists(FLUSHED)).toBe(false)
  }))

test('a wrong digit in highwater.flushed is no loss', () =>
  withShop(async (shop) => {
    await shop.open()
    await shop.commit(3)
    const text = shop.disk.readFile(FLUSHED).toString()
    expect(text).toContain(':3,')
    shop.disk.writeFile(FLUSHED, Buffer.from(text.replace(':3,', ':7,')))
    expect(await shop.open()).toEqual(upTo(3))
  }))

test('`log verify` calls a flipped bit in such a commit damage', () =>
  withShop(async (shop) => {
    await commit(await openLog('/d', shop.restart()), 3)
    const totals = { partitions: 0, segments: 0, batches: 0, bytes: 0 }
    const verify = async () => {
      const found = []
      for await (const { severity } of verifyLogDir(shop.disk, '/d', totals)) found.push(severity)
      return found
    }
    expect(await verify()).not.toContain('damage')
    HARMS['a flipped bit']?.(shop, lastSegment(shop))
    expect(await verify()).toContain('damage')
  }))

test('a file for which the opening had no room is made later', () =>
  withShop(async (shop) => {
    const effect = { kind: 'fail', code: 'NO_SPACE' } as const
    shop.host.volume.inject({ operations: ['write'], path: /flushed/, effect })
    const options = shop.restart()
    const log = await openLog('/d', options)
    await commit(log, 1)
    expect(shop.files().filter((file) => file.startsWith(FLUSHED))).toEqual([])
    await sleep(options.io.clock, 6000)
    await commit(log, 1)
    expect(shop.disk.readFile(FLUSHED).toString()).toContain(':2,')
  }))
