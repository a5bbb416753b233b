/** Consume-transform-produce with @platformatic/kafka. */
import { Consumer, FetchIsolationLevels, Producer, type Message } from '@platformatic/kafka'

import { eventually } from '../../harness/eventually.ts'
import type { Processor, ProcessorOptions } from '../transactions/processor.ts'
import { connection } from './connection.ts'

export async function startProcessor(options: ProcessorOptions): Promise<Processor> {
  const { bootstrap, transactionalId, timeoutMs, input, output } = options
  const producer = new Producer({
    ...connection(bootstrap),
    retries: 50,
    idempotent: true,
    transactionalId,
    timeout: timeoutMs,
    // By default the library claims to be producer 0, which no broker accepts for a known id.
    producerId: -1n,
    producerEpoch: -1,
  })
  // The library asks for its producer id when it begins its first transaction.
  let transaction = await producer.beginTransaction()
  return {
    transform: (tag) =>
      withRecords(bootstrap, input, 2, async (read, consumer) => {
        if (transaction.completed) transaction = await producer.beginTransaction()
        const messages = read.map(({ value }, partition) => ({
          topic: output,
          partition,
          value: Buffer.from(`${tag}-${String(value)}`),
        }))
        await transaction.send({ messages })
        await transaction.addConsumer(consumer)
        for (const message of read) await transaction.addOffset(message)
      }),
    commit: () => transaction.commit(),
    abort: () => transaction.abort(),
    read: (count) =>
      withRecords(bootstrap, output, count, (read) => read.map(({ value }) => String(value))),
    close: () => producer.close(),
  }
}

/** Reads `count` records, and stays in the group while `use` runs. */
async function withRecords<T>(
  bootstrap: string,
  topic: string,
  count: number,
  use: (read: Message[], consumer: Consumer) => T | Promise<T>,
): Promise<T> {
  const consumer = new Consumer({ ...connection(bootstrap), groupId: topic })
  try {
    const stream = await consumer.consume({
      topics: [topic],
      mode: 'committed',
      fallbackMode: 'earliest',
      isolationLevel: FetchIsolationLevels.READ_COMMITTED,
      autocommit: false,
      maxWaitTime: 100,
    })
    const found: Message[] = []
    stream.on('data', (message) => found.push(message))
    await eventually(`${count} records of ${topic}`, () => found[count - 1])
    return await use(found.slice(0, count), consumer)
  } finally {
    await consumer.close(true)
  }
}
