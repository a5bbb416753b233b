/** kafkajs for the checks of ../security. */
import kafkajs, { type Kafka, type SASLOptions } from 'kafkajs'

import { Inbox, nodeOptions, PARTITIONS, WAIT_MS, type SecuredClient } from '../security/client.ts'
import type { Login } from '../security/logins.ts'

export function securedKafkajs(): SecuredClient {
  const opened: Array<{ disconnect(): Promise<void> }> = []
  return {
    async open(topic, login) {
      const kafka = connect(login)
      const producer = kafka.producer({
        createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
      })
      const consumer = kafka.consumer({ groupId: topic, maxWaitTimeInMs: 500 })
      opened.push(producer, consumer)
      const inbox = new Inbox()
      consumer.on(consumer.events.CRASH, ({ payload }) => inbox.errors.push(payload.error))
      await producer.connect()
      await consumer.connect()
      await consumer.subscribe({ topic, fromBeginning: true })
      await consumer.run({
        eachMessage: async ({ message }) => void inbox.values.push(String(message.value)),
      })
      return async (value) => {
        await producer.send({
          topic,
          messages: PARTITIONS.map((partition) => ({ partition, value })),
        })
        return inbox.take()
      }
    },
    close: () => Promise.all(opened.map((client) => client.disconnect())),
  }
}

function connect(login: Login): Kafka {
  const { brokers, tls, mechanism, user } = nodeOptions(login)
  const sasl = {
    ...user,
    mechanism: mechanism?.toLowerCase(),
    oauthBearerProvider: () => Promise.resolve({ value: login.token }),
  } as SASLOptions
  return new kafkajs.Kafka({
    brokers,
    ssl: tls,
    ...(mechanism !== undefined && { sasl }),
    connectionTimeout: WAIT_MS,
    authenticationTimeout: WAIT_MS,
    logLevel: kafkajs.logLevel.NOTHING,
  })
}
