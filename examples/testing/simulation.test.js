// kafkajs in virtual time: the whole run repeats from its seed. Run it with `node --test`.
// A simulation has no ports, and only kafkajs takes a socket factory. Give each of its sends the
// records of one partition: it can lose some of a send to several.
import assert from 'node:assert/strict'
import { mock, test } from 'node:test'
import { simulate } from 'highwater/testing'
import { Kafka, logLevel } from 'kafkajs'

/** @param {import('highwater/testing').Simulation} simulation */
async function sellWhileTheLeaderDies({ kafka, clock, random }) {
  // kafkajs has no option for a clock, so replace the global one.
  mock.method(globalThis, 'setTimeout', clock.setTimeout)
  mock.method(globalThis, 'clearTimeout', clock.clearTimeout)
  mock.method(globalThis, 'setInterval', clock.setInterval)
  mock.method(globalThis, 'clearInterval', clock.clearInterval)
  mock.method(Date, 'now', clock.now)
  mock.method(Math, 'random', random)

  const { addresses: brokers, socketFactory } = kafka
  const client = new Kafka({ brokers, socketFactory, logLevel: logLevel.NOTHING })
  const producer = client.producer({ idempotent: true })
  await producer.connect()
  const sending = producer.send({ topic: 'orders', messages: [{ value: 'tea' }] })
  await clock.sleep(random() * 20)
  await kafka.leaderOf('orders').kill()
  await sending
  await producer.disconnect()
  return kafka.topic('orders').values()
}

/** @param {number} seed */
function run(seed) {
  return simulate({ seed, topics: ['orders'] }, sellWhileTheLeaderDies).finally(() => mock.reset())
}

void test('the order is written once, whenever the leader dies', async () => {
  for (const seed of [1, 2, 3]) assert.deepEqual((await run(seed)).value, ['tea'], `seed ${seed}`)
})

void test('the same seed gives the same run', async () => {
  assert.equal((await run(7)).trace, (await run(7)).trace)
})
