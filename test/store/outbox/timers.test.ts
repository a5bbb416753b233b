/** Messages with a time or a key. */
import { expect, test } from 'vitest'
import { loadedState } from '../rows.fixture.ts'
import { add, centsOf, embedded, onBothLogs, replicated } from '../store-world.fixture.ts'
import type { Tx } from '../store-world.fixture.ts'
import { storedErrors } from '../topics.fixture.ts'
import {
  bookedIn,
  failing,
  openOn,
  Receiver,
  send,
  SENDS_ONLY,
  waitingIn,
} from './outbox.fixture.ts'
import type { Mail } from './outbox.fixture.ts'

const TIMER = {
  outboxes: { mails: { done: (tx: Tx, _: unknown, { value }: Mail) => add(value, 1)(tx) } },
}

onBothLogs((run) => {
  test(
    'a timed message comes when it is due, holds up nothing, and can be cancelled or discarded until then',
    run(async ({ open, world, io, events }) => {
      const receiver = new Receiver()
      const store = await open(receiver.options())
      const at = io.clock.wallMs() + 10_000
      const [, , , cancelled, discarded, first] = await store.transact((tx) => [
        tx.send('mails', 'd', { at: new Date(at + 5000) }),
        tx.send('mails', 'b', { at }),
        tx.send('mails', 'c', { at }),
        tx.send('mails', 'x', { at }),
        tx.send('mails', 'y', { at }),
        tx.send('mails', 'a'),
      ])
      const cancel = (id: string) => store.transact((tx) => tx.cancel('mails', id))
      const answers = [
        cancel(cancelled),
        cancel(cancelled),
        cancel(first),
        store.discard('mails', discarded),
      ]
      expect(await Promise.all(answers)).toEqual([true, false, false, true])
      await world.sleep(at - io.clock.wallMs() - 10)
      expect(receiver.values).toBe('a')
      await world.sleep(1000)
      expect(receiver.values).toBe('abc')
      await world.sleep(5000)
      expect([receiver.values, store.stats().rowCount, events()]).toEqual(['abcd', 4, []])
    }),
  )

  test.for([
    { cancelMs: null, expected: [1, 2] },
    { cancelMs: 0, expected: [0, 0] },
    { cancelMs: 25_000, expected: [0, 2] },
  ])(
    'a request that is applied again loses no timer, and a cancel after $cancelMs ms takes all that wait',
    ({ cancelMs, expected }) =>
      run(async ({ open, world, io }) => {
        const first = await open({ ...TIMER, keepIdsMs: 1000 })
        const startMs = io.clock.wallMs()
        const set = async (value: string, at: number) => {
          await world.until(() => first.stats().idCount === 0)
          return first.transact((tx) => tx.send('mails', value, { at }), { id: 'r', request: null })
        }
        const id = await set('a', startMs + 40_000)
        expect([await set('b', startMs + 20_000), await set('b', startMs + 20_000)]).toEqual([
          id,
          id,
        ])
        await first.close()
        const store = await open(TIMER)
        const cancel = () => store.transact((tx) => tx.cancel('mails', id))
        if (cancelMs !== null) {
          await world.sleep(cancelMs)
          expect(await cancel()).toBe(true)
        }
        await world.sleep(50_000)
        expect([centsOf(store, 'a') ?? 0, centsOf(store, 'b') ?? 0]).toEqual(expected)
        expect(await cancel()).toBe(false)
      })(),
  )

  test(
    'the messages of one key follow each other, and one that fails holds up only its key',
    run(async ({ open, world }) => {
      let isBroken = true
      const handled: string[] = []
      const receiver = new Receiver(async ({ value, key }) => {
        await world.sleep(value === 'x' ? 300 : 10)
        if (isBroken && value === 'a') failing()
        handled.push(`${String(key)}${value}`)
      })
      const store = await open(receiver.options({ concurrency: 10 }))
      await store.transact((tx) => {
        for (const [key = '', value = ''] of ['1a', '2x', '1b', '2y', '1c'])
          tx.send('mails', value, { key })
      })
      await world.sleep(3000)
      expect([handled, waitingIn(store)]).toEqual([['2x', '2y'], 'abc'])
      expect(await storedErrors(store)).toEqual({
        'outbox:mails': expect.stringContaining('is down') as string,
      })
      isBroken = false
      await world.sleep(5000)
      expect([handled.slice(2), await storedErrors(store)]).toEqual([['1a', '1b', '1c'], {}])
    }),
  )

  test(
    'the table of plain messages has none with a key or a time, and none that would overtake one',
    run(async ({ open }) => {
      const store = await open(SENDS_ONLY)
      await send(store, 'a')
      await store.transact((tx) => [
        tx.send('mails', 't', { at: 0 }),
        tx.send('mails', 'b', { key: 'k' }),
      ])
      await send(store, 'c')
      const plain = (await loadedState(store)).tables.get('outbox:mails')?.from('') ?? []
      const newestFirst = store.read((view) =>
        view.list('mails', { reverse: true }).map((it) => it.value),
      )
      expect([
        Array.from(plain, ([, text]) => text),
        waitingIn(store),
        newestFirst.join(''),
      ]).toEqual([['"a"'], 'abc', 'cba'])
    }),
  )
})

test(
  'a clock that begins in 1970, as fake timers do, can set a timer',
  replicated(async (place) => {
    place.world.machine('fake').jumpWall(-place.io.clock.wallMs())
    const { store } = await openOn(place, 'fake', SENDS_ONLY)
    const sent = store.transact((tx) => tx.send('mails', 'a', { at: 60_000 }))
    await expect(sent).resolves.toHaveLength(32)
  }),
)

test(
  "timers follow the broker's clock, whatever the instances' clocks say",
  replicated(async (place) => {
    const { world, io, events } = place
    world.machine('fast').jumpWall(3_600_000)
    world.machine('slow').jumpWall(-3_600_000)
    const fast = await openOn(place, 'fast', TIMER)
    const { store } = await openOn(place, 'slow', TIMER)
    const at = io.clock.wallMs() + 20_000
    await store.transact((tx) => [
      tx.send('mails', 'a', { at }),
      tx.send('mails', 'b', { at: at + 20_000 }),
    ])
    await world.sleep(19_000)
    expect(bookedIn(store)).toBe('')
    await world.sleep(2000)
    expect(bookedIn(store)).toBe('a')
    await fast.store.close()
    await world.sleep(20_000)
    expect([bookedIn(store), events()]).toEqual(['ab', []])
  }),
)

test(
  'timers that are due together all fire, although the log takes only small batches',
  embedded(async ({ open, world, io, events }) => {
    const options = { ...TIMER, segmentBytes: 4096 }
    const store = await open(options)
    const at = io.clock.wallMs() + 10_000
    for (let left = 100; left > 0; left--)
      await store.transact((tx) => tx.send('mails', 'a', { at }))
    await world.sleep(12_000)
    expect([centsOf(store, 'a'), events()]).toEqual([100, []])
  }),
)
