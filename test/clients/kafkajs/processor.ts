/** Consume-transform-produce with kafkajs. */
import kafkajs, { type Kafka, type KafkaMessage } from 'kafkajs'

import { eventually } from '../../harness/eventually.ts'
import type { Processor, ProcessorOptions } from '../transactions/processor.ts'
import { connectTo } from './connection.ts'

export async function startProcessor(options: ProcessorOptions): Promise<Processor> {
  const { bootstrap, transactionalId, timeoutMs, input, output } = options
  const kafka = connectTo(bootstrap)
  const producer = kafka.producer({
    transactionalId,
    transactionTimeout: timeoutMs,
    createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
  })
  await producer.connect()
  // kafkajs asks for its producer id when it begins its first transaction.
  let transaction = await producer.transaction()
  return {
    async transform(tag) {
      const read = await take(kafka, input, 2)
      if (!transaction.isActive()) transaction = await producer.transaction()
      const messages = read.map(({ value }, partition) => ({
        partition,
        value: `${tag}-${String(value)}`,
      }))
      await transaction.send({ topic: output, messages })
      const partitions = [{ partition: 0, offset: String(Number(read.at(-1)?.offset) + 1) }]
      await transaction.sendOffsets({
        consumerGroupId: input,
        topics: [{ topic: input, partitions }],
      })
    },
    commit: () => transaction.commit(),
    abort: () => transaction.abort(),
    read: async (count) => (await take(kafka, output, count)).map(({ value }) => String(value)),
    close: () => producer.disconnect(),
  }
}

async function take(kafka: Kafka, topic: string, count: number): Promise<KafkaMessage[]> {
  const found: KafkaMessage[] = []
  const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 100, readUncommitted: false })
  try {
    await consumer.connect()
    await consumer.subscribe({ topics: [topic], fromBeginning: true })
    await consumer.run({
      autoCommit: false,
      eachMessage: ({ message }) => Promise.resolve(void found.push(message)),
    })
    await eventually(`${count} records of ${topic}`, () => found[count - 1])
    return found.slice(0, count)
  } finally {
    await consumer.disconnect()
  }
}
