/** The console's route for stores, on a simulated node and with the permissions of its users. */
import { afterEach, expect, test, vi } from 'vitest'
import { createTopic, deleteRecords, deleteTopics } from '#client/admin'
import { Producer } from '#client/producer'
import { openReplicatedStore } from '#libraries/replicated-log'
import type { LogRecord } from '#libraries/state-machine'
import type { Outbox } from '#libraries/store'
import { troublesOf } from '../../console-ui/state/stores.ts'
import { Reader } from '../../src/libraries/replicated-log/partition/reader.ts'
import type { Batch } from '../../src/libraries/replicated-log/partition/reader.ts'
import { Snapshots } from '../../src/libraries/replicated-log/storage/snapshots.ts'
import { StoreState } from '../../src/libraries/store/state.ts'
import { onTopics, PermissionsWorld } from '../replicated-log/permissions-world.fixture.ts'
import { backEndOf } from './back-end.fixture.ts'

const DEFAULTS = { log: 'shop', table: '', search: '', limit: 50, from: null }
const MIB = 1024 * 1024

afterEach(() => void vi.restoreAllMocks())

async function openShop(world: PermissionsWorld) {
  const shop = await openReplicatedStore(world.client(), 'shop', {
    tables: ['users', 'orders'],
    snapshotBytes: Infinity,
  })
  await shop.transact((tx) => {
    for (const key of ['Canada', 'ada', 'bob']) tx.set('users', key, { name: key })
    tx.set('orders', 'ada/1', 'x'.repeat(20_000))
  })
  return shop
}

test(
  'a search finds the keys that contain its text, the exact one first, and cuts what is long',
  PermissionsWorld.with(async (world) => {
    await openShop(world)
    const { read } = backEndOf(world, DEFAULTS)
    const find = async (query: object) => {
      const { rows = [], total } = (await read('store', query)).shown?.found ?? {}
      return [...rows.map(({ table, key }) => `${table} ${key}`), total]
    }
    expect(await find({ search: 'ada' })).toEqual(['users ada', 'orders ada/1', 'users Canada', 3])
    expect(await find({ search: 'ADA', table: 'users', limit: 1 })).toEqual(['users Canada', 2])
    expect(await find({ table: 'nothing' })).toEqual([0])

    const { shown } = await read('store', { limit: 1000 })
    expect(shown).toMatchObject({ rowCount: 4, tables: { total: 2 } })
    expect(shown?.found.rows[0]?.value).toEqual({
      text: `"${'x'.repeat(1047)}`,
      sizeBytes: 20_002,
      isCut: true,
    })
    const { changes } = await read('logChanges')
    expect(changes.at(-1)?.summary).toContain('set users "bob" {"name":"bob"}')
  }),
)

test(
  'a user sees rows only with READ on both topics, also just after another has seen them',
  PermissionsWorld.with(async (world) => {
    await (await openShop(world)).snapshot()
    const alice = backEndOf(world, DEFAULTS, 'alice')
    for (const readable of [[], ['shop'], ['shop.meta']]) {
      const visible = onTopics('DESCRIBE DESCRIBE_CONFIGS WRITE', 'shop', 'shop.meta')
      await world.allowOnly([...visible, ...onTopics('READ', ...readable)])
      await backEndOf(world, DEFAULTS).read('store')
      await expect(alice.read('store')).rejects.toMatchObject({ code: 'NOT_ALLOWED' })
    }
    await world.allowOnly(onTopics('READ', 'shop', 'shop.meta'))
    expect((await alice.read('store')).shown?.rowCount).toBe(4)
  }),
)

test(
  'calls load one store at a time, those beyond 16 are refused, and one that was given up loads nothing',
  PermissionsWorld.with(async (world) => {
    await openShop(world)
    const steps: string[] = []
    const load = vi.spyOn(Snapshots.prototype, 'load').mockImplementation(async () => {
      steps.push('begins')
      await world.sleep(100)
      steps.push('ends')
      return null
    })
    const leaving = new AbortController()
    const calls = Array.from({ length: 20 }, (_, index) =>
      backEndOf(world, DEFAULTS)
        .read('store', {}, index === 5 ? leaving : undefined)
        .then(
          ({ shown }) => shown?.rowCount,
          ({ message }: Error) => message,
        ),
    )
    leaving.abort(new Error('left'))
    const answers = await Promise.all(calls)
    expect(answers.slice(4, 7)).toEqual([4, 'left', 4])
    expect(answers.slice(15, 17)).toEqual([4, expect.stringContaining('16 other requests wait')])
    expect(steps).toEqual(Array.from({ length: 15 }, () => ['begins', 'ends']).flat())

    load.mockImplementationOnce(() => world.sleep(31_000).then(() => null))
    const { read } = backEndOf(world, DEFAULTS)
    await expect(read('store')).rejects.toThrow('more than 30 s')
    expect((await read('store')).shown?.rowCount).toBe(4)
  }),
)

test(
  'a store above 32 MiB is refused: at that size during a replay, and at once if its snapshot shows it',
  { tags: 'ci' },
  PermissionsWorld.with(async (world) => {
    const shop = await openShop(world)
    for (let index = 0; index < 80; index++)
      await shop.transact((tx) => tx.set('orders', `${index}`, 'x'.repeat(MIB / 2)))
    const { read } = backEndOf(world, DEFAULTS)
    const apply = vi.spyOn(StoreState.prototype, 'apply')
    expect((await read('store')).tooLarge).toContain('its rows and ids have more than 32 MiB')
    expect((apply.mock.contexts.at(-1) as StoreState).sizeBytes).toBeLessThan(33 * MIB)

    await shop.snapshot()
    const reads = vi.spyOn(Reader.prototype, 'read')
    expect((await read('store')).tooLarge).toContain('its snapshot has more than 32 MiB')
    const batches = reads.mock.settledResults.flatMap(({ value }) => value as Batch[])
    const records = batches.flatMap((it) => it.records)
    expect(records.reduce((sum, it) => sum + (it.value?.length ?? 0), 0)).toBeLessThan(8 * MIB)
  }),
)

test(
  'a key is found as it is shown, with its quotes',
  PermissionsWorld.with(async (world) => {
    const shop = await openShop(world)
    await shop.transact((tx) => tx.set('users', 'ada "the first" l', 1))
    const { read } = backEndOf(world, DEFAULTS)
    const keysFor = async (search: string) =>
      (await read('store', { search })).shown?.found.rows.map(({ key }) => key)
    const [shown = ''] = (await keysFor('ada "')) ?? []
    expect(shown).toBe(String.raw`"ada \"the first\" l"`)
    for (const search of [shown, shown.slice(0, 9), '"the first"'])
      expect(await keysFor(search)).toEqual([shown])
  }),
)

test(
  'the last transactions are shown behind any number of leases, and all records from an offset',
  PermissionsWorld.with(async (world) => {
    const shop = await openShop(world)
    const { log } = shop
    const [{ headers }] = (await log.read(log.end - 1)) as [LogRecord]
    for (const key of ['a', 'b', 'c']) {
      await shop.transact((tx) => tx.set('users', key, 1))
      const value = '{"writer":"w","lease":{"outbox":"mails","seenEnd":0,"holds":true}}'
      for (let count = 0; count < 30; count++) await log.commit({ value, headers })
    }
    const { read } = backEndOf(world, DEFAULTS)
    const list = async (query: object) => (await read('logChanges', { limit: 2, ...query })).changes
    const last = await list({})
    expect(last.map((it) => it.summary)).toEqual(['set users "b" 1', 'set users "c" 1'])
    expect((await list({ before: last[0]?.offset }))[1]?.summary).toBe('set users "a" 1')
    expect((await list({ from: last[0]?.offset }))[1]?.summary).toContain('lease')
  }),
)

test(
  'the lists say which log is a store, how full it is, and that its messages are overdue',
  PermissionsWorld.with(async (world) => {
    await world.commit('a', 'log')
    const shop = await openReplicatedStore<{ users: string; mails: Outbox<string> }>(
      world.client(),
      'shop',
      {
        tables: ['users'],
        outboxes: { mails: { handle: () => Promise.reject(new Error('secret')) } },
        sizeBytesMax: 10_000,
        onEvent() {},
      },
    )
    const id = await shop.transact((tx) => tx.send('mails', 'hello'))
    await world.sleep(5_000)
    await shop.transact((tx) => tx.set('users', 'ada', 'x'.repeat(8_000)))
    await shop.close()
    await world.sleep(480_000)
    const { view, read } = backEndOf(world, DEFAULTS)
    const { rows } = await view('logs')
    expect(
      rows.map(({ log, isStore, store }) => [log, isStore, store && troublesOf(store)]),
    ).toEqual([
      ['shop', true, [expect.stringMatching(/^[89]\d % full/), 'failing: outbox mails']],
      ['log', false, null],
    ])
    expect(rows[0]?.store?.waits).toMatchObject([{ count: 1, isOverdue: true }])
    expect((await view('stoppedLogs')).stores).toMatchObject([{ log: 'shop' }])
    expect((await view('topic', { topic: 'shop' })).owner).toMatchObject({ isStore: true })
    // An error may quote a message, and not every visitor may see those.
    expect(JSON.stringify([rows, await view('log')])).not.toContain('secret')
    const [error] = (await read('logChanges')).errors
    expect(error?.message).toContain('secret')
    expect(error?.remedies).toMatchObject([{ command: `highwater store discard shop mails ${id}` }])
  }),
)

test(
  'an inbox has an error for each partition that is stuck, with its record and the whole command',
  PermissionsWorld.with(async (world) => {
    const client = world.client()
    await createTopic(client, { name: 'usage', partitions: 3 })
    const options = { acks: -1, codec: 'gzip', compressionLevel: null, idempotence: 'off' } as const
    const producer = await Producer.open(client, 'usage', options)
    for (const [partition, values] of ['bad', 'good bad', 'good good bad'].entries())
      for (const value of values.split(' '))
        producer.add({ key: null, value: Buffer.from(value), headers: [], partition })
    await producer.flush()
    const shop = await openReplicatedStore(world.client(), 'shop', {
      tables: [],
      inboxes: {
        usage: {
          ordered: false,
          apply(_: unknown, { value }: { value: unknown }) {
            if (String(value) === 'bad') throw new Error('no such meter')
          },
        },
      },
      onEvent() {},
    })
    await world.sleep(10_000)
    await shop.close()
    const readErrors = async () => {
      await world.sleep(1_000)
      const { errors } = await backEndOf(world, DEFAULTS).read('logChanges')
      return errors.map(({ record, remedies }) => [
        record?.offset,
        ...remedies.map((it) => it.command),
      ])
    }
    const seek = (partition: number, to: string | number) =>
      `highwater store seek shop usage --partition ${partition} --to ${to}`
    const skips = [0, 1, 2].map((partition) => [partition, seek(partition, partition + 1)])
    expect(await readErrors()).toEqual(skips)

    await deleteRecords(client, [{ topic: 'usage', partition: 1, newStart: 2 }])
    expect(await readErrors()).toEqual([skips[0], [undefined, seek(1, 'start')], skips[2]])

    await deleteTopics(client, [{ name: 'usage' }])
    await world.sleep(1_000)
    await createTopic(client, { name: 'usage', partitions: 3 })
    expect((await readErrors())[2]).toEqual([undefined, seek(2, 'start --ids same'), seek(2, 2)])
  }),
)

test(
  "an outbox's messages have their key and headers, also timed ones",
  PermissionsWorld.with(async (world) => {
    const shop = await openReplicatedStore<{ mails: Outbox<string> }>(world.client(), 'shop', {
      tables: [],
      outboxes: { mails: {} },
    })
    const headers = { tenant: 'acme' }
    await shop.transact((tx) => {
      tx.send('mails', 'plain')
      tx.send('mails', 'now', { key: 'ada', headers })
      tx.send('mails', 'later', { key: 'k'.repeat(600), at: world.io.clock.wallMs() + 60_000 })
    })
    const { shown } = await backEndOf(world, DEFAULTS).read('store')
    expect(shown?.found.rows).toMatchObject([
      { messageKey: null, headers: { total: 0 } },
      { messageKey: 'ada', headers: { rows: [{ key: 'tenant', value: { text: 'acme' } }] } },
      { messageKey: `${'k'.repeat(500)}…` },
    ])
  }),
)
