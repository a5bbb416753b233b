/** Builds the entries of DescribeConfigs responses for topics, groups, brokers and loggers. */
import { RESTORE_KEY } from '../restore-mark.ts'
import { brokerConfig, brokerConfigNames, brokerConfigs } from './broker/broker-configs.ts'
import type { BrokerConfigName } from './broker/broker-configs.ts'
import { withoutListenerPrefix } from './broker/listener-keys.ts'
import { BrokerSettings, configSources } from './broker-settings.ts'
import type { ConfigSource, SourcedValue } from './broker-settings.ts'
import { isSensitive } from './definition.ts'
import type { ConfigDefinition, ConfigType } from './definition.ts'
import { groupConfig, groupConfigNames, groupConfigs } from './group/group-configs.ts'
import type { GroupConfigDefinition, GroupConfigName } from './group/group-configs.ts'
import { GroupSettings } from './group/group-settings.ts'
import { conflictingTopicConfigs } from './hindered.ts'
import {
  documentHindered,
  documentWithReason,
  mayBeTornSecret,
  whyIneffectiveOnBroker,
  whyIneffectiveOnGroup,
  whyIneffectiveOnTopic,
} from './ineffective.ts'
import { synonymsOfBrokerKey, synonymsOfTopicKey } from './synonyms.ts'
import { inheritedTopicValues, resolveTopicConfig } from './topic-settings.ts'
import { topicConfig, topicConfigNames, topicConfigs } from './topic/topic-configs.ts'
import type { TopicConfigName } from './topic/topic-configs.ts'
import { formatConfig, normalizeText, parseConfig } from './value.ts'
import { whyWithoutEffect } from './without-effect.ts'

/** Kafka's numbers for the types in DescribeConfigs. */
const TYPE_NUMBERS: Readonly<Record<ConfigType, number>> = {
  BOOLEAN: 1,
  STRING: 2,
  INT: 3,
  SHORT: 4,
  LONG: 5,
  DOUBLE: 6,
  LIST: 7,
  CLASS: 8,
  PASSWORD: 9,
}
const UNKNOWN_TYPE = 0

/** One candidate value of a key. It applies if those before it are removed. */
export interface ConfigSynonym {
  readonly name: string
  /** null: secret. */
  readonly value: string | null
  readonly source: ConfigSource
}

/** One row of DescribeConfigs. */
export interface DescribedConfig {
  readonly name: string
  /** null: none, or secret. */
  readonly value: string | null
  readonly readOnly: boolean
  readonly source: ConfigSource
  readonly sensitive: boolean
  /** In order of precedence; `value` comes from the first. */
  readonly synonyms: readonly ConfigSynonym[]
  /** Kafka's number of the type. */
  readonly type: number
  readonly documentation: string
}

/**
 * The configuration of a topic.
 *
 * MirrorMaker 2 copies every row that is not read-only, if asked also the defaults, and Apache Kafka
 * refuses all settings of a topic for one key that it does not know (MirrorSourceConnector). So
 * Highwater's own keys and unknown ones are marked read-only, and those of Apache Kafka 4.4 are
 * listed only if they are set or asked for. So is the mark of a restore.
 *
 * @param overrides the topic's own values, from the image
 * @param names the keys to describe; null: all. Unknown ones are left out, unless they are set.
 * @param minIsr its default of `min.insync.replicas`, which depends on its replicas
 */
export function describeTopicConfigs(
  overrides: ReadonlyMap<string, string>,
  broker: BrokerSettings,
  names: readonly string[] | null = null,
  minIsr = 1,
): DescribedConfig[] {
  const wanted = names === null ? null : new Set(names)
  const isListed = ({ name, source }: DescribedConfig): boolean =>
    wanted !== null ||
    source !== configSources.DEFAULT_CONFIG ||
    (topicConfig(name)?.origin !== 'Apache Kafka 4.4' && name !== RESTORE_KEY)
  const hindered = conflictingTopicConfigs(overrides, broker)
  const known = topicConfigNames
    .filter((name) => !topicConfigs[name].internal && (wanted === null || wanted.has(name)))
    .map((name) => topicRow(name, overrides, broker))
    .map((row) => (row.name === 'min.insync.replicas' ? withDefault(row, minIsr) : row))
    .map((row) => withHindrance(row, hindered.get(row.name)))
  const unknown = [...overrides]
    .filter(([name]) => topicConfig(name) === undefined && (wanted === null || wanted.has(name)))
    .map(([name, text]) =>
      unknownRow(name, text, configSources.TOPIC_CONFIG, whyIneffectiveOnTopic),
    )
  return [...known.filter(isListed), ...unknown]
}

function withDefault(row: DescribedConfig, value: number): DescribedConfig {
  const replace = <T extends ConfigSynonym>(it: T): T =>
    it.source === configSources.DEFAULT_CONFIG ? { ...it, value: String(value) } : it
  return { ...replace(row), synonyms: row.synonyms.map(replace) }
}

function withHindrance(row: DescribedConfig, reason: string | undefined): DescribedConfig {
  if (reason === undefined) return row
  return { ...row, documentation: documentHindered(row.documentation, reason) }
}

/** A key that other software has stored. It can be removed, but not set. */
function unknownRow(
  name: string,
  value: string,
  source: ConfigSource,
  whyIneffective: (key: string, text: string) => string | undefined,
): DescribedConfig {
  return {
    name,
    value,
    readOnly: true,
    source,
    sensitive: false,
    synonyms: [{ name, value, source }],
    type: UNKNOWN_TYPE,
    documentation: documentWithReason('', whyIneffective(name, value)),
  }
}

function topicRow(
  name: TopicConfigName,
  overrides: ReadonlyMap<string, string>,
  broker: BrokerSettings,
): DescribedConfig {
  const definition = topicConfigs[name] as ConfigDefinition
  const inherited = inheritedTopicValues(name, broker)
  const main = synonymsOfTopicKey(name)[0]?.key
  // As in Kafka (ConfigHelper), the list starts at the main broker key, or is empty without it.
  const from = inherited.findIndex(({ key }) => key === main)
  const synonyms = (from < 0 ? [] : inherited.slice(from)).map((value) => {
    return asSynonym(definition, value)
  })
  const readOnly = definition.origin === 'Highwater'
  const own = overrides.get(name)
  if (own !== undefined && parseConfig(name, definition, own).ok) {
    const value = normalizeText(definition, own)
    const ownSynonym = { name, value, source: configSources.TOPIC_CONFIG }
    return row(name, definition, value, [ownSynonym, ...synonyms], readOnly)
  }
  const value = formatConfig(definition, resolveTopicConfig(name, overrides, broker))
  const source = inherited[0]?.source ?? configSources.DEFAULT_CONFIG
  return { ...row(name, definition, value, synonyms, readOnly), source }
}

/** The configuration of a group, which need not exist. Parameters as in {@link describeTopicConfigs}. */
export function describeGroupConfigs(
  overrides: ReadonlyMap<string, string>,
  broker: BrokerSettings,
  names: readonly string[] | null = null,
): DescribedConfig[] {
  const settings = new GroupSettings(overrides, broker)
  const unknown = [...overrides]
    .filter(([name]) => groupConfig(name) === undefined)
    .map(([name, text]) =>
      unknownRow(name, text, configSources.GROUP_CONFIG, whyIneffectiveOnGroup),
    )
  const listed = groupConfigNames.filter(
    (name) => !groupConfigs[name].internal || overrides.has(name),
  )
  const rows = [...listed.map((name) => groupRow(name, settings, broker)), ...unknown]
  const wanted = names === null ? null : new Set(names)
  return rows.filter(({ name }) => wanted === null || wanted.has(name))
}

function groupRow(
  name: GroupConfigName,
  group: GroupSettings,
  broker: BrokerSettings,
): DescribedConfig {
  const definition = groupConfigs[name] as GroupConfigDefinition
  const value = formatConfig(definition, group.get(name))
  const own =
    group.own(name) === undefined ? [] : [{ name, value, source: configSources.GROUP_CONFIG }]
  const inherited = definition.broker ? broker.candidates([definition.broker.fallback]) : []
  const synonyms = [...own, ...inherited.map((it) => asSynonym(definition, it))]
  return row(name, definition, value, synonyms, false)
}

/**
 * The configuration of the broker with these settings. `names` as in {@link describeTopicConfigs}.
 */
export function describeBrokerConfigs(
  broker: BrokerSettings,
  names: readonly string[] | null = null,
): DescribedConfig[] {
  const wanted = names === null ? null : new Set(names)
  const listed = brokerConfigNames.filter((name) => !brokerConfigs[name].internal)
  return [...new Set([...listed, ...broker.names()])]
    .filter((name) => wanted === null || wanted.has(name))
    .flatMap((name) => brokerRows(name, broker))
    .map((row) => withDynamicReason(row, broker))
}

/** The row of a name, or none if a broker does not show it. */
function brokerRows(name: string, broker: BrokerSettings): DescribedConfig[] {
  const definition = brokerConfig(name)
  if (definition?.internal) return []
  if (definition !== undefined) {
    const key = name as BrokerConfigName
    return [brokerRow(key, broker.candidates(synonymsOfBrokerKey(key)))]
  }
  const key = withoutListenerPrefix(name)
  return key === undefined ? unknownBrokerRows(name, broker) : [listenerRow(name, key, broker)]
}

/** Shows an unknown key if it is set through the cluster. Its value may be a secret. */
function unknownBrokerRows(name: string, broker: BrokerSettings): DescribedConfig[] {
  const synonyms = broker.textsOf(name).map(({ source }) => ({ name, value: null, source }))
  const source = synonyms[0]?.source
  if (source === undefined || !isDynamic(source) || mayBeTornSecret(name)) return []
  const facts = { readOnly: true, sensitive: true, type: UNKNOWN_TYPE, documentation: '' }
  return [{ name, value: null, source, synonyms, ...facts }]
}

function isDynamic(source: ConfigSource): boolean {
  const { DYNAMIC_BROKER_CONFIG, DYNAMIC_DEFAULT_BROKER_CONFIG } = configSources
  return source === DYNAMIC_BROKER_CONFIG || source === DYNAMIC_DEFAULT_BROKER_CONFIG
}

/** A value that is set through the cluster may be without effect although its key has one. */
function withDynamicReason(row: DescribedConfig, broker: BrokerSettings): DescribedConfig {
  if (!isDynamic(row.source) || whyWithoutEffect(row.name) !== undefined) return row
  const isOwn = row.source === configSources.DYNAMIC_BROKER_CONFIG
  const reason = whyIneffectiveOnBroker(row.name, isOwn ? broker : null)
  return { ...row, documentation: documentWithReason(row.documentation, reason) }
}

/** The row of `name`, which is `key` with a listener's prefix. */
function listenerRow(name: string, key: BrokerConfigName, broker: BrokerSettings): DescribedConfig {
  const own = broker
    .textsOf(name)
    .filter(({ text }) => parseConfig(name, brokerConfigs[key] as ConfigDefinition, text).ok)
  const whole = brokerRow(key, [...own.map((it) => ({ ...it, key })), ...broker.candidates([key])])
  const synonyms = whole.synonyms.map((it, index) => (index < own.length ? { ...it, name } : it))
  const documentation = documentationOf(name, brokerConfigs[key] as ConfigDefinition)
  return { ...whole, name, synonyms, documentation }
}

/** The dynamic defaults for all brokers. Lists only keys that are set, and no per-broker values. */
export function describeDefaultBrokerConfigs(
  dynamicDefault: ReadonlyMap<string, string>,
  names: readonly string[] | null = null,
): DescribedConfig[] {
  const source = configSources.DYNAMIC_DEFAULT_BROKER_CONFIG
  const set = (names ?? [...dynamicDefault.keys()]).filter((name) => dynamicDefault.has(name))
  return describeBrokerConfigs(new BrokerSettings(new Map(), new Map(), dynamicDefault), set)
    .filter((row) => row.source === source)
    .map((row) => ({ ...row, synonyms: row.synonyms.filter((it) => it.source === source) }))
}

/** A logger with the level in effect. Kafka gives all loggers the same source (KIP-412). */
export function describeLogger(
  name: string,
  level: string,
  documentation: string,
): DescribedConfig {
  return {
    name,
    value: level,
    readOnly: false,
    source: configSources.DYNAMIC_BROKER_LOGGER_CONFIG,
    sensitive: false,
    synonyms: [],
    type: TYPE_NUMBERS.STRING,
    documentation,
  }
}

function brokerRow(name: BrokerConfigName, candidates: readonly SourcedValue[]): DescribedConfig {
  const definition = brokerConfigs[name] as ConfigDefinition
  const synonyms = candidates.map((value) => asSynonym(definition, value))
  // Skip values of other keys that rank before this key's first value.
  const own = synonyms.findIndex((synonym) => synonym.name === name)
  const from = own < 0 ? [] : synonyms.slice(own)
  return row(name, definition, from[0]?.value ?? null, from, definition.update === 'read-only')
}

function asSynonym(definition: ConfigDefinition, { key, text, source }: SourcedValue) {
  const value = isSensitive(definition)
    ? null
    : normalizeText(brokerConfigs[key] as ConfigDefinition, text)
  return { name: key, value, source }
}

function row(
  name: string,
  definition: ConfigDefinition,
  value: string | null,
  synonyms: readonly ConfigSynonym[],
  readOnly: boolean,
): DescribedConfig {
  return {
    name,
    value,
    readOnly,
    source: synonyms[0]?.source ?? configSources.DEFAULT_CONFIG,
    sensitive: isSensitive(definition),
    synonyms,
    type: TYPE_NUMBERS[definition.type],
    documentation: documentationOf(name, definition),
  }
}

/** What a key does, and why it has no effect if it has none. */
export function documentationOf(name: string, { documentation }: ConfigDefinition): string {
  return documentWithReason(documentation, whyWithoutEffect(name))
}
