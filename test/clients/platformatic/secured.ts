/** @platformatic/kafka for the checks of ../security. */
import { Consumer, Producer, type SASLOptions } from '@platformatic/kafka'

import { Inbox, nodeOptions, PARTITIONS, WAIT_MS, type SecuredClient } from '../security/client.ts'

export function securedPlatformatic(): SecuredClient {
  const closers: Array<() => Promise<void>> = []
  return {
    async open(topic, login) {
      const { brokers, tls, mechanism, user } = nodeOptions(login)
      const secret = mechanism === 'OAUTHBEARER' ? { token: login.token } : user
      const options = {
        clientId: topic,
        bootstrapBrokers: brokers,
        connectTimeout: WAIT_MS,
        tls,
        ...(mechanism !== undefined && { sasl: { mechanism, ...secret } as SASLOptions }),
      }
      const producer = new Producer(options)
      const consumer = new Consumer({ ...options, groupId: topic })
      closers.push(
        () => producer.close(),
        async () => consumer.close(true),
      )
      const inbox = new Inbox()
      const stream = await consumer.consume({
        topics: [topic],
        mode: 'committed',
        fallbackMode: 'earliest',
        maxWaitTime: 500,
      })
      stream.on('data', ({ value }) => inbox.values.push(String(value)))
      stream.on('error', (error) => inbox.errors.push(error))
      return async (text) => {
        const value = Buffer.from(text)
        await producer.send({
          messages: PARTITIONS.map((partition) => ({ topic, partition, value })),
        })
        return inbox.take()
      }
    },
    close: () => Promise.all(closers.map((close) => close())),
  }
}
