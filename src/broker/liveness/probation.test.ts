import { expect, test } from 'vitest'
import { directoryIds } from '#kafka/metadata'
import type { MetadataDelta } from '#kafka/metadata'
import { Probation } from './probation.ts'

const EPOCH = 7

function changeIsr(
  probation: Probation,
  from: number[],
  to: number[],
  nowMs: number,
  directory = 'real',
): void {
  const partition = { replicas: [1, 2], isr: to, directories: [directory, 'real'] }
  const partitions = [{ partition, before: { isr: from } }]
  const delta = {
    before: { cluster: { broker: () => ({ epoch: EPOCH }) } },
    topics: { partitions },
  }
  probation.apply(delta as unknown as MetadataDelta, nowMs)
}

function leftAt(nowMs: number, probation = new Probation()): Probation {
  changeIsr(probation, [1, 2], [2], nowMs)
  return probation
}

/** Broker 1 fetches twice a second. Returns for how long it had to. */
function serve(probation: Probation): number {
  let servedMs = 0
  for (; !probation.isOver(1, EPOCH); servedMs += 500) probation.recordFetch(1, 500)
  return servedMs
}

test('it doubles with each relapse up to a minute, and is forgotten after five', () => {
  const probation = new Probation()
  const servedMs = [0, 100, 200, 300, 400, 500, 900].map((seconds) => {
    changeIsr(probation, [2], [1, 2], seconds * 1000)
    leftAt(seconds * 1000, probation)
    return serve(leftAt(seconds * 1000 + 1, probation))
  })
  expect(servedMs).toEqual([5_000, 10_000, 20_000, 40_000, 60_000, 60_000, 5_000])
})

test.for([
  ['HANGING', 0],
  ['SLOW', 0],
  ['FULL', 5_000],
] as const)(
  'a replica that has left the in-sync set as %s is on probation for %s ms',
  ([id, forMs]) => {
    const probation = new Probation()
    changeIsr(probation, [1, 2], [2], 0, directoryIds[id])
    expect(serve(probation)).toBe(forMs)
  },
)

test('it begins again when the broker falls silent, unless it is over', () => {
  const probation = leftAt(0)
  probation.recordFetch(1, 2_000)
  probation.recordFetch(1, null)
  expect(serve(probation)).toBe(5_000)
  probation.recordFetch(1, null)
  expect(serve(probation)).toBe(0)
})

test('it does not hold for a new process', () => {
  expect([EPOCH, EPOCH + 1].map((epoch) => leftAt(0).isOver(1, epoch))).toEqual([false, true])
})
