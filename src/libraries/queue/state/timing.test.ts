import * as fc from 'fast-check'
import { expect, it } from 'vitest'
import type { Timing } from './machine.ts'
import { dueTimeAfter, latestDueTime } from './timing.ts'

const inBerlin = (cron: string): Timing => ({ cron, timeZone: 'Europe/Berlin', everyMs: null })

/** In UTC. Berlin's clocks go from 2 to 3 on 28 March 2027, and back on 31 October, both at 01:00. */
it.each([
  ['that summer time skips is due at the change', '30 2 * * *', '03-27T12', '28T01:00 29T00:30'],
  ['that comes twice is due once', '30 2 * * *', '10-30T12', '31T00:30 01T01:30'],
  [
    'of a list that is skipped is due at the change',
    '30 2,14 * * *',
    '03-27T20',
    '28T01:00 28T12:30',
  ],
  ['of a list that comes twice is due once', '30 2,14 * * *', '10-30T20', '31T00:30 31T13:30'],
  ['of a list is not due again in the repeated hour', '30 2,14 * * *', '10-31T01', '31T13:30'],
  ['of a range that comes twice is due once', '30 2-3 * * *', '10-30T20', '31T00:30 31T02:30'],
  [
    'with several minutes that comes twice is due once',
    '0,30 2 * * *',
    '10-30T20',
    '31T00:00 31T00:30 01T01:00',
  ],
  ['of every hour is due in both hours', '0 * * * *', '10-30T23', '31T00:00 31T01:00 31T02:00'],
])('a time %s', (_, cron, from, expected) => {
  let dueMs = Date.parse(`2027-${from}:00Z`)
  const times = expected.split(' ').map(() => {
    dueMs = dueTimeAfter(inBerlin(cron), dueMs) ?? NaN
    return new Date(dueMs).toISOString().slice(8, 16)
  })
  expect(times.join(' ')).toBe(expected)
})

it('latestDueTime finds the same missed due time as a linear search', async () => {
  const timings = fc.constantFrom<Timing>(
    { cron: null, timeZone: null, everyMs: 7_200_000 },
    { cron: '0,1 9 * * MON-FRI', timeZone: 'UTC', everyMs: null },
  )
  const property = fc.property(timings, fc.nat(10 * 24 * 60), (timing, minutes) => {
    const firstMs = dueTimeAfter(timing, Date.UTC(2027, 0)) ?? NaN
    const nowMs = firstMs + minutes * 60_000
    let latestMs = firstMs
    for (let ms = firstMs; ms <= nowMs; ms = dueTimeAfter(timing, ms) ?? NaN) latestMs = ms
    expect(latestDueTime(timing, firstMs, nowMs)).toBe(latestMs)
  })
  await fc.assert(property, { seed: 1, numRuns: 20 })
})
