/** The daily jobs of a test cluster, from the tarball and with clients at their default settings. */
import { beforeAll, expect, test } from 'vitest'

import { installKcat } from '../clients/install.ts'
import { sample } from '../harness/depth.ts'
import { required } from '../harness/install.ts'
import { freePortRange } from '../harness/processes.ts'
import { projectWithRunners } from './installed.ts'
import type { Project } from './project.ts'

const HEAD = `
import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { Consumer, Producer, stringDeserializers, stringSerializers } from '@platformatic/kafka'
import { startCluster } from 'highwater/testing'
import { Kafka } from 'kafkajs'

const start = (options) => startCluster({ topics: ['orders'], timeoutMs: 60_000, openConnections: 'ignore', ...options })
const kafkajs = (kafka, user) => new Kafka({ ...kafka.settingsFor('kafkajs', user), logLevel: 0, connectionTimeout: 30_000 })

/** Each is an idempotent producer and a running consumer of its own group. */
const APPLICATIONS = {
  async kafkajs(kafka, seen, user) {
    const client = kafkajs(kafka, user)
    const [producer, consumer] = [client.producer({ idempotent: true }), client.consumer({ groupId: 'kafkajs' })]
    await producer.connect()
    await consumer.subscribe({ topic: 'orders' })
    await consumer.run({ eachMessage: async ({ message }) => void seen.push(String(message.value)) })
    return (value) => producer.send({ topic: 'orders', messages: [{ value }] })
  },
  async platformatic(kafka, seen, user) {
    const settings = { ...kafka.settingsFor('platformatic', user), clientId: 'platformatic' }
    const producer = new Producer({ ...settings, idempotent: true, serializers: stringSerializers })
    const consumer = new Consumer({ ...settings, groupId: 'platformatic', deserializers: stringDeserializers })
    const stream = await consumer.consume({ topics: ['orders'] })
    stream.on('data', ({ value }) => seen.push(value))
    return (value) => producer.send({ messages: [{ topic: 'orders', value }] })
  },
}

/** Returns a function in which each application writes one record, and must then see both. */
async function connectAll(kafka, user) {
  const all = await Promise.all(Object.entries(APPLICATIONS).map(async ([name, connect]) => {
    const seen = []
    const send = await connect(kafka, seen, user)
    await kafka.group(name).stable()
    return { name, seen, send }
  }))
  return async (word) => {
    const values = all.map(({ name }) => word + ' of ' + name)
    for (const [index, { send }] of all.entries()) await send(values[index])
    for (const { name, seen } of all) {
      for (let polls = 0; polls < 3000 && !seen.includes(values.at(-1)); polls++) await sleep(20)
      await kafka.group(name).caughtUp()
      // @platformatic/kafka may deliver a record again after its leader has moved.
      assert.deepEqual([...new Set(seen)].slice(-values.length), values)
    }
  }
}
`

const JOBS: Readonly<Record<string, (port: number) => string>> = {
  'a fixed port, and a taken one': (port) => `
    const kafka = await start({ port: ${port} })
    assert.deepEqual(kafka.brokers.map(({ port }) => port - ${port}), [0, 1, 2])
    await assert.rejects(start({ port: ${port} }), /Cannot open port ${port} for broker 1: it is taken/)
    const admin = new Kafka({ brokers: ['127.0.0.1:${port}'], connectionTimeout: 30_000 }).admin()
    assert.ok((await admin.listTopics()).includes('orders'))`,
  'kafkajs subscribes to a new topic, and a wait finds a record': () => `
    for (const brokers of [1, 3, 5]) {
      const kafka = await start({ brokers })
      await kafkajs(kafka).consumer({ groupId: 'billing' }).subscribe({ topic: 'new' })
      const waiting = kafka.topic('new').waitFor(({ value }) => value.n === 2, { as: 'json' })
      await kafka.topic('new').seed([{ value: { n: 1 } }, { value: { n: 2 } }])
      assert.equal((await waiting).offset, 1)
    }`,
  'SASL, TLS and ACLs, each alone': () => `
    for (const option of ['sasl', 'tls', 'acls']) {
      const kafka = await start({ brokers: 1, [option]: true })
      await (await connectAll(kafka))(option)
      const stranger = new Kafka({ brokers: kafka.addresses, logLevel: 0, retry: { retries: 0 } })
      await assert.rejects(stranger.admin().listTopics())
    }`,
  'reset() with connected clients, under SASL, TLS and ACLs': () => `
    const acls = [{ user: 'shop', topic: 'orders', allow: ['read', 'write'] }, { user: 'shop', group: '*', allow: ['read'] }]
    const kafka = await start({ tls: true, sasl: { mechanism: 'SCRAM-SHA-256' }, acls })
    const trade = await connectAll(kafka, 'shop')
    for (const word of ['tea', 'cake']) {
      await trade(word)
      await kafka.reset()
      assert.deepEqual(await kafka.topic('orders').values(), [])
      for (const name of Object.keys(APPLICATIONS)) assert.deepEqual(await kafka.group(name).offsets(), [])
    }
    await trade('jam')
    assert.deepEqual((await kafka.topic('orders').records()).map(({ offset }) => offset), [0, 1])
    await assert.rejects(kafkajs(kafka, 'shop').consumer({ groupId: 'g' }).subscribe({ topic: 'wages' }), /Not authorized/)`,
  'clients follow a moved leader, a new broker and a removed one': () => `
    const kafka = await start()
    const trade = await connectAll(kafka)
    await trade('tea')
    const first = kafka.leaderOf('orders')
    await assert.rejects(kafka.removeBroker(first), /Call addBroker\\(\\) first/)
    await kafka.moveLeader('orders')
    await trade('cake')
    await kafka.addBroker()
    await kafka.removeBroker(first)
    await trade('jam')`,
}

/** The library is loaded after the fakes are installed. A wait that times out needs a real timer. */
const UNDER_FAKES = `
  const kafka = await startCluster({ brokers: 1, tls: true, timeoutMs: 60_000 })
  await kafka.topic('orders').seed(['tea'])
  const { code } = await kafka.topic('orders').has(2, { timeoutMs: 50 }).catch((error) => error)
  await kafka.close()
  assert.equal(code, 'TIMED_OUT')
  assert.ok(Date.parse(new X509Certificate(kafka.ca).validFrom) > 1e12)`
const IMPORTS = `import assert from 'node:assert'\nimport { X509Certificate } from 'node:crypto'`
const LOAD = `const { startCluster } = await import('highwater/testing')`
const DONE = `console.log('it works')`

const FAKES: Readonly<Record<string, { file: string; text: string; args: readonly string[] }>> = {
  jest: {
    file: 'fakes.test.cjs',
    text: `const assert = require('node:assert'), { X509Certificate } = require('node:crypto')
      const { startCluster } = require('highwater/testing')
      test('fakes', async () => { assert.ok(setTimeout.clock); ${UNDER_FAKES}; ${DONE} }, 120_000)`,
    args: [
      'node_modules/jest/bin/jest.js',
      '--cacheDirectory=.jest',
      '--config={"fakeTimers":{"enableGlobally":true}}',
    ],
  },
  vitest: {
    file: 'fakes.test.mjs',
    text: `${IMPORTS}\nimport { test, vi } from 'vitest'\nvi.useFakeTimers({ now: 0 })\n${LOAD}
      test('fakes', async () => { ${UNDER_FAKES}; ${DONE} }, 120_000)`,
    args: ['node_modules/vitest/vitest.mjs', 'run', '--disableConsoleIntercept=true'],
  },
  'node:test': {
    file: 'fakes.mjs',
    text: `${IMPORTS}\nimport { mock } from 'node:test'\nmock.timers.enable()\n${LOAD}${UNDER_FAKES}\n${DONE}`,
    args: [],
  },
  sinon: {
    file: 'fakes.mjs',
    text: `${IMPORTS}\nimport sinon from 'sinon'\nconst clock = sinon.useFakeTimers()\n${LOAD}
      await assert.rejects(startCluster(), /fake timers have replaced process.nextTick/)
      clock.restore()
      sinon.useFakeTimers({ toNotFake: ['nextTick'] })${UNDER_FAKES}\n${DONE}`,
    args: [],
  },
}

let project: Project

beforeAll(async () => {
  project = await projectWithRunners()
})

async function works(file: string, text: string, args: readonly string[]): Promise<void> {
  project.write(file, text)
  expect(await project.test([...args, file])).toContain('it works')
}

for (const [what, job] of sample(Object.entries(JOBS), 2, 2)) {
  test(`highwater/testing: job: ${what}`, async () => {
    // An exit spares the seconds that these clients take to disconnect.
    await works('job.mjs', `${HEAD}${job(await freePortRange(3))}\n${DONE}\nprocess.exit()`, [])
  })
}

for (const [name, { file, text, args }] of Object.entries(FAKES)) {
  test(`highwater/testing: job: the fake timers of ${name}, before the import`, async () => {
    await works(file, text, args)
  })
}

// kcat stands for librdkafka.
test('highwater/testing: job: test-cluster with a port, TLS, SASL and ACLs', async () => {
  const write = `${(await required(installKcat())).join(' ')} -P -t orders`
  const port = await freePortRange(1)
  const own = 'node_modules/.bin/highwater'
  const script = `echo tea | ${write} && ${own} consume orders --exit && ${own} acl list && echo $KAFKA_BOOTSTRAP $KAFKA_SASL_USERNAME`
  const flags = `--brokers 1 --port ${port} --topic orders --tls --sasl-mechanism scram-sha-512 --user admin:ä"\\x --allow shop:read,write:topic:orders`
  const { code, stdout, stderr } = await project.highwater([
    'test-cluster',
    ...flags.split(' '),
    '--',
    'sh',
    '-c',
    script,
  ])
  const wanted = new RegExp(`^tea\\n.*User:shop.*127.0.0.1:${port} admin\\n$`, 's')
  expect(code, stdout + stderr).toBe(0)
  expect(stdout).toMatch(wanted)
})
