/** The preview of a move of a group's offsets, on a simulated node. */
import { expect, test } from 'vitest'
import { inWorld } from '../queue/queue-world.fixture.ts'
import { backEndOf } from './back-end.fixture.ts'

test(
  'the preview names an offset that lies outside the log',
  inWorld(async (world) => {
    // Its worker creates the topic of the groups' offsets.
    ;(await world.open('mails')).work(() => {})
    await world.sleep(5_000)
    const { ask, change } = backEndOf(world, { group: 'billing', topic: 'orders' })
    await change('createTopic', { settings: [], partitions: 1 })
    for (const value of ['a', 'b']) await world.produce('orders', value)
    const plan = async (offset: number) =>
      (await ask('planOffsets', { to: { kind: 'offset', offset } })).map((it) => [
        it.offset,
        it.asked,
      ])
    expect([await plan(2), await plan(999)]).toEqual([[[2, undefined]], [[2, 999]]])
  }),
)
