/**
 * A member that has got its partitions asks for their offsets, and gets a retriable error. It must
 * ask again. Given Apache Kafka's responses, librdkafka stalls, or forgets the committed offset.
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import kafkajs from 'kafkajs'
import { expect, onTestFinished, test } from 'vitest'

import { OFFSETS_TOPIC } from '#kafka/metadata'
import type { ClientRequest, ClusterOptions, TestCluster } from '#app/testing'
import { eventually } from '../../harness/eventually.ts'
import { required } from '../../harness/install.ts'
import { Child, temporaryFolder } from '../../harness/processes.ts'
import { startTestCluster, WAIT_MS } from '../../harness/test-cluster.ts'
import { installConfluentKafka } from '../install.ts'
import { PARTITIONS } from '../security/client.ts'
import { clientKinds } from '../security/clients.ts'
import type { Login } from '../security/logins.ts'
import { LIBRARIES, MemberProgram, type Library } from './program.ts'

/** The name of the topic and of the group. */
const NAME = 'orders'
const topics = { [NAME]: { partitions: PARTITIONS.length } }
/** CI runs the clients that are built on librdkafka, and the two in this process. */
const LONG_CLIENTS = new Set(['java', 'franz-go', 'kafka-python'])
/**
 * A client can find the new coordinator first, as by a heartbeat. That run shows nothing, and fails.
 * A retry hides no bug, because only a run in which the client got the error can pass.
 */
const retry = 3

for (const { name, install, start } of clientKinds) {
  const options = { retry, tags: LONG_CLIENTS.has(name) ? ['long'] : [] }
  test(`${name} reads in a classic group whose coordinator has just moved`, options, async () => {
    const [program = ''] = await required(install())
    const kafka = await clusterForTest({ tls: true, sasl: true })
    const client = await start(program)
    onTestFinished(async () => {
      await client.close()
    })

    const [, values] = await Promise.all([
      moveCoordinatorDuring(kafka, 'SyncGroup'),
      Promise.resolve(client.open(NAME, loginTo(kafka))).then((exchange) => exchange('tea')),
    ])
    expect(values).toEqual(['tea', 'tea', 'tea'])
    expect(offsetFetchErrors(kafka)).toContain('NOT_COORDINATOR')
  })
}

test(
  'librdkafka reads in a consumer group whose coordinator has just moved',
  { retry },
  async () => {
    await required(installConfluentKafka())
    const kafka = await clusterForTest()
    const [, read] = await Promise.all([
      moveCoordinatorDuring(kafka, 'ConsumerGroupHeartbeat'),
      joinWithLibrdkafka(kafka),
    ])
    await kafka.topic(NAME).seed(['tea'])
    await eventually('a record', () => read[0], WAIT_MS)
    expect(offsetFetchErrors(kafka)).toContain('NOT_COORDINATOR')
  },
)

/** Each makes the broker tell the consumer to ask again. It returns a function that ends the cause. */
const CAUSES: Record<string, (kafka: TestCluster) => Promise<() => Promise<void>>> = {
  async NOT_COORDINATOR(kafka) {
    await kafka.moveLeader(OFFSETS_TOPIC)
    return async () => {}
  },
  async UNSTABLE_OFFSET_COMMIT(kafka) {
    const producer = new kafkajs.Kafka({
      brokers: kafka.addresses,
      connectionTimeout: WAIT_MS,
      retry: { retries: 20 },
      logLevel: kafkajs.logLevel.NOTHING,
    }).producer({ transactionalId: NAME, idempotent: true, transactionTimeout: 600_000 })
    onTestFinished(() => producer.disconnect())
    await producer.connect()
    const transaction = await producer.transaction()
    const offsets = [{ topic: NAME, partitions: [{ partition: 0, offset: '2' }] }]
    await transaction.sendOffsets({ consumerGroupId: NAME, topics: offsets })
    return () => transaction.abort()
  },
}

for (const [error, cause] of Object.entries(CAUSES)) {
  const title = `librdkafka resumes at its committed offset if it gets another partition before ${error}`
  test(title, { retry }, async () => {
    const [python = ''] = await required(installConfluentKafka())
    const kafka = await clusterForTest()
    await kafka.topic(NAME).seed(['old', 'new'].map((value) => ({ value, partition: 0 })))
    const script = 'test/clients/confluent-kafka/assigned.py'
    const consumer = new Child(python, [script, kafka.bootstrap, NAME])
    onTestFinished(async () => {
      await consumer.stop()
    })
    await consumer.waitForOutput(/committed/, WAIT_MS)

    const endCause = await cause(kafka)
    const hold = kafka.answer('OffsetFetch', {}, { delayMs: WAIT_MS })
    consumer.write('0\n')
    await eventually('an OffsetFetch', () => offsetFetches(kafka)[0], WAIT_MS)
    consumer.write('1\n')
    await consumer.waitForOutput(/assigned 1/, WAIT_MS)
    hold.end()
    const errors = () => offsetFetches(kafka)[0]?.errors ?? undefined
    expect(await eventually('its response', errors, WAIT_MS)).toContain(error)
    await endCause()

    await consumer.waitForOutput(/read new/, WAIT_MS)
    expect(consumer.stdout).not.toContain('read old')
  })
}

async function clusterForTest(options: ClusterOptions = {}): Promise<TestCluster> {
  const kafka = await startTestCluster({ topics, ...options })
  onTestFinished(async () => {
    await kafka.close()
  })
  return kafka
}

/** Returns a list that fills with the records that the member reads. */
async function joinWithLibrdkafka(kafka: TestCluster): Promise<string[]> {
  const library = LIBRARIES.find(({ name }) => name === 'confluent-kafka') as Library
  // A process of its own, which ends with the test, so that no member outlives its cluster.
  const program = await MemberProgram.of({ ...library })
  onTestFinished(async () => {
    await program.child.stop()
  })
  const read: string[] = []
  program.join('member', ['consumer', kafka.bootstrap, NAME, NAME], ({ event, items }) => {
    if (event === 'read') read.push(...items)
  })
  return read
}

/** Holds back the response that gives a member its partitions, until the coordinator has moved. */
async function moveCoordinatorDuring(kafka: TestCluster, api: string): Promise<void> {
  const hold = kafka.answer(api, { group: NAME }, { delayMs: WAIT_MS })
  await kafka.group(NAME).stable()
  await kafka.moveLeader(OFFSETS_TOPIC)
  hold.end()
}

function offsetFetches(kafka: TestCluster): ClientRequest[] {
  return kafka.requests({ api: 'OffsetFetch', topic: NAME })
}

function offsetFetchErrors(kafka: TestCluster): string[] {
  return offsetFetches(kafka).flatMap(({ errors }) => errors ?? [])
}

function loginTo(kafka: TestCluster): Login {
  const { 'ssl.ca.pem': ca = '', ...librdkafka } = kafka.settingsFor('librdkafka')
  const caFile = join(temporaryFolder('ca'), 'ca.pem')
  writeFileSync(caFile, ca)
  const user = `username="${librdkafka['sasl.username']}" password="${librdkafka['sasl.password']}"`
  return {
    librdkafka: { ...librdkafka, 'security.protocol': 'SASL_SSL', 'ssl.ca.location': caFile },
    java: {
      'bootstrap.servers': kafka.bootstrap,
      'security.protocol': 'SASL_SSL',
      'ssl.truststore.type': 'PEM',
      'ssl.truststore.location': caFile,
      'sasl.mechanism': 'PLAIN',
      'sasl.jaas.config': `org.apache.kafka.common.security.plain.PlainLoginModule required ${user};`,
    },
    token: '',
  }
}
