import { expect, test } from 'vitest'
import { answerOf, embedded, onBothLogs } from './store-world.fixture.ts'

onBothLogs((run) => {
  test(
    'clear deletes more than a transaction can write, and a subscriber hears of each row',
    run(async ({ open, world }) => {
      let deletedCount = 0
      const count = ({ writes }: { writes: readonly { value: unknown }[] }) =>
        (deletedCount += writes.filter((it) => it.value === undefined).length)
      const store = await open({ subscribers: { count } })
      for (const prefix of 'abcd')
        await store.transact((tx) => {
          for (let index = 0; index < 500; index++)
            tx.set('cents', `${prefix}${index}`.padEnd(1000), 1)
        })
      const counts = await store.transact((tx) => {
        tx.set('cents', 'a-new', 1)
        const cleared = [
          tx.clear('cents', { prefix: 'a' }),
          tx.clear('cents', { limit: 2 }),
          tx.clear('cents'),
        ]
        tx.set('cents', 'kept', 1)
        return cleared
      })
      await world.sleep(1000)
      expect([counts, store.read((view) => view.count('cents')), deletedCount]).toEqual([
        [501, 2, 1498],
        1,
        2001,
      ])
    }),
  )
})

test(
  'clear refuses a missing bound, and more keys than a record holds',
  { tags: 'ci' },
  embedded(async ({ open }) => {
    const store = await open()
    for (let index = 0; index < 7; index++)
      await store.transact((tx) => tx.set('cents', String(index).padEnd(1_000_000), 1))
    const missing = store.transact((tx) => tx.clear('cents', { prefix: undefined }))
    expect(await answerOf(missing)).toBe('INVALID')
    await expect(store.transact((tx) => tx.clear('cents'))).rejects.toThrow('a limit of at most 6')
    expect(await store.transact((tx) => tx.clear('cents', { limit: 6 }))).toBe(6)
  }),
)
