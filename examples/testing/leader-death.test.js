// A consumer that must survive the death of a leader. Run it with `node --test`.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Consumer, stringDeserializers } from '@platformatic/kafka'
import { needsFaults, startCluster } from 'highwater/testing'

/**
 * The code under test adds up orders. Kafka may deliver a record twice, so it remembers their ids.
 * @param {string[]} brokers
 */
async function startBilling(brokers) {
  const consumer = new Consumer({
    clientId: 'billing',
    bootstrapBrokers: brokers,
    connectTimeout: 30_000,
    retries: 30,
    groupId: 'billing',
    deserializers: stringDeserializers,
    maxWaitTime: 100,
  })
  const stream = await consumer.consume({
    topics: ['orders'],
    mode: 'committed',
    fallbackMode: 'earliest',
    autocommit: false,
  })
  const amounts = new Map()
  const working = stream.forEach(async (message) => {
    amounts.set(message.key, Number(message.value))
    await message.commit()
  })
  return {
    total: () => [...amounts.values()].reduce((sum, amount) => sum + amount, 0),
    stop: () => Promise.all([working, stream.close()]).finally(() => consumer.close(true)),
  }
}

void needsFaults(test)(
  'billing counts every order once while one leader after another dies',
  async (t) => {
    const kafka = await startCluster({ topics: ['orders'], timeoutMs: 60_000 })
    t.after(() => kafka.close())
    const billing = await startBilling(kafka.addresses)
    try {
      await kafka.group('billing').stable()
      for (const round of [1, 2]) {
        await kafka.topic('orders').seed([{ key: `before-${round}`, value: 1 }])
        const outage = await kafka.leaderOf('orders').kill()
        await kafka.topic('orders').seed([{ key: `after-${round}`, value: 10 }])

        await kafka.group('billing').caughtUp()
        assert.equal(billing.total(), 11 * round)
        await outage.end()
      }
    } finally {
      await billing.stop()
    }
  },
)
