/** The order of the records of all inboxes, and of the timers that they set. */
import * as fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { createTopic } from '#client/admin'
import { TransactionalProducer } from '#client/transactional'
import { openReplicatedStore } from '#libraries/replicated-log'
import type { InboxRecord } from '../../../src/libraries/store/contracts.ts'
import { byDepth } from '../../harness/depth.ts'
import { LogWorld } from '../../replicated-log/log-world.fixture.ts'
import { openOn, Receiver } from '../outbox/outbox.fixture.ts'
import type { Mail } from '../outbox/outbox.fixture.ts'
import { add, centsOf, replicated } from '../store-world.fixture.ts'
import type { StoreSetup, Tables, TestStore, Tx } from '../store-world.fixture.ts'
import { addTopic, storedErrors } from '../topics.fixture.ts'
import { note, noteRecord, NOTES_TIMERS, trailOf, writeBatch } from './inbox.fixture.ts'

const BOTH = { inboxes: { a: noteRecord, b: noteRecord }, outboxes: NOTES_TIMERS }

/**
 * Creates the topics 'a' and 'b' with two partitions each. The function that it returns writes records such
 * as 'a0 5 x', which is 'x' in partition 0 of 'a', at 5 ms after a minute ago.
 */
async function withTopics(place: StoreSetup) {
  for (const name of 'ab') await addTopic(place, name, 2)
  const client = place.world.client()
  const baseMs = Math.floor(place.io.clock.wallMs()) - 60_000
  return async (...lines: string[]): Promise<void> => {
    for (const line of lines) {
      const [, topic = '', partition, ms, value = ''] = /^(.)(\d) (\d+) (.*)/.exec(line)!
      await writeBatch(client, [topic, Number(partition)], [[baseMs + Number(ms), value]])
    }
  }
}

async function settled(place: StoreSetup, options: Parameters<StoreSetup['open']>[0] = BOTH) {
  const store = await place.open(options)
  await place.world.sleep(3000)
  return store
}

/** Joins readings with their device's tariff, sums each second, and notices a device that is silent. */
function openMeter(world: LogWorld, name: string): Promise<TestStore> {
  const close = (tx: Tx, _: unknown, { value }: Mail): void => {
    note(tx, `[${value}]`)
    tx.send('letters', `${value}=${tx.get('cents', value)}`)
    tx.delete('cents', value)
    const [kind, atMs] = value.split('@')
    if (kind?.startsWith('sum')) tx.send('mails', `audit@${atMs}`, { at: Number(atMs) + 400 })
  }
  const readings = (tx: Tx, { value, timestampMs }: InboxRecord): void => {
    const device = String(value)
    const endMs = timestampMs - (timestampMs % 1000) + 1000
    const sum = `sum ${device}@${endMs}`
    note(tx, `(${device})`)
    if (tx.get('cents', sum) === undefined) tx.send('mails', sum, { at: endMs })
    add(sum, tx.get('cents', device) ?? 1)(tx)
    const watch = tx.get('things', device) as string | undefined
    if (watch !== undefined) note(tx, String(tx.cancel('mails', watch)))
    const id = tx.send('mails', `silent ${device}`, { at: timestampMs + 540 })
    tx.set('things', device, id)
  }
  const tariffs = (tx: Tx, { value }: InboxRecord): void => void add(String(value), 10)(tx)
  return openReplicatedStore<Tables>(world.client(), name, {
    tables: ['cents', 'things'],
    inboxes: { readings, tariffs },
    outboxes: { mails: { done: close }, letters: {} },
  })
}

test('a backlog gives the same rows and messages as the same records did live', async () => {
  const event = fc.record({
    topic: fc.constantFrom('readings', 'readings', 'tariffs'),
    partition: fc.nat(2),
    device: fc.constantFrom('x', 'y'),
    pauseMs: fc.constantFrom(1, 1, 1, 20, 200, 700),
  })
  const events = fc.array(event, { minLength: 15, maxLength: 40 })
  const property = fc.asyncProperty(fc.constantFrom(1, 3), events, (brokerCount, all) =>
    LogWorld.with(brokerCount, async (world) => {
      const client = world.client()
      for (const name of ['readings', 'tariffs']) await createTopic(client, { name, partitions: 3 })
      const live = await openMeter(world, 'live')
      await world.sleep(1000)
      for (const { topic, partition, device, pauseMs } of all) {
        await world.sleep(pauseMs)
        // A record that is on its way when a timer is due has not arrived in the order of its time. So records
        // are written early in each fifth of a second, and timers are due in the rest of it.
        const phaseMs = world.io.clock.wallMs() % 200
        if (phaseMs >= 60) await world.sleep(201 - phaseMs)
        await writeBatch(
          client,
          [topic, partition],
          [[Math.floor(world.io.clock.wallMs()), device]],
        )
      }
      await world.sleep(4000)
      const backlog = await openMeter(world, 'backlog')
      await world.sleep(3000)
      const resultOf = (store: TestStore) =>
        store.read((view) => [
          trailOf(store),
          view.list('cents'),
          view.list('letters').map((it) => it.value),
        ])
      expect(resultOf(backlog)).toEqual(resultOf(live))
      expect(String(trailOf(live)).split('(')).toHaveLength(
        all.filter((it) => it.topic === 'readings').length + 1,
      )
    })(),
  )
  await fc.assert(property, { numRuns: byDepth(2, 4, 100), endOnFailure: true })
})

test(
  'a backlog is applied by time, then by inbox, and each partition keeps its own order',
  replicated(async (place) => {
    const write = await withTopics(place)
    await write('b0 1 p', 'b0 5 t', 'b1 3 r', 'b1 2 s', 'a1 2 q', 'a1 5 !', 'a0 9 u')
    expect(trailOf(await settled(place))).toBe('pqrs!tu')
  }),
)

test(
  "a timer's done runs before the records of its time, and a record waits for no timer that is not due",
  replicated(async (place) => {
    const write = await withTopics(place)
    await write('a0 0 x 10', 'a0 1 y 70000', 'b0 9 p', 'b1 10 q', 'a1 11 z 1', 'a1 90000 r')
    const store = await settled(place)
    expect(trailOf(store)).toBe('xypXqzZr')
    await place.world.sleep(10_000)
    expect([trailOf(store), place.events()]).toEqual(['xypXqzZrY', []])
  }),
)

test(
  'each run of a function gets the original bytes of its record',
  replicated(async (place) => {
    const write = await withTopics(place)
    await write('a0 1 ab', 'a0 2 cd', 'a0 3 !!', 'a0 4 ef')
    let failureCount = 0
    const apply = (tx: Tx, { value }: InboxRecord): void => {
      note(tx, String(value!.swap16()))
      if (String(value) === '!!' && ++failureCount % 2 === 1) throw new Error('not yet')
    }
    expect(trailOf(await settled(place, { inboxes: { a: apply } }))).toBe('badc!!fe')
  }),
)

describe('the order', { tags: 'ci' }, () => {
  test(
    'holds up all that is later than a record that fails, except an inbox that has left it',
    replicated(async (place) => {
      const write = await withTopics(place)
      await write('a0 1 x 5', 'a1 2 !', 'a0 3 y', 'b0 4 z')
      let isBroken = true
      const a = (tx: Tx, record: InboxRecord): void => {
        noteRecord(tx, record)
        if (isBroken && String(record.value) === '!') throw new Error('broken')
      }
      const b = { apply: (tx: Tx) => void add('b', 1)(tx), ordered: false }
      const store = await settled(place, { inboxes: { a, b }, outboxes: NOTES_TIMERS })
      expect([trailOf(store), centsOf(store, 'b'), await storedErrors(store)]).toEqual([
        'x',
        1,
        { 'inbox:a:1': expect.stringContaining('All later records and timers wait') as string },
      ])
      isBroken = false
      await place.world.sleep(5000)
      expect([trailOf(store), await storedErrors(store)]).toEqual(['x!yX', {}])
    }),
  )

  test(
    'waits for a topic that is missing, and timers that others have set fire meanwhile',
    replicated(async (place) => {
      const write = await withTopics(place)
      await write('a0 1 x 1')
      const inboxes = { ...BOTH.inboxes, c: noteRecord }
      const store = await settled(place, { ...BOTH, inboxes })
      await store.transact((tx) => tx.send('mails', 'T', { at: place.io.clock.wallMs() + 100 }))
      await place.world.sleep(3000)
      expect([trailOf(store), place.events()]).toEqual(['T', ['log.inbox.failed']])
      await addTopic(place, 'c')
      await place.world.sleep(6000)
      expect(trailOf(store)).toBe('TxX')
    }),
  )

  test(
    'waits neither for an open transaction nor for an inbox that begins in the future',
    replicated(async (place) => {
      const write = await withTopics(place)
      await addTopic(place, 'c')
      const client = place.world.client()
      const producer = await TransactionalProducer.open(client, 'other')
      const target = { topic: await client.topic('b'), codec: 'uncompressed' } as const
      const drafts = [{ key: null, value: Buffer.from('!') }]
      const mark = { topic: 'b', partition: 0, metadata: '' }
      void producer.transact(target, drafts, mark, new Promise(() => {}))
      await place.world.sleep(100)
      await write('a0 61000 x 1')
      const c = { apply: noteRecord, from: place.io.clock.wallMs() + 3_600_000 }
      const store = await settled(place, { ...BOTH, inboxes: { ...BOTH.inboxes, c } })
      expect(trailOf(store)).toBe('xX')
    }),
  )

  test(
    'fires no timer after a pause before it has asked for the records of that time',
    replicated(async (place) => {
      const write = await withTopics(place)
      await write('a0 60000 x 4000')
      const { store, process } = await openOn(place, 'paused', BOTH)
      await place.world.sleep(2000)
      process.freeze()
      await place.world.sleep(1000)
      await write('b1 63000 y', 'b0 64001 z')
      await place.world.sleep(2000)
      process.thaw()
      await place.world.sleep(3000)
      expect(trailOf(store)).toBe('xyXz')
    }),
  )

  test(
    'lets no record overtake an older one at a broker that answers late',
    LogWorld.with(3, async (world) => {
      const client = world.client()
      await createTopic(client, { name: 'a', partitions: 3, replicationFactor: 1 })
      const options = { tables: ['things' as const], inboxes: { a: noteRecord } }
      const store = await openReplicatedStore<Tables>(world.client('app'), 'log', options)
      await world.sleep(2000)
      const { partitions } = await client.topic('a')
      const far = partitions.find((it) => it.leaderId !== world.leaderOf())!
      const near = partitions.find((it) => it !== far)!
      world.world.network.partition([world.machine('app')], [world.node(far.leaderId).machine])
      await writeBatch(client, ['a', far.partitionIndex], [[1, 'x']])
      await writeBatch(client, ['a', near.partitionIndex], [[2, 'y']])
      await world.sleep(2000)
      world.world.network.heal()
      await world.sleep(15_000)
      expect(trailOf(store)).toBe('xy')
    }),
  )

  test(
    'lets a timer enter an outbox with a handler at its place, so that an older record can still cancel it',
    replicated(async (place) => {
      const write = await withTopics(place)
      await write('a0 0 x', 'b0 9 x', 'a0 20 y', 'b1 30 y')
      const a = (tx: Tx, { value, timestampMs }: InboxRecord): void =>
        tx.set('things', String(value), tx.send('mails', String(value), { at: timestampMs + 10 }))
      const b = (tx: Tx, { value }: InboxRecord): void =>
        note(tx, `${tx.cancel('mails', tx.get('things', String(value)) as string)} `)
      const receiver = new Receiver()
      const store = await settled(place, { inboxes: { a, b }, ...receiver.options() })
      expect([trailOf(store), receiver.values]).toEqual(['true false ', 'y'])
    }),
  )

  test(
    'names a timer whose done fails, and goes on when that is discarded',
    replicated(async (place) => {
      const write = await withTopics(place)
      await write('a0 0 x 1', 'a0 5 y')
      const ids = new Set<string>()
      const done = (tx: Tx, _: unknown, { id }: Mail): void => {
        ids.add(id)
        tx.refuse('never')
      }
      const store = await settled(place, { ...BOTH, outboxes: { mails: { done } } })
      const [id = ''] = ids
      expect([trailOf(store), new Set(place.events()), await storedErrors(store)]).toEqual([
        'x',
        new Set(['log.outbox.failed']),
        { 'timers:mails': expect.stringContaining(id) as string },
      ])
      await store.discard('mails', id)
      await place.world.sleep(1000)
      expect([trailOf(store), await storedErrors(store)]).toEqual(['xy', {}])
    }),
  )

  test(
    'names the record and the timer if a full store waits for the first, and the second is later',
    replicated(async (place) => {
      const write = await withTopics(place)
      await write('a0 0 x 10', 'a0 5 y')
      const a = (tx: Tx, record: InboxRecord): void => {
        noteRecord(tx, record)
        tx.set('things', String(record.value), '.'.repeat(3000))
      }
      const store = await settled(place, { ...BOTH, inboxes: { a }, sizeBytesMax: 6000 })
      expect((await storedErrors(store))['inbox:a:0']).toMatch(
        /offset 1 of partition 0.*sizeBytesMax.*[0-9a-f]{32} in the outbox 'mails'/,
      )
    }),
  )

  test(
    'leaves its timers to a program without inboxes, which fires them when they are due',
    replicated(async (place) => {
      const write = await withTopics(place)
      await write('a0 60000 x 6000')
      await (await settled(place)).close()
      const store = await settled(place, { outboxes: NOTES_TIMERS })
      await place.world.sleep(3000)
      expect(trailOf(store)).toBe('xX')
    }),
  )

  test(
    'serves an inbox that the busy holder lacks, and counts the shared one once',
    replicated(async (place) => {
      const write = await withTopics(place)
      const a = (tx: Tx): void => void add('a', 1)(tx)
      const b = (tx: Tx): void => void add('b', 1)(tx)
      await openOn(place, 'old', { inboxes: { a } })
      await write('a0 0 x')
      await place.world.sleep(1000)
      const { store } = await openOn(place, 'new', { inboxes: { a, b } })
      for (let ms = 1; ms <= 150; ms++) {
        await write(`a${ms % 2} ${ms} x`)
        if (ms === 50) await write('b0 50 y')
      }
      expect(centsOf(store, 'b')).toBe(1)
      await place.world.sleep(3000)
      expect([centsOf(store, 'a'), centsOf(store, 'b'), place.events()]).toEqual([151, 1, []])
    }),
  )
})

describe('onFailure', () => {
  const onFailure = (tx: Tx, { value }: InboxRecord, error: unknown): void =>
    note(tx, `<${String(value)} ${(error as Error).message.slice(0, 14)}>`)

  test.each<[string, (tx: Tx) => unknown, string]>([
    ['throws', () => Buffer.alloc(-1), 'The value of "'],
    ['refuses', (tx) => tx.refuse('no'), 'no'],
    ['sets NaN', (tx) => tx.set('cents', 'x', NaN), 'Cannot set the'],
    ['writes too much', (tx) => tx.set('things', 'x', 'x'.repeat(2 ** 20)), 'Cannot store t'],
  ])('runs in place of a function that %s, on the original bytes', (_, fail, message) =>
    replicated(async (place) => {
      const write = await withTopics(place)
      await write('a0 1 x', 'a0 2 !', 'a1 3 !', 'a0 4 y')
      const apply = (tx: Tx, record: InboxRecord): void => {
        noteRecord(tx, record)
        if (String(record.value) !== '!') return
        record.value!.fill('?')
        fail(tx)
      }
      const store = await settled(place, { inboxes: { a: { apply, onFailure } } })
      expect([trailOf(store), place.events()]).toEqual([`x<! ${message}><! ${message}>y`, []])
    })(),
  )

  test(
    'does not run while the store is full',
    { tags: 'ci' },
    replicated(async (place) => {
      const write = await withTopics(place)
      await write('a0 1 x')
      const apply = (tx: Tx): void => tx.set('things', 'large', '.'.repeat(9000))
      const store = await settled(place, {
        inboxes: { a: { apply, onFailure } },
        sizeBytesMax: 6000,
      })
      expect([trailOf(store), new Set(place.events())]).toEqual(['', new Set(['log.inbox.failed'])])
    }),
  )

  test(
    'is reported with the first error if it fails too, and the record is tried again',
    { tags: 'ci' },
    replicated(async (place) => {
      const write = await withTopics(place)
      await write('a0 1 x')
      let isBroken = true
      const apply = (tx: Tx): void => (isBroken ? tx.refuse('first') : note(tx, 'x'))
      const a = { apply, onFailure: (tx: Tx): void => tx.refuse('second') }
      const store = await settled(place, { inboxes: { a } })
      expect((await storedErrors(store))['inbox:a:0']).toMatch(/failed too.*second.*first/s)
      isBroken = false
      await place.world.sleep(5000)
      expect(trailOf(store)).toBe('x')
    }),
  )
})
