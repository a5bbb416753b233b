// A consumer that must survive the death of a leader. Run it with `node --test`.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { needsFaults, startCluster } from 'highwater/testing'
import { Kafka, logLevel } from 'kafkajs'

/**
 * The code under test adds up orders. Kafka may deliver a record twice, so it remembers their ids.
 * @param {string[]} brokers
 */
async function startBilling(brokers) {
  const client = new Kafka({
    brokers,
    clientId: 'billing',
    connectionTimeout: 30_000,
    logLevel: logLevel.NOTHING,
  })
  const consumer = client.consumer({ groupId: 'billing', maxWaitTimeInMs: 100 })
  const amounts = new Map()
  await consumer.connect()
  await consumer.subscribe({ topic: 'orders', fromBeginning: true })
  await consumer.run({
    async eachMessage({ message }) {
      amounts.set(String(message.key), Number(message.value))
    },
  })
  return {
    total: () => [...amounts.values()].reduce((sum, amount) => sum + amount, 0),
    stop: () => consumer.disconnect(),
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
