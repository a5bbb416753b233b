/**
 * Harms each file of a log in each way. The outcome must be all commits, or a named loss.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import type { Prng } from '#foundation/base'
import { byDepth, sample, seeds } from '../../../../test/harness/depth.ts'
import { LogError } from '../index.ts'
import { Shop, upTo } from './shop.fixture.ts'

/** Null removes the file. */
type Harm = readonly [file: string, how: string, bytes: Buffer | null]

function* harmsOf(shop: Shop, prng: Prng): Generator<Harm> {
  yield ['/d/log-0', 'removed', null]
  for (const file of shop.files()) {
    const bytes = shop.disk.readFile(file)
    yield [file, 'removed', null]
    const last = bytes.findLastIndex((byte) => byte !== 0)
    if (last < 0) continue
    for (const size of [0, prng.int(0, last)])
      yield [file, `cut to ${size}`, bytes.subarray(0, size)]
    const count = file.endsWith('.log') ? byDepth(2, 4, 12) : 1
    const bits = upTo(count).map(() => prng.int(0, last * 8 + 7))
    // These turn a digit into another, and no parser notices that.
    if (file.endsWith('checkpoint'))
      bits.push(
        ...sample(upTo(16), 3, 8).map((it) => Math.max(last - 1 - (it >> 2), 0) * 8 + (it & 3)),
      )
    for (const bit of bits) {
      const flipped = Buffer.from(bytes)
      flipped.writeUInt8(flipped.readUInt8(bit >> 3) ^ (1 << (bit & 7)), bit >> 3)
      yield [file, `bit ${bit} flipped`, flipped]
    }
  }
}

async function write(shop: Shop, prng: Prng): Promise<void> {
  await shop.open({ segmentBytes: prng.pick([1024, 2048, 1 << 20]) })
  for (let round = prng.pick([0, 1, 2, 2, 3]); round > 0; round--) {
    await shop.commit(prng.int(1, 12), prng.pick([1, 3, 20]))
    await (prng.chance(0.2) ? shop.list.erase() : shop.list.snapshot())
  }
  await shop.commit(prng.int(3, 12), prng.int(1, 4))
  // Only a log with many commits has a journal.
  await shop.commit(prng.pick([0, 40]))
}

/** Removes the harmed file if the refusal says so. */
async function openOrRemove<T>(shop: Shop, file: string, open: () => Promise<T>): Promise<T> {
  return open().catch((error: unknown) => {
    const message = String(error)
    if (!message.includes('remove') || !message.includes(file.slice('/d/'.length))) throw error
    shop.disk.removeFile(file)
    return open()
  })
}

async function checkMachine(shop: Shop, file: string, end: number): Promise<void> {
  const read = await shop.open({ readOnly: true }).catch((error: unknown) => error)
  if (!(read instanceof LogError)) expect(read, 'readOnly').toEqual(upTo(end))
  const outcome = await openOrRemove(shop, file, () => shop.open()).catch(String)
  if (typeof outcome !== 'string') expect(outcome).toEqual(upTo(end))
  else {
    expect(outcome).toContain('acceptLossFrom')
    expect(await shop.open().catch(String)).toBe(outcome)
    const acceptLossFrom = Number(/acceptLossFrom: (\d+)/.exec(outcome)?.[1])
    // Only harm to a segment may cost a change.
    if (!/(\.log|log-0)$/.test(file)) expect(acceptLossFrom).toBe(end)
    expect(await shop.open({ acceptLossFrom })).toEqual(upTo(acceptLossFrom))
  }
  await shop.expectToGoOn()
}

async function checkLog(shop: Shop, file: string, start: number, end: number): Promise<void> {
  const log = await openOrRemove(shop, file, () => shop.openAsPlainLog()).catch(
    (error: unknown) => {
      expect(String(error)).toContain('acceptLossFrom')
      const acceptLossFrom = Number(/acceptLossFrom: (\d+)/.exec(String(error))?.[1])
      return shop.openAsPlainLog({ acceptLossFrom })
    },
  )
  // No offset is given out again unless the program has accepted that.
  if (!shop.events.some(({ event, level }) => event === 'log.lost' && level === 'error'))
    expect(log.end).toBeGreaterThanOrEqual(end)
  const offsets: number[] = []
  let isNamed = shop.events.some(({ event }) =>
    ['log.lost', 'log.start.unconfirmed'].includes(event),
  )
  for await (const { offset, value } of log.iterate(log.start, {
    onDamage: () => (isNamed = true),
  })) {
    expect(Number(String(value))).toBe(offset)
    if (offset >= start) offsets.push(offset)
  }
  if (!isNamed || !/(\.log|log-0|start-offset-checkpoint)$/.test(file))
    expect(offsets).toEqual(upTo(end).slice(start))
}

test.each(
  seeds(1, 2, 40).flatMap((seed) => ['closed', 'killed'].map((how) => [how, seed] as const)),
)(
  'harm to any file of a %s log leaves all commits, or a named loss (seed %i)',
  async (ending, seed) => {
    const shop = new Shop(seed)
    const { world, host, disk } = shop
    const prng = world.prng('sweep')
    await world.settle(write(shop, prng))
    const { start, end } = shop.list.log
    if (ending === 'closed') await world.settle(shop.list.close())
    const image = host.volume.snapshot('/d')
    const failures: string[] = []
    for (const [file, how, bytes] of Array.from(harmsOf(shop, prng))) {
      const checks = {
        machine: () => checkMachine(shop, file, end),
        log: () => checkLog(shop, file, start, end),
      }
      for (const [name, check] of Object.entries(checks)) {
        shop.restart()
        host.volume.restore(image)
        if (bytes === null) disk.removeTree(file)
        else disk.writeFile(file, bytes)
        await world
          .settle(check())
          .catch((error: unknown) =>
            failures.push(`${name} ${start}-${end}, ${file} ${how}: ${String(error)}`),
          )
      }
    }
    expect(failures).toEqual([])
  },
)
