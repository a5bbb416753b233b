import { expect, test } from 'vitest'
import { BrokerSettings } from './broker-settings.ts'
import {
  ineffectiveConfigsWarning,
  whyIneffectiveOnBroker,
  whyIneffectiveOnTopic,
} from './ineffective.ts'

const broker = new BrokerSettings(
  new Map([
    ['listeners', 'CLIENTS://:9092,CONTROLLER://:9093'],
    ['controller.listener.names', 'CONTROLLER'],
    ['inter.broker.listener.name', 'CLIENTS'],
    ['listener.security.protocol.map', 'CLIENTS:SASL_SSL,CONTROLLER:SASL_SSL'],
  ]),
)

test.each([
  ['log.remote.copy.lag.ms', /no remote storage/],
  ['group.streams.assignor.offload.enable', /does not have/],
  ['log.retention.msec', /did you mean log\.retention\.ms\?/],
  ['listeners', /at the start/],
  ['sasl.mechanism.inter.broker.protocol', /at the start/],
  ['listener.name.clients.principal.builder.class', /at the start/],
  ['sasl.jaas.config', /at the start/],
  ['listener.name.clients.sasl.jaas.config', /at the start/],
  ['listener.name.controller.plain.sasl.jaas.config', /controller listener/],
  ['listener.name.clients.log.retention.ms', /cannot have its own/],
  ['listener.name.clients.sasl.mechanism.controller.protocol', /cannot have its own/],
  ['listener.name.CLIENTS.ssl.keystore.location', /lower case/],
  ['listener.name.client.ssl.keystore.location', /no listener CLIENT$/],
])('a dynamic %s has no effect', (key, reason) => {
  expect(whyIneffectiveOnBroker(key, broker)).toMatch(reason)
})

test.each([
  'max.decompressed.message.bytes',
  'leader.replication.throttled.rate',
  'listener.name.clients.scram-sha-512.sasl.jaas.config',
  'listener.name.clients.max.connections',
  'listener.name.controller.ssl.keystore.location',
  'listener.name.http.ssl.keystore.location',
])('a dynamic %s has an effect', (key) => {
  expect(whyIneffectiveOnBroker(key, broker)).toBeUndefined()
})

test("a topic's note names unknown keys and unusable values too", () => {
  const values = { 'segment.ms': '5', 'segment.bytes': '1000', 'from.the.future': '1' }
  expect(ineffectiveConfigsWarning(Object.entries(values), whyIneffectiveOnTopic)).toBe(
    'Without effect in this version: segment.bytes (wanted an integer from 1048576 to 2147483647), from.the.future (no such key)',
  )
})

test('a note on thousands of keys looks only at the first', () => {
  let asked = 0
  const values = Array.from({ length: 5000 }, (_, index) => [`key.${index}`, ''] as const)
  expect(ineffectiveConfigsWarning(values, () => `${asked++}`)).toMatch(/key\.19 \(19\) and more$/)
  expect(asked).toBe(21)
})

test('a note does not repeat a line of a pasted private key', () => {
  expect(
    ineffectiveConfigsWarning([['MIIEvQIBADANBg', '']], (key) => whyIneffectiveOnBroker(key, null)),
  ).toBe('Without effect in this version: a name that may be part of a secret (no such key)')
})

test("names the broker's synonym for a topic's key", () => {
  expect(whyIneffectiveOnBroker('local.retention.ms', null)).toContain('log.local.retention.ms?')
  expect(whyIneffectiveOnBroker('max.message.bytes', null)).toContain('message.max.bytes?')
})
