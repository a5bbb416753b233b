import { describe, expect, it } from 'vitest'
import { brokerConfig, brokerConfigNames } from '../broker/broker-configs.ts'
import { isWithoutEffect } from '../without-effect.ts'
import { checkBrokerConfigs, checkDynamicBrokerConfigs } from './broker-check.ts'
import { slipOf } from './slips.ts'

/** The other names in KafkaConfig.configNames of Apache Kafka 4.3.1. */
const APACHE = `alter.config.policy.class.name client.quota.callback.class
  controller.performance.always.log.threshold.ms controller.performance.sample.period.ms
  create.topic.policy.class.name delegation.token.expiry.check.interval.ms
  delegation.token.expiry.time.ms delegation.token.max.lifetime.ms delegation.token.secret.key
  follower.fetch.last.tiered.offset.enable group.consumer.regex.refresh.interval.ms
  group.share.initialize.retry.interval.ms group.share.persister.class.name
  internal.metadata.delete.delay.millis internal.metadata.log.segment.bytes
  internal.metadata.max.batch.size.in.bytes kafka.metrics.polling.interval.secs
  kafka.metrics.reporters log.initial.task.delay.ms metric.reporters metrics.num.samples
  metrics.recording.level metrics.sample.window.ms remote.fetch.max.wait.ms
  remote.list.offsets.request.timeout.ms remote.log.index.file.cache.total.size.bytes
  remote.log.index.file.cache.ttl.ms remote.log.manager.copier.thread.pool.size
  remote.log.manager.copy.max.bytes.per.second remote.log.manager.copy.quota.window.num
  remote.log.manager.copy.quota.window.size.seconds remote.log.manager.expiration.thread.pool.size
  remote.log.manager.fetch.max.bytes.per.second remote.log.manager.fetch.quota.window.num
  remote.log.manager.fetch.quota.window.size.seconds remote.log.manager.follower.thread.pool.size
  remote.log.manager.task.interval.ms remote.log.manager.task.retry.backoff.max.ms
  remote.log.manager.task.retry.backoff.ms remote.log.manager.task.retry.jitter
  remote.log.manager.thread.pool.size remote.log.metadata.custom.metadata.max.bytes
  remote.log.metadata.manager.class.name remote.log.metadata.manager.class.path
  remote.log.metadata.manager.impl.prefix remote.log.metadata.manager.listener.name
  remote.log.reader.max.pending.tasks remote.log.reader.threads
  remote.log.storage.manager.class.name remote.log.storage.manager.class.path
  remote.log.storage.manager.impl.prefix remote.log.storage.system.enable sasl.kerberos.kinit.cmd
  sasl.kerberos.min.time.before.relogin sasl.kerberos.principal.to.local.rules
  sasl.kerberos.service.name sasl.kerberos.ticket.renew.jitter
  sasl.kerberos.ticket.renew.window.factor sasl.login.connect.timeout.ms sasl.login.read.timeout.ms
  sasl.login.refresh.window.factor sasl.login.refresh.window.jitter sasl.login.retry.backoff.max.ms
  sasl.login.retry.backoff.ms sasl.oauthbearer.assertion.algorithm
  sasl.oauthbearer.assertion.claim.aud sasl.oauthbearer.assertion.claim.exp.seconds
  sasl.oauthbearer.assertion.claim.iss sasl.oauthbearer.assertion.claim.jti.include
  sasl.oauthbearer.assertion.claim.nbf.seconds sasl.oauthbearer.assertion.claim.sub
  sasl.oauthbearer.assertion.file sasl.oauthbearer.assertion.private.key.file
  sasl.oauthbearer.assertion.private.key.passphrase sasl.oauthbearer.assertion.template.file
  sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms
  sasl.oauthbearer.jwks.endpoint.retry.backoff.ms sasl.oauthbearer.scope.claim.name
  security.providers ssl.engine.factory.class telemetry.max.bytes unstable.api.versions.enable
  unstable.feature.versions.enable`

/** What KafkaConfig of 0.10.2, 1.1, 2.8 or 3.9 has and that of 4.3.1 has not. */
const REMOVED = `advertised.host.name advertised.port auto.include.jmx.reporter broker.id.generation.enable
  control.plane.listener.name controlled.shutdown.max.retries
  controlled.shutdown.retry.backoff.ms delegation.token.master.key
  eligible.leader.replicas.enable group.coordinator.new.enable group.share.enable
  group.share.max.groups host.name inter.broker.protocol.version
  leader.imbalance.per.broker.percentage log.message.downconversion.enable
  log.message.format.version log.message.timestamp.difference.max.ms
  metadata.log.segment.min.bytes offsets.commit.required.acks password.encoder.cipher.algorithm
  password.encoder.iterations password.encoder.key.length password.encoder.keyfactory.algorithm
  password.encoder.old.secret password.encoder.secret port quota.consumer.default
  quota.producer.default reserved.broker.max.id zookeeper.clientCnxnSocket zookeeper.connect
  zookeeper.connection.timeout.ms zookeeper.max.in.flight.requests
  zookeeper.metadata.migration.enable zookeeper.metadata.migration.min.batch.size
  zookeeper.session.timeout.ms zookeeper.set.acl zookeeper.ssl.cipher.suites
  zookeeper.ssl.client.enable zookeeper.ssl.crl.enable zookeeper.ssl.enabled.protocols
  zookeeper.ssl.endpoint.identification.algorithm zookeeper.ssl.keystore.location
  zookeeper.ssl.keystore.password zookeeper.ssl.keystore.type zookeeper.ssl.ocsp.enable
  zookeeper.ssl.protocol zookeeper.ssl.truststore.location zookeeper.ssl.truststore.password
  zookeeper.ssl.truststore.type zookeeper.sync.time.ms`

const REFUSED = [
  'alter.config.policy.class.name',
  'client.quota.callback.class',
  'create.topic.policy.class.name',
]

const words = (text: string): string[] => text.split(/\s+/)

function check(
  properties: Readonly<Record<string, string>>,
  variables: Readonly<Record<string, string>> = {},
): { errors: string[]; refusals: string[]; warnings: string[] } {
  const found = checkBrokerConfigs(
    new Map(Object.entries(properties)),
    new Map(Object.entries(variables)),
  )
  const messages = (problems: typeof found.errors): string[] => problems.map((one) => one.message)
  return {
    errors: messages(found.errors),
    refusals: messages(found.refusals),
    warnings: messages(found.warnings),
  }
}

describe('keys that Highwater does not have', () => {
  it('are listed in one line if any Apache Kafka has them, and do not stop a start', () => {
    const names = [...words(APACHE), ...words(REMOVED)].filter((name) => !REFUSED.includes(name))
    const all = Object.fromEntries(names.map((name) => [name, '1']))
    const { errors, refusals, warnings } = check({ ...all, 'process.roles': 'broker,controller' })
    expect([errors, refusals]).toEqual([[], []])
    expect(warnings).toEqual([`Without effect in this version: ${names.join(', ')}`])
  })

  it.each([
    'offsets.commit.required.acks',
    'config.storage.replication.factor',
    'offset.storage.replication.factor',
    'status.storage.replication.factor',
    'confluent.license.topic.replication.factor',
    'confluent.metrics.reporter.topic.replicas',
    'acks',
    'producer.acks',
    'flush.ms',
    'flush.interval.ms',
    'test.replication.factor',
    'topic.replication.factor',
    'min.isr',
  ])('%s of another program does not stop a start, though it sounds like durability', (key) => {
    const { errors, refusals, warnings } = check({ [key]: '1' })
    expect([errors, refusals, warnings.length]).toEqual([[], [], 1])
  })

  it('are listed in one line if they are unknown, without their values', () => {
    const variables = { topic: 'KAFKA_TOPIC', 'sasl.user.pass': 'KAFKA_SASL_USER_PASS' }
    const given = { topic: 'orders', brokers: 'kafka:9092', 'group.id': 'hunter2' }
    expect(check(given, variables).warnings).toEqual([
      'Ignoring topic (KAFKA_TOPIC), brokers, group.id: no such keys',
    ])
  })

  it.each(REFUSED)('%s names a Java class, so a new node refuses to start', (key) => {
    const { errors, refusals, warnings } = check({ [key]: 'com.example.Rule' })
    expect([errors, warnings]).toEqual([[], []])
    expect(refusals).toEqual([
      expect.stringContaining(`Cannot set ${key}: Highwater runs no Java classes, and would`),
    ])
    expect(check({ [key]: '' }).refusals).toEqual([])
    expect(check({ [key]: '' }).warnings).toEqual([])
    const dynamic = new Map([[key, 'com.example.Rule']])
    expect(checkDynamicBrokerConfigs(dynamic, 'default')).toHaveLength(1)
  })

  it('stop a start if they resemble a durability key, and are named as the user wrote them', () => {
    const variables = { 'min.insync.replica': 'KAFKA_MIN_INSYNC_REPLICA' }
    expect(check({ 'min.insync.replica': '2' }, variables).errors).toEqual([
      'Cannot set min.insync.replica (KAFKA_MIN_INSYNC_REPLICA): no such key, and durability may hang on it; did you mean min.insync.replicas?',
    ])
  })
})

describe('values that a config provider of Apache Kafka fills in', () => {
  const PROVIDERS = { 'config.providers': 'env, file' }

  it('are not taken literally', () => {
    const { errors, refusals } = check({ ...PROVIDERS, 'broker.rack': '${env:RACK}' })
    expect(errors).toEqual([])
    expect(refusals).toEqual([expect.stringContaining("broker.rack: found '${env:RACK}'")])
  })

  it.each([
    { 'broker.rack': '${env:RACK}' },
    { ...PROVIDERS, 'broker.rack': '${dir:/a:b}' },
    { ...PROVIDERS, 'ssl.keystore.password': '${file:/run/secret:password}' },
  ])('are left alone if no provider would fill them in, or they have no effect: %j', (given) => {
    expect(check(given).refusals).toEqual([])
  })
})

describe('the configuration of a broker with ZooKeeper', () => {
  const OLD = { 'broker.id': '1', 'zookeeper.connect': 'zoo-1:2181,zoo-2:2181/kafka' }

  it('does not become a new cluster, and the message says what to do instead', () => {
    const { errors, refusals, warnings } = check(OLD)
    expect([errors, warnings]).toEqual([[], []])
    expect(refusals).toEqual([expect.stringContaining('migrate it to KRaft')])
  })

  it('counts as a KRaft configuration as soon as it has process.roles', () => {
    expect(check({ ...OLD, 'process.roles': 'broker' }).refusals).toEqual([])
  })
})

describe('messages about values from the environment', () => {
  it('name the variable of every key, once', () => {
    const given = brokerConfigNames.map((key) => [key, '\0'] as const)
    const variableOf = (key: string): string => `KAFKA_${key.toUpperCase().replaceAll('.', '_')}`
    const variables = new Map(given.map(([key]) => [key, variableOf(key)]))
    const { errors } = checkBrokerConfigs(new Map(given), variables)
    expect(errors.length).toBeGreaterThan(100)
    for (const { key, message } of errors) {
      expect(message.split(` ${key} (${variableOf(key)})`)).toHaveLength(2)
    }
  })

  it('also where the value contradicts one from elsewhere', () => {
    const given = { 'node.id': '1', 'broker.id': '2' }
    expect(check(given, { 'node.id': 'KAFKA_NODE_ID' }).errors).toEqual([
      "Cannot set broker.id: found '2', wanted the value of node.id (KAFKA_NODE_ID), which is 1",
    ])
  })
})

describe('slips', () => {
  const fromEnvironment = (key: string) =>
    check({ [key]: '1' }, { [key]: `KAFKA_${key.toUpperCase().replaceAll('.', '_')}` })

  it.each([
    ['log.retention.hour', 'log.retention.hours'],
    ['log.retension.ms', 'log.retention.ms'],
    ['log.retnetion.ms', 'log.retention.ms'],
    ['Log.Retention.Hours', 'log.retention.hours'],
    ['log.retention.days', 'log.retention.ms'],
    ['backup.uri', 'backup.url'],
    ['bakup.url', 'backup.url'],
    ['backups.uri', 'backup.url'],
    ['backup_url', 'backup.url'],
    ['backupUrl', 'backup.url'],
    ['url.backup', 'backup.url'],
    ['BACKUP_URL', 'backup.url'],
    ['HIGHWATER_BACKUP_URL', 'backup.url'],
    ['backup.retention', 'backup.retention.ms'],
    ['backup.retention.days', 'backup.retention.ms'],
    ['backup.retension.days', 'backup.retention.ms'],
    ['backup.interval.seconds', 'backup.interval.ms'],
    ['logs.dir', 'log.dir'],
    ['log.dris', 'log.dirs'],
    ['log-dirs', 'log.dirs'],
    ['log.directories', 'log.dirs'],
    ['metadata.log.dirs', 'metadata.log.dir'],
    ['log.metadata.dir', 'metadata.log.dir'],
    ['process.role', 'process.roles'],
    ['controller.quorum.voter', 'controller.quorum.voters'],
    ['cluster.joins', 'cluster.join'],
    ['log.retention.gb', 'log.retention.bytes'],
    ['log.retention.time.ms', 'log.retention.ms'],
    ['logRetentionDays', 'log.retention.ms'],
    ['log.roll.days', 'log.roll.ms'],
    ['offsets.retention.ms', 'offsets.retention.minutes'],
    ['offsets.retention.days', 'offsets.retention.minutes'],
    ['log.cleaner.delete.retention.hours', 'log.cleaner.delete.retention.ms'],
    ['log.cleaner.min.compaction.lag.days', 'log.cleaner.min.compaction.lag.ms'],
    ['transactional.id.expiration.days', 'transactional.id.expiration.ms'],
    ['offset.retention.minutes', 'offsets.retention.minutes'],
    ['log.clean.up.policy', 'log.cleanup.policy'],
    ['log.cleaner.min.compaction.lag', 'log.cleaner.min.compaction.lag.ms'],
    ['authorizer.class', 'authorizer.class.name'],
    ['broker.racks', 'broker.rack'],
    ['share.coordinator.state.topic.min.irs', 'share.coordinator.state.topic.min.isr'],
    ['authoriser.class.name', 'authorizer.class.name'],
    ['allow.everyone.if.no.acls.found', 'allow.everyone.if.no.acl.found'],
    ['sasl.oauthbearer.expected.audiences', 'sasl.oauthbearer.expected.audience'],
    ['ssl.client.atuh', 'ssl.client.auth'],
    ['listener.name.out.ssl.client.aut', 'listener.name.out.ssl.client.auth'],
    ['listeners.name.out.ssl.client.auth', 'listener.name.out.ssl.client.auth'],
    ['listener.name.out.plain.sasl.jass.config', 'listener.name.out.plain.sasl.jaas.config'],
  ])('%s stops a start, wherever it is set, and is no dynamic setting', (key, meant) => {
    const refusal = [expect.stringContaining(`did you mean ${meant}?`)]
    expect(check({ [key]: '1' }).errors).toEqual(refusal)
    expect(fromEnvironment(key).errors).toEqual(refusal)
    const problems = checkDynamicBrokerConfigs(new Map([[key, '1']]), 'broker')
    expect(problems.map(({ message }) => message)).toEqual(refusal)
  })

  it.each([
    ['retention.ms', 'log.retention.ms'],
    ['retention.hours', 'log.retention.hours'],
    ['retention.days', 'log.retention.ms'],
    ['log.path', 'log.dirs'],
    ['data.dir', 'log.dirs'],
    ['metadata.dir', 'metadata.log.dir'],
    ['cleanup.policy', 'log.cleanup.policy'],
    ['delete.retention.ms', 'log.cleaner.delete.retention.ms'],
    ['replication.facter', 'replication.factor'],
  ])("%s stops a start, but in the environment it may be an application's", (key, meant) => {
    expect(check({ [key]: '1' }).errors).toEqual([expect.stringContaining(`mean ${meant}?`)])
    expect(fromEnvironment(key).errors).toEqual([])
    // No application has these prefixes.
    for (const variable of ['HIGHWATER_X', 'KAFKA_CFG_X'])
      expect(check({ [key]: '1' }, { [key]: variable }).errors).toHaveLength(1)
  })

  it("include any unknown key of the backup, but for another program's variable", () => {
    const refusal = [expect.stringContaining('no such key of the backup')]
    expect(check({ 'backup.path': '/b' }).errors).toEqual(refusal)
    expect(fromEnvironment('backup.path').errors).toEqual([])
    const both = { 'backup.path': '/b', 'backup.url': 'file:///b' }
    expect(check(both, { 'backup.path': 'KAFKA_BACKUP_PATH' }).errors).toEqual(refusal)
  })

  it('are found for each key that says where data lies or how long it stays', () => {
    const keys = brokerConfigNames.filter(
      (key) => /^backup\.|\.dirs?$|retention|expiration\.ms/.test(key) && !isWithoutEffect(key),
    )
    const slips = keys.flatMap((key) => [
      ...Array.from(key, (_, i) => key.slice(0, i) + key.slice(i + 1)),
      key.replaceAll('.', '_'),
      key.replace(/\.(ms|minutes|hours)$/, '.weeks').replace(/\.bytes$/, '.mb'),
    ])
    const unknown = slips.filter((it) => brokerConfig(it) === undefined)
    expect(unknown.length).toBeGreaterThan(500)
    expect(unknown.filter((it) => slipOf(it, true) === undefined)).toEqual([])
  })

  it.each(
    words(`broker.ip broker.url broker.host broker.port broker.acks brokers log.level log.file
      log.cleanup.interval.mins security.protocol sasl.mechanism sasl.username sasl.password
      ssl.enabled ssl.ca.location ssl.key.location ssl.key.passphrase ssl.client.path ssl.client.cert
      ssl.keystore.pem ssl.keystore.path ssl.keystore.filename ssl.truststore.credentials
      client.ssl.keystore.location confluent.authorizer.access.rule.providers
      confluent.tier.local.hotset.ms opa.authorizer.url strimzi.authorization.client.id
      ldap.java.naming.provider.url cruise.control.metrics.topic.retention.ms
      listener.name.out.oauthbearer.sasl.login.retry.backoff.ms schema.registry.url
      kafka.logs.dir log4j.dir dataDir dataLogDir state.dir plugin.path segment.bytes segment.ms
      confluent.tier.s3.bucket confluent.tier.backend confluent.log.placement.constraints
      confluent.security.event.logger.exporter.kafka.topic.retention.ms confluent.cluster.link.enable
      rsm.config.storage.root rlmm.config.remote.log.metadata.topic.retention.ms s3.data.buckets
      s3.wal.path remote.log.msk.disable.policy log.deletion.max.segments.per.run
      log.cleaner.hash.algorithm kafka.http.metrics.port cluster.id cluster.name cluster.url
      controller.quorum.listeners metadata.max.age.ms metadata.broker.list bootstrap.servers`),
  )('%s is none', (key) => {
    expect([check({ [key]: '1' }).errors, fromEnvironment(key).errors]).toEqual([[], []])
  })
})
