import { expect, onTestFinished, test, vi } from 'vitest'
import { sleep } from '#foundation/io'
import { buildEmptyBatch, wholeBatches } from '#kafka/records'
import { openIgnoringMoveMarker } from '../open-log.ts'
import { Shop, upTo } from './shop.fixture.ts'

const SEGMENT = '/d/log-0/00000000000000000000.log'
const RECOVERY_POINT = '/d/recovery-point-offset-checkpoint'

/** Runs `work` on a closed log of 150 changes, with a snapshot at 100. */
function withShop(work: (shop: Shop) => Promise<void>): Promise<void> {
  const shop = new Shop()
  const run = async (): Promise<void> => {
    await shop.open()
    await shop.commit(10, 10)
    await shop.list.snapshot()
    await shop.commit(5, 10)
    await shop.list.close()
    await work(shop)
  }
  return shop.world.settle(run())
}

function refusalAt(offset: number): object {
  return {
    code: 'CORRUPT',
    message: expect.stringContaining(`acceptLossFrom: ${offset}.`) as string,
  }
}

test.each([SEGMENT, '/d/log-0'])(
  'a machine refuses at every opening until the loss is accepted: without %s',
  (path) =>
    withShop(async (shop) => {
      shop.disk.removeTree(path)
      for (const options of [{}, {}, { acceptLossFrom: 99 }])
        await expect(shop.open(options)).rejects.toMatchObject(refusalAt(100))
      await expect(shop.open({ acceptLossFrom: true })).rejects.toMatchObject({ code: 'INVALID' })
      // A move that has begun recovers the log in between.
      const how = { opener: 'command', ignoresLoss: true } as const
      await (await openIgnoringMoveMarker('/d', shop.restart(), how)).close()
      for (const options of [{}, { readOnly: true }])
        await expect(shop.open(options)).rejects.toMatchObject({ code: 'CORRUPT' })
      expect(await shop.open({ acceptLossFrom: 100 })).toEqual(upTo(100))
      await shop.expectToGoOn()
    }),
)

test('a trimmed log without segments and snapshots has no state that could be accepted', () =>
  withShop(async (shop) => {
    await shop.open()
    await shop.list.snapshot()
    await shop.list.close()
    for (const file of shop.files()) if (/snapshot-|log$/.test(file)) shop.disk.removeFile(file)
    await expect(shop.open({ acceptLossFrom: 100 })).rejects.toThrow('move the directory away')
    shop.disk.rename('/d', '/away')
    expect(await shop.open()).toEqual([])
  }))

test('a machine that has lost only its first segment can go on from its snapshot', () =>
  withShop(async (shop) => {
    await shop.open({ segmentBytes: 1024 })
    await shop.commit(1)
    await shop.list.close()
    shop.disk.removeFile(SEGMENT)
    await expect(shop.open()).rejects.toMatchObject(refusalAt(100))
    expect(await shop.open({ acceptLossFrom: 100 })).toEqual(upTo(100))
    await shop.expectToGoOn()
  }))

test('a refusal changes no file, so the missing segments can be put back', () =>
  withShop(async (shop) => {
    const { disk } = shop
    const bytes = disk.readFile(SEGMENT)
    disk.removeFile(SEGMENT)
    const content = () => shop.files().map((file) => [file, disk.readFile(file).toString('hex')])
    const before = content()
    await expect(shop.open()).rejects.toMatchObject(refusalAt(100))
    expect(content()).toEqual(before)
    disk.writeFile(SEGMENT, bytes)
    expect([await shop.open(), shop.events]).toEqual([upTo(150), []])
  }))

test('damage that a snapshot covers, a torn tail and truncateFrom are no loss', () =>
  withShop(async (shop) => {
    const { disk } = shop
    await (await shop.openAsPlainLog()).truncateFrom(125)
    shop.host.volume.flipBit(SEGMENT, 70, 0)
    disk.writeFile(SEGMENT, Buffer.concat([disk.readFile(SEGMENT), Buffer.from('torn')]))
    expect(await shop.open()).toEqual(upTo(125))
  }))

test('a snapshot beyond the end is set aside, where nothing loads it, until erase()', () =>
  withShop(async (shop) => {
    for (const file of shop.files()) if (!file.includes('snapshot-')) shop.disk.removeFile(file)
    await expect(shop.open()).rejects.toMatchObject(refusalAt(0))
    await shop.open({ acceptLossFrom: 0 })
    await shop.commit(1, 120)
    // Only a plain log can be truncated without a snapshot.
    const log = await shop.openAsPlainLog()
    expect(log.loadSnapshot()).toBeNull()
    await log.truncateBefore(5)
    await sleep(shop.host.process('clock').io.clock, 12 * 60_000)
    expect(shop.files(), 'the daily erasure has run').not.toContain(SEGMENT)
    const snapshots = () => shop.files().filter((file) => file.includes('snapshot-'))
    expect(snapshots()).toEqual(['/d/snapshot-00000000000000000100.stray'])
    await log.erase()
    expect(snapshots()).toEqual([])
  }))

test('without onEvent, the errors and warnings of the engine and of snapshots go to the process', () =>
  withShop(async (shop) => {
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue()
    onTestFinished(() => warn.mockRestore())
    shop.host.volume.flipBit('/d/snapshot-00000000000000000100', 40, 0)
    await shop.open({ onEvent: undefined, readOnly: true })
    shop.disk.writeFile('/d/log-start-offset-checkpoint', Buffer.from('garbage'))
    await shop.open({ onEvent: undefined })
    expect(warn.mock.calls.map(([message]) => message)).toEqual(
      [/snapshot.*damaged/, /not a valid checkpoint/, /snapshot.*damaged/].map((it): unknown =>
        expect.stringMatching(it),
      ),
    )
  }))

test.each([101, 104, 149])('a recovery point of %i, inside a batch, cuts no commit', (offset) =>
  withShop(async (shop) => {
    shop.disk.removeFile('/d/.kafka_cleanshutdown')
    shop.disk.writeFile(RECOVERY_POINT, Buffer.from(`0\n1\nlog 0 ${offset}\n`))
    expect(await shop.open()).toEqual(upTo(150))
    await shop.expectToGoOn()
  }),
)

test('a log opens whole once its damaged meta.properties is removed', () =>
  withShop(async (shop) => {
    shop.disk.writeFile('/d/meta.properties', Buffer.alloc(0))
    await expect(shop.open()).rejects.toThrow('remove its damaged meta.properties')
    shop.disk.removeFile('/d/meta.properties')
    expect(await shop.open()).toEqual(upTo(150))
  }))

test('a hole that a restore with skipDamaged has left is a loss that can be accepted', () =>
  withShop(async (shop) => {
    await shop.open()
    await shop.commit(1)
    await shop.list.close()
    const bytes = shop.disk.readFile(SEGMENT)
    const kept = bytes.subarray(0, [...wholeBatches(bytes)].at(-1)?.position)
    const hole = buildEmptyBatch({ baseOffset: 150, leaderEpoch: 0, timestampMs: 0 })
    shop.disk.writeFile(SEGMENT, Buffer.concat([kept, hole]))
    await expect(shop.open()).rejects.toMatchObject(refusalAt(150))
    expect(await shop.open({ acceptLossFrom: 150 })).toEqual(upTo(150))
    await shop.expectToGoOn()
  }))

test("a flipped bit in the leader epoch of a killed log's last batch costs no later commit", () =>
  withShop(async (shop) => {
    const position = shop.disk.readFile(SEGMENT).length
    await shop.open()
    await shop.commit(1)
    shop.host.volume.flipBit(SEGMENT, position + 15, 0)
    await expect(shop.open()).rejects.toMatchObject(refusalAt(150))
    await shop.open({ acceptLossFrom: 150 })
    await shop.expectToGoOn()
  }))

async function commitAndDamageTheSecond(shop: Shop): Promise<void> {
  await shop.commit(1)
  const segment = shop.files().findLast((file) => file.endsWith('.log')) ?? ''
  const position = shop.disk.readFile(segment).length
  await shop.commit(49)
  shop.host.volume.flipBit(segment, position + 66, 0)
}

test.each(['snapshot', 'erase'] as const)(
  'the journal repairs the first commits after %s()',
  (call) =>
    withShop(async (shop) => {
      await shop.open({ journalBytes: undefined })
      await shop.commit(50)
      await shop.list[call]()
      await commitAndDamageTheSecond(shop)
      expect(await shop.open()).toEqual(upTo(250))
    }),
)

test('damage in a commit from before the journal is not cut as a torn tail', () =>
  withShop(async (shop) => {
    await shop.open()
    await commitAndDamageTheSecond(shop)
    await expect(shop.open()).rejects.toMatchObject(refusalAt(151))
    const log = await shop.openAsPlainLog()
    expect([log.end, (await log.read(152)).length]).toEqual([200, 48])
    await expect(shop.open()).rejects.toMatchObject(refusalAt(151))
    expect(await shop.open({ acceptLossFrom: 151 })).toEqual(upTo(151))
    await shop.expectToGoOn()
  }))

test('a killed log opens once its damaged journal is removed', () =>
  withShop(async (shop) => {
    await shop.open()
    await shop.commit(30)
    shop.host.volume.flipBit('/d/highwater.journal', 20, 0)
    await expect(shop.open()).rejects.toThrow('If you remove the file')
    shop.disk.removeFile('/d/highwater.journal')
    expect(await shop.open()).toEqual(upTo(180))
  }))
