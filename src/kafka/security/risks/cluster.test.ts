import { expect, test } from 'vitest'
import { operations, patternTypes, permissionTypes, resourceTypes } from '../acls/index.ts'
import type { Acl } from '../acls/index.ts'
import type { SeenCertificate } from './cluster.ts'
import { clusterRisks } from './cluster.ts'

type Keys = Record<string, string>

const DAY_MS = 86_400_000
const SAFE = {
  listeners: 'SASL_SSL://:9092',
  'sasl.enabled.mechanisms': 'PLAIN',
  'authorizer.class.name': 'StandardAuthorizer',
}
const ALL_READ: Acl = {
  principal: 'User:*',
  host: '*',
  permissionType: permissionTypes.ALLOW,
  operation: operations.READ,
  resourceType: resourceTypes.TOPIC,
  resourceName: 'ord',
  patternType: patternTypes.PREFIXED,
}

/** The risks of two equal brokers with the topic `orders`, at time 0. */
function found(keys: Keys, changes: Partial<Acl>[] = [], certificates: SeenCertificate[] = []) {
  const properties = new Map(Object.entries({ ...SAFE, ...keys }))
  const brokers = [1, 2].map((id) => ({ id, properties, certificates }))
  const acls = changes.map((change) => ({ ...ALL_READ, ...change }))
  return clusterRisks({ brokers, acls }, ['orders'], 0)
    .map((it) => `${it.severity} ${it.check}`)
    .join(', ')
}

const CLEAR = { listeners: 'SASL_PLAINTEXT://:9092' }
const ANONYMOUS = { listeners: 'SSL://:9092', 'super.users': 'User:ANONYMOUS' }

test.each<[Keys, string]>([
  [{}, ''],
  [CLEAR, 'warning plaintext-listener, warning plain-without-tls'],
  [
    { ...CLEAR, 'listener.name.sasl_plaintext.sasl.enabled.mechanisms': 'SCRAM-SHA-256' },
    'warning plaintext-listener',
  ],
  [{ listeners: 'SASL_PLAINTEXT://[::1]:9092' }, ''],
  [
    { listeners: 'PLAINTEXT://0.0.0.0:9092', 'authorizer.class.name': '' },
    'note plaintext-listener',
  ],
  [{ 'authorizer.class.name': '' }, 'note no-authorizer'],
  [{ 'allow.everyone.if.no.acl.found': 'true' }, 'critical open-cluster, warning open-topic'],
  [ANONYMOUS, 'critical open-cluster, warning open-topic'],
  [{ ...ANONYMOUS, 'ssl.client.auth': 'required' }, ''],
])('the settings %j give %j', (keys, wanted) => {
  expect(found(keys)).toBe(wanted)
})

test.each<[Partial<Acl>[], string]>([
  [[{}], 'warning open-topic'],
  [[{}, { permissionType: permissionTypes.DENY }], ''],
  [[{ host: '10.0.0.1' }, { principal: 'User:bob' }, { operation: operations.DESCRIBE }], ''],
  [[{ host: '0.0.0.0/0' }], 'warning open-topic'],
  [[{ host: 'localhost' }], 'warning acl-never-matches'],
])('the ACLs %j give %j', (acls, wanted) => {
  expect(found({}, acls)).toBe(wanted)
})

const ALL_ALTER = {
  operation: operations.ALTER,
  resourceType: resourceTypes.CLUSTER,
  resourceName: 'kafka-cluster',
  patternType: patternTypes.LITERAL,
}
const EVERYONE = { 'allow.everyone.if.no.acl.found': 'true' }
const withController = (host: string): Keys => ({
  listeners: `SASL_SSL://:9092,CONTROLLER://${host}:9093`,
  'controller.listener.names': 'CONTROLLER',
  'listener.security.protocol.map': 'SASL_SSL:SASL_SSL,CONTROLLER:PLAINTEXT',
  'super.users': 'User:ANONYMOUS',
})

test.each<[string, boolean, Keys, Partial<Acl>[]]>([
  ['ACLs only on topics', true, EVERYONE, [{ principal: 'User:bob' }]],
  ['an ACL of one user on it', false, EVERYONE, [{ ...ALL_ALTER, principal: 'User:bob' }]],
  ['ALTER for User:*', true, {}, [ALL_ALTER]],
  ['ALL on *', true, {}, [{ ...ALL_ALTER, operation: operations.ALL, resourceName: '*' }]],
  [
    'a prefix of its name',
    true,
    {},
    [{ ...ALL_ALTER, resourceName: 'k', patternType: patternTypes.PREFIXED }],
  ],
  ['ALTER_CONFIGS', true, {}, [{ ...ALL_ALTER, operation: operations.ALTER_CONFIGS }]],
  ['CLUSTER_ACTION', true, {}, [{ ...ALL_ALTER, operation: operations.CLUSTER_ACTION }]],
  ['only DESCRIBE', false, {}, [{ ...ALL_ALTER, operation: operations.DESCRIBE }]],
  ['a range of all addresses', true, {}, [{ ...ALL_ALTER, host: '::/0' }]],
  ['a range of some addresses', false, {}, [{ ...ALL_ALTER, host: '10.0.0.0/8' }]],
  ['a DENY', false, {}, [ALL_ALTER, { ...ALL_ALTER, permissionType: permissionTypes.DENY }]],
  [
    'an ACL for clients without a login',
    true,
    { listeners: 'SSL://:9092' },
    [{ ...ALL_ALTER, principal: 'User:ANONYMOUS' }],
  ],
  ['a controller listener without a login', true, withController(''), []],
  ['the same on loopback', false, withController('127.0.0.1'), []],
])('a cluster with %s is open: %s', (_, isOpen, keys, acls) => {
  expect(found(keys, acls).includes('critical open-cluster')).toBe(isOpen)
})

test.each([
  ['keystore', -1, 'critical certificate-expired'],
  ['truststore', -1, 'warning certificate-expired'],
  ['keystore', 29, 'warning certificate-expiring'],
  ['keystore', 31, ''],
] as const)('a %s with %d days left gives %j', (store, days, wanted) => {
  const certificate = { listener: 'L', key: 'k', subject: 'CN=a', store, notAfterMs: days * DAY_MS }
  expect(found({}, [], [certificate])).toBe(wanted)
})
