import { describe, expect, it } from 'vitest'
import { Allowance } from './allowance.ts'

/** Starts fetches side by side that each find so many records. Returns what each could ask for. */
async function askedFor(total: number, foundCounts: readonly number[]): Promise<number[]> {
  const allowance = new Allowance(total)
  const asked: number[] = []
  await Promise.all(
    foundCounts.map((found) =>
      allowance.spend(10, (count) => {
        asked.push(count)
        return Promise.resolve(Math.min(found, count))
      }),
    ),
  )
  return asked
}

describe('an allowance', () => {
  it('passes on what a fetch has not used, and runs no fetch when all is used', async () => {
    expect(await askedFor(5, [0, 2, 9, 9])).toEqual([5, 5, 3])
  })

  it('holds nobody back while there is enough', async () => {
    expect(await askedFor(Infinity, [10, 10, 10])).toEqual([10, 10, 10])
    expect(await askedFor(25, [10, 10, 10])).toEqual([10, 10, 5])
  })
})
