/** The page of metrics, from the object literals that the code passes to `metrics.register`. */
import { LATENCY_BUCKETS_MS } from '../../../src/foundation/io/histogram.ts'
import { FLUSH_BUCKETS_MS } from '../../../src/storage/log/flush/flush-times.ts'
import { code, table } from '../markdown.ts'
import {
  callsIn,
  checkDescribed,
  placeOf,
  productSources,
  propertiesOf,
  stringOf,
} from '../sources.ts'
import type { Call, Source } from '../sources.ts'

export interface DeclaredMetric {
  readonly path: string
  readonly name: string
  readonly kind: string
  readonly labels: readonly string[]
  readonly help: string
}

interface Section {
  readonly title: string
  readonly text: string
  /** The files of `src/` that register its metrics. */
  readonly files: readonly string[]
}

const HERE = 'tools/reference/pages/metrics.ts'

const SECTIONS: readonly Section[] = [
  {
    title: 'Cluster',
    text: 'Only the active controller counts, and the other nodes report 0. So scrape the controllers too, and add up all nodes. Every node has the first three; nodes with the controller role have all.',
    files: ['broker/server/metrics/controller-metrics.ts'],
  },
  {
    title: 'Metadata quorum',
    text: 'On every node. *Recent* means the last 30 to 60 seconds, or the time since the last scrape if that is longer.',
    files: ['broker/server/metrics/quorum-metrics.ts'],
  },
  {
    title: 'Process',
    text: 'On every node. There are no `jvm_` metrics: the panels of a Kafka dashboard that show them stay empty.',
    files: ['broker/server/metrics/process-metrics.ts'],
  },
  {
    title: 'Log directories',
    text: 'On every node, also for the directory of the metadata log. A failed directory has no samples of its space. If a disk does not answer within half a second, the scrape reports its last known space.',
    files: ['broker/server/metrics/log-dir-metrics.ts'],
  },
  {
    title: 'Brokers and topics',
    text: 'On brokers. Idle partitions have samples too, and a scrape does not open their logs. After a crash, a log has no offsets and no size until it is recovered.',
    files: ['broker/server/metrics/broker-metrics.ts'],
  },
  {
    title: 'Schema registry',
    text: 'On brokers with `schema.registry.listener`, from their first request on.',
    files: ['broker/registry/api/server.ts'],
  },
  {
    title: 'Topics and groups',
    text: "With the names of kafka_exporter. Each series comes from one broker, so scrape all and add them up. A partition's offsets come from its leader, a group's series from its coordinator, and the rest from the live broker with the lowest id. A broker that may have been replaced in that role reports nothing. [Lag](../operations/monitoring.md#lag) says how fresh it is.",
    files: [
      'broker/server/metrics/exporter/topic-metrics.ts',
      'broker/server/metrics/exporter/group-metrics.ts',
    ],
  },
  {
    title: 'Group coordinator',
    text: "On brokers, for the groups that each coordinates. Strimzi's example rules leave out Kafka's `group-coordinator-metrics`, so these names are Kafka's type and attribute, joined by underscores. Take `rate()` of the counters in place of Kafka's `…-rate`.",
    files: ['broker/server/metrics/coordinator-metrics.ts'],
  },
  {
    title: 'Share groups',
    text: 'On brokers. Series with a label `partition` come from its leader while members fetch from it, and their counters begin at 0 when it loads the group. The backlog is [above](#topics-and-groups), and also exists without members.',
    files: ['broker/server/metrics/share-metrics.ts'],
  },
  {
    title: 'Replicated logs',
    text: 'On the broker that leads partition 2 of `NAME.meta`, one scrape late. A log has a sample only while [its state machine is stopped](../operations/replicated-logs.md#a-state-machine-has-stopped).',
    files: ['broker/server/metrics/machine-metrics.ts'],
  },
  {
    title: 'Stores',
    text: "On the broker that leads the store's topic, also while no instance runs. The broker reads a store after a scrape, at most every 10 s, and a large one only every few minutes. With a store of 50 MB, that adds about 100 MB to its memory. In a secured cluster it uses its own login, which needs READ on the store's and its inboxes' topics. `kind` is `outbox`, `timers` or `inbox`. A broker reports 200 logs, and the 100 oldest waits of each.",
    files: ['app/node/store-metrics.ts'],
  },
  {
    title: 'Requests and connections',
    text: 'On every node.',
    files: ['broker/server/metrics/request-metrics.ts', 'broker/server/kafka-server.ts'],
  },
  {
    title: 'Replication',
    text: 'On brokers. Each counts the partitions that it leads, so add up the brokers for the cluster.',
    files: [
      'broker/server/metrics/replication-metrics.ts',
      'broker/server/metrics/stall-metrics.ts',
    ],
  },
  {
    title: 'Durability',
    text: 'On brokers, for the partitions in use: one with a single replica has no samples before its first use. [Durability](../concepts/durability.md) explains flushes and the commit journal. A log directory without a journal has no samples of it.',
    files: [
      'broker/server/metrics/durability-metrics.ts',
      'broker/server/metrics/journal-metrics.ts',
    ],
  },
  {
    title: 'Cordons',
    text: 'On brokers. A [cordoned](../operations/disks.md#cordon-a-log-dir-or-a-broker) log directory takes no new replicas.',
    files: ['broker/server/metrics/cordon-metrics.ts'],
  },
  {
    title: 'Damage and repair',
    text: 'On brokers. [Recovery](../operations/recovery.md) says what to do about damage.',
    files: ['broker/server/metrics/damage-metrics.ts'],
  },
  {
    title: 'Compaction',
    text: 'On brokers. See [compaction](../concepts/compaction.md).',
    files: ['broker/server/metrics/cleaner-metrics.ts'],
  },
  {
    title: 'Transactions',
    text: 'On brokers. See [transactions](../concepts/transactions.md).',
    files: ['broker/server/metrics/transaction-metrics.ts'],
  },
  {
    title: 'Backup',
    text: 'Every node has `highwater_backup_enabled` and `highwater_backup_archiver`. Only the broker that archives has the others, and its counters begin at 0 when it takes over.',
    files: ['broker/server/metrics/backup-metrics.ts', 'operations/backup/service/metrics.ts'],
  },
  {
    title: 'Overload',
    text: 'On every node. [Overload](../operations/overload.md#what-is-short) explains the resources.',
    files: ['broker/server/metrics/admission-metrics.ts'],
  },
  {
    title: 'Quotas',
    text: 'On every node. The metrics of a [quota](../operations/security/quotas.md) have samples for the clients that it applies to.',
    files: ['broker/server/metrics/quota-metrics.ts'],
  },
  {
    title: 'The scrape',
    text: 'On every node. The series of groups and quotas have [a limit](limits.md#metrics).',
    files: ['broker/server/metrics/cardinality-limiter.ts'],
  },
  {
    title: 'Security',
    text: 'The metrics of certificates exist on nodes that use TLS, those of SASL on nodes with a SASL listener, and `highwater_authorizations_total` on nodes with an authorizer.',
    files: [
      'kafka/security/node/node-tls.ts',
      'kafka/security/sasl/login-report.ts',
      'kafka/security/acls/authorizer.ts',
      'broker/http/guard.ts',
    ],
  },
]

/** The healthy value, and what another one means. */
const ALERTS: Readonly<Record<string, readonly [healthy: string, otherwise: string]>> = {
  kafka_controller_kafkacontroller_offlinepartitionscount: [
    '0',
    'A partition has no leader, so nobody can write or read it.',
  ],
  kafka_server_replicamanager_underminisrpartitioncount: ['0', 'A partition refuses `acks=all`.'],
  kafka_server_replicamanager_atminisrpartitioncount: [
    '0, if topics have more replicas than `min.insync.replicas`',
    'A partition refuses `acks=all` if one more replica fails.',
  ],
  kafka_server_replicamanager_underreplicatedpartitions: [
    '0',
    'A replica is behind or away: `highwater topic describe --under-replicated`.',
  ],
  kafka_server_replicamanager_isrshrinks_total: [
    'rarely moves',
    'A disk or the network is slow, unless a node restarted.',
  ],
  kafka_server_replicafetchermanager_maxlag: [
    'near 0',
    'The same. `highwater_replication_follower_lag` names the partition and the follower.',
  ],
  kafka_log_logmanager_offlinelogdirectorycount: [
    '0',
    'A log directory failed, and nothing on it is acknowledged. Replace the disk.',
  ],
  highwater_durability_flush_seconds: ['normal for your disks', 'A disk is slow.'],
  highwater_exposure_records: ['your choice', 'A power cut would take committed records.'],
  highwater_exposure_rack_records: [
    'your choice',
    'A power cut of that rack would take committed records.',
  ],
  highwater_log_damaged_ranges: [
    'no sample',
    'Consumers cannot read some records until the repair succeeds.',
  ],
  highwater_backup_age_seconds: [
    'about `backup.interval.ms` at most',
    'The backup falls behind: `highwater backup status` says why.',
  ],
  highwater_backup_restorable: [
    '1',
    'Do not count on a restore: `highwater backup status` says why.',
  ],
  highwater_backup_gaps: ['0', 'No point of the backup has some records.'],
  highwater_log_uncleanable: ['no sample', 'A compacted partition keeps growing.'],
  kafka_server_replicamanager_partitionswithlatetransactionscount: [
    '0',
    'A [transaction is stuck](../operations/stuck-transactions.md).',
  ],
  highwater_state_machine_stopped_offset: ['no sample', 'A state machine takes no commits.'],
  highwater_queue_dead_letters: ['0', 'Jobs have failed for good, and wait for somebody.'],
  highwater_share_dead_letters_failing: [
    'no sample',
    "A queue's dead-letter topic takes no records, so the queue will halt.",
  ],
  highwater_metrics_omitted_series: [
    '0',
    'Some groups or clients have no series, so no alert fires for them.',
  ],
  highwater_tls_certificate_expiry_timestamp_seconds: ['weeks ahead', 'Renew the certificate.'],
  highwater_tls_reload_refused: ['0', 'The new certificates are not in use. The log says why.'],
}

/** What a metric's help text has no room for. */
const NOTES: Readonly<Record<string, string>> = {
  kafka_network_requestmetrics_requests_total:
    '`request` is the name of the API, such as `Produce`.',
  highwater_request_seconds: `A Fetch includes its wait for records. The buckets end at ${LATENCY_BUCKETS_MS.join(', ')} ms.`,
  kafka_network_requestmetrics_errors_total:
    '`error` is a name such as `NOT_ENOUGH_REPLICAS`, or `NONE` for success. Each partition or other item of a response counts. A series appears with its first count.',
  highwater_event_loop_delay_seconds:
    'Up to 2.5 ms is the precision of timers. The buckets are those of `highwater_request_seconds`.',
  kafka_server_raftmetrics_current_state:
    'It is `leader`, `follower` or, for a node that is no voter, `observer`. Without a leader it is `unattached`, `prospective`, `candidate` or `resigned`, and `failed` after a failure of the metadata log.',
  kafka_server_brokertopicmetrics_failedproducerequests_total:
    'As in Kafka, a wrong leader, a batch that is corrupt or too large, a failed disk and a timeout do not count. `kafka_network_requestmetrics_errors_total` has them all.',
  kafka_server_brokertopicmetrics_totalfetchrequests_total:
    'A partition without news in a fetch session is not read, so the rate is lower than in Kafka.',
  kafka_server_replicafetchermanager_maxlag: '`clientid` is always `Replica`.',
  kafka_log_logmanager_logdirectoryoffline: 'Nothing on it is acknowledged until a restart.',
  highwater_durability_flush_seconds: `The buckets end at ${FLUSH_BUCKETS_MS.join(', ')} ms.`,
  highwater_exposure_records:
    "`fewer_than_disks` is 1 or 2. The leader knows about its followers' disks only with `flush.before.ack`.",
  highwater_exposure_rack_records:
    'It counts what the leader knows. Brokers without a rack have the empty label.',
  highwater_share_backlog:
    "It is not kafka_exporter's, and comes from the partition's share coordinator.",
  kafka_server_group_coordinator_metrics_group_count:
    '`protocol` is `classic`, `consumer`, `share` or `streams`. A group that has only offsets is classic.',
  kafka_server_sharegroupmetrics_recordacknowledgements_total:
    '`ackType` is `Accept`, `Release`, `Reject` or `Renew`. A job queue also accepts the record of a failed attempt; [its workers count the failures](../guides/opentelemetry.md#metrics).',
  kafka_server_sharepartitionmetrics_inflightmessagecount:
    'Unlike in Kafka, it can exceed `share.partition.max.record.locks`, which counts only unfinished records.',
  kafka_server_sharegroupmetrics_deadletterqueuerecordcount_count:
    "Unlike Kafka's, this and the next have no label `group`.",
  highwater_transactions_total: '`outcome` is `commit` or `abort`.',
  highwater_transaction_markers_pending: 'It stays above 0 while a partition cannot take writes.',
  kafka_cluster_partition_laststableoffsetlag:
    '`read_committed` consumers cannot reach these offsets yet.',
  kafka_server_replicamanager_partitionswithlatetransactionscount:
    'Its last record is five minutes older than `transaction.max.timeout.ms`.',
  highwater_quota_used_total:
    'An empty label means that the quota does not depend on it. `<empty>` is the empty client id.',
  highwater_metrics_omitted_series:
    '`list` is `offsets`, `members`, `backlogs`, `share_partitions` or `quotas`.',
  highwater_connections_throttled_total: '`outcome` is `delayed` or `closed`.',
  highwater_tls_handshakes_total:
    '`result` is `ok`, `plaintext`, `certificate`, `principal`, `protocol` (also a later renegotiation) or `timeout`.',
  highwater_authorizations_total: '`result` is `allowed` or `denied`.',
}

/** Throws for a metric whose declaration is computed, because the page would miss it. */
export function metricsIn(sources: readonly Source[]): DeclaredMetric[] {
  return sources
    .filter(({ text }) => text.includes('.register('))
    .flatMap(callsIn)
    .filter(isRegistration)
    .map(metricOf)
}

function isRegistration({ callee, node }: Call): boolean {
  if (!callee.endsWith('.register')) return false
  return /metrics\.register$/i.test(callee) || propertiesOf(node.arguments[0]).has('collect')
}

function metricOf(call: Call): DeclaredMetric {
  const properties = propertiesOf(call.node.arguments[0])
  const literal = (node: Parameters<typeof stringOf>[0]): string => {
    const text = stringOf(node)
    if (text !== null) return text
    throw new Error(
      `Cannot read the metric at ${placeOf(call)}: write its name, help, kind and labels as literals`,
    )
  }
  const labels = properties.get('labels')
  const labelNodes = labels?.type === 'ArrayExpression' ? labels.elements : labels && [labels]
  return {
    path: call.source.path,
    name: literal(properties.get('name')),
    kind: literal(properties.get('kind')),
    labels: labelNodes?.map(literal) ?? [],
    help: literal(properties.get('help')),
  }
}

function renderSection({ title, text, files }: Section, all: readonly DeclaredMetric[]): string {
  const rows = files
    .flatMap((file) => all.filter(({ path }) => path === `src/${file}`))
    .map(({ name, kind, labels, help }) => [
      code(name),
      kind,
      labels.map(code).join(', '),
      `${help}. ${NOTES[name] ?? ''}`.trim(),
    ])
  return `## ${title}\n\n${text}\n\n${table(['metric', 'type', 'labels', 'meaning'], rows)}`
}

export function render(): string {
  const metrics = metricsIn(productSources())
  const names = metrics.map(({ name }) => name)
  checkDescribed(
    metrics.map(({ path }) => path),
    SECTIONS.flatMap(({ files }) => files.map((file) => `src/${file}`)),
    HERE,
  )
  checkDescribed(names, [...names, ...Object.keys({ ...ALERTS, ...NOTES })], HERE)
  const alerts = Object.entries(ALERTS).map(([name, cells]) => [code(name), ...cells])
  return `
# Metrics

Each node serves its metrics in Prometheus's text format at \`/metrics\` of its [HTTP port](http.md):

\`\`\`sh
curl http://127.0.0.1:9644/metrics
\`\`\`

Names that begin with \`kafka_\` are those that dashboards know from the JMX exporter and from kafka_exporter. Counters begin at 0 when the node starts. A histogram has the series \`_bucket\`, \`_sum\` and \`_count\`; a summary has the last two.

## What to alert on

[Monitoring](../operations/monitoring.md) has ready alert rules and a dashboard. For rules of your own:

${table(['metric', 'healthy', 'otherwise'], alerts)}

${SECTIONS.map((section) => renderSection(section, metrics)).join('\n\n')}
`
}
