/** A plain log refuses to go on without confirmed records, and accepting that deletes no sound one. */
import { describe, expect, test } from 'vitest'
import { openLog } from '../index.ts'
import type { Log } from '../index.ts'
import { Shop, upTo } from './shop.fixture.ts'

const segmentsOf = (shop: Shop) => shop.files().filter((file) => file.endsWith('.log'))

/** Leaves three segments of five records each. */
function withLog(ending: string, work: (shop: Shop) => Promise<void>): Promise<void> {
  const shop = new Shop()
  const run = async (): Promise<void> => {
    const log = await openLog('/d', { ...shop.restart(), journalBytes: 0 })
    for (const id of upTo(15)) {
      if (id % 5 === 0) log.roll()
      await log.commit(String(id))
    }
    if (ending === 'closed') await log.close()
    shop.restart()
    await work(shop)
  }
  return shop.world.settle(run())
}

async function idsOf(log: Log): Promise<number[]> {
  const ids: number[] = []
  for await (const { value } of log.iterate(log.start, { onDamage() {} })) ids.push(Number(value))
  return ids
}

/** Resolves with the sound records, when the log has opened once with the option, and then without. */
async function refusedAndAccepted(shop: Shop, acceptLossFrom: number): Promise<number[]> {
  const content = () => shop.files().map((file) => [file, shop.disk.readFile(file).toString('hex')])
  const refusal = { code: 'CORRUPT', message: expect.stringContaining(`From: ${acceptLossFrom}.`) }
  const before = content().filter(([file]) => !/lock|holder/.test(file ?? ''))
  for (const options of [{}, {}, { acceptLossFrom: 99 }])
    await expect(openLog('/d', { ...shop.restart(), ...options })).rejects.toMatchObject(refusal)
  await expect(openLog('/d', { ...shop.restart(), readOnly: true })).rejects.toThrow()
  expect(content()).toEqual(expect.arrayContaining(before))
  await openLog('/d', { ...shop.restart(), acceptLossFrom })
  const log = await openLog('/d', shop.restart())
  const ids = await idsOf(log)
  const offset = await log.commit('99')
  await log.close()
  const again = await openLog('/d', shop.restart())
  expect([again.end, await idsOf(again)]).toEqual([offset + 1, [...ids, 99]])
  return ids
}

describe.for(['closed', 'killed'])('a %s plain log', (ending) => {
  test.for(['removed', 'emptied', 'removed with their folder'])(
    'refuses until the loss is accepted, if its segments are %s',
    (how) =>
      withLog(ending, async (shop) => {
        for (const file of segmentsOf(shop)) {
          if (how === 'emptied') shop.disk.writeFile(file, Buffer.alloc(0))
          else shop.disk.removeFile(file)
        }
        if (how.endsWith('folder')) shop.disk.removeTree('/d/log-0')
        expect(await refusedAndAccepted(shop, 0)).toEqual([])
      }),
  )

  test('keeps the sound records behind earlier damage when the loss of its end is accepted', () =>
    withLog(ending, async (shop) => {
      const [first = '', , last = ''] = segmentsOf(shop)
      shop.host.volume.flipBit(first, 66, 0)
      shop.disk.removeFile(last)
      expect(await refusedAndAccepted(shop, 10)).toEqual(upTo(10).slice(1))
    }))

  test('opens without a segment in its middle, and fails the read that reaches it', () =>
    withLog(ending, async (shop) => {
      shop.disk.removeFile(segmentsOf(shop)[1] ?? '')
      const log = await openLog('/d', shop.restart())
      expect([log.end, (await idsOf(log)).length]).toEqual([15, 10])
      await expect(log.iterate(5).next()).rejects.toMatchObject({ code: 'CORRUPT' })
    }))

  test('goes on at its start when it was trimmed, and has lost all segments', () =>
    withLog(ending, async (shop) => {
      const log = await openLog('/d', shop.restart())
      await log.truncateBefore(7)
      if (ending === 'closed') await log.close()
      shop.restart()
      for (const file of segmentsOf(shop)) shop.disk.removeFile(file)
      expect(await refusedAndAccepted(shop, 7)).toEqual([])
      expect((await openLog('/d', shop.restart())).start).toBe(7)
    }))
})

test('a closed plain log refuses without its first segment, and then begins at the next', () =>
  withLog('closed', async (shop) => {
    shop.disk.removeFile(segmentsOf(shop)[0] ?? '')
    expect(await refusedAndAccepted(shop, 0)).toEqual(upTo(15).slice(5))
  }))
