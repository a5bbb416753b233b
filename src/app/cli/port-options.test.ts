import { expect, test } from 'vitest'
import { fromEnvironment, fromFile, imageDefaults } from '#app/node'
import { fromPortOptions } from './port-options.ts'

const BOTH = { kafkaPort: '1234', httpPort: '5678' }

test("the port options keep the image's hosts, and move its advertised port too", () => {
  const { properties } = fromPortOptions(BOTH, [imageDefaults([], () => false)])
  expect(Object.fromEntries(properties)).toEqual({
    listeners: 'PLAINTEXT://:1234',
    'advertised.listeners': 'PLAINTEXT://localhost:1234',
    'http.listener': '0.0.0.0:5678',
  })
})

test('one port option leaves the other listener alone', () => {
  const { properties } = fromPortOptions({ httpPort: '80' }, [fromFile('listeners=SSL://:1')])
  expect([...properties]).toEqual([['http.listener', '127.0.0.1:80']])
})

test.for([
  ['the file sets listeners', fromFile('listeners=SSL://:9093')],
  ['the file sets cluster.join', fromFile('cluster.join=a,b,c')],
  ['the file sets http.listener', fromFile('http.listener=https://:9644')],
  ['KAFKA_ADVERTISED_LISTENERS sets', fromEnvironment({ KAFKA_ADVERTISED_LISTENERS: 'SSL://a:1' })],
] as const)('a port option replaces no configured address: %s', ([message, source]) => {
  expect(() => fromPortOptions(BOTH, [source])).toThrow(message)
})

test('a single node refuses a controller port, and a port that is none', () => {
  expect(() => fromPortOptions({ controllerPort: '9093' }, [])).toThrow('without --nodes')
  expect(() => fromPortOptions({ kafkaPort: '65536' }, [])).toThrow('from 1 to 65535')
})
