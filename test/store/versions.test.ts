/**
 * How a store of version 1 is migrated, and what version 2 promises with and without conditional appends.
 *
 * @module-tag ci
 */
import { afterEach, expect, test, vi } from 'vitest'
import { NodeConnection } from '#kafka/rpc'
import { LogError, openStore } from '#libraries/embedded-log'
import { moveToCluster, moveToDirectory, ReplicatedMachine } from '#libraries/replicated-log'
import { describeLog, findLog } from '#libraries/replicated-log/inspect'
import { versionOf } from '#libraries/state-machine'
import type { LogRecord } from '#libraries/state-machine'
import { findLostRecords } from '#libraries/store/description'
import { Reader } from '../../src/libraries/replicated-log/partition/reader.ts'
import { Writer } from '../../src/libraries/replicated-log/partition/writer.ts'
import { hashesOf, parseRecord, STORE_VERSIONS } from '../../src/libraries/store/format.ts'
import { isStoreRecord } from '../../src/libraries/store/revisions.ts'
import { actAsApacheKafka } from '../replicated-log/log-world.fixture.ts'
import {
  add,
  answerOf,
  centsOf,
  embedded,
  onApacheKafka,
  replicated,
} from './store-world.fixture.ts'
import type { Tables, TestStore } from './store-world.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

async function lastRecordOf({ log }: TestStore): Promise<LogRecord> {
  const reader = log as unknown as { read(offset: number): Promise<LogRecord[]> }
  return (await reader.read(log.end - 1))[0] as LogRecord
}

/** Each instance adds a cent so many times. Resolves with all balances, sorted. */
async function race(stores: readonly TestStore[], count: number): Promise<number[]> {
  const balances: number[] = []
  await Promise.all(
    stores.map(async (store) => {
      for (let index = 0; index < count; index++) balances.push(await store.transact(add('a', 1)))
    }),
  )
  return balances.sort((a, b) => a - b)
}

const upTo = (last: number) => Array.from({ length: last }, (_, index) => index + 1)

const FIRST = {
  version: 'first',
  transactions: [{ ...hashesOf('first', null), result: 1, writes: [['cents', 'a', 1]] }],
} as const

test.for([embedded, replicated])(
  'a new store that is %o has version 2 from its first record',
  (run) =>
    run(async ({ open }) => {
      const store = await open()
      expect([versionOf(await lastRecordOf(store)), store.log.end]).toEqual([
        STORE_VERSIONS.second,
        2,
      ])
    })(),
)

test.for([embedded, replicated, onApacheKafka])(
  'a store of version 1 that is %o is migrated by the first writer, and not by a reader',
  (run) =>
    run(async ({ open, storeEarlier, events }) => {
      await storeEarlier(FIRST)
      const reader = await open({ readOnly: true })
      const before = await lastRecordOf(reader)
      expect([versionOf(before), centsOf(reader, 'a')]).toEqual([STORE_VERSIONS.first, 1])
      await (await open()).close()
      const store = await open()
      expect(store.log.end).toBe(before.offset + 2)
      expect(await store.transact(add('a', 1), { id: 'first', request: null })).toBe(1)
      await store.transact(add('a', 1))
      const after = await lastRecordOf(store)
      expect(versionOf(after)).toBe(STORE_VERSIONS.second)
      expect(parseRecord(after.value).revision).toBe(before.offset)
      await reader.sync()
      expect([centsOf(reader, 'a'), events()]).toEqual([2, []])
    })(),
)

test(
  'instances migrate a store at once, while a subscriber goes on',
  replicated(async ({ open, storeEarlier, world, events }) => {
    const seen: unknown[] = []
    await storeEarlier({ version: 'first' })
    const reader = await open({
      readOnly: true,
      subscribers: { all: ({ writes }) => void seen.push(writes[0]?.value) },
    })
    await storeEarlier(FIRST)
    const stores = await Promise.all([open(), open(), open(), open()])
    expect(await race(stores, 10)).toEqual(upTo(41).slice(1))
    await world.sleep(1_000)
    expect([seen, centsOf(reader, 'a'), events()]).toEqual([upTo(41), 41, []])
  }),
)

test(
  'a store of version 1 opens where nothing can be written, and is migrated by its first write',
  replicated(async ({ open, storeEarlier, world }) => {
    await storeEarlier(FIRST)
    await (await open({ readOnly: true })).close()
    const refusal = new LogError('UNAVAILABLE', 'no room', undefined, false)
    const upgrade = vi.spyOn(ReplicatedMachine.prototype, 'upgrade')
    upgrade.mockImplementation(() => world.sleep(60_000).then(() => Promise.reject(refusal)))
    const store = await Promise.race([
      open(),
      world.sleep(10_000).then(() => Promise.reject(refusal)),
    ])
    expect([centsOf(store, 'a'), await answerOf(store.transact(add('a', 1)))]).toEqual([
      1,
      'UNAVAILABLE',
    ])
    upgrade.mockRestore()
    expect(await store.transact(add('a', 1))).toBe(2)
    expect(versionOf(await lastRecordOf(store))).toBe(STORE_VERSIONS.second)
  }),
)

test(
  'instances go on when their leader becomes Apache Kafka, and need one producer for that',
  replicated(async ({ open }) => {
    const running = await open()
    await running.transact(add('a', 1))
    actAsApacheKafka()
    expect(await race([running, await open()], 2)).toEqual([2, 3, 4, 5])
    const send = vi.spyOn(NodeConnection.prototype, 'send')
    await race([running], 5)
    expect(send.mock.calls.map(([{ name }]) => name).join()).not.toContain('InitProducerId')
  }),
)

test(
  'a transaction that arrives after an erasure leaves nothing of the erased row in the log',
  replicated(async ({ open, world }) => {
    const [eraser, slow] = [await open(), await open()]
    await eraser.transact((tx) => tx.set('things', 'ada', 'Elm Street'))
    await slow.sync()
    const { promise: erased, resolve } = Promise.withResolvers<void>()
    onNextRecord((commit) => erased.then(commit))
    const late = slow.transact((tx) => tx.set('things', 'copy', tx.get('things', 'ada') ?? null))
    await world.sleep(50)
    await eraser.transact((tx) => tx.delete('things', 'ada'))
    await eraser.erase({ dropAnswers: true })
    resolve()
    await late
    const log = slow.log as unknown as { read(offset: number): Promise<LogRecord[]> }
    const text = (await log.read(slow.log.start)).map(({ value }) => String(value)).join()
    expect([text.includes('"copy",null'), text.includes('Elm')]).toEqual([true, false])
  }),
)

test(
  'on Apache Kafka, the records that lose a race reach neither the rows nor a late subscriber',
  onApacheKafka(async ({ open, world }) => {
    await (await open({ subscribers: { late() {} } })).close()
    const stores = await Promise.all([open(), open(), open()])
    expect(await race(stores, 10)).toEqual(upTo(30))
    const seen: unknown[] = []
    await open({ subscribers: { late: ({ writes }) => void seen.push(writes[0]?.value) } })
    await world.sleep(1_000)
    expect(seen).toEqual(upTo(30))
    const client = world.client()
    const query = { from: 0, count: 1_000, findIgnored: findLostRecords }
    const { changes } = await describeLog(client, await findLog(client, 'log'), query)
    const kinds = changes.filter((it) => it.value?.text.includes('"writes"')).map((it) => it.kind)
    expect(kinds.filter((it) => it === 'change')).toHaveLength(30)
    expect(kinds).toContain('ignored')
  }),
)

test(
  'instances that create a store on Apache Kafka at once get the same one',
  onApacheKafka(async ({ open }) => {
    expect(await race(await Promise.all([open(), open(), open()]), 1)).toEqual([1, 2, 3])
  }),
)

/** Replaces the next commit of a store's record. */
function onNextRecord(
  instead: (commit: () => Promise<number>, copy: () => Promise<number>) => Promise<number>,
) {
  const spy = vi.spyOn(Writer.prototype, 'commit')
  spy.mockImplementation(function (this: Writer, records, options) {
    spy.mockRestore()
    expect(isStoreRecord(records[0] as LogRecord)).toBe(true)
    return instead(
      () => this.commit(records, options),
      () => this.commit(records),
    )
  })
}

test(
  'a record that is stored twice counts once, and its function does not run again',
  onApacheKafka(async ({ open }) => {
    const store = await open()
    const work = vi.fn(add('a', 1))
    onNextRecord((commit, copy) => copy().then(commit))
    const { end } = store.log
    expect(await store.transact(work)).toBe(1)
    expect([work.mock.calls.length, centsOf(store, 'a'), store.log.end]).toEqual([1, 1, end + 2])
  }),
)

test.for([
  ['has won', 101],
  ['has lost', 100],
] as const)('a record that %s and that a snapshot hides may be stored', ([outcome, cents]) =>
  onApacheKafka(async ({ open, world }) => {
    const store = await open()
    // Its follower gets no further answer, until the other instance has trimmed the log.
    const { promise: trimmed, resolve } = Promise.withResolvers<void>()
    const wait = vi.spyOn(Reader.prototype, 'wait')
    wait.mockImplementationOnce(async function (this: Reader) {
      await trimmed
      return this.wait()
    })
    await store.transact(add('b', 1))
    const other = await open()
    if (outcome === 'has lost') await other.transact(add('a', 100))
    const answer = answerOf(store.transact(add('a', 1)))
    await world.sleep(500)
    if (outcome === 'has won') await other.transact(add('a', 100))
    for (let round = 0; round < 3; round++) {
      await other.transact(add('b', 1))
      await other.snapshot()
    }
    resolve()
    expect([await answer, centsOf(store, 'a')]).toEqual(['UNAVAILABLE?', cents])
  })(),
)

test(
  'on Apache Kafka, erase is refused before it drops an answer',
  onApacheKafka(async ({ open }) => {
    const store = await open()
    await store.transact(add('a', 1), { id: 'x', request: null })
    vi.spyOn(NodeConnection.prototype, 'isHighwater', 'get').mockReturnValue(false)
    expect(await answerOf(store.erase({ dropAnswers: true }))).toBe('UNSUITABLE')
    expect(await store.transact(add('a', 1), { id: 'x', request: null })).toBe(1)
  }),
)

test.for(['Highwater', 'Apache Kafka'])('a store moves to %s and back', (broker) =>
  replicated(async ({ open, world }) => {
    const { io } = world.machine('host').process('program')
    const openAt = (path: string) =>
      openStore<Tables>(path, { tables: ['cents'], io, journalBytes: 0 })
    const first = await openAt('/first')
    await first.transact(add('a', 1))
    await first.close()
    if (broker === 'Apache Kafka') actAsApacheKafka()
    await moveToCluster({ client: world.client(), name: 'log', io, path: '/first' })
    const shared = await open({ create: false })
    expect(await race([shared, await open()], 3)).toEqual([2, 3, 4, 5, 6, 7])
    await shared.transact(add('b', 1))
    await moveToDirectory({ client: world.client(), name: 'log', io, path: '/second' })
    expect(await (await openAt('/second')).transact(add('a', 1))).toBe(8)
  })(),
)
