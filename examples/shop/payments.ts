/** An ordinary Kafka consumer. Another service writes the id of each paid order to `payments`. */
import { addAbortSignal } from 'node:stream'
import { Consumer, stringDeserializers } from '@platformatic/kafka'
import type { Connection, Orders } from './orders.ts'

/** Runs until the signal fires. A payment may come twice, which changes nothing. */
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
      mode: 'committed',
      fallbackMode: 'earliest',
      autocommit: false,
    })
    consumer.on('error', (error) => stream.destroy(error))
    for await (const message of addAbortSignal(signal, stream)) {
      await orders.commit({ type: 'pay', id: message.value })
      await message.commit()
    }
  } finally {
    await consumer.close(true)
  }
}
