/**
 * A key may be declared as changeable at run time, and yet be read only at the start. So this test
 * changes a running node's settings, and records which keys the node then reads from the new ones.
 */
import { expect, onTestFinished, test, vi } from 'vitest'
import {
  brokerConfigNames,
  brokerConfigs,
  BrokerSettings,
  whyIneffectiveOnBroker,
} from '#kafka/metadata'
import { alterConfigs, createTopic } from '#client/admin'
import { TestClient } from '../harness/client.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'
import { storeFiles } from '../harness/tls/pki.ts'
import { ca, server } from '../security/tls/nodes.fixture.ts'

/** A node reads these only for backups, schemas, groups, scrapes, transactions and moves between log dirs, or when it talks to other nodes. */
const NOT_NEEDED_HERE = [
  'http.metrics.max.series',
  'schema.registry.reserved.ids',
  'internal.topics.adding.replicas',
  'internal.topics.reduced.replicas',
  'leader.replication.throttled.rate',
  'follower.replication.throttled.rate',
  'replica.alter.log.dirs.io.max.bytes.per.second',
  'backup.archive.begun',
  'backup.archive.erasures',
  'backup.archive.stamps',
  'backup.restored.at.ms',
  'group.consumer.assignment.interval.ms',
  'group.share.assignment.interval.ms',
  'group.streams.assignment.interval.ms',
  'max.broker.share.groups',
  'errors.deadletterqueue.topic.name.prefix',
  'errors.deadletterqueue.auto.create.topics.enable',
  'transaction.partition.verification.enable',
  'ssl.protocol',
  'ssl.endpoint.identification.algorithm',
]
/** These are read when an internal topic is created. test/cli/grow/grow.test.ts changes them first. */
const OF_INTERNAL_TOPICS = [
  'offsets.topic.replication.factor',
  'transaction.state.log.replication.factor',
  'transaction.state.log.min.isr',
  'share.coordinator.state.topic.replication.factor',
  'share.coordinator.state.topic.min.isr',
]
const JAAS = 'listener.name.sasl_ssl.plain.sasl.jaas.config'
const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
/** The new settings are those that have this key. */
const MARK = 'max.connections'

function recordReads(): ReadonlySet<string> {
  const read = new Set<string>()
  const original = Object.create(
    null,
    Object.getOwnPropertyDescriptors(BrokerSettings.prototype),
  ) as BrokerSettings
  const record = (settings: BrokerSettings, keys: readonly string[]): void => {
    if (settings.isSet(MARK)) for (const key of keys) read.add(key)
  }
  const { prototype } = BrokerSettings
  vi.spyOn(prototype, 'get').mockImplementation(function (this: BrokerSettings, key) {
    record(this, [key])
    return original.get.call(this, key)
  })
  vi.spyOn(prototype, 'getForListener').mockImplementation(function (
    this: BrokerSettings,
    name,
    key,
  ) {
    record(this, [key])
    return original.getForListener.call(this, name, key)
  })
  vi.spyOn(prototype, 'textsOf').mockImplementation(function (this: BrokerSettings, name) {
    record(this, [name])
    return original.textsOf.call(this, name)
  })
  vi.spyOn(prototype, 'candidates').mockImplementation(function (this: BrokerSettings, keys) {
    record(this, keys)
    return original.candidates.call(this, keys)
  })
  onTestFinished(() => void vi.restoreAllMocks())
  return read
}

test('a running node reads every key that can change and is not said to have no effect', async () => {
  const read = recordReads()
  const node = await startInProcess({
    listeners: 'PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:0,SASL_SSL://127.0.0.1:0',
    'inter.broker.listener.name': 'SSL',
    ...storeFiles(server, ca),
    'sasl.enabled.mechanisms': 'PLAIN',
    [JAAS]: `${PLAIN} user_a="a";`,
    'log.retention.check.interval.ms': '20',
  })
  onTestFinished(() => node.stop())
  const connect = (): TestClient => {
    const client = new TestClient(`127.0.0.1:${node.port('PLAINTEXT')}`, WAIT_MS)
    onTestFinished(() => client.close())
    return client
  }

  const changes = [
    { name: MARK, value: '100' },
    { name: 'listener.name.sasl_ssl.sasl.enabled.mechanisms', value: 'PLAIN' },
  ]
  await alterConfigs(connect(), { kind: 'broker', name: '1' }, changes, false)
  // A new connection meets the limits on connections, and a new topic inherits the defaults.
  await createTopic(connect(), { name: 't' })

  const changeable = brokerConfigNames.filter(
    (key) =>
      brokerConfigs[key].update !== 'read-only' && whyIneffectiveOnBroker(key, null) === undefined,
  )
  await expect
    .poll(() => new Set(changeable.filter((key) => !read.has(key))), { timeout: WAIT_MS })
    .toEqual(new Set([...NOT_NEEDED_HERE, ...OF_INTERNAL_TOPICS]))
})
