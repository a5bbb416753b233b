// An outbox that must not lose an order in a power cut. Run it with `node --test`.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer, stringSerializers } from '@platformatic/kafka'
import { needsFaults, startCluster } from 'highwater/testing'

/**
 * The code under test sends the rows of an outbox table, and deletes each when Kafka has it.
 * @param {string[]} rows
 * @param {string[]} brokers
 */
async function drainOutbox(rows, brokers) {
  const producer = new Producer({
    clientId: 'outbox',
    bootstrapBrokers: brokers,
    connectTimeout: 30_000,
    serializers: stringSerializers,
    idempotent: true, // also sets acks=all
  })
  try {
    for (let value = rows[0]; value !== undefined; value = rows[0]) {
      await producer.send({ messages: [{ topic: 'orders', value }] })
      rows.shift()
    }
  } finally {
    await producer.close()
  }
}

void needsFaults(test)('with flush.before.ack, no order is lost or doubled', async (t) => {
  const topics = { orders: { config: { 'flush.before.ack': true } } }
  const kafka = await startCluster({ topics, timeoutMs: 60_000 })
  t.after(() => kafka.close())
  await drainOutbox(['tea'], kafka.addresses)

  // The worst moment: Kafka has stored the cake, and the outbox does not know it yet.
  kafka.answer('Produce', { topic: 'orders' }, { delayMs: 60_000 })
  const draining = drainOutbox(['cake', 'jam'], kafka.addresses)
  await kafka.topic('orders').has(2)
  const outage = await kafka.powerCut()
  await outage.end()
  await draining

  assert.deepEqual(await kafka.topic('orders').values(), ['tea', 'cake', 'jam'])
})

void needsFaults(test)("with Kafka's defaults, an acknowledged order is lost", async (t) => {
  const kafka = await startCluster({ topics: ['orders'], timeoutMs: 60_000 })
  t.after(() => kafka.close())
  await drainOutbox(['tea'], kafka.addresses)
  assert.deepEqual(await kafka.topic('orders').values(), ['tea'])

  // acks=all means "in the page cache of every replica", not "on a disk".
  await kafka.powerCut()
  await kafka.heal()
  assert.deepEqual(await kafka.topic('orders').values(), [])
})
