/** An ordinary Kafka consumer. Another service writes the id of each paid order to `payments`. */
import { addAbortSignal, type Readable } from 'node:stream'
import { Consumer, stringDeserializers } from '@platformatic/kafka'
import type { Connection, Orders } from './orders.ts'

/**
 * Runs until the signal fires. The position in the topic is a part of the state, so each record is
 * applied once, also after a restore of the orders. The group shares the partitions among instances.
 */
export async function consumePayments(
  orders: Orders,
  { brokers, tls, sasl }: Connection,
  signal: AbortSignal,
): Promise<void> {
  const consumer = new Consumer({
    clientId: 'shop',
    bootstrapBrokers: [...brokers],
    ...(tls && { tls }),
    ...(sasl && { sasl }),
    groupId: 'payments',
    groupProtocol: 'consumer',
    deserializers: stringDeserializers,
    maxWaitTime: 1000,
  })
  try {
    await consumer.metadata({ topics: ['payments'], autocreateTopics: true })
    const stream = await consumer.consume({
      topics: ['payments'],
      mode: 'manual',
      offsets: await startOffsets(orders, consumer),
      fallbackMode: 'earliest',
      autocommit: false,
    })
    consumer.on('error', (error) => stream.destroy(error))
    addAbortSignal<Readable>(signal, stream)
    for await (const message of stream) {
      const { partition, value: id } = message
      const offset = Number(message.offset)
      // This only saves a commit: `apply` decides what is a repeat.
      if (offset >= (orders.state.paymentsEnd[partition] ?? 0))
        await orders.commit({ type: 'pay', id, partition, offset })
      // Only so that tools show the group's lag.
      await message.commit()
    }
  } finally {
    await consumer.close(true)
  }
}

async function startOffsets(orders: Orders, consumer: Pick<Consumer, 'listOffsets'>) {
  await orders.sync()
  const positions = { ...orders.state.paymentsEnd }
  const ends = (await consumer.listOffsets({ topics: ['payments'] })).get('payments') ?? []
  const offsets = []
  for (const [partition, end] of ends.entries()) {
    const from = positions[partition] ?? 0
    const to = Math.min(from, Number(end))
    // A restored topic may end before the position.
    if (to < from) await orders.commit({ type: 'rewind', partition, from, to })
    offsets.push({ topic: 'payments', partition, offset: BigInt(to) })
  }
  return offsets
}
