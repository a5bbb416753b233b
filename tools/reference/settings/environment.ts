/** The environment variables that a node, the commands and the test cluster read. */
import { globSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

import { OLD_NAMES } from '../../../src/app/node/config/bitnami.ts'
import { fromEnvironment, NOT_KEYS } from '../../../src/app/node/config/environment.ts'
import { JAVA_LOGGERS } from '../../../src/app/node/config/log-levels.ts'
import { code, table } from '../markdown.ts'
import { codes } from './values.ts'

type Variable = readonly [names: readonly string[], readBy: string, meaning: string]

const VARIABLES: readonly Variable[] = [
  [
    ['CLUSTER_ID', 'KAFKA_CLUSTER_ID', 'KAFKA_KRAFT_CLUSTER_ID'],
    '`start`, `format`',
    'The id with which a new node is [formatted](../operations/configuration.md#formatting-with-cluster_id).',
  ],
  [
    ['HIGHWATER_IMAGE_DEFAULTS'],
    '`start`, `format`',
    '`true` turns on [the defaults of the container image](../operations/deploy.md#defaults), which sets it.',
  ],
  [
    ['HIGHWATER_START_AGAIN'],
    'a node',
    "The command that the console shows for a node that is down, followed by the node's id. `start --nodes` sets it.",
  ],
  [
    ['KAFKA_OPTS'],
    'a node',
    '`-Djava.security.auth.login.config` in it names a [JAAS file](../operations/security/sasl.md#a-jaas-file). Other options of Java do nothing; the log names those for TLS, proxies, logins, agents and JMX.',
  ],
  [
    ['KAFKA_LOG4J_ROOT_LOGLEVEL'],
    'a node',
    'The [log level](../operations/logs.md#at-the-start) to start with, such as `WARN`.',
  ],
  [
    ['KAFKA_LOG4J_LOGGERS'],
    'a node',
    `The levels of single loggers, such as \`quorum=DEBUG,group=WARN\`. These loggers of Apache Kafka stand for ours: ${javaLoggers()}.`,
  ],
  [
    ['NODE_EXTRA_CA_CERTS'],
    'Node.js',
    'A file with further trusted certificates, such as the CA of an identity provider.',
  ],
  [
    ['UV_THREADPOOL_SIZE'],
    'Node.js',
    'The number of threads for flushes and other work off the event loop. `highwater start` sets 16 unless it is set.',
  ],
  [['NO_COLOR'], 'a node', 'Any value keeps colours out of the log on a terminal.'],
  [
    ['HIGHWATER_BOOTSTRAP', 'KAFKA_BOOTSTRAP_SERVERS'],
    'commands',
    'The servers to ask first, if no option names them or a context. `highwater test-cluster` sets both for its command, and `KAFKA_BOOTSTRAP` too.',
  ],
  [['HIGHWATER_REFUSED_FILE'], '`start`', 'A file to create if other nodes refuse this one.'],
  [['HIGHWATER_CONTEXT'], 'commands', 'The context to use, if nothing names the servers.'],
  [['HIGHWATER_SCHEMA_REGISTRY'], 'commands', 'The URL for `--schema-registry`.'],
  [
    ['HIGHWATER_COMMAND_CONFIG'],
    'commands',
    'The file with client properties for TLS and SASL, if neither `--command-config` nor `--context` is given.',
  ],
  [
    ['XDG_CONFIG_HOME', 'APPDATA'],
    'commands',
    "The directory of `highwater/config.json`, which holds the user's contexts. Default: `.config` in `HOME` or `USERPROFILE`.",
  ],
  [
    ['HIGHWATER_SPANS'],
    'the libraries',
    'Which [spans](../guides/opentelemetry.md#turn-spans-off) they report: `all` (the default), `queue` or `none`.',
  ],
  [
    ['HIGHWATER_TEST_BOOTSTRAP'],
    '`highwater/testing`, `test-cluster`',
    'The address of an existing Kafka that [tests](../guides/testing.md) use in place of a cluster of their own.',
  ],
]

/** The variables that the sources read by name, of those that a node could take for a key. */
export function variablesInSources(): Set<string> {
  const cwd = join(import.meta.dirname, '../../../src')
  const sources = globSync('**/*.ts', { cwd }).filter((path) => !path.endsWith('.test.ts'))
  const text = sources.map((path) => readFileSync(join(cwd, path), 'utf8')).join('\n')
  const reads = text.matchAll(/\benv(?:ironment)?\['((?:HIGHWATER|KAFKA)_\w+)'\]/g)
  return new Set(Array.from(reads, ([, name = '']) => name))
}

export function environmentVariables(): string {
  const described = new Set(VARIABLES.flatMap(([names]) => names))
  const lost = [...variablesInSources()].filter((name) => !described.has(name))
  if (lost.length > 0) throw new Error(`Describe ${lost.join(', ')} in ${import.meta.url}`)
  const rows = VARIABLES.map(([names, readBy, meaning]) => [codes(names), readBy, meaning])
  const passedOver = [...NOT_KEYS].filter((name) => !described.has(name))
  return `### Variables that set broker keys

| variable | key |
|---|---|
| \`HIGHWATER_<KEY>\`, \`KAFKA_<KEY>\` | The key in capitals, with \`_\` for a dot, \`__\` for \`_\` and \`___\` for \`-\`, as in Apache Kafka's image: \`KAFKA_LOG_RETENTION_HOURS\` is \`log.retention.hours\`. |
| \`KAFKA_CFG_<KEY>\` | As in [Bitnami's image](../operations/configuration.md#bitnamis-image): every \`_\` is a dot, except in \`SASL_SSL\` and \`SASL_PLAINTEXT\`. |
${Array.from(OLD_NAMES, ([name, key]) => `| ${code(name)} | ${code(key)}, if a \`KAFKA_CFG_…\` is read too |`).join('\n')}

With a \`KAFKA_CFG_…\`, the defaults of that image count: ${bitnamiDefaults()}.

A node passes over these in silence: ${codes(passedOver)}, and those that Kubernetes sets for a service whose name begins with \`kafka\`, such as \`KAFKA_SERVICE_HOST\` and \`KAFKA_PORT=tcp://…\`.

### Other variables

Of several in a row, the first that is set counts.

${table(['variable', 'read by', 'what it does'], rows)}`
}

function javaLoggers(): string {
  return Array.from(JAVA_LOGGERS, ([name, ours]) => `${code(name)} for ${codes(ours)}`).join('; ')
}

function bitnamiDefaults(): string {
  const { properties, variables } = fromEnvironment({ KAFKA_CFG_NODE_ID: '1' })
  const defaults = [...properties].filter(([key]) => variables?.has(key) !== true)
  return codes(defaults.map(([key, value]) => `${key}=${value}`))
}
