/** kafkajs, the old client that many still run: its producer, consumer groups and offsets. */
import type { Consumer, Kafka, ProducerConfig } from 'kafkajs'
import { afterAll, beforeAll, describe, test } from 'vitest'

import { eventually } from '../../harness/eventually.ts'
import { useBroker } from '../broker.ts'
import { codecs, type Codec } from '../context.ts'
import { corpusPartitions, corpusWithoutNullHeaders as corpus, ofPartition } from '../corpus.ts'
import { expectEqual, expectRefusal, expectSameRecords, type ReadRecord } from '../records.ts'
import { transactionTests } from '../transactions/tests.ts'
import { adminTests } from './admin.ts'
import {
  client,
  connectTo,
  name,
  readAll,
  registerCodecs,
  sendCorpus,
  toMessage,
  toRecord,
  withProducer,
} from './connection.ts'
import { startProcessor } from './processor.ts'

const bootstrap = await useBroker()
const kafka = connectTo(bootstrap)
const admin = kafka.admin()

registerCodecs()
beforeAll(() => admin.connect())
afterAll(() => admin.disconnect())

test(`${client}: connect`, async () => {
  const another = kafka.admin()
  await another.connect()
  await another.disconnect()
})

describe('producing', () => {
  const roundTrip = async (topic: string, codec: Codec, acks: number, config: ProducerConfig) => {
    await admin.createTopics({ topics: [{ topic, numPartitions: corpusPartitions }] })
    await sendCorpus(kafka, topic, codec, acks, config)
    expectSameRecords(await readAll(kafka, topic, corpus.records.length), corpus.records)
  }
  for (const codec of codecs) {
    test(`${client}: produce and consume, ${codec}`, () =>
      roundTrip(name(`corpus-${codec}`), codec, -1, {}))
  }
  for (const acks of [0, 1]) {
    test(`${client}: produce with acks=${acks}`, () =>
      roundTrip(name(`acks${acks}`), 'none', acks, {}))
  }
  test(`${client}: idempotent producer`, () =>
    roundTrip(name('idempotent'), 'none', -1, { idempotent: true, maxInFlightRequests: 1 }))
})

describe('sizes', () => {
  const sendBytes = (topic: string, sizeBytes: number): Promise<unknown> =>
    withProducer(kafka, { retry: { retries: 1 } }, (producer) =>
      producer.send({ topic, messages: [{ value: Buffer.alloc(sizeBytes, 'x') }] }),
    )
  test(`${client}: big messages`, async () => {
    const [usual, wide] = [name('big'), name('wide')]
    const configEntries = [{ name: 'max.message.bytes', value: '5000000' }]
    await admin.createTopics({ topics: [{ topic: usual }, { topic: wide, configEntries }] })
    await sendBytes(usual, 1_000_000)
    await expectRefusal('2 MB', () => sendBytes(usual, 2_000_000), /TOO_LARGE|too large/i)
    await sendBytes(wide, 4_000_000)
    const [small] = await readAll(kafka, usual, 1)
    const [large] = await readAll(kafka, wide, 1)
    expectEqual('sizes', [small?.value?.length, large?.value?.length], [1_000_000, 4_000_000])
  })
  test(`${client}: many partitions`, async () => {
    const topic = name('many')
    const numPartitions = 100
    await admin.createTopics({ topics: [{ topic, numPartitions }] })
    const messages = Array.from({ length: numPartitions }, (_, partition) => ({
      partition,
      value: `in ${partition}`,
    }))
    // Idempotent, since kafkajs sends everything anew when one partition is not ready for it.
    await withProducer(kafka, { idempotent: true, maxInFlightRequests: 1 }, (producer) =>
      producer.send({ topic, messages }),
    )
    const found = await readAll(kafka, topic, numPartitions)
    const texts = found.map((record) => `${record.partition}: ${record.value?.toString()}`).sort()
    expectEqual(
      'one record in each',
      texts,
      messages.map(({ partition, value }) => `${partition}: ${value}`).sort(),
    )
  })
})

/** A member of a group that notes what it was assigned and what it read. */
interface Member {
  readonly consumer: Consumer
  readonly read: ReadRecord[]
  assigned: number[]
}

async function joinGroup(kafka: Kafka, groupId: string, topic: string): Promise<Member> {
  const consumer = kafka.consumer({
    groupId,
    heartbeatInterval: 200,
    maxWaitTimeInMs: 200,
  })
  const member: Member = { consumer, read: [], assigned: [] }
  consumer.on(consumer.events.GROUP_JOIN, ({ payload }) => {
    member.assigned = payload.memberAssignment[topic] ?? []
  })
  await consumer.connect()
  await consumer.subscribe({ topics: [topic], fromBeginning: true })
  await consumer.run({
    autoCommitThreshold: 1,
    eachMessage: (payload) => {
      member.read.push(toRecord(payload))
      return Promise.resolve()
    },
  })
  return member
}

describe('groups', () => {
  const shares = (...members: Member[]) =>
    eventually('a balanced group', () => {
      const all = members.flatMap((member) => member.assigned).sort((a, b) => a - b)
      const each = members.every((member) => member.assigned.length === 4 / members.length)
      return each && all.join() === '0,1,2,3' ? true : undefined
    })
  test(`${client}: group of two members, rebalance, resume`, async () => {
    const [topic, groupId] = [name('group'), name('group')]
    await admin.createTopics({ topics: [{ topic, numPartitions: 4 }] })
    const send = (from: number): Promise<unknown> =>
      withProducer(kafka, {}, (producer) => {
        const numbers = Array.from({ length: 40 }, (_, index) => from + index)
        const messages = numbers.map((n) => ({ partition: n % 4, value: String(n) }))
        return producer.send({ topic, messages })
      })
    const a = await joinGroup(kafka, groupId, topic)
    await shares(a)
    const b = await joinGroup(kafka, groupId, topic)
    await shares(a, b)
    await send(0)
    await eventually('40 records', () => (a.read.length + b.read.length >= 40 ? true : undefined))
    expectEqual('each read its half', [a.read.length, b.read.length], [20, 20])
    await b.consumer.disconnect()
    await shares(a)
    await a.consumer.disconnect()
    await send(40)
    const c = await joinGroup(kafka, groupId, topic)
    await eventually('the rest', () => (c.read.length >= 40 ? true : undefined))
    await c.consumer.disconnect()
    const all = [...a.read, ...b.read, ...c.read].map((record) => Number(record.value))
    all.sort((x, y) => x - y)
    expectEqual(
      'every record once',
      all,
      Array.from({ length: 80 }, (_, index) => index),
    )
  })
})

describe('offsets', () => {
  test(`${client}: offsets by time and at both ends`, async () => {
    const topic = name('times')
    await admin.createTopics({ topics: [{ topic }] })
    const records = ofPartition(corpus, 0)
    const messages = records.map((record) => ({ ...toMessage(record), partition: 0 }))
    await withProducer(kafka, {}, (producer) => producer.send({ topic, messages }))
    const [middle, last] = [records[30], records.at(-1)]
    if (middle === undefined || last === undefined) throw new Error('the corpus is too small')
    const at = async (timestampMs: number): Promise<number> =>
      Number((await admin.fetchTopicOffsetsByTimestamp(topic, timestampMs))[0]?.offset)
    expectEqual('at its own time', await at(middle.timestampMs), 30)
    expectEqual('a moment before', await at(middle.timestampMs - 1), 30)
    expectEqual('a moment after', await at(middle.timestampMs + 1), 31)
    expectEqual('after all', await at(last.timestampMs + 1), records.length)
    const [ends] = await admin.fetchTopicOffsets(topic)
    expectEqual('ends', [ends?.low, ends?.high], ['0', String(records.length)])
  })
})

describe('admin', () => adminTests({ kafka, admin }))

transactionTests(bootstrap, client, startProcessor)
