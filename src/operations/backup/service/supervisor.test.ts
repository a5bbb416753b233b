import { expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import type { RunningArchiver, BackupStatus } from './link.ts'
import { ArchiverSupervisor } from './supervisor.ts'

const point = { id: 'p', timeMs: 0, sizeBytes: 0 }
const line = { id: 'a', createdMs: 0, forkReason: null, others: [] }
const NEW: BackupStatus = {
  point: null,
  condition: 'whole',
  checkedAtMs: null,
  sharesDisk: false,
  ageMs: 0,
  troubles: [],
  gaps: [],
  uploadedBytes: 5,
  requests: 1,
  failures: 0,
}

test('a thread that crashes starts again, promises no point meanwhile, and neither the age nor a counter goes back', async () => {
  const world = new World({ seed: 1 })
  const crashes: Array<(reason: string) => void> = []
  const answers: BackupStatus[] = [{ ...NEW, line, point, ageMs: 700 }, NEW]
  const launch = (): RunningArchiver => {
    const status = async () => answers[crashes.length - 1] ?? new Promise<never>(() => {})
    return {
      peer: {
        status,
        setBegun: async () => {},
        setRetention: async () => {},
        stop: () => new Promise(() => {}),
      },
      ended: new Promise((resolve) => crashes.push(resolve)),
      end() {},
    }
  }
  const supervisor = new ArchiverSupervisor(world.machine('m').process('p').io, launch)
  const refreshed = () => world.settle(supervisor.refresh(false), { forMs: 2_000 })
  const crash = async (reason: string, forMs: number): Promise<void> => {
    // The supervisor hears of it before any time passes.
    await Promise.resolve(crashes.at(-1)?.(reason))
    await world.run({ forMs })
  }
  await refreshed()
  await crash('out of memory', 500)
  expect(await refreshed()).toMatchObject({
    condition: 'unconfirmed',
    troubles: [expect.stringContaining('out of memory')],
  })

  await world.run({ forMs: 1_500 })
  const again = await refreshed()
  expect(again).toMatchObject({ point: null, troubles: [], uploadedBytes: 10, failures: 1 })
  expect(again.ageMs).toBeGreaterThan(2_000)

  // The third thread hangs.
  await crash('again', 3_000)
  expect((await refreshed()).ageMs).toBeGreaterThan(6_000)
  expect(supervisor.status.condition).toBe('unconfirmed')
  await world.settle(supervisor.end(100), { forMs: 1_000 })
  expect(crashes).toHaveLength(3)
})
