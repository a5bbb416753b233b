/** @module-tag ci */
import { expect, onTestFinished, test, vi } from 'vitest'
import { NodeConnection } from '#kafka/rpc'
import { minInsyncReplicas } from '#client/admin'
import { layoutOf } from '../../../src/libraries/queue/storage/layout.ts'
import { QueueWorld } from '../queue-world.fixture.ts'

test("on Apache Kafka a queue's topics get three replicas, although the cluster's default is one", () => {
  const brand = vi.spyOn(NodeConnection.prototype, 'isHighwater', 'get').mockReturnValue(false)
  onTestFinished(() => brand.mockRestore())
  const world = new QueueWorld()
  const defaultsOfApache = { 'default.replication.factor': '1', 'min.insync.replicas': '1' }
  return world.run(async () => {
    for (const id of [1, 2, 3]) await world.start(id, defaultsOfApache)
    await world.open('q', { keepHistoryMs: 60_000 })
    await world.sleep(100)
    const names = ['q', 'q.delayed', 'dlq.q', layoutOf('q').history]
    const { topics } = await world.client().metadata(names)
    expect(topics.map((it) => it.partitions[0]?.replicaNodes.length)).toEqual([3, 3, 3, 3])
    const minimums = await minInsyncReplicas(world.client(), names, () => {})
    expect([...minimums.values()]).toEqual([2, 2, 2, 2])
  })
})
