import { describe, expect, test } from 'vitest'
import type { Environment } from './server-properties.ts'
import { fromEnvironment } from './environment.ts'
import { readNodeConfig } from './node-config.ts'
import { fromCommandLine, fromFile } from './server-properties.ts'

const read = (environment: Environment): [string, string][] => [
  ...fromEnvironment(environment).properties,
]

test.each(['KAFKA_REPLICATION_FACTOR', 'KAFKA_CFG_REPLICATION_FACTOR'])(
  "%s may be an application's, so replication.factor comes from the file",
  (name) => {
    const { settings, warnings } = readNodeConfig([
      fromFile('replication.factor=5'),
      fromEnvironment({ [name]: '1' }),
    ])
    expect(settings.get('replication.factor')).toBe(5)
    expect(warnings).toEqual([expect.stringContaining(`Ignoring ${name}`)])
  },
)

test('variables map to keys as in the container images', () => {
  const { properties, variables } = fromEnvironment({
    KAFKA_LOG_DIRS: '/kafka',
    KAFKA_HEAP_OPTS: '-Xmx1g',
    KAFKA_LISTENER_NAME_A__B_SSL___X: 'v',
    HIGHWATER_NODE_ID: '7',
    KAFKA_NODE_ID: '1',
    PATH: '/bin',
  })
  expect(properties.get('log.dirs')).toBe('/kafka')
  expect(properties.get('listener.name.a_b.ssl-x')).toBe('v')
  expect(properties.get('node.id')).toBe('7')
  expect(properties.size).toBe(3)
  expect(variables?.get('node.id')).toBe('HIGHWATER_NODE_ID')
})

describe('no keys of a node are', () => {
  test.each<[string, Environment]>([
    [
      'the names of a cluster for clients',
      {
        HIGHWATER_BOOTSTRAP: 'host:9092',
        HIGHWATER_CONTEXT: 'prod',
        HIGHWATER_COMMAND_CONFIG: 'admin.properties',
        HIGHWATER_SCHEMA_REGISTRY: 'http://registry:8081',
        KAFKA_BOOTSTRAP_SERVERS: 'host:9092',
      },
    ],
    [
      "variables of Apache Kafka's image and start scripts",
      {
        KAFKA_VERSION: '4.3.1',
        KAFKA_HOME: '/opt/kafka',
        KAFKA_LOG4J_ROOT_LOGLEVEL: 'WARN',
        KAFKA_LOG4J_LOGGERS: 'kafka=WARN',
        KAFKA_TOOLS_LOG4J_LOGLEVEL: 'WARN',
        KAFKA_JMX_HOSTNAME: 'kafka',
        KAFKA_JVM_PERFORMANCE_OPTS: '-XX:+UseZGC',
      },
    ],
    [
      'what Kubernetes sets for the services kafka and kafka-ui',
      {
        KAFKA_PORT: 'tcp://10.0.0.7:9092',
        KAFKA_SERVICE_HOST: '10.0.0.7',
        KAFKA_SERVICE_PORT: '9092',
        KAFKA_SERVICE_PORT_TCP_CLIENT: '9092',
        KAFKA_PORT_9092_TCP: 'tcp://10.0.0.7:9092',
        KAFKA_PORT_9092_TCP_PROTO: 'tcp',
        KAFKA_PORT_9092_TCP_PORT: '9092',
        KAFKA_PORT_9092_TCP_ADDR: '10.0.0.7',
        KAFKA_UI_SERVICE_HOST: '10.0.0.8',
        KAFKA_UI_PORT: 'tcp://10.0.0.8:8080',
      },
    ],
    [
      "ids and modes of bitnami's image",
      {
        KAFKA_ENABLE_KRAFT: 'yes',
        KAFKA_KRAFT_CLUSTER_ID: 'abcdefghijklmnopqrstuv',
        KAFKA_CLUSTER_ID: 'abcdefghijklmnopqrstuv',
        ALLOW_PLAINTEXT_LISTENER: 'yes',
      },
    ],
  ])('%s', (_name, environment) => {
    expect(read(environment)).toEqual([])
  })
})

/** The first example of the image's documentation, as in most compose files that use it. */
const BITNAMI = {
  KAFKA_CFG_NODE_ID: '0',
  KAFKA_CFG_PROCESS_ROLES: 'controller,broker',
  KAFKA_CFG_LISTENERS: 'PLAINTEXT://:9092,CONTROLLER://:9093',
  KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: 'CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
  KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: '0@kafka:9093',
  KAFKA_CFG_CONTROLLER_LISTENER_NAMES: 'CONTROLLER',
  ALLOW_PLAINTEXT_LISTENER: 'yes',
}

describe("variables of bitnami's image", () => {
  const start = (environment: Environment) => readNodeConfig([fromEnvironment(environment)])

  test('make the node that they made there, without a warning', () => {
    const { nodeId, isController, isBroker, listeners, settings, ...told } = start(BITNAMI)
    expect([nodeId, isController, isBroker]).toEqual([0, true, true])
    expect(listeners.listeners.map(({ host, port }) => [host, port])).toEqual([
      ['', 9092],
      ['', 9093],
    ])
    // That image's 1 would leave a cluster with one copy of its offsets.
    expect(settings.isSet('offsets.topic.replication.factor')).toBe(false)
    expect(told.warnings).toEqual([])
  })

  test('name protocols with an underscore', () => {
    const names = ['KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_CLIENT_AUTH', 'KAFKA_CFG_NUM_PARTITIONS']
    const { properties } = fromEnvironment(Object.fromEntries(names.map((name) => [name, '1'])))
    expect([...properties.keys()].slice(0, 2)).toEqual([
      'listener.name.sasl_ssl.ssl.client.auth',
      'num.partitions',
    ])
  })

  test('without listeners are reached from everywhere', () => {
    const { listeners } = start({ KAFKA_CFG_AUTO_CREATE_TOPICS_ENABLE: 'false' })
    expect(listeners.listeners.map(({ host, port }) => [host, port])).toEqual([['', 9092]])
  })

  test('count less than KAFKA_ and HIGHWATER_, and old names more, as there', () => {
    const environment = {
      KAFKA_CFG_NUM_PARTITIONS: '2',
      KAFKA_NUM_PARTITIONS: '3',
      KAFKA_CFG_LOG_SEGMENT_BYTES: '2000000',
      KAFKA_SEGMENT_BYTES: '3000000',
    }
    const { properties } = fromEnvironment(environment)
    expect(properties.get('num.partitions')).toBe('3')
    expect(properties.get('log.segment.bytes')).toBe('3000000')
    expect(properties.has('segment.bytes')).toBe(false)
  })

  test('keep the data in the volume of the image, where there is one and no older data', () => {
    const dirs = (paths: readonly string[], more: Environment = {}): readonly string[] => {
      const exists = (path: string): boolean => paths.includes(path)
      return readNodeConfig([fromEnvironment({ ...BITNAMI, ...more }, { exists })]).logDirs
    }
    expect(dirs(['/bitnami/kafka'])).toEqual(['/bitnami/kafka/data'])
    expect(dirs(['/bitnami/kafka'], { KAFKA_CFG_LOG_DIRS: '/kafka' })).toEqual(['/kafka'])
    expect(dirs(['/bitnami/kafka'], { KAFKA_LOG_DIR: '/kafka' })).toEqual(['/kafka'])
    expect(dirs([])).toEqual([expect.stringMatching(/.data$/)])
    expect(dirs([])).toEqual(dirs(['/bitnami/kafka', './data/meta.properties']))
  })

  test('beside a configuration file are not read, as there, and that is told once', () => {
    const file = fromFile('num.partitions=5')
    const config = readNodeConfig([file, fromEnvironment(BITNAMI, { hasFile: true })])
    expect(config.standsAlone).toBe(true)
    expect(config.warnings).toEqual([
      expect.stringMatching(/^Ignoring KAFKA_CFG_NODE_ID, .*: there is a configuration file/),
    ])
  })

  test.each<[string, Environment]>([
    ['KAFKA_CLIENT_USERS', { KAFKA_CLIENT_USERS: 'alice' }],
    ['KAFKA_CLIENT_PASSWORDS_FILE', { KAFKA_CLIENT_PASSWORDS_FILE: '/run/secrets/kafka' }],
    ['ALLOW_PLAINTEXT_LISTENER', { ALLOW_PLAINTEXT_LISTENER: 'no' }],
    ['KAFKA_NODE_ID_COMMAND', { KAFKA_NODE_ID_COMMAND: 'hostname | cut -d- -f2' }],
  ])('that ask for what is not served are refused: %s', (name, environment) => {
    expect(() => start({ ...BITNAMI, ...environment })).toThrow(`(${name})`)
  })

  test('give each SASL listener the users of its role', () => {
    const environment = {
      ...BITNAMI,
      KAFKA_CFG_LISTENERS: 'INTERNAL://:9092,CONTROLLER://:9093,CLIENT://:9094',
      KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP:
        'CONTROLLER:SASL_PLAINTEXT,INTERNAL:SASL_PLAINTEXT,CLIENT:SASL_PLAINTEXT',
      KAFKA_CFG_INTER_BROKER_LISTENER_NAME: 'INTERNAL',
      KAFKA_CFG_SASL_MECHANISM_INTER_BROKER_PROTOCOL: 'PLAIN',
      KAFKA_CFG_SASL_MECHANISM_CONTROLLER_PROTOCOL: 'PLAIN',
      KAFKA_CLIENT_USERS: 'alice; bob',
      KAFKA_CLIENT_PASSWORDS_FILE: '/run/secrets/clients',
      KAFKA_INTER_BROKER_USER: 'broker',
      KAFKA_INTER_BROKER_PASSWORD: 'x,y',
      KAFKA_CONTROLLER_USER: 'voter',
      KAFKA_CONTROLLER_PASSWORD: 'z',
    }
    const config = readNodeConfig([fromEnvironment(environment, { readText: () => 'a,b\r\n' })])
    const plain = (listener: string): string | undefined =>
      config.properties
        .get(`listener.name.${listener}.plain.sasl.jaas.config`)
        ?.replaceAll(/^.* required |"/g, '')
    expect(['client', 'internal', 'controller'].map(plain)).toEqual([
      'user_alice=a user_bob=b;',
      'username=broker password=x,y user_alice=a user_bob=b user_broker=x,y;',
      'username=voter password=z user_voter=z;',
    ])
    expect(config.settings.getForListener('CONTROLLER', 'sasl.enabled.mechanisms')).toEqual([
      'PLAIN',
    ])
    expect(Object.fromEntries(config.scramPasswords)).toEqual({ alice: 'a', bob: 'b' })
    expect(config.warnings).toEqual([])
  })

  test('say that users protect nothing without a SASL listener', () => {
    const config = start({ ...BITNAMI, KAFKA_CLIENT_USERS: 'alice', KAFKA_CLIENT_PASSWORDS: 'a' })
    expect(config.warnings).toEqual([expect.stringContaining('no listener has SASL')])
    expect(config.scramPasswords.size).toBe(0)
  })

  test('can open a listener with SASL', () => {
    const map = 'CONTROLLER:PLAINTEXT,PLAINTEXT:SASL_PLAINTEXT'
    const { listeners } = start({ ...BITNAMI, KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP: map })
    expect(listeners.protocols.get('PLAINTEXT')).toBe('SASL_PLAINTEXT')
  })
})

test('a mistake names the variable, unless the command line has overridden it', () => {
  const environment = fromEnvironment({ KAFKA_CONTROLLER_QUORUM_VOTERS: '1@a' })
  const rest = [
    'process.roles=controller',
    'node.id=1',
    'controller.listener.names=C',
    'listeners=C://:1',
  ]
  const set = fromCommandLine(rest)
  expect(() => readNodeConfig([environment, set])).toThrow(
    "Cannot set controller.quorum.voters (KAFKA_CONTROLLER_QUORUM_VOTERS): found '1@a'",
  )
  const over = fromCommandLine([...rest, 'controller.quorum.voters=2@b'])
  expect(() => readNodeConfig([environment, over])).toThrow(
    "Cannot set controller.quorum.voters: found '2@b'",
  )
})
