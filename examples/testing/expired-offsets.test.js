// A service whose offsets expire while it is switched off. Run it with `node --test`.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Consumer, stringDeserializers } from '@platformatic/kafka'
import { needsFaults, startCluster } from 'highwater/testing'

/**
 * The code under test welcomes each new customer. It relies on its offsets to do that only once.
 * @param {string[]} brokers
 * @param {(customer: string) => void} welcome
 */
async function startMailer(brokers, welcome) {
  const consumer = new Consumer({
    clientId: 'mailer',
    bootstrapBrokers: brokers,
    connectTimeout: 30_000,
    groupId: 'mailer',
    deserializers: stringDeserializers,
    maxWaitTime: 100,
  })
  const stream = await consumer.consume({
    topics: ['customers'],
    mode: 'committed',
    fallbackMode: 'earliest',
    autocommit: false,
  })
  const working = stream.forEach(async (message) => {
    welcome(message.value)
    await message.commit()
  })
  return { stop: () => Promise.all([working, stream.close()]).finally(() => consumer.close(true)) }
}

/**
 * Runs the mailer until it has caught up, and returns whom it has welcomed.
 * @param {import('highwater/testing').TestCluster} kafka
 */
async function runMailer(kafka) {
  /** @type {string[]} */
  const welcomed = []
  const mailer = await startMailer(kafka.addresses, (customer) => welcomed.push(customer))
  try {
    await kafka.group('mailer').caughtUp()
  } finally {
    await mailer.stop()
  }
  return welcomed
}

void needsFaults(test)(
  'the mailer resumes after six days, but starts over after eight',
  async (t) => {
    const topics = { customers: { config: { 'retention.ms': -1 } } }
    const kafka = await startCluster({ topics, timeoutMs: 60_000 })
    t.after(() => kafka.close())
    await kafka.topic('customers').seed(['first'])
    assert.deepEqual(await runMailer(kafka), ['first'])

    await kafka.time.skip('6 days')
    await kafka.topic('customers').seed(['second'])
    assert.deepEqual(await runMailer(kafka), ['second'])

    // Kafka keeps the offsets of an empty group for seven days (offsets.retention.minutes).
    await kafka.time.skip('8 days')
    assert.deepEqual(await kafka.group('mailer').offsets(), [])
    assert.deepEqual(await runMailer(kafka), ['first', 'second'])
  },
)
