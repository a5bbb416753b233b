import { expect, test } from 'vitest'
import { Producer } from '#client/producer'
import { embedded, replicated } from '../store-world.fixture.ts'
import type { Tx } from '../store-world.fixture.ts'
import { addTopic, committed } from '../topics.fixture.ts'
import { SENDS_ONLY } from './outbox.fixture.ts'

const MIB = 1024 * 1024
const idHeader = (text: string) => ({ key: 'hw.id', value: Buffer.from(text) })
const base64 = (bytes: Buffer | null) => bytes?.toString('base64')
const RECORD = { key: Buffer.from('k'), value: Buffer.from('v'), headers: [] }

test.for([
  ['no key', { key: null }],
  ['an empty key and no value', { key: Buffer.alloc(0), value: null }],
  ['the ids of other stores', { headers: [idHeader('a'), idHeader('b')] }],
  ['a value of 900 KB', { value: Buffer.alloc(900_000, 0xff) }],
  ['the largest value that the topic takes', { value: Buffer.alloc(MIB - 120, 0xff) }],
  [
    'a header that JSON makes six times larger',
    { headers: [{ key: 'h', value: Buffer.alloc(200_000) }] },
  ],
] as const)('an inbox passes on a record with %s, and writes a row', ([, fields]) =>
  replicated(async (place) => {
    const record = { ...RECORD, ...fields }
    for (const name of ['in', 'out']) await addTopic(place, name)
    const options = {
      acks: -1,
      codec: 'uncompressed',
      compressionLevel: null,
      idempotence: 'off',
    } as const
    const producer = await Producer.open(place.world.client(), 'in', options)
    producer.add({ ...record, headers: [...record.headers], partition: 0 })
    await producer.flush()
    let id = ''
    await place.open({
      inboxes: {
        in(tx, { key, value, headers }) {
          tx.set('things', 'last', 'x'.repeat(1000))
          id = tx.send('mails', value as never, { key, headers })
        },
      },
      outboxes: { mails: { topic: 'out' } },
    })
    await place.world.sleep(5000)
    const [found, ...others] = await committed(place, 'out')
    expect([others, place.events()]).toEqual([[], []])
    const textOf = (it: Pick<NonNullable<typeof found>, 'key' | 'value' | 'headers'>) =>
      [it.key, it.value, ...it.headers.flatMap(({ key, value }) => [Buffer.from(key), value])].map(
        base64,
      )
    const headers = [...record.headers.filter(({ key }) => key !== 'hw.id'), idHeader(id)]
    expect(textOf(found!)).toEqual(textOf({ ...record, headers }))
  })(),
)

test(
  'a timer with a value of 1 MiB fires, also after a snapshot and a new opening',
  embedded(async ({ open, io, world }) => {
    const value = Buffer.alloc(MIB, 0xff)
    const first = await open({ ...SENDS_ONLY, snapshotBytes: 1 })
    await first.transact((tx) => tx.send('mails', value as never, { at: io.clock.wallMs() + 5000 }))
    await first.close()
    const handled: boolean[] = []
    await open({
      outboxes: { mails: { handle: (it) => void handled.push(value.equals(it.value as never)) } },
    })
    await world.sleep(10_000)
    expect(handled).toEqual([true])
  }),
)

test(
  'a message may have 1 MiB, and the messages of one transaction 6 MiB as they are stored',
  embedded(async ({ open }) => {
    const store = await open(SENDS_ONLY)
    const sendLarge = (count: number) => (tx: Tx) => {
      for (let index = 0; index < count; index++) tx.send('mails', Buffer.alloc(MIB) as never)
    }
    const half = 'x'.repeat(MIB / 2)
    for (const [work, words] of [
      [(tx: Tx) => tx.send('mails', half + half), 'the message has 1048578 bytes'],
      [(tx: Tx) => tx.send('mails', half, { key: half }), 'the message has'],
      [(tx: Tx) => tx.send('mails', half, { headers: { half } }), 'the message has'],
      [sendLarge(5), 'its messages'],
    ] as const)
      await expect(store.transact<unknown>(work)).rejects.toMatchObject({
        code: 'TOO_LARGE',
        message: expect.stringContaining(words) as string,
      })
    await store.transact(sendLarge(4))
    expect(store.read((view) => view.count('mails'))).toBe(4)
  }),
)

test.for([
  [60_000, /in the year 1970.*1973 to 9999.*duration/],
  [new Date(1.8e9), /in the year 1970.*1973 to 9999.*seconds/],
  [1.8e15, /in the year 59009.*1973 to 9999.*microseconds/],
] as const)(
  'the error for a timer at %s names the allowed years and the likely mistake',
  ([at, words]) =>
    embedded(async ({ open }) => {
      const store = await open(SENDS_ONLY)
      await expect(store.transact((tx) => tx.send('mails', 'a', { at }))).rejects.toThrow(words)
    })(),
)
