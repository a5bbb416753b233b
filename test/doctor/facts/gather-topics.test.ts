import { expect, test } from 'vitest'
import { createTopic } from '#client/admin'
import { gatherTopics } from '../../../src/operations/doctor/facts/gather-topics.ts'
import { QueueWorld } from '../../queue/queue-world.fixture.ts'

test('a default of min.insync.replicas counts only if no in-sync broker has a lower one', () => {
  const world = new QueueWorld()
  return world.run(async () => {
    // Broker 4 answers as Apache Kafka does by default.
    for (const id of [1, 2, 3, 4])
      await world.start(id, id === 4 ? { 'min.insync.replicas': '1' } : {})
    const client = world.client()
    await createTopic(client, { name: 'mixed', assignments: [[1, 2, 4]] })
    await createTopic(client, { name: 'ours', assignments: [[1, 2, 3]] })
    await world.sleep(100)
    const topics = await gatherTopics(client, ['mixed', 'ours'])
    expect(topics.map((it) => it.minInsyncReplicas)).toMatchObject([
      { value: '1', origin: 'broker 4' },
      { value: '2', origin: 'default' },
    ])
  })
})
