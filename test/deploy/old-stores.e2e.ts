/** Highwater 0.6 knows no outboxes, and can use a store that has them. It stops at an upgrade. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'

import * as embedded from '../../src/embedded/index.ts'
import type { AnyStore, LogEvent, Outbox, Transaction } from '../../src/embedded/index.ts'
import * as replicated from '../../src/replicated/package/index.ts'
import { required } from '../harness/install.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'
import { installCommit } from './earlier-version.ts'

type Tables = { counts: number; mails: Outbox<number> }

async function importOld<Module>(room: string): Promise<Module> {
  const [main = ''] = await required(installCommit('2b389f6c'))
  return (await import(pathToFileURL(join(main, '../..', room, 'index.ts')).href)) as Module
}

function count(tx: Transaction<Tables>, key: string): void {
  tx.set('counts', key, (tx.get('counts', key) ?? 0) + 1)
}

function countsOf(store: AnyStore<Tables>): object {
  const rows = store.read((view) => view.list('counts'))
  return Object.fromEntries(rows.map(({ key, value }) => [key, value]))
}

function setUp() {
  const handled: number[] = []
  const events: LogEvent[] = []
  const onEvent = (event: LogEvent) => void (event.level !== 'info' && events.push(event))
  const mails = {
    handle: ({ value }: { value: number }) => sleep(20).then(() => handled.push(value)),
    done: (tx: Transaction<Tables>) => count(tx, 'done'),
  }
  // Small snapshots come often, and the instances compare each.
  const shared = { tables: ['counts'] as const, snapshotBytes: 4096, onEvent }
  return { handled, events, mails, shared }
}

test('0.6 keeps the messages of an embedded store through its own transactions and an erasure', async () => {
  const old = await importOld<typeof embedded>('log/embedded')
  const { handled, events, mails, shared } = setUp()
  const path = join(temporaryFolder('old-store'), 'shop')
  await using first = await embedded.openStore<Tables>(path, { ...shared, outboxes: { mails: {} } })
  await first.transact((tx) => [count(tx, 'new'), tx.send('mails', 1), tx.send('mails', 2)].length)
  await first.close()

  await using rolledBack = await old.openStore<Tables>(path, shared)
  await rolledBack.transact((tx) => count(tx, 'old'))
  await rolledBack.erase({ dropAnswers: true })
  await rolledBack.close()

  await using last = await embedded.openStore<Tables>(path, { ...shared, outboxes: { mails } })
  await last.transact((tx) => tx.send('mails', 3))
  await expect.poll(() => countsOf(last)).toEqual({ new: 1, old: 1, done: 3 })
  expect([handled, events]).toEqual([[1, 2, 3], []])
})

test('an instance of 0.6 writes, erases and takes snapshots beside one that handles an outbox', async () => {
  const old = await importOld<typeof replicated>('replicated/package')
  const kafka = await startTestCluster({ brokers: 1 })
  onTestFinished(async () => kafka[Symbol.asyncDispose]())
  const { handled, events, mails, shared } = setUp()
  const options = { ...shared, brokers: kafka.bootstrap }
  await using earlier = await old.openStore<Tables>('shop', options)
  await using current = await replicated.openStore<Tables>('shop', {
    ...options,
    outboxes: { mails },
  })
  const values = Array.from({ length: 150 }, (_, index) => index)
  for (const value of values) {
    await Promise.all([
      earlier.transact((tx) => count(tx, 'old')),
      current.transact((tx) => tx.send('mails', value)),
    ])
    if (value === 100) await earlier.erase()
  }
  await expect.poll(() => countsOf(earlier)).toEqual({ old: 150, done: 150 })
  await current.close()
  await using restarted = await old.openStore<Tables>('shop', options)
  expect([countsOf(restarted), handled, events]).toEqual([{ old: 150, done: 150 }, values, []])
})

const OUTDATED = { code: 'OUTDATED', message: expect.stringContaining('needs a newer Highwater') }

test('0.6 refuses an embedded store after upgrade(), and leaves it whole', async () => {
  const old = await importOld<typeof embedded>('log/embedded')
  const { shared } = setUp()
  const path = join(temporaryFolder('old-store'), 'shop')
  await using first = await old.openStore<Tables>(path, shared)
  await first.transact((tx) => count(tx, 'old'))
  await first.close()
  await using upgraded = await embedded.openStore<Tables>(path, shared)
  await upgraded.upgrade()
  await upgraded.close()
  for (const readOnly of [false, true])
    await expect(old.openStore(path, { ...shared, readOnly })).rejects.toMatchObject(OUTDATED)
  await using last = await embedded.openStore<Tables>(path, shared)
  await last.transact((tx) => count(tx, 'new'))
  expect(countsOf(last)).toEqual({ old: 1, new: 1 })
})

test('a busy instance of 0.6 stops at upgrade(), and all that it has confirmed counts', async () => {
  const old = await importOld<typeof replicated>('replicated/package')
  const kafka = await startTestCluster({ brokers: 1 })
  onTestFinished(async () => kafka[Symbol.asyncDispose]())
  const options = { ...setUp().shared, brokers: kafka.bootstrap }
  await using earlier = await old.openStore<Tables>('shop', options)
  await using current = await replicated.openStore<Tables>('shop', options)
  let confirmed = 0
  const writing = (async () => {
    for (; confirmed < 100_000; confirmed++) await earlier.transact((tx) => count(tx, 'old'))
  })().catch((error: unknown) => error)
  await expect.poll(() => confirmed).toBeGreaterThan(10)
  await current.upgrade()
  const error = await writing
  expect(error).toMatchObject(OUTDATED)
  await current.transact((tx) => count(tx, 'new'))
  const inDoubt = (error as replicated.LogError).mayBeStored ? [confirmed + 1] : []
  expect([confirmed, ...inDoubt].map((it) => ({ old: it, new: 1 }))).toContainEqual(
    countsOf(current),
  )
  expect(() => countsOf(earlier)).toThrow('needs a newer Highwater')
  await expect(old.openStore('shop', options)).rejects.toMatchObject(OUTDATED)
})
