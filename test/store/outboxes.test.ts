/**
 * Outboxes through a backup, a restore and a move.
 *
 * @module-tag ci
 */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, onTestFinished, test } from 'vitest'
import { openStore } from '#libraries/embedded-log'
import type { AnyStore, Outbox, OutboxMessage, StoreSettings } from '#libraries/embedded-log'
import { restoreLog, startBackup } from '#libraries/log-backup'
import { openReplicatedStore } from '#libraries/replicated-log'
import * as replicated from '#libraries/replicated-log/package'
import { highwater } from '../harness/cli.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'
import {
  restorePermissions,
  PermissionsWorld,
} from '../replicated-log/permissions-world.fixture.ts'

// Simulated time would pass while a node imports these.
await import('../../src/operations/backup/service/archiving.ts')
await import('#operations/backup/service')

type Tables = { payouts: Outbox<string>; mails: Outbox<string> }
type Shop = AnyStore<Tables>

const SENDS_ONLY: StoreSettings<Tables> = { tables: [], outboxes: { payouts: {} } }

/** Each payout is followed by a mail, which its `done` sends. */
function handlers() {
  const calls: OutboxMessage<string>[] = []
  const handle = (message: OutboxMessage<string>) => void calls.push(message)
  const settings: StoreSettings<Tables> = {
    tables: [],
    outboxes: {
      payouts: { handle, done: (tx, _, { value }) => tx.send('mails', value.toUpperCase()) },
      mails: { handle },
    },
  }
  const idsOf = (value: string) => calls.filter((it) => it.value === value).map(({ id }) => id)
  return { calls, settings, idsOf }
}

function pay(shop: Shop, id: string): Promise<string> {
  return shop.transact((tx) => tx.send('payouts', id), { id, request: null })
}

interface Place<Opened extends Shop> {
  readonly open: (settings: StoreSettings<Tables>) => Promise<Opened>
  /** Resolves with the function that restores this point. */
  readonly backUp: (shop: Opened) => Promise<() => Promise<void>>
  readonly until: (isDone: () => boolean) => Promise<unknown>
}

async function expectRestored<Opened extends Shop>({ open, backUp, until }: Place<Opened>) {
  const { calls, settings, idsOf } = handlers()
  await using first = await open(SENDS_ONLY)
  await pay(first, 'a')
  const restore = await backUp(first)
  await first.close()
  await using second = await open(settings)
  await pay(second, 'b')
  await second.transact((tx) => tx.send('payouts', 'c'))
  await until(() => calls.length === 6)
  await second.close()
  const lostSequence = Math.max(...calls.map(({ sequence }) => sequence))
  await restore()

  await using restored = await open(settings)
  await restored.transact((tx) => tx.send('payouts', 'd'))
  expect([await pay(restored, 'b')]).toEqual(idsOf('b').slice(0, 1))
  await until(() => calls.length === 12)
  for (const value of 'abAB')
    expect([idsOf(value).length, new Set(idsOf(value)).size]).toEqual([2, 1])
  expect(new Set(calls.map(({ id }) => id)).size).toBe(8)
  expect(calls.find(({ value }) => value === 'd')?.sequence).toBeGreaterThan(lostSequence)
}

test('a restored embedded store repeats messages with their ids, and its sequences go on ascending', () => {
  let path = join(temporaryFolder('store'), 'shop')
  const url = pathToFileURL(temporaryFolder('backup')).href
  return expectRestored({
    open: (settings) => openStore<Tables>(path, settings),
    async backUp(shop) {
      await (await startBackup(shop.log, { url })).close()
      return async () => {
        await restoreLog((path += '.restored'), { url })
      }
    },
    until: async (isDone) => await expect.poll(isDone).toBe(true),
  })
})

test(
  'a restored replicated store repeats messages with their ids, and its sequences go on ascending',
  PermissionsWorld.with(
    (world) =>
      expectRestored({
        open: (settings) => openReplicatedStore<Tables>(world.client(), 'log', settings),
        async backUp() {
          const timeMs = await world.backedUpMs()
          return async () => {
            await world.deleteLog()
            await world.allowOnly(restorePermissions())
            await world.restoreLog(timeMs)
          }
        },
        until: (isDone) => world.until(isDone),
      }),
    { hasBackup: true },
  ),
)

test('log move takes waiting messages to a cluster and back', async () => {
  const kafka = await startTestCluster({ brokers: 1 })
  onTestFinished(async () => kafka[Symbol.asyncDispose]())
  const brokers = kafka.bootstrap
  const move = async (...args: string[]) =>
    expect(await highwater(['log', 'move', ...args, '-b', brokers])).toMatchObject({ code: 0 })
  const path = join(temporaryFolder('store'), 'shop')
  const { calls, settings, idsOf } = handlers()
  await using first = await openStore<Tables>(path, SENDS_ONLY)
  const a = await pay(first, 'a')
  await first.close()

  await move(path, '--to', 'shop')
  await using second = await replicated.openStore<Tables>('shop', { ...settings, brokers })
  await expect.poll(() => calls.length).toBe(2)
  await second.close()
  await using sender = await replicated.openStore<Tables>('shop', { ...SENDS_ONLY, brokers })
  const b = await pay(sender, 'b')
  await sender.close()

  await move(`${path}.back`, '--from', 'shop')
  await using third = await openStore<Tables>(`${path}.back`, settings)
  await expect.poll(() => third.stats().rowCount).toBe(0)
  expect([calls.map(({ value }) => value).join(''), idsOf('a'), idsOf('b')]).toEqual([
    'aAbB',
    [a],
    [b],
  ])
})
