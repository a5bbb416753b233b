/** Several instances of a replicated store share an outbox. */
import { describe, expect, test, vi } from 'vitest'
import { add, replicated } from '../store-world.fixture.ts'
import type { StoreSetup } from '../store-world.fixture.ts'
import {
  bookedIn,
  failing,
  hanging,
  openOn,
  Receiver,
  send,
  SENDS_ONLY,
  waitingIn,
} from './outbox.fixture.ts'
import type { MailOptions } from './outbox.fixture.ts'

/** The instance on the machine 'holder' has the lease and all these messages, and 'other' waits. */
async function holderAndOther(
  place: StoreSetup,
  letters: string,
  answer: Receiver['answer'],
  more?: MailOptions,
) {
  const [first, second] = [new Receiver(answer), new Receiver()]
  const holder = await openOn(place, 'holder', first.options(more))
  await send(holder.store, letters)
  await place.world.sleep(100)
  const other = await openOn(place, 'other', second.options(more))
  return { first, second, holder, other }
}

test(
  'three instances hand out each message once, and write nothing while none waits',
  replicated(async (place) => {
    const { world, events } = place
    const receiver = new Receiver(() => world.sleep(300))
    const stores = []
    for (const name of 'abc') stores.push((await openOn(place, name, receiver.options())).store)
    for (const [index, letter] of Array.from('abcdefghi').entries()) {
      await send(stores[index % 3]!, letter)
      await world.sleep(700 * (index % 5))
    }
    await world.sleep(3000)
    const store = stores[0]!
    const { end } = store.log
    await world.sleep(120_000)
    expect([receiver.values, bookedIn(store), store.log.end, events()]).toEqual([
      'abcdefghi',
      'abcdefghi',
      end,
      [],
    ])
  }),
)

describe('with a second instance', { tags: 'ci' }, () => {
  test(
    'a holder keeps the lease during a long handler, also through a snapshot and an erasure',
    replicated(async (place) => {
      const { world, events } = place
      const { first, second, holder, other } = await holderAndOther(place, 'a', () =>
        world.sleep(25_000),
      )
      await holder.store.erase({ dropAnswers: false })
      await other.store.snapshot()
      await openOn(place, 'new', second.options())
      await world.sleep(30_000)
      expect([first.values, second.values, bookedIn(other.store), events()]).toEqual([
        'a',
        '',
        'a',
        [],
      ])
    }),
  )

  test(
    'a dead holder is replaced within 10 s, whatever the wall clocks say',
    replicated(async (place) => {
      const { world } = place
      const { second, holder, other } = await holderAndOther(place, 'ab', hanging)
      world.machine('other').jumpWall(1e9)
      await world.sleep(4000)
      expect(second.values).toBe('')
      world.machine('other').jumpWall(-2e9)
      holder.process.kill()
      await world.sleep(10_000)
      expect([second.values, bookedIn(other.store)]).toEqual(['ab', 'ab'])
    }),
  )

  test(
    'a holder that closes is replaced at once, and nothing is repeated',
    replicated(async (place) => {
      const { world } = place
      const { first, second, holder } = await holderAndOther(place, 'abc', () => world.sleep(3000))
      await holder.store.close()
      await world.sleep(100)
      expect([first.values, second.values]).toEqual(['a', 'bc'])
    }),
  )

  test(
    'a holder that is cut off is aborted before another begins, and can close',
    replicated(async (place) => {
      const { world, events } = place
      const { first, second, holder } = await holderAndOther(place, 'a', hanging)
      let wasAborted: boolean | undefined
      second.answer = () => (wasAborted = first.calls[0]?.signal.aborted)
      world.world.network.partition([world.machine('holder')], [world.node(1).machine])
      await world.sleep(10_000)
      expect([wasAborted, events()]).toEqual([true, ['log.outbox.aborted']])
      await holder.store.close()
    }),
  )

  test(
    'a holder that comes back late books nothing twice, and a receiver can tell that it is late',
    replicated(async (place) => {
      const { world } = place
      let index = { sequence: 0, value: '' }
      const late = Promise.withResolvers<void>()
      const put = (mail: typeof index) =>
        void (index = mail.sequence > index.sequence ? mail : index)
      const { first, second, holder, other } = await holderAndOther(place, 'ab', (mail) =>
        late.promise.then(() => put(mail)),
      )
      second.answer = put
      holder.process.freeze()
      await world.sleep(10_000)
      late.resolve()
      await world.sleep(100)
      holder.process.thaw()
      await world.sleep(10_000)
      expect([first.values, second.values, index.value, bookedIn(holder.store)]).toEqual([
        'a',
        'ab',
        'b',
        'ab',
      ])
      expect([waitingIn(other.store), place.events()]).toEqual(['', ['log.outbox.orphaned']])
    }),
  )

  test.each([1, 4])(
    'a new kind of message gets from a busy old release to the new one (concurrency %i)',
    (concurrency) =>
      replicated(async (place) => {
        const { world } = place
        const old = ({ value }: { value: string }) => (value === 'N' ? failing() : world.sleep(300))
        const { second, other } = await holderAndOther(place, `N${'a'.repeat(100)}`, old, {
          concurrency,
        })
        await world.sleep(5000)
        expect([second.values[0], bookedIn(other.store)]).toEqual(['N', `N${'a'.repeat(100)}`])
        expect(new Set(place.events())).toEqual(new Set(['log.outbox.failed']))
      })(),
  )

  test(
    'a holder whose handler hangs lets another try',
    replicated(async (place) => {
      const { second } = await holderAndOther(place, 'a', hanging, { timeoutMs: 5000 })
      await place.world.sleep(5500)
      expect(second.values).toBe('a')
    }),
  )

  test(
    'a holder whose done fails retries only that at first, and then lets another go on',
    replicated(async (place) => {
      const [first, second] = [new Receiver(), new Receiver()]
      const { store } = await openOn(place, 'holder', first.options({ done: failing }))
      await send(store, 'ab')
      await place.world.sleep(100)
      await openOn(place, 'other', second.options())
      await send(store, 'c')
      await place.world.sleep(9000)
      expect([first.values, second.values]).toEqual(['ab', ''])
      await place.world.sleep(4000)
      expect([first.values, second.values, bookedIn(store)]).toEqual(['ab', 'abc', 'abc'])
    }),
  )

  test(
    'in a deploy that adds done, no message passes it: not one being handled, nor one that the old program sends',
    replicated(async (place) => {
      const [first, second] = [new Receiver(() => place.world.sleep(1000)), new Receiver()]
      const old = await openOn(place, 'holder', first.options({ done: undefined }))
      const sender = await openOn(place, 'sender', SENDS_ONLY)
      await send(old.store, 'ab')
      await place.world.sleep(100)
      const { store } = await openOn(place, 'other', second.options())
      await send(old.store, 'c')
      await send(sender.store, 'd')
      await send(store, 'e')
      await place.world.sleep(20_000)
      expect([first.values, second.values, bookedIn(store)]).toEqual(['a', 'abcde', 'abcde'])
    }),
  )

  test(
    'of two running programs that use one name for a table and for an outbox, the second to write is refused',
    replicated(async ({ open }) => {
      const names = ['mails', 'letters'] as const
      const withTables = await open({ tables: names })
      const withOutboxes = await open({ outboxes: { mails: {}, letters: {} } })
      const set = (name: string) => withTables.transact((tx) => tx.set(name as 'things', 'a', 1))
      await Promise.all([send(withOutboxes, 'a'), set('letters')])
      await expect(set('mails')).rejects.toThrow('the name of an outbox')
      await expect(withOutboxes.transact((tx) => tx.send('letters', 'a'))).rejects.toThrow(
        'Rename one',
      )
    }),
  )

  test(
    'a message that fails everywhere does not hold up the others',
    replicated(async (place) => {
      const { world } = place
      const answer = ({ value }: { value: string }) =>
        value === 'X' ? failing() : world.sleep(1000)
      const { first, second, other } = await holderAndOther(place, `X${'a'.repeat(400)}`, answer, {
        concurrency: 4,
      })
      second.answer = answer
      await world.sleep(110_000)
      expect([
        waitingIn(other.store),
        (first.values + second.values).replaceAll('X', '').length,
      ]).toEqual(['X', 400])
    }),
  )

  test(
    'an instance without a handler leaves the messages to one that comes later',
    replicated(async (place) => {
      const { open, world } = place
      const [sender] = await Promise.all([open(SENDS_ONLY), open()])
      await send(sender, 'ab')
      const { end } = sender.log
      await world.sleep(20_000)
      expect([waitingIn(sender), sender.log.end]).toEqual(['ab', end])
      await open(new Receiver().options())
      await world.sleep(100)
      expect(bookedIn(sender)).toBe('ab')
    }),
  )
})

test(
  'a sole instance gives up the lease ever more rarely for a message that keeps failing',
  { tags: 'ci' },
  replicated(async ({ open, world, io }) => {
    const startsMs: number[] = []
    const receiver = new Receiver(({ value }) => {
      if (value === 'X') failing()
      startsMs.push(io.clock.monotonicMs())
      return world.sleep(500)
    })
    await send(await open(receiver.options({ concurrency: 2 })), `X${'a'.repeat(1300)}`)
    await world.sleep(300_000)
    const pauses = startsMs.filter((atMs, index) => atMs - (startsMs[index - 1] ?? atMs) > 1000)
    // After 3, 6, 12, 24, 48 and 96 s. The message itself has failed 17 times or more.
    expect([pauses.length, startsMs.length > 1150]).toEqual([6, true])
  }),
)

test(
  'where a flush takes a second, leases take no commits from transactions, and are kept',
  replicated(async ({ open, world, io, events }) => {
    const box = { handle: hanging, timeoutMs: 600_000 }
    const store = await open({ outboxes: { mails: box, letters: box } })
    const { volume } = world.node(1).machine
    vi.spyOn(volume, 'latencyMs').mockImplementation((it) => (it === 'sync' ? 1000 : 0.1))
    const commitsInAMinute = async (): Promise<number> => {
      let count = 0
      for (const endMs = io.clock.monotonicMs() + 60_000; io.clock.monotonicMs() < endMs; count++)
        await store.transact(add('a', 1))
      return count
    }
    const alone = await commitsInAMinute()
    await store.transact((tx) => [tx.send('mails', 'a'), tx.send('letters', 'b')])
    expect(await commitsInAMinute()).toBeGreaterThan(0.9 * alone)
    expect(events()).not.toContain('log.outbox.aborted')
  }),
)
