/**
 * A store through a backup and a restore.
 *
 * @module-tag ci
 */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { openStore } from '#libraries/embedded-log'
import { restoreLog, startBackup } from '#libraries/log-backup'
import { openReplicatedStore } from '#libraries/replicated-log'
import { temporaryFolder } from '../harness/processes.ts'
import {
  restorePermissions,
  PermissionsWorld,
} from '../replicated-log/permissions-world.fixture.ts'
import { Bank, pay, payWithSnapshots, positionOf } from './wallet.fixture.ts'
import type { Wallet } from './wallet.fixture.ts'

// Simulated time would pass while a node imports these.
await import('../../src/operations/backup/service/archiving.ts')
await import('#operations/backup/service')

interface Place<Opened extends Wallet> {
  readonly open: (bank: Bank) => Promise<Opened>
  /** Resolves with the function that restores this point. */
  readonly backUp: (wallet: Opened) => Promise<() => Promise<void>>
  readonly until: (isDone: () => boolean) => Promise<unknown>
}

async function expectRestored<Opened extends Wallet>({ open, backUp, until }: Place<Opened>) {
  const bank = new Bank()
  bank.isDown = true
  await using first = await open(bank)
  await payWithSnapshots(first, 'abc')
  await expect(
    first.transact((tx) => tx.refuse('no'), { id: 'refused', request: null }),
  ).rejects.toThrow('no')
  const kept = positionOf(first)
  const restore = await backUp(first)
  bank.isDown = false
  await pay(first, 'd')
  const lost = positionOf(first)
  await pay(first, 'e')
  await until(() => bank.paid === 'abcde')
  await first.close()
  await restore()

  const before = bank.payouts.splice(0)
  await using restored = await open(bank)
  expect(positionOf(restored)).toBe(kept)
  expect(await pay(restored, 'b')).toBe(98)
  await expect(pay(restored, 'refused')).rejects.toMatchObject({ code: 'REFUSED', message: 'no' })

  // The log grows to the lost position and beyond, even with the same transaction at its offset.
  for (const id of 'dfe') {
    const subscribing = restored.subscribe('ahead', () => {}, { after: lost })
    await expect(subscribing).rejects.toMatchObject({ code: 'OUT_OF_RANGE' })
    await pay(restored, id)
  }
  const projected: unknown[] = []
  await restored.subscribe('db', ({ writes }) => projected.push(writes[0]?.value?.cents), {
    after: kept,
  })
  await until(() => bank.paid === 'abcdfe' && projected.length === 3)
  expect(projected).toEqual([96, 95, 94])
  expect(bank.payouts.slice(0, 3)).toEqual(before.slice(0, 3))
}

test('a restored embedded store has its rows, answers and positions, and refuses a lost position', () => {
  let path = join(temporaryFolder('store'), 'wallet')
  const url = pathToFileURL(temporaryFolder('backup')).href
  return expectRestored({
    open: (bank: Bank) => openStore(path, bank.settings),
    async backUp(wallet) {
      await (await startBackup(wallet.log, { url })).close()
      return async () => {
        await restoreLog((path += '.restored'), { url })
      }
    },
    until: async (isDone) => await expect.poll(isDone).toBe(true),
  })
})

test(
  'a restored replicated store has its rows, answers and positions, and refuses a lost position',
  PermissionsWorld.with(
    (world) =>
      expectRestored({
        open: (bank) => openReplicatedStore(world.client(), 'log', bank.settings),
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
