/** Apache Kafka's tools manage and use a secured node. */
import { doesNotMatch, equal, match, ok } from 'node:assert/strict'
import { beforeAll, describe, test } from 'vitest'
import type { Finished } from '../../harness/processes.ts'
import { brokerOn } from '../brokers.ts'
import { saslTests } from './sasl.ts'
import { formatSecured } from './secured-tools.ts'
import type { User } from './secured-tools.ts'

const READ_ALL = '--from-beginning --timeout-ms 60000'

describe('SASL', saslTests)

describe('SASL_SSL with an authorizer', () => {
  let as: (name: string) => User
  beforeAll(async () => {
    const secured = await formatSecured()
    as = secured.as
    const broker = await brokerOn(secured.apache)
    await broker.start()
    return () => broker.stop()
  })

  test('kafka-acls lets the console clients in and locks them out', () =>
    acls(as('admin'), as('alice')))
  test('kafka-configs adds, describes and deletes a user', () => users(as('admin'), as('bob')))
  test('kafka-configs manages the quotas of users, clients and ips', { tags: 'long' }, () =>
    quotas(as('admin')),
  )
  test("Java's clients are throttled and lose nothing", { tags: 'long' }, () =>
    throttling(as('admin')),
  )
})

async function says(finished: Promise<Finished>, pattern: RegExp): Promise<void> {
  const { stdout, stderr } = await finished
  match(stdout + stderr, pattern)
}

async function acls(admin: User, alice: User): Promise<void> {
  const permissions =
    '--allow-principal User:alice --producer --consumer --topic shop --group shop --resource-pattern-type prefixed'
  const consume = `--topic shop-orders --max-messages 2 ${READ_ALL}`
  await admin.run('topics', '--create --topic shop-orders')
  await says(alice.attempt('acls', `--add ${permissions}`), /ClusterAuthorizationException/)
  await admin.run('acls', `--add ${permissions}`)
  match(
    await admin.run('acls', '--list --topic shop-orders --resource-pattern-type match'),
    /User:alice, host=\*, operation=WRITE, permissionType=ALLOW/,
  )
  await alice.run('consoleProducer', '--topic shop-orders', 'one\ntwo\n')
  match(await alice.run('consoleConsumer', `${consume} --group shop-1`), /^one\ntwo$/m)
  await says(
    alice.attempt('consoleConsumer', `${consume} --group other`),
    /GroupAuthorizationException/,
  )
  await admin.run('acls', `--remove --force ${permissions}`)
  doesNotMatch(await admin.run('acls', '--list'), /alice/)
  const produce = '--topic shop-orders --sync --command-property enable.idempotence=false'
  await says(alice.attempt('consoleProducer', produce, 'three\n'), /TopicAuthorizationException/)
}

async function users(admin: User, bob: User): Promise<void> {
  await admin.run(
    'configs',
    '--alter --user bob --add-config SCRAM-SHA-512=[iterations=8192,password=bob-secret]',
  )
  const described = await admin.run('configs', '--describe --entity-type users')
  match(described, /'alice' are SCRAM-SHA-512=iterations=4096/)
  match(described, /'bob' are SCRAM-SHA-512=iterations=8192/)
  await bob.run('topics', '--list')
  await admin.run('configs', '--alter --user bob --delete-config SCRAM-SHA-512')
  await says(bob.attempt('topics', '--list'), /Authentication failed/)
}

async function quotas(admin: User): Promise<void> {
  const cases = [
    ['--user alice', 'producer_byte_rate', "user-principal 'alice'"],
    ['--user-defaults', 'controller_mutation_rate', 'the default user-principal'],
    ['--user alice --client app', 'request_percentage', "user-principal 'alice', client-id 'app'"],
    ['--client app', 'consumer_byte_rate', "client-id 'app'"],
    ['--ip 127.0.0.2', 'connection_creation_rate', "ip '127.0.0.2'"],
    ['--ip-defaults', 'connection_creation_rate', 'the default ip'],
  ]
  for (const [entity, key] of cases)
    await admin.run('configs', `--alter ${entity} --add-config ${key}=500`)
  for (const [entity, key, title] of cases) {
    const described = await admin.run('configs', `--describe ${entity}`)
    equal(described.match(/^Quota.*/gm)?.join(), `Quota configs for ${title} are ${key}=500.0`)
    await admin.run('configs', `--alter ${entity} --delete-config ${key}`)
  }
  doesNotMatch(await admin.run('configs', '--describe --entity-type ips'), /Quota/)
  await says(
    admin.attempt('configs', '--alter --user alice --add-config producer_byte_rate=0'),
    /InvalidRequestException/,
  )
}

/** Each record is larger than a new client's savings, so throttling does not depend on speed. */
async function throttling(admin: User): Promise<void> {
  await admin.run('topics', '--create --topic slow')
  await admin.run(
    'configs',
    '--alter --client slow --add-config producer_byte_rate=100000,consumer_byte_rate=100000',
  )
  const common = '--topic slow --num-records 2 --print-metrics --command-property client.id=slow'
  const produced = await admin.run(
    'producerPerformance',
    `${common} --record-size 300000 --throughput -1`,
  )
  const consumed = await admin.run('consumerPerformance', `${common} --timeout 60000`)
  ok(metricIn(produced, 'produce-throttle-time-max') > 0, produced)
  ok(metricIn(consumed, 'fetch-throttle-time-max') > 0, consumed)
  equal(metricIn(consumed, 'records-consumed-total'), 2)
}

function metricIn(printed: string, name: string): number {
  return Number(new RegExp(`:${name}:.* : ([\\d.]+)`).exec(printed)?.[1])
}
