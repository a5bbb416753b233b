import { expect, test } from 'vitest'
import { Trace } from '#foundation/simulated'
import { drawQuorum } from './profile.ts'
import { runQuorum } from './run.ts'

test('the seeds have enough elections, commits and snapshots to be a test', { tags: 'ci' }, () => {
  let [elections, committed, installed] = [0, 0, 0]
  for (let seed = 1; seed <= 50; seed++) {
    const outcome = runQuorum(drawQuorum(seed))
    elections += outcome.elections
    committed += outcome.committed
    installed += outcome.snapshotsInstalled
  }
  expect(elections).toBeGreaterThan(50 * 4)
  expect(committed).toBeGreaterThan(50 * 50)
  expect(installed).toBeGreaterThan(50 / 10)
})

test('a seed gives the same hash with and without trace lines, and another seed a different one', () => {
  const one = runQuorum(drawQuorum(7), { trace: new Trace(1_000) })
  const again = runQuorum(drawQuorum(7))
  const other = runQuorum(drawQuorum(8))
  expect(one.lastLines.length).toBeGreaterThan(100)
  expect(one.hash).toBe(again.hash)
  expect(one.hash).not.toBe(other.hash)
})
