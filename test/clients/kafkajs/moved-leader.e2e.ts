/**
 * What docs/guides/clients.md says about a `send` during which a leader moves. KafkaJS's retry skips
 * each broker that has already responded, even if that broker now leads the partition that failed.
 */
import { Producer, stringSerializers } from '@platformatic/kafka'
import kafkajs from 'kafkajs'
import { expect, onTestFinished, test } from 'vitest'

import type { TestCluster } from '#app/testing'
import { eventually } from '../../harness/eventually.ts'
import { startTestCluster, WAIT_MS } from '../../harness/test-cluster.ts'

const topic = 'orders'
type Messages = Array<{ partition: number; value: string }>
type Send = (messages: Messages) => Promise<unknown>

test.for([false, true])(
  'kafkajs (idempotent: %s) confirms a send to two partitions, and has written only one',
  async (idempotent) => {
    const stored = await sendAfterMove((kafka) => withKafkajs(kafka, idempotent))
    expect(stored).toEqual(['new-0'])
  },
)

test.for([false, true])(
  'kafkajs (idempotent: %s) loses nothing with one partition for each send',
  async (idempotent) => {
    const stored = await sendAfterMove(async (kafka) => {
      const send = await withKafkajs(kafka, idempotent)
      return (messages) => Promise.all(messages.map((message) => send([message])))
    })
    expect(stored).toEqual(['new-0', 'new-1'])
  },
)

test('@platformatic/kafka loses nothing of a send to two partitions', async () => {
  const stored = await sendAfterMove(async (kafka) => {
    const producer = new Producer({
      clientId: 'shop',
      bootstrapBrokers: kafka.addresses,
      serializers: stringSerializers,
      idempotent: true,
      connectTimeout: WAIT_MS,
      metadataMaxAge: 10 * WAIT_MS,
    })
    onTestFinished(() => producer.close())
    return (messages) => producer.send({ messages: messages.map((it) => ({ topic, ...it })) })
  })
  expect(stored).toEqual(['new-0', 'new-1'])
})

async function withKafkajs(kafka: TestCluster, idempotent: boolean): Promise<Send> {
  const producer = new kafkajs.Kafka({
    brokers: kafka.addresses,
    connectionTimeout: WAIT_MS,
    retry: { retries: 20 },
    logLevel: kafkajs.logLevel.NOTHING,
  }).producer({ idempotent, createPartitioner: kafkajs.Partitioners.DefaultPartitioner })
  onTestFinished(() => producer.disconnect())
  await producer.connect()
  return (messages) => producer.send({ topic, messages })
}

/**
 * Moves partition 1 to the leader of partition 0 behind the producer's back, and sends a record to
 * each. The old leader's refusal arrives last. Returns those of the two records that are stored.
 */
async function sendAfterMove(connect: (kafka: TestCluster) => Promise<Send>): Promise<string[]> {
  const kafka = await startTestCluster({ topics: { [topic]: { partitions: 2 } } })
  onTestFinished(async () => {
    await kafka.close()
  })
  const [staying, leaving] = [kafka.leaderOf(topic, 0), kafka.leaderOf(topic, 1)]
  expect(leaving.id).not.toBe(staying.id)
  const send = await connect(kafka)
  const toBoth = (age: string) =>
    send([0, 1].map((partition) => ({ partition, value: `${age}-${partition}` })))
  await toBoth('old')
  await kafka.moveLeader(topic, { partition: 1, to: staying })

  const errorsAt = (broker: number) =>
    kafka.requests({ api: 'Produce', broker }).flatMap(({ errors }) => (errors ? [errors] : []))
  const hold = kafka.answer('Produce', { broker: leaving.id }, { delayMs: WAIT_MS })
  const sending = toBoth('new')
  await eventually('the response for partition 0', () => errorsAt(staying.id)[1], WAIT_MS)
  hold.end()
  await sending
  expect(errorsAt(leaving.id)).toContainEqual(['NOT_LEADER_OR_FOLLOWER'])
  const values = await kafka.topic(topic).values()
  return values.flatMap((value) => (value?.startsWith('new') ? [value] : [])).toSorted()
}
