import { expect, test } from 'vitest'
import { fromEnvironment } from './environment.ts'
import { existsInImage, imageDefaults, withSecretFiles } from './image.ts'
import { readNodeConfig } from './node-config.ts'
import type { NodeConfig } from './node-config.ts'
import { fromFile } from './server-properties.ts'
import type { Environment } from './server-properties.ts'

function inImage(environment: Environment, paths: readonly string[] = [], file = ''): NodeConfig {
  const mounts = ['/', ...paths].map((path) => `/dev/sda ${path} ext4 rw 0 0\n`).join('')
  const exists = existsInImage(
    (path) => ['/bitnami/kafka', ...paths].includes(path),
    () => mounts,
  )
  const given = [fromFile(file), fromEnvironment(environment, { exists })]
  return readNodeConfig([imageDefaults(given, exists), ...given])
}

test.for<[Environment, string, string | undefined]>([
  [{}, 'PLAINTEXT://:9092', 'PLAINTEXT://localhost:9092'],
  [{ KAFKA_LISTENERS: 'PLAINTEXT://:1234' }, 'PLAINTEXT://:1234', undefined],
  [{ KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://k:29' }, 'PLAINTEXT://:29', 'PLAINTEXT://k:29'],
  [{ KAFKA_CFG_NODE_ID: '0' }, 'PLAINTEXT://:9092', undefined],
])('%j listens on %s and advertises %s', ([environment, listeners, advertised]) => {
  const { properties, warnings } = inImage({ ...environment, HIGHWATER_IMAGE_DEFAULTS: 'true' })
  expect(properties.get('listeners')).toBe(listeners)
  expect(properties.get('advertised.listeners')).toBe(advertised)
  expect(warnings).toEqual([])
})

test.for<[string, Environment, string[]]>([
  ['/var/lib/kafka/data', {}, []],
  ['/one', { KAFKA_LOG_DIR: '/one' }, []],
  ['/many', { HIGHWATER_LOG_DIRS: '/many' }, []],
  ['/bitnami/kafka/data', { KAFKA_CFG_NODE_ID: '0' }, ['/bitnami']],
  ['/bitnami/kafka/data', { KAFKA_CFG_NODE_ID: '0' }, ['/bitnami/kafka/data']],
  ['/var/lib/kafka/data', { KAFKA_CFG_NODE_ID: '0' }, ['/bitnami/kafka/config']],
  ['/bitnami/kafka/data', {}, ['/bitnami']],
  ['/tmp/kafka-logs', {}, ['/tmp/kafka-logs']],
  ['/var/lib/kafka/data', {}, ['/tmp/kafka-logs', '/var/lib/kafka/data/meta.properties']],
])('the data lies in %s with %j and the paths %j', ([dir, environment, paths]) => {
  expect(inImage(environment, paths).logDirs).toEqual([dir])
})

test('a file wins over the image', () => {
  expect(inImage({}).settings.get('http.listener')).toBe('0.0.0.0:9644')
  expect(inImage({}, [], 'http.listener=:1').settings.get('http.listener')).toBe(':1')
})

const TLS = {
  KAFKA_ADVERTISED_LISTENERS: 'SSL://localhost:9093',
  KAFKA_SSL_KEYSTORE_FILENAME: 'kafka.jks',
  KAFKA_SSL_KEYSTORE_CREDENTIALS: 'password',
}

test('variables that name secret files become keys', () => {
  const environment = withSecretFiles(TLS, (path) => `text of ${path}\n`)
  expect(Object.fromEntries(fromEnvironment(environment).properties)).toEqual({
    'advertised.listeners': 'SSL://localhost:9093',
    'ssl.keystore.location': '/etc/kafka/secrets/kafka.jks',
    'ssl.keystore.password': 'text of /etc/kafka/secrets/password',
  })
})

test('a missing secret file stops only a node that has an SSL listener', () => {
  const missing = (): never => {
    throw Object.assign(new Error('no such file'), { code: 'ENOENT' })
  }
  expect(() => withSecretFiles(TLS, missing)).toThrow(
    'Cannot read the file in /etc/kafka/secrets that KAFKA_SSL_KEYSTORE_CREDENTIALS names: ENOENT',
  )
  const plain = { ...TLS, KAFKA_ADVERTISED_LISTENERS: 'PLAINTEXT://localhost:9092' }
  expect(withSecretFiles(plain, missing)).toEqual(plain)
})
