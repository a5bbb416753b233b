/** @module-tag ci */
import { expect, test } from 'vitest'
import { TransactionalProducer } from '#client/transactional'
import { add, centsOf, replicated } from './store-world.fixture.ts'

test(
  "another producer's transaction in a store's or a machine's topic changes and stops nothing",
  replicated(async ({ open, openMachine, world, events }) => {
    const values: unknown[] = []
    const store = await open(
      { subscribers: { bank: ({ writes }) => void values.push(writes[0]?.value) } },
      'wallet',
    )
    const list = await openMachine()
    await Promise.all([store.transact(add('a', 1)), list.commit('a')])
    const client = world.client()
    const producer = await TransactionalProducer.open(client, 'other')
    const records = ['x', 'y'].map((it) => ({ key: null, value: Buffer.from(`"${it}"`) }))
    for (const topic of (await client.metadata(['wallet', 'log'])).topics) {
      const offset = { topic: 'log', partition: 0, metadata: '' }
      await producer.transact({ topic, codec: 'uncompressed' }, records, offset, Promise.resolve())
    }
    await world.sleep(1000)
    expect([await store.transact(add('a', 1)), store.log.end > 4]).toEqual([2, true])
    await list.commit('b')
    await Promise.all([store.close(), list.close()])
    expect([centsOf(await open({}, 'wallet'), 'a'), values]).toEqual([2, [1, 2]])
    const reopened = await openMachine()
    const changes = await Array.fromAsync(reopened.changes(), ({ change }) => change)
    expect([reopened.state.items, changes, events()]).toEqual([['a', 'b'], ['a', 'b'], []])
  }),
)
