/** kafkajs keeps its position in memory, and never checks it against the log. */
import { expect, test } from 'vitest'
import type { TestCluster } from '../../src/testing/index.ts'
import { client, cluster, PATIENT, reader } from './clusters.fixture.ts'

const named = (name: string, length: number): string[] =>
  Array.from({ length }, (_, index) => `${name} ${index}`)

/** The consumer reads nothing until the cluster is back and has the new records. */
async function outlive(kafka: TestCluster, newCount: number): Promise<void> {
  const orders = kafka.topic('orders')
  const { seen, consumer } = await reader(client(kafka), 'billing')
  await kafka.group('billing').stable()
  await kafka.group('billing').caughtUp()
  await orders.seed(named('lost', 100))
  await kafka.group('billing').caughtUp()
  const leader = kafka.leaderOf('orders')
  consumer.pause([{ topic: 'orders' }])
  await (await kafka.powerCut()).end()
  if (kafka.leaderOf('orders') !== leader) await kafka.moveLeader('orders', { to: leader })
  expect(await orders.values()).toEqual([])
  await orders.seed(named('new', newCount))
  consumer.resume([{ topic: 'orders' }])
  await expect.poll(() => seen, PATIENT).toEqual(expect.arrayContaining(named('new', newCount)))
}

test.for([150, 50])(
  'a kafkajs consumer that lives through a power cut of all nodes reads all %i new records',
  { tags: 'ci' },
  async (newCount) => {
    const topics = { orders: { config: { 'flush.before.ack': false } } }
    await outlive(await cluster({ topics, config: { 'log.flush.before.ack': true } }), newCount)
  },
)
