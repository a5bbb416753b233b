import { expect, test } from 'vitest'
import { TestCluster } from '../cluster.fixture.ts'

test('a follower that falls silent a second time waits twice as long before it rejoins the ISR', async () => {
  const cluster = new TestCluster({ seed: 1, minInsyncReplicas: 2 })
  await cluster.start()
  const { world, controller } = cluster
  const [leader, follower] = [cluster.broker(1), cluster.broker(3)]
  const secondsUntilBack = async (): Promise<number> => {
    world.network.block(follower.machine, leader.machine)
    expect(await world.settle(cluster.produce(leader, 'x', -1))).toBe(0)
    expect(controller.partition().isr).not.toContain(3)
    world.network.unblock(follower.machine, leader.machine)
    const healedMs = world.nowMs
    await world.run({ until: () => controller.partition().isr.includes(3), forMs: 60_000 })
    const seconds = (world.nowMs - healedMs) / 1000
    await world.run({ forMs: 1_000 })
    return seconds
  }
  await world.run({ forMs: 2_000 })
  expect(await secondsUntilBack()).toSatisfy((seconds: number) => seconds >= 5 && seconds < 8)
  expect(await secondsUntilBack()).toSatisfy((seconds: number) => seconds >= 10 && seconds < 13)
})
