/**
 * Busy instances of a replicated store take turns, also with one that knows nothing of those that wait.
 *
 * @module-tag ci
 */
import { afterEach, describe, expect, test, vi } from 'vitest'
import { ReplicatedMachine } from '#libraries/replicated-log'
import { Appender } from '../../src/libraries/store/appender.ts'
import { add, onApacheKafka, replicated } from './store-world.fixture.ts'
import type { StoreSetup, TestStore } from './store-world.fixture.ts'

const TRANSACTIONS = 60

afterEach(() => void vi.restoreAllMocks())

/** As from a distant machine, so that these instances lose each race. */
function delayCommitsOf(stores: readonly TestStore[], { io }: StoreSetup): void {
  const commit = Reflect.get(ReplicatedMachine.prototype, 'commit')
  vi.spyOn(ReplicatedMachine.prototype, 'commit').mockImplementation(async function (
    this: Pick<TestStore, 'log'>,
    ...args
  ) {
    if (stores.some(({ log }) => log === this.log))
      await new Promise<void>((resolve) => io.clock.after(10, resolve))
    return commit.apply(this, args)
  })
}

describe.each([
  ['Highwater', replicated],
  ['Apache Kafka', onApacheKafka],
])('on %s', (_, run) => {
  test.each([2, 3].flatMap((count) => [4, 7, 10].map((after) => [count, after] as const)))(
    '%i instances get their turns when a faster one opens after %i transactions',
    (count, after) =>
      run(async (place) => {
        const stores: TestStore[] = []
        for (let index = 0; index < count; index++) stores.push(await place.open())
        delayCommitsOf([...stores], place)
        const winners: TestStore[] = []
        let winnersMax = 1000
        const keepBusy = async (store: TestStore): Promise<void> => {
          while (winners.length < winnersMax) {
            await store.transact(add('ann', 1))
            winners.push(store)
          }
        }
        const callers = stores.map(keepBusy)
        for (let index = 0; winners.length < after && index < 1000; index++) await stores[0]?.sync()
        const newcomer = await place.open()
        stores.push(newcomer)
        winnersMax = winners.length + 2 * TRANSACTIONS
        await Promise.all([...callers, keepBusy(newcomer)])
        const last = winners.slice(-TRANSACTIONS)
        const counts = stores.map((store) => last.filter((it) => it === store).length)
        expect(Math.min(...counts)).toBeGreaterThan(TRANSACTIONS / stores.length / 2)
      })(),
  )

  test(
    'an instance gets its turn although it is always overtaken before it sends',
    run(async (place) => {
      const [slow, fast] = [await place.open(), await place.open()]
      const append = Reflect.get(Appender.prototype, 'append')
      const spy = vi.spyOn(Appender.prototype, 'append')
      await slow.transact(add('ann', 1))
      const [slowAppender] = spy.mock.contexts
      // As on a busy machine, where a turn of the event loop takes longer than the other's commit.
      spy.mockImplementation(async function (this: Appender, ...args) {
        if (this === slowAppender)
          await new Promise<void>((resolve) => place.io.clock.after(30, resolve))
        return append.apply(this, args)
      })
      const progress = { runs: 0, isStored: false }
      const keepBusy = async (): Promise<void> => {
        while (!progress.isStored && progress.runs < 10) await fast.transact(add('ann', 1))
      }
      const busy = keepBusy()
      await slow.transact((tx) => {
        progress.runs += 1
        return add('ann', 1)(tx)
      })
      progress.isStored = true
      await busy
      expect(progress.runs).toBeLessThan(5)
    }),
  )
})
