/**
 * What Highwater supports of Apache Kafka. The table of APIs comes from the lists of handlers. An
 * API that a listener lacks must belong to a row of `MISSING`, and such a row must go when all its
 * APIs are served: otherwise the page does not render.
 */
import { apis, type Api } from '#kafka/protocol'
import { controllerHandlers, handlers } from '#broker/server/handlers'
import { table } from '../markdown.ts'

type Listener = Api['listeners'][number]

interface Missing {
  readonly feature: string
  readonly detail?: string
  /** What a user who asks for it gets, and the way out. */
  readonly outcome: string
  readonly apiKeys?: readonly number[]
}

const PRESENT: readonly (readonly [feature: string, notes: string])[] = [
  [
    'producing and consuming',
    '`acks` 0, 1 and all; idempotent producers; fetch sessions; reading from a follower in the same rack. A batch has [a few more limits](limits.md#record-batches).',
  ],
  ['compression', 'gzip, snappy, lz4 and zstd'],
  ['consumer groups, `group.protocol=classic`', 'with static members and cooperative rebalancing'],
  [
    '[consumer groups](../guides/consumer-groups.md), `group.protocol=consumer`',
    'KIP-848, with static members, regular expressions, and a change of protocol without a stop',
  ],
  [
    '[share groups](../guides/queues.md)',
    'KIP-932: a topic as a queue. Dead-letter topics (KIP-1191) need `share.version` 2.',
  ],
  [
    '[streams groups](../guides/kafka-streams.md)',
    'KIP-1071: Kafka Streams with `group.protocol=streams`. No descriptions of topologies (KIP-1331), which need a Java plug-in.',
  ],
  [
    'settings of a group',
    'for consumer, share and streams groups, with `highwater config` or `kafka-configs --entity-type groups`',
  ],
  ['[transactions](../concepts/transactions.md)', '`transaction.version` 0 to 2'],
  ['retention and [compaction](../concepts/compaction.md)', 'by time, size and key'],
  [
    '[replication](../operations/cluster.md)',
    'in-sync replicas, racks, reassignment with throttles, preferred and unclean elections',
  ],
  [
    '[eligible leader replicas](../concepts/durability.md#eligible-leader-replicas) (KIP-966)',
    'Off in a new cluster, unlike in Apache Kafka. With them, only the last leader can be elected after a power cut of all nodes.',
  ],
  [
    'KRaft controllers',
    'static voters, or voters that change; [feature levels](../operations/apache-kafka.md#feature-levels) up to those of Kafka 4.4',
  ],
  [
    '[several log dirs](../operations/disks.md)',
    'A failed one takes only its own partitions offline. A cordoned one takes no new replicas.',
  ],
  [
    '[settings](settings.md)',
    "Kafka's keys, also at run time. Some have no effect, and the node says so.",
  ],
  ['[log levels](../operations/logs.md)', 'at the start and at run time, with loggers of its own'],
  [
    '[security](../operations/security.md)',
    'TLS, client certificates, SASL (PLAIN, SCRAM, OAUTHBEARER), ACLs, quotas',
  ],
  [
    '[schema registry](../guides/schema-registry.md)',
    "Confluent's API for Avro, Protobuf and JSON Schema, without contexts, rules, encryption and exporters",
  ],
  [
    '[mixed clusters](../operations/apache-kafka.md)',
    'Nodes of both form one cluster, and open the same data directories. [A store](../guides/store.md#on-apache-kafka) runs on both.',
  ],
]

const MISSING: readonly Missing[] = [
  {
    feature: 'two-phase commit',
    detail: 'KIP-939',
    outcome: 'InitProducerId version 6 is not served. It is unstable in Apache Kafka, too.',
  },
  {
    feature: 'tiered storage',
    outcome:
      '`remote.storage.enable=true` is refused. A broker leaves [an existing tiered topic](compatibility.md#tiered-topics) alone.',
  },
  {
    feature: 'changing listeners at run time',
    outcome: 'The change is refused. Edit the file and restart the node.',
  },
  {
    feature: 'Kerberos',
    detail: 'GSSAPI',
    outcome: 'A node does not start with it on a SASL listener.',
  },
  {
    feature: 'delegation tokens',
    outcome: 'A client can neither get one nor log in with one. Use SCRAM or OAUTHBEARER.',
    apiKeys: [38, 39, 40, 41],
  },
  {
    feature: 'listing SCRAM users on a controller',
    outcome: 'Ask a broker: `--bootstrap-server` in place of `--bootstrap-controller`.',
    apiKeys: [50],
  },
  {
    feature: 'Java plug-ins',
    outcome:
      'A custom authorizer, policy, login module, principal builder or quota callback [is refused at the start](../operations/configuration.md#keys-that-are-refused). Metric reporters are ignored.',
  },
  { feature: 'JMX', outcome: 'The HTTP port has [metrics](metrics.md) for Prometheus.' },
  {
    feature: 'client metrics',
    detail: 'KIP-714',
    outcome: 'Clients send none, as with an Apache Kafka broker that has no plug-in for them.',
    apiKeys: [71, 72],
  },
  {
    feature: 'ZooKeeper',
    outcome:
      'Apache Kafka dropped it in 4.0. [Copy the cluster](../guides/migrate.md) with MirrorMaker 2, or move it to KRaft first.',
  },
  {
    feature: 'message formats 0 and 1',
    outcome:
      'A producer cannot write them, as in Apache Kafka since 4.0. A follower cannot copy such records from an old log.',
  },
]

const CLIENTS = [
  ['Java', '4.3.1 and 4.4.0', '2.1'],
  ['librdkafka', 'kcat as Debian packages it; confluent-kafka for Python 2.16', '1.8.2'],
  ['KafkaJS', '2.2', '1.15'],
  ['@platformatic/kafka', '2.20', ''],
  ['franz-go', '1.22', ''],
  ['kafka-python', '3.0, on a secured cluster', '2.0.2'],
]

const TOOLS = [
  [
    "Apache Kafka's scripts: `kafka-topics`, `kafka-configs`, `kafka-consumer-groups`, `kafka-share-groups`, `kafka-acls`, `kafka-reassign-partitions`, `kafka-transactions`, `kafka-dump-log`, the console clients and more",
    'in CI, with those of 4.3.1',
  ],
  ['Kafka Streams and Kafka Connect, both exactly once', 'by `npm run test:long`'],
  ['MirrorMaker 2 ([how to migrate](../guides/migrate.md))', 'tried once; not in CI'],
  ['Debezium, Flink, Spark, Spring Kafka, Quix Streams', 'tried once; not in CI'],
]

const SERVED = { broker: handlers, controller: controllerHandlers }

function isServed({ key }: Api, listener: Listener): boolean {
  return SERVED[listener].some(({ api }) => api.key === key)
}

function isServedEverywhere(api: Api | undefined): boolean {
  return api?.listeners.every((listener) => isServed(api, listener)) === true
}

/** The missing feature that keeps a listener from serving the API, if there is one. */
function missingFor(api: Api): Missing | undefined {
  const missing = MISSING.find(({ apiKeys }) => apiKeys?.includes(api.key))
  if (missing?.apiKeys?.every((key) => isServedEverywhere(apis.get(key))) === true) {
    throw new Error(`Cannot list ${missing.feature} in MISSING: all its APIs are served`)
  }
  if (isServedEverywhere(api)) return undefined
  if (missing !== undefined) return missing
  throw new Error(`Cannot describe ${api.name}: it is not served everywhere: add it to MISSING`)
}

function apiRow(api: Api): string[] {
  const served = api.listeners.filter((listener) => isServed(api, listener))
  const missing = missingFor(api)
  const [first, last] = api.versions
  const versions = first === last ? `${first}` : `${first} to ${last}`
  return [
    String(api.key),
    api.name,
    served.length === 0 ? '**none**' : versions,
    served.join(', '),
    missing?.feature ?? '',
  ]
}

function featureRows(): (readonly string[])[] {
  return [
    ...PRESENT.map(([feature, notes]) => [feature, 'yes', notes]),
    ...MISSING.map(({ feature, detail, outcome }) => [
      detail === undefined ? feature : `${feature} (${detail})`,
      '**no**',
      outcome,
    ]),
  ]
}

export function render(): string {
  const all = [...apis.values()]
  const served = all.filter((api) => api.listeners.some((listener) => isServed(api, listener)))
  return `
# What is supported

Highwater compared with Apache Kafka 4.4: [features](#features), [clients](#clients), [tools](#tools) and [APIs](#apis).

## Features

${table(['feature', 'in Highwater', 'notes'], featureRows())}

## Clients

Highwater accepts the same oldest request versions as Apache Kafka 4, so it serves the same old clients.
The last column has the releases for which KIP-896 chose those versions. They are not tested here.

${table(['client', 'tested in CI', 'oldest that should work'], CLIENTS)}

A client that is told which Kafka version to speak, such as Sarama, needs 2.1 or later there.

With SASL, take @platformatic/kafka 2.15 or later. Version 2.12 ends your process with an unhandled \`error\` event if a broker stops in the middle of a login.

## Tools

These work, as far as they use the features above.

${table(['tool', 'how we know'], TOOLS)}

## APIs

Highwater serves ${served.length} of the ${all.length} APIs of Apache Kafka 4.4, each in all its stable versions. Keys 4 to 7 belonged to ZooKeeper clusters.

${table(['key', 'API', 'versions served', 'on the listeners of a', 'Highwater lacks'], all.map(apiRow))}

ApiVersions lists exactly what is served, with three exceptions:

- Produce is listed from version 0 on, as by Apache Kafka, because librdkafka before 2.11 compresses only then. Versions 0 to 2 are refused.
- Highwater's own APIs, with keys from 32001 on, are listed only to its nodes and commands.
- StreamsGroupTopologyDescriptionUpdate is listed and answered with \`UNSUPPORTED_VERSION\`, as by Apache Kafka without a plug-in.
`
}
