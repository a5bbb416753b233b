import { describe, expect, it } from 'vitest'
import { describeTopicConfigs } from '#client/admin'
import { ClientWorld } from './client-world.fixture.ts'

describe('when the first of three addresses is a wiped machine with a cluster of its own', () => {
  it(
    'a program opens the state of the other two, and refuses while it is one against one',
    ClientWorld.with(async (world) => {
      await world.startMembers(1, 2, 3)
      await (await world.openList()).commit('sold')
      await world.startAlone(1)
      expect((await world.openList()).state.items).toEqual(['sold'])
      world.node(2).kill()
      await expect(world.openList()).rejects.toThrow(/lead to different clusters: .*m1:9092 to/)
      expect((await world.client([1]).metadata(null)).topics).toEqual([])
    }),
  )

  it(
    'a running queue stays with its cluster, also while that is down, and says so',
    { tags: 'ci' },
    ClientWorld.with(async (world) => {
      await world.startMembers(1, 2, 3)
      const queue = await world.openQueue()
      const ran: string[] = []
      queue.work(({ value }) => ran.push(value))
      await world.sleep(2_000)
      await world.startAlone(1)
      for (const id of [2, 3]) world.node(id).kill()
      await world.sleep(5_000)
      await world.startMembers(2, 3)
      expect((await world.client([1]).metadata(null)).topics).toEqual([])
      expect(world.reports.join()).toMatch(/m1:9092 belongs to cluster .* wiped/)
      await (await world.openQueue(world.client([2], undefined, 30_000))).add('job')
      await world.until(() => ran.length === 1)
    }),
  )
})

it(
  'a worker whose only broker was wiped goes on, and says so once',
  ClientWorld.with(async (world) => {
    await world.startAlone(1)
    const queue = await world.openQueue(world.client([1]))
    const ran: string[] = []
    queue.work(({ value }) => ran.push(value))
    await world.sleep(2_000)
    await world.startAlone(1, '/empty')
    await queue.add('job')
    await world.until(() => ran.length === 1)
    expect(world.reports.filter((it) => it.includes('was wiped or replaced'))).toHaveLength(1)
  }),
)

it(
  'a log and a queue that are opened before the third node is up wait for it, or say why not',
  ClientWorld.with(async (world) => {
    await world.startMembers(1, 2)
    await expect(world.openList()).rejects.toThrow(/Start the other brokers/)
    const third = world.sleep(2_000).then(() => world.startMembers(3))
    await Promise.all([world.openList(), world.openQueue(), third])
    const client = world.client()
    for (const name of ['log', 'log.meta', 'q', 'q.delayed', 'dlq.q']) {
      const configs = (await describeTopicConfigs(client, [name], null)).get(name)
      const minimum = configs?.find((it) => it.name === 'min.insync.replicas')?.value
      const replicas = (await client.topic(name)).partitions[0]?.replicaNodes
      expect([name, replicas?.length, minimum]).toEqual([name, 3, '2'])
    }
  }),
)
