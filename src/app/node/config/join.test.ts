import { expect, it } from 'vitest'
import type { Io } from '#foundation/io'
import { readNodeConfig } from './node-config.ts'
import { withProvidedValues } from './provided.ts'
import { fromCommandLine } from './server-properties.ts'

const SECURED = { listeners: 'SASL_SSL://two:19092', 'inter.broker.listener.name': 'SASL_SSL' }

function read(settings: Record<string, string> = {}) {
  const all = { 'cluster.join': 'one,two:19092,7@[fd00::3]', 'node.id': '2', ...settings }
  const source = fromCommandLine(Object.entries(all).map((pair) => pair.join('=')))
  return readNodeConfig(withProvidedValues([source], {} as Io))
}

it('a list of machines and a node id give a node its roles, listeners and quorum', () => {
  const config = read()
  expect(config).toMatchObject({ standsAlone: false, isBroker: true, isController: true })
  expect(config.properties.get('listeners')).toBe('PLAINTEXT://two:19092,CONTROLLER://two:19093')
  expect(config.bootstrapServers).toEqual([
    { host: 'one', port: 9093 },
    { host: 'two', port: 19_093 },
    { host: 'fd00::3', port: 9093 },
  ])
  expect(config.warnings).toEqual([])
  expect(read({ 'node.id': '7' }).controllerEndpoints).toMatchObject([{ host: 'fd00::3' }])
})

it('a node that listens on all interfaces advertises its entry of the list', () => {
  const { properties } = read({
    listeners: 'PLAINTEXT://0.0.0.0:19092',
    'advertised.listeners': '',
  })
  expect(properties.get('listeners')).toContain('CONTROLLER://0.0.0.0:19093')
  expect(properties.get('advertised.listeners')).toBe(
    'PLAINTEXT://two:19092,CONTROLLER://two:19093',
  )
})

it('the controller listener demands what the listener between brokers demands', () => {
  const { listeners, settings } = read({
    listeners: 'OUTSIDE://:19092,INSIDE://:19094',
    'listener.security.protocol.map': 'OUTSIDE:PLAINTEXT,INSIDE:SASL_SSL',
    'inter.broker.listener.name': 'INSIDE',
    'sasl.mechanism.inter.broker.protocol': 'PLAIN',
    'listener.name.inside.ssl.client.auth': 'required',
  })
  expect(listeners.protocols.get('CONTROLLER')).toBe('SASL_SSL')
  expect(settings.getForListener('CONTROLLER', 'ssl.client.auth')).toBe('required')
  expect(settings.get('sasl.mechanism.controller.protocol')).toBe('PLAIN')
})

it.each([
  ['SASL_SSL', 'PLAINTEXT', 'none', 'SASL_SSL'],
  ['SASL_SSL', 'SASL_PLAINTEXT', 'none', 'SASL_SSL'],
  ['SASL_SSL', 'SSL', 'requested', 'SASL_SSL'],
  ['SASL_SSL', 'SSL', 'required', 'SSL'],
  ['SASL_PLAINTEXT', 'PLAINTEXT', 'required', 'SASL_PLAINTEXT'],
  ['SSL', 'PLAINTEXT', 'none', 'SSL'],
  ['PLAINTEXT', 'SSL', 'none', 'SSL'],
])(
  'beside %s, a controller mapped to %s with client certificates %s gets %s',
  (model, mapped, clientAuth, wanted) => {
    const { listeners, warnings } = read({
      'inter.broker.listener.name': 'INSIDE',
      'listener.security.protocol.map': `controller:${mapped},INSIDE:${model}`,
      'ssl.client.auth': clientAuth,
    })
    expect(listeners.protocols.get('CONTROLLER')).toBe(wanted)
    expect(warnings.join().includes(`Ignoring CONTROLLER:${mapped}`)).toBe(mapped !== wanted)
  },
)

it('the controller listener keeps its security beside config.providers', () => {
  const { listeners } = read({
    ...SECURED,
    'config.providers': 'env',
    'config.providers.env.class': 'org.apache.kafka.common.config.provider.EnvVarConfigProvider',
  })
  expect(listeners.protocols.get('CONTROLLER')).toBe('SASL_SSL')
})

it('a node that is only a broker opens no controller listener', () => {
  expect(read({ 'process.roles': 'broker' }).listeners.listeners).toHaveLength(1)
})

it.each([
  [{ 'node.id': '3' }, 'must say which machine this is: 1 on one:9092, 2 on two:19092, 7 on'],
  [{ 'cluster.join': 'one,0.0.0.0' }, "found '0.0.0.0', wanted a machine"],
  [{ 'cluster.join': 'one,two:65535' }, 'wanted a machine'],
  [{ 'cluster.join': 'one,two,2@three' }, 'two machines have the id 2'],
  [{ 'cluster.join': 'one:9092,one:9093' }, 'each node also takes the next port'],
  [{ 'cluster.join': 'localhost,two' }, 'the other machines cannot reach localhost'],
  [{ listeners: 'PLAINTEXT://127.0.0.1:9092' }, 'It asks for no login'],
  [
    { listeners: 'SASL_SSL://two:19092,PLAINTEXT://127.0.0.1:9092' },
    'Set inter.broker.listener.name',
  ],
  [{ listeners: 'SSL://localhost:9092', 'inter.broker.listener.name': 'SSL' }, 'asks for no login'],
  [{ ...SECURED, listeners: 'SASL_SSL://localhost:9092' }, 'Give it the host two'],
  [
    { ...SECURED, listeners: 'SASL_SSL://two:19092,CONTROLLER://localhost:19093' },
    'Remove that listener',
  ],
  [{ listeners: 'PLAINTEXT://two:0' }, 'a fixed port'],
  [{ 'advertised.listeners': 'PLAINTEXT://localhost:9092' }, 'It asks for no login'],
  [{ listeners: 'PLAINTEXT://:19092,CONTROLLER://:9999' }, 'list this machine as two:9998'],
  [{ 'controller.quorum.voters': '2@two:9093' }, 'feature upgrade kraft.version=1'],
])('%j is refused, and the message says what to change', (settings, message) => {
  expect(() => read(settings)).toThrow(message)
})
