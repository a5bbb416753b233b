/**
 * Reads a node's configuration from environment variables, as in Apache Kafka's container image
 * (KafkaDockerWrapper.scala, KIP-975): `KAFKA_LOG_DIRS` is `log.dirs`, `__` stands for `_` and
 * `___` for `-`. `HIGHWATER_…` means the same and wins over `KAFKA_…`.
 */
import { readBitnamiUsers } from './bitnami-users.ts'
import { readBitnami } from './bitnami.ts'
import { readLog4jVariables } from './log-levels.ts'
import type { Environment, PropertySource } from './server-properties.ts'

/** The first is that of Apache Kafka's and Confluent's images, the others are bitnami's. */
const CLUSTER_ID_NAMES = ['CLUSTER_ID', 'KAFKA_CLUSTER_ID', 'KAFKA_KRAFT_CLUSTER_ID']

/** Variables of start scripts, images and clients, which are not configuration keys. */
export const NOT_KEYS: ReadonlySet<string> = new Set([
  'KAFKA_OPTS',
  'KAFKA_HEAP_OPTS',
  'KAFKA_JMX_OPTS',
  'KAFKA_JVM_PERFORMANCE_OPTS',
  'KAFKA_GC_LOG_OPTS',
  'KAFKA_LOG4J_OPTS',
  'KAFKA_LOG4J_CMD_OPTS',
  'KAFKA_LOG4J_LOGGERS',
  'KAFKA_LOG4J_ROOT_LOGLEVEL',
  'KAFKA_TOOLS_LOG4J_LOGLEVEL',
  'KAFKA_JMX_HOSTNAME',
  'KAFKA_JMX_PORT',
  'KAFKA_HOME',
  'KAFKA_VERSION',
  'KAFKA_MODE',
  'KAFKA_DEBUG',
  ...CLUSTER_ID_NAMES,
  // Switches of bitnami's image that need no action here.
  'KAFKA_ENABLE_KRAFT',
  'KAFKA_SKIP_KRAFT_STORAGE_INIT',
  'KAFKA_CLIENT_LISTENER_NAME',
  'HIGHWATER_NODE',
  'HIGHWATER_HOME',
  'HIGHWATER_IMAGE_DEFAULTS',
  'HIGHWATER_REFUSED_FILE',
  'HIGHWATER_START_AGAIN',
  'KAFKA_BOOTSTRAP_SERVERS',
  'HIGHWATER_BOOTSTRAP',
  'KAFKA_BOOTSTRAP',
  'HIGHWATER_TEST_BOOTSTRAP',
  'HIGHWATER_CONTEXT',
  'HIGHWATER_COMMAND_CONFIG',
  'HIGHWATER_SCHEMA_REGISTRY',
  'HIGHWATER_SPANS',
])

/**
 * Variables that Kubernetes sets in every container for a service whose name begins with `kafka`.
 */
const SERVICE_LINK = /_SERVICE_(HOST|PORT(_\w+)?)$|_PORT_\d+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?$/
const SERVICE_ADDRESS = /^(tcp|udp|sctp):\/\//

/** Applications set this key for their own topics, and often share their environment with a node. */
const SHARED_KEY = 'replication.factor'

function isKey(name: string, value: string): boolean {
  if (NOT_KEYS.has(name) || SERVICE_LINK.test(name)) return false
  return !(name.endsWith('_PORT') && SERVICE_ADDRESS.test(value))
}

function keyOfVariable(name: string): string {
  return name
    .replace(/^(KAFKA|HIGHWATER)_/, '')
    .toLowerCase()
    .replaceAll('___', '-')
    .replaceAll('__', '\0')
    .replaceAll('_', '.')
    .replaceAll('\0', '_')
}

export interface Surroundings {
  /** There is a configuration file as well. */
  readonly hasFile?: boolean
  readonly exists?: (path: string) => boolean
  readonly readText?: (path: string) => string
}

export function fromEnvironment(
  environment: Environment,
  { hasFile = false, exists = () => false, readText = () => '' }: Surroundings = {},
): PropertySource {
  const bitnami = readBitnami(environment, hasFile, exists)
  const { users, names: userVariables } = readBitnamiUsers(environment, readText)
  const properties = new Map(bitnami.properties)
  const variables = new Map(bitnami.variables)
  for (const prefix of ['KAFKA_', 'HIGHWATER_']) {
    for (const [name, value] of Object.entries(environment)) {
      if (value === undefined || !name.startsWith(prefix) || bitnami.names.has(name)) continue
      if (!isKey(name, value) || userVariables.has(name)) continue
      const key = keyOfVariable(name)
      properties.set(key, value)
      variables.set(key, name)
    }
  }
  const shared = variables.get(SHARED_KEY)
  properties.delete(SHARED_KEY)
  variables.delete(SHARED_KEY)
  const ignored =
    shared === undefined
      ? []
      : [
          `Ignoring ${shared}: it may be an application's. A node reads ${SHARED_KEY} from its file; in the environment, set default.replication.factor`,
        ]
  const clusterId = CLUSTER_ID_NAMES.map((name) => environment[name]?.trim()).find(Boolean)
  const java = readJavaOptions(environment['KAFKA_OPTS'])
  const log4j = readLog4jVariables(environment)
  return {
    origin: 'environment',
    properties,
    variables,
    clusterId,
    startAgain: environment['HIGHWATER_START_AGAIN'],
    javaProperties: java.properties,
    bitnamiUsers: users,
    logLevels: log4j.levels,
    warnings: [...ignored, ...bitnami.warnings, ...java.warnings, ...log4j.problems],
  }
}

// Reads `KAFKA_OPTS`, the options that Apache Kafka's start script passes to Java.

export interface JavaOptions {
  /** What `-Dname=value` sets. A node uses these only for its JAAS file. */
  readonly properties: ReadonlyMap<string, string>
  readonly warnings: readonly string[]
}

/** Options whose loss an operator would notice, and what applies instead. Others only tune Java. */
const NOT_HONOURED: ReadonlyArray<readonly [RegExp, string]> = [
  [
    /^-Djavax\.net\.ssl\./,
    'stores come from ssl.keystore.* and ssl.truststore.*, and the CA of an identity provider from NODE_EXTRA_CA_CERTS',
  ],
  [
    /^-D(jdk\.(tls|certpath)\.|https\.(protocols|cipherSuites)|java\.security\.properties)/,
    'limit TLS with ssl.enabled.protocols and ssl.cipher.suites',
  ],
  [
    /^-D(com\.sun\.net\.ssl\.checkRevocation|com\.sun\.security\.enableCRLDP)/,
    'certificates are not checked for revocation',
  ],
  [
    /^-D(https?\.proxy|socksProxy|java\.net\.useSystemProxies)/,
    'the node does not use this proxy to reach an identity provider',
  ],
  [
    /^-Dorg\.apache\.kafka\.sasl\.oauthbearer\.allowed\./,
    'the node uses the URLs of its configuration, which no request can change',
  ],
  [
    /^-Dorg\.apache\.kafka\.(dis)?allowed\.login\.modules/,
    'limit logins with sasl.enabled.mechanisms',
  ],
  [/^-D(java|sun)\.security\.krb5\./, 'Highwater has no Kerberos'],
  [
    /^(-javaagent|-Dcom\.sun\.management\.jmxremote)/,
    'Highwater runs no Java agents and has no JMX. Its metrics are at /metrics of http.listener',
  ],
]

/** Splits at white space and keeps quotes, as the shell does for kafka-run-class.sh. */
function readJavaOptions(text = ''): JavaOptions {
  const options = text.trim().split(/\s+/)
  const properties = new Map<string, string>()
  for (const option of options) {
    const [, name, value = ''] = /^-D([^=]+)=?(.*)$/.exec(option) ?? []
    if (name !== undefined) properties.set(name, value)
  }
  // Name the options without their values, which may be passwords.
  const names = [...new Set(options.map((option) => option.replace(/[=:].*/, '')))]
  const warnings = NOT_HONOURED.flatMap(([pattern, instead]) => {
    const found = names.filter((name) => pattern.test(name))
    return found.length === 0 ? [] : `Ignoring ${found.join(', ')} in KAFKA_OPTS: ${instead}`
  })
  return { properties, warnings }
}
