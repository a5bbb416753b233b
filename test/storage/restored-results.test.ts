/**
 * A restore brings back a reader with results, its snapshot, and the ids of the changes.
 *
 * @module-tag ci
 */
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { openStateMachine } from '#libraries/embedded-log'
import { restoreLog, startBackup } from '#libraries/log-backup'
import { ReplicatedMachine } from '#libraries/replicated-log'
import { temporaryFolder } from '../harness/processes.ts'
import { allOf } from '../replicated-log/history-suite.fixture.ts'
import {
  restorePermissions,
  PermissionsWorld,
} from '../replicated-log/permissions-world.fixture.ts'
import { charge, CREDIT, readLedger, RESULTS } from '../replicated-log/results-suite.fixture.ts'
import type { ResultsSetup } from '../replicated-log/results-suite.fixture.ts'

// Simulated time would pass while a node imports these.
await import('../../src/operations/backup/service/archiving.ts')
await import('#operations/backup/service')

const OPTIONS = { ...CREDIT, onEvent() {} }

/** @param backUp resolves with the function that restores this point */
async function expectRestored(
  open: ResultsSetup['open'],
  backUp: () => Promise<() => Promise<void>>,
): Promise<void> {
  {
    await using first = await open()
    await readLedger(first)
    await charge(first, 4)
    await readLedger(first, 3)
    await charge(first, 4)
  }
  const restore = await backUp()
  await using lost = await open()
  await charge(lost, 1)
  const before = await allOf(lost.changes(RESULTS))
  await lost.close()
  await restore()

  await using restored = await open()
  // These trim before the reader opens, so only its stored flag keeps the snapshot at offset 2.
  await charge(restored, 4)
  expect(restored.log.start).toBe(2)
  expect(await restored.readers()).toMatchObject([{ offset: 3, results: true, isLost: false }])
  expect(await readLedger(restored)).toEqual([96, 95, 94, 93, 92, 91, 90, 89, 88])
  const after = await allOf(restored.changes(RESULTS))
  expect(after.slice(0, 6)).toEqual(before.slice(0, 6))
  expect([before[6], after[6]]).toMatchObject([
    { offset: 8, change: 1 },
    { offset: 8, change: 1 },
  ])
  expect(after[6]?.id).not.toBe(before[6]?.id)
}

test('an embedded machine has its results and ids after a restore', () => {
  let path = join(temporaryFolder('results'), 'log')
  const url = pathToFileURL(temporaryFolder('store')).href
  const open = () => openStateMachine(path, OPTIONS)
  return expectRestored(open, async () => {
    await using machine = await open()
    await (await startBackup(machine.log, { url })).close()
    return async () => {
      path += '.restored'
      await restoreLog(path, { url })
    }
  })
})

test(
  'a replicated machine has its results and ids after a restore',
  PermissionsWorld.with(
    (world) =>
      expectRestored(
        () => ReplicatedMachine.open(world.client(), 'log', OPTIONS),
        async () => {
          const timeMs = await world.backedUpMs()
          return async () => {
            await world.deleteLog()
            await world.allowOnly(restorePermissions())
            await world.restoreLog(timeMs)
          }
        },
      ),
    { hasBackup: true },
  ),
)
