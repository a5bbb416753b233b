import { expect, test } from 'vitest'
import { openLog } from '../index.ts'
import { Shop } from './shop.fixture.ts'

test.each(['its exit', 'a power cut'])('a trimmed log opens without a warning after %s', (end) => {
  const shop = new Shop()
  const stop = (): void => {
    if (end !== 'a power cut') return
    shop.host.powerCut()
    shop.host.powerOn()
  }
  const run = async (): Promise<void> => {
    await shop.open()
    await shop.commit(10)
    await shop.list.openReader('slow', { from: 1 })
    for (const count of [1, 1]) await shop.commit(count).then(() => shop.list.snapshot())
    stop()
    await shop.open()
    expect([shop.list.log.start, shop.events]).toEqual([1, []])
    await shop.list.removeReader('slow')
    await (await shop.openAsPlainLog()).truncateBefore(7)
    stop()
    expect([(await openLog('/d', shop.restart())).start, shop.events]).toEqual([7, []])
    const log = await openLog('/d', shop.restart())
    await log.saveSnapshot({ offset: 12, data: Buffer.of() }, { truncate: true })
    stop()
    expect([(await openLog('/d', shop.restart())).start, shop.events]).toEqual([12, []])
  }
  return shop.world.settle(run())
})
