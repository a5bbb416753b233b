import { expect, test } from 'vitest'
import { LogOpenQueue } from './open-queue.ts'

/** A queue of 1,000 replicas. The one with index 300 needs no opening when its turn comes. */
function setup() {
  const begun: number[] = []
  const running: Array<() => void> = []
  const queue = new LogOpenQueue((_, index) => {
    if (index === 300) return null
    begun.push(index)
    return new Promise<void>((resolve) => running.push(resolve))
  })
  for (let index = 0; index < 1000; index++) queue.add('t', index)
  const endOne = async (): Promise<void> => running.shift()?.()
  return { queue, begun, running, endOne }
}

test('queued replicas open in order, at most 256 at a time, and each only once', async () => {
  const { queue, begun, running, endOne } = setup()
  queue.add('t', 999)
  while (running.length > 0) {
    expect(running.length).toBeLessThanOrEqual(256)
    await endOne()
  }
  queue.add('t', 1000)
  expect(begun).toEqual([...Array(1001).keys()].filter((index) => index !== 300))
})

test('stalled opens block the queued replicas only until a periodic check finds no progress', async () => {
  const { queue, begun, endOne } = setup()
  await endOne()
  queue.startAllIfStalled()
  expect(begun).toHaveLength(257)
  queue.startAllIfStalled()
  expect(begun).toHaveLength(999)
})
