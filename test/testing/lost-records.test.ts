/**
 * kafkajs keeps its position in memory, and never checks it against the log.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import type { TestCluster } from '#app/testing'
import { client, cluster, connected, PATIENT } from './clusters.fixture.ts'

const named = (name: string, length: number): string[] =>
  Array.from({ length }, (_, index) => `${name} ${index}`)

async function startConsumer(kafka: TestCluster) {
  const orders = kafka.topic('orders')
  const options = { groupId: 'billing', maxWaitTimeInMs: 50, heartbeatInterval: 100 }
  const consumer = await connected(client(kafka).consumer(options))
  const seen: string[] = []
  let slowJob = { begun: Promise.withResolvers<void>(), done: Promise.withResolvers<void>() }
  await consumer.subscribe({ topics: ['orders'] })
  await consumer.run({
    async eachMessage({ message }) {
      seen.push(String(message.value))
      if (seen.at(-1) !== 'slow') return
      slowJob.begun.resolve()
      await slowJob.done.promise
    },
  })
  await kafka.group('billing').caughtUp()
  return {
    seen,
    async read(values: string[]): Promise<void> {
      await orders.seed(values)
      await kafka.group('billing').caughtUp()
    },
    /** The consumer works on one record meanwhile. If it met no broker, it would start anew. */
    async liveThrough(outage: () => Promise<void>): Promise<void> {
      slowJob = { begun: Promise.withResolvers(), done: Promise.withResolvers() }
      await orders.seed(['slow'])
      await slowJob.begun.promise
      await outage().finally(slowJob.done.resolve)
    },
  }
}

/** The consumer reads 100 records that a power cut takes, and goes on when there are new ones. */
async function expectAllAfterPowerCut(
  kafka: TestCluster,
  consumer: Awaited<ReturnType<typeof startConsumer>>,
  newValues: string[],
): Promise<void> {
  const orders = kafka.topic('orders')
  await consumer.read(named('lost', 100))
  await consumer.liveThrough(async () => {
    await (await kafka.powerCut()).end()
    expect(await orders.values()).not.toContain('lost 0')
    await orders.seed(newValues)
  })
  const missing = (): string[] => newValues.filter((value) => !consumer.seen.includes(value))
  await expect.poll(missing, PATIENT).toEqual([])
}

test.for([150, 50])(
  'a kafkajs consumer that lives through a power cut of all nodes reads all %i new records',
  async (newCount) => {
    const topics = { orders: { config: { 'flush.before.ack': false } } }
    const kafka = await cluster({ brokers: 1, topics, config: { 'log.flush.before.ack': true } })
    await expectAllAfterPowerCut(kafka, await startConsumer(kafka), named('new', newCount))
  },
)

test('a kafkajs consumer reads all new records also if the power cut takes its last commits', async () => {
  const kafka = await cluster({ brokers: 1, config: { 'log.flush.before.ack': false } })
  const consumer = await startConsumer(kafka)
  await consumer.read(['kept'])
  // A clean stop flushes the group and its first commit.
  await consumer.liveThrough(async () => {
    await kafka.broker(1).stop()
    await kafka.broker(1).start()
  })
  await expectAllAfterPowerCut(kafka, consumer, named('new', 150))
})
