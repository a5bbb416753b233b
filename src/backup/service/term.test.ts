import { expect, test } from 'vitest'
import { World } from '../../world/index.ts'
import type { Launched, Standing } from './link.ts'
import { Term } from './term.ts'

const point = { id: 'p', timeMs: 0, sizeBytes: 0 }
const line = { id: 'a', createdMs: 0, forkReason: null, others: [] }
const NEW: Standing = {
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
  const answers: Standing[] = [{ ...NEW, line, point, ageMs: 700 }, NEW]
  const launch = (): Launched => {
    const standing = async () => answers[crashes.length - 1] ?? new Promise<never>(() => {})
    return {
      peer: { standing, setBegun: async () => {}, stop: () => new Promise(() => {}) },
      ended: new Promise((resolve) => crashes.push(resolve)),
      end() {},
    }
  }
  const term = new Term(world.machine('m').process('p').io, launch)
  const refreshed = () => world.settle(term.refresh(false), { forMs: 2_000 })
  const crash = async (reason: string, forMs: number): Promise<void> => {
    // The term hears of it before any time passes.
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
  expect(term.standing.condition).toBe('unconfirmed')
  await world.settle(term.end(100), { forMs: 1_000 })
  expect(crashes).toHaveLength(3)
})
