/** The tables of the topic keys and broker keys that have an effect. */
import { present } from '#foundation/base'
import {
  brokerConfig,
  brokerConfigNames,
  brokerConfigs,
  groupConfig,
  groupConfigNames,
  topicConfig,
  topicConfigNames,
} from '#kafka/metadata'
import type { ConfigDefinition } from '#kafka/metadata'
import { readNodeConfig } from '../../../src/app/node/config/node-config.ts'
import { backupConfigs } from '../../../src/kafka/metadata/configs/broker/backup.ts'
import { cleanerConfigs } from '../../../src/kafka/metadata/configs/broker/cleaner.ts'
import { diskConfigs } from '../../../src/kafka/metadata/configs/broker/disk.ts'
import {
  groupCoordinatorConfigs,
  offsetConfigs,
} from '../../../src/kafka/metadata/configs/broker/groups.ts'
import { isPerListener } from '../../../src/kafka/metadata/configs/broker/listener-keys.ts'
import { logConfigs } from '../../../src/kafka/metadata/configs/broker/log.ts'
import { networkConfigs } from '../../../src/kafka/metadata/configs/broker/network.ts'
import {
  httpConfigs,
  registryConfigs,
  metadataLogConfigs,
  nodeConfigs,
} from '../../../src/kafka/metadata/configs/broker/node.ts'
import { oauthConfigs } from '../../../src/kafka/metadata/configs/broker/oauth.ts'
import { quorumConfigs } from '../../../src/kafka/metadata/configs/broker/quorum.ts'
import { quotaConfigs } from '../../../src/kafka/metadata/configs/broker/quotas.ts'
import { brokerReplicationConfigs } from '../../../src/kafka/metadata/configs/broker/replication.ts'
import { securityConfigs } from '../../../src/kafka/metadata/configs/broker/security.ts'
import { shareConfigs } from '../../../src/kafka/metadata/configs/broker/share.ts'
import { sslConfigs } from '../../../src/kafka/metadata/configs/broker/ssl.ts'
import { streamsConfigs } from '../../../src/kafka/metadata/configs/broker/streams.ts'
import { topicDefaultConfigs } from '../../../src/kafka/metadata/configs/broker/topics.ts'
import { transactionConfigs } from '../../../src/kafka/metadata/configs/broker/transactions.ts'
import { synonymsOfTopicKey } from '../../../src/kafka/metadata/configs/synonyms.ts'
import {
  messageConfigs,
  retentionConfigs,
  segmentConfigs,
  topicReplicationConfigs,
} from '../../../src/kafka/metadata/configs/topic/topic-configs.ts'
import {
  isReadOnlyFromFile,
  isWithoutEffect,
} from '../../../src/kafka/metadata/configs/without-effect.ts'
import { code, table } from '../markdown.ts'
import { asText, codes, defaultOf, valuesOf } from './values.ts'

/** A heading, the declarations under it, and the page that explains them. */
type Subject = readonly [title: string, declarations: object, page?: string]

const TOPIC_SUBJECTS: readonly Subject[] = [
  ['Segments and flushing', segmentConfigs, 'concepts/durability.md'],
  ['Retention and compaction', retentionConfigs, 'concepts/compaction.md'],
  ['Records', messageConfigs, 'reference/limits.md'],
  ['Replicas', topicReplicationConfigs, 'concepts/durability.md'],
]

const BROKER_SUBJECTS: readonly Subject[] = [
  ['The node and its directories', nodeConfigs, 'operations/cluster.md'],
  ['Listeners and connections', networkConfigs, 'operations/configuration.md'],
  ['HTTP and the web console', httpConfigs, 'guides/console.md'],
  ['The schema registry', registryConfigs, 'guides/schema-registry.md'],
  ['The quorum of controllers', quorumConfigs, 'operations/cluster.md'],
  ['The metadata log', metadataLogConfigs],
  ['Topics', topicDefaultConfigs],
  ['Flushing and the disk', diskConfigs, 'concepts/durability.md'],
  ['Segments, retention and timestamps', logConfigs],
  ['Compaction', cleanerConfigs, 'concepts/compaction.md'],
  ['Replication', brokerReplicationConfigs, 'operations/cluster.md'],
  ['Backup', backupConfigs, 'operations/backup.md'],
  ['Groups and their offsets', { ...groupCoordinatorConfigs, ...offsetConfigs }],
  ['Share groups', shareConfigs],
  ['Streams groups', streamsConfigs],
  ['Producers and transactions', transactionConfigs, 'concepts/transactions.md'],
  ['Windows of quotas', quotaConfigs, 'operations/security/quotas.md'],
  ['TLS', sslConfigs, 'operations/security/tls.md'],
  ['ACLs and SASL', securityConfigs, 'operations/security.md'],
  ['OAUTHBEARER', oauthConfigs, 'operations/security/sasl.md'],
]

/** One table for each subject. Throws if a key has no subject. */
function bySubject<K extends string>(
  subjects: readonly Subject[],
  keys: readonly K[],
  head: readonly string[],
  rowOf: (key: K) => readonly string[],
): string {
  const lost = keys.filter((key) => !subjects.some(([, declarations]) => key in declarations))
  if (lost.length > 0) throw new Error(`Give ${lost.join(', ')} a subject in ${import.meta.url}`)
  const sections = subjects.map(([title, declarations, page]) => {
    const rows = keys.filter((key) => key in declarations && !isWithoutEffect(key)).map(rowOf)
    const link = page === undefined ? '' : `See [${page}](../${page}).\n\n`
    return `### ${title}\n\n${link}${table(head, rows)}`
  })
  return sections.join('\n\n')
}

function meaningOf({ documentation, internal }: ConfigDefinition): string {
  return asText(documentation) + (internal ? ' DescribeConfigs does not list it.' : '')
}

export function topicKeys(): string {
  const head = ['key', 'values', 'default', 'broker key', 'what it does']
  return bySubject(TOPIC_SUBJECTS, topicConfigNames, head, (key) => {
    const definition = present(topicConfig(key), key)
    const twins = codes(synonymsOfTopicKey(key).map((synonym) => synonym.key))
    return [
      code(key),
      valuesOf(definition),
      defaultOf(key, definition),
      twins,
      meaningOf(definition),
    ]
  })
}

export function groupKeys(): string {
  const rows = groupConfigNames.map((key) => {
    const definition = present(groupConfig(key), key)
    const { broker } = definition
    const [min, max] = [broker?.min, broker?.max].map((it) => it && brokerConfigs[it].defaultValue)
    return [
      code(key),
      max === undefined
        ? min === undefined
          ? valuesOf(definition)
          : `int from ${min}`
        : `int, ${min ?? 0} to ${max}`,
      defaultOf(key, definition),
      broker === undefined ? '' : code(broker.fallback),
      meaningOf(definition),
    ]
  })
  return table(['key', 'values', 'default', 'broker key', 'what it does'], rows)
}

export function brokerKeys(): string {
  const head = ['key', 'values', 'default', 'change', 'what it does']
  const defaultsAlone = readNodeConfig([]).properties
  return bySubject(BROKER_SUBJECTS, brokerConfigNames, head, (key) => {
    const definition = present(brokerConfig(key), key)
    const alone = defaultsAlone.get(key)
    const twin = topicConfigNames.find((name) =>
      synonymsOfTopicKey(name).some((it) => it.key === key),
    )
    return [
      code(key),
      valuesOf(definition),
      defaultOf(key, definition) + (alone === undefined ? '' : `; ${code(alone)} on a single node`),
      changeOf(key, definition),
      meaningOf(definition) + (twin === undefined ? '' : ` Topic key: ${code(twin)}.`),
    ]
  })
}

function changeOf(key: string, { update }: ConfigDefinition): string {
  // A JAAS entry counts only under this name.
  const name = key === 'sasl.jaas.config' ? `listener.name.any.plain.${key}` : key
  if (isReadOnlyFromFile(name)) return 'restart'
  return update === 'per-broker' ? 'live, by id' : 'live'
}

export function ownKeys(): string {
  return codes([
    ...topicConfigNames.filter((key) => topicConfig(key)?.origin === 'Highwater'),
    ...brokerConfigNames.filter((key) => brokerConfig(key)?.origin === 'Highwater'),
  ])
}

export function listenerKeys(): string {
  const keys = brokerConfigNames.filter((key) => !isWithoutEffect(key))
  const isOfSecurity = (key: string): boolean => /^(ssl|sasl)\./.test(key)
  const others = keys.filter((key) => !isOfSecurity(key) && isPerListener(key))
  const exceptions = keys.filter((key) => isOfSecurity(key) && !isPerListener(key))
  return `\`listener.name.<listener>.<key>\` sets a key for one listener, whose name is written in lower case. The HTTP port is the listener \`http\` for the keys of TLS.

- The prefix works with ${codes(others)}, and with the keys of \`ssl.\` and \`sasl.\` except ${codes(exceptions)}. With any other key it has no effect.
- \`listener.name.<listener>.<mechanism>.<key>\` is for one SASL mechanism of the listener, and comes first. It works with \`sasl.jaas.config\`, \`connections.max.reauth.ms\`, the keys of OAUTHBEARER and the classes of \`sasl.\`.
- A listener's \`max.connections\` cannot raise a \`max.connections\` that is set for all.
- A controller listener reads its SASL keys only at the start.`
}
