import { describe, expect } from 'vitest'
import { present } from '#foundation/base'
import { sleep } from '../clock.ts'
import { conforms } from './harness.fixture.ts'
import type { MakeHarness } from './harness.fixture.ts'

const ROUNDS = 20

/** What every {@link Usage} must do. */
export function usageConformance(name: string, make: MakeHarness): void {
  describe(`${name} conforms to Usage`, () => {
    conforms(
      make,
      'a timer that has run counts, and one that was cancelled not',
      async ({ io }) => {
        const { timerDelays } = present(io.usage, 'The seam exists')
        const { sumMs } = timerDelays
        // Timers that earlier test files have left in this thread count too, but not in every round.
        const added: number[] = []
        while (added.length < ROUNDS) {
          const { count } = timerDelays
          io.clock.after(1, () => {}).cancel()
          await sleep(io.clock, 5)
          added.push(timerDelays.count - count)
        }
        expect(Math.min(...added)).toBe(1)
        expect(timerDelays.sumMs).toBeGreaterThanOrEqual(sumMs)
      },
    )

    conforms(make, 'open files are counted, where the system tells', async ({ io, root }) => {
      const usage = present(io.usage, 'The seam exists')
      const before = await usage.countOpenFiles()
      const files = Array.from({ length: 20 }, (_, i) => io.disk.open(`${root}/${i}`, 'create'))
      const after = await usage.countOpenFiles()
      for (const file of files) file.close()
      if (before === null || after === null) expect([before, after]).toEqual([null, null])
      // The test runner may open or close a few of its own meanwhile.
      else expect(Math.abs(after - before - files.length)).toBeLessThan(10)
    })
  })
}
