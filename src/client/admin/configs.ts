/** Reading and changing the configuration of topics, groups and brokers, and the log levels of nodes. */
import { OWNER_GUARD_KEY, slices } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import type { ClusterClient } from '../cluster-client.ts'
import { ArgumentError, checkError, KafkaError } from '../errors.ts'
import { reportMissing } from '../partial.ts'
import type { OnMissing } from '../partial.ts'
import { brokerOrController } from './quorum.ts'

const resourceTypes = { topic: 2, broker: 4, 'broker-logger': 8, group: 32 } as const
export type ConfigKind = keyof typeof resourceTypes

export interface ConfigTarget {
  readonly kind: ConfigKind
  /** The topic name, group id or broker id. Empty for the defaults that all brokers share. */
  readonly name: string
}

/** The name that users type for the defaults that all brokers share. */
const ALL_BROKERS = 'default'

/** Throws ArgumentError. */
export function configTarget(kind: ConfigKind, name: string): ConfigTarget {
  if (kind === 'topic' || kind === 'group') return { kind, name }
  if (/^\d{1,10}$/.test(name)) return { kind, name }
  if (kind === 'broker-logger') {
    throw new ArgumentError(`Cannot configure the loggers of '${name}': wanted the id of one node`)
  }
  if (name === ALL_BROKERS) return { kind, name: '' }
  throw new ArgumentError(`Cannot configure broker '${name}': wanted its id, or '${ALL_BROKERS}'`)
}

export function targetText({ kind, name }: ConfigTarget): string {
  if (kind === 'topic' || kind === 'group') return `${kind} '${name}'`
  if (kind === 'broker-logger') return `the loggers of node ${name}`
  return name === '' ? 'all brokers' : `broker ${name}`
}

type ConfigEntry = Decoded<typeof DescribeConfigsResponse>['results'][number]['configs'][number]

const SOURCES: Readonly<Record<number, string>> = {
  1: 'topic',
  2: 'broker',
  3: 'all brokers',
  4: 'file',
  5: 'default',
  6: 'logger',
  7: 'client metrics',
  8: 'group',
}
/** The source of a value that nobody has set. */
const DEFAULT_SOURCE = 5
/** Each topic has dozens of settings, in the request or in the answer. */
const TOPICS_PER_REQUEST = 500
/** Those that Apache Kafka lacks. Repeats a part of `topicConfigs`, so that a library need not load it. */
export const OWN_TOPIC_KEYS = ['flush.before.ack', 'highwater.restoring']

export interface ConfigValue {
  readonly name: string
  /** Null: unset, or secret. */
  readonly value: string | null
  readonly source: string
  readonly isDefault: boolean
  readonly isSensitive: boolean
  readonly readOnly: boolean
  readonly documentation: string | null
}

interface DescribeOptions {
  /** The keys to describe, or null for all. */
  readonly keys: readonly string[] | null
  readonly documentation: boolean
  readonly onMissing?: OnMissing | undefined
}

/** Returns the target's configuration, sorted by key. Throws KafkaError. */
export async function describeConfigs(
  client: ClusterClient,
  target: ConfigTarget,
  documentation = false,
): Promise<ConfigValue[]> {
  return describeConfigsAt(await (ownerOf(client, target) ?? client.any()), target, documentation)
}

/** As {@link describeConfigs}, by what one node knows. */
export async function describeConfigsAt(
  node: NodeConnection,
  target: ConfigTarget,
  documentation = false,
): Promise<ConfigValue[]> {
  const values = await describeAt(node, [target], { keys: null, documentation })
  return values.get(target.name) ?? []
}

/**
 * Returns the configuration of each topic, using one request. Throws KafkaError.
 *
 * @param onMissing is told of each topic that the cluster refuses, which is then left out
 */
export async function describeTopicConfigs(
  client: ClusterClient,
  topics: readonly string[],
  keys: readonly string[] | null,
  onMissing?: OnMissing,
): Promise<Map<string, ConfigValue[]>> {
  const found = new Map<string, ConfigValue[]>()
  const options = { keys, documentation: false, onMissing }
  for (const some of slices(topics, TOPICS_PER_REQUEST)) {
    const targets = some.map((name) => ({ kind: 'topic', name }) as const)
    for (const [topic, values] of await describeAt(await client.any(), targets, options))
      found.set(topic, values)
  }
  return found
}

const MIN_ISR = 'min.insync.replicas'

/** Returns the effective `min.insync.replicas` of each topic that the cluster describes. */
export async function minInsyncReplicas(
  client: ClusterClient,
  topics: readonly string[],
  onMissing: OnMissing,
): Promise<Map<string, number>> {
  const configs = await describeTopicConfigs(client, topics, [MIN_ISR], onMissing)
  return new Map([...configs].map(([topic, values]) => [topic, Number(values[0]?.value ?? 1)]))
}

/** The configuration of each target, by its name. */
async function describeAt(
  node: NodeConnection,
  targets: readonly ConfigTarget[],
  { keys, documentation, onMissing }: DescribeOptions,
): Promise<Map<string, ConfigValue[]>> {
  const { results } = await node.send(DescribeConfigsRequest, DescribeConfigsResponse, {
    resources: targets.map(({ kind, name }) => ({
      resourceType: resourceTypes[kind],
      resourceName: name,
      configurationKeys: keys === null ? null : [...keys],
    })),
    includeSynonyms: false,
    includeDocumentation: documentation,
  })
  const found = new Map<string, ConfigValue[]>()
  const resultOf = byTarget(results)
  for (const target of targets) {
    const result = resultOf(target)
    const action = `describe the configuration of ${targetText(target)}`
    if (result?.errorCode === 0) {
      found.set(
        target.name,
        result.configs.map(valueOf).sort((a, b) => (a.name < b.name ? -1 : 1)),
      )
    } else {
      reportMissing(
        new KafkaError(result?.errorCode ?? -1, action, result?.errorMessage),
        onMissing,
      )
    }
  }
  return found
}

function byTarget<T extends { readonly resourceType: number; readonly resourceName: string }>(
  answers: readonly T[],
): (target: ConfigTarget) => T | undefined {
  const byKey = new Map(answers.map((it) => [`${it.resourceType} ${it.resourceName}`, it]))
  return ({ kind, name }) => byKey.get(`${resourceTypes[kind]} ${name}`)
}

function valueOf(entry: ConfigEntry): ConfigValue {
  const { name, value, configSource, isSensitive, documentation } = entry
  // A node marks its own topic keys read-only so that MirrorMaker does not copy them.
  const readOnly = entry.readOnly && !OWN_TOPIC_KEYS.includes(name)
  const source = SOURCES[configSource] ?? String(configSource)
  const isDefault = configSource === DEFAULT_SOURCE
  return { name, value, source, isDefault, isSensitive, readOnly, documentation }
}

/** Only a node itself knows its configuration file and its loggers. Null: any node will do. */
function ownerOf(
  client: ClusterClient,
  { kind, name }: ConfigTarget,
): Promise<NodeConnection> | null {
  if (kind === 'broker-logger') return brokerOrController(client, Number(name))
  return kind === 'broker' && name !== '' ? client.node(Number(name)) : null
}

export interface ConfigChange {
  readonly name: string
  /** Null resets the key to its default. */
  readonly value: string | null
}

export interface TargetChanges {
  readonly target: ConfigTarget
  readonly changes: readonly ConfigChange[]
}

interface AlterOptions {
  /** Even if retention or compaction can then delete the records of a log or a queue. */
  readonly force?: boolean | undefined
}

const SET = 0
const DELETE = 1

/**
 * Changes single values and leaves the others. Resolves with the node's warning if it has accepted a
 * value that changes nothing, else with null. Throws KafkaError.
 */
export async function alterConfigs(
  client: ClusterClient,
  target: ConfigTarget,
  changes: readonly ConfigChange[],
  validateOnly: boolean,
  options: AlterOptions = {},
): Promise<string | null> {
  const node = await (ownerOf(client, target) ?? client.controller())
  return alterAt(node, [{ target, changes }], validateOnly, options)
}

/** As {@link alterConfigs}, for several topics. Throws KafkaError for the first that fails. */
export async function alterTopicConfigs(
  client: ClusterClient,
  changes: readonly TargetChanges[],
  options: AlterOptions = {},
): Promise<string | null> {
  return changes.length === 0 ? null : alterAt(await client.controller(), changes, false, options)
}

async function alterAt(
  node: NodeConnection,
  altered: readonly TargetChanges[],
  validateOnly: boolean,
  { force }: AlterOptions,
): Promise<string | null> {
  const overrideFor = ({ kind }: ConfigTarget): ConfigChange[] =>
    force && node.isHighwater && (kind === 'topic' || kind === 'broker')
      ? [{ name: OWNER_GUARD_KEY, value: null }]
      : []
  const { responses } = await node.send(
    IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
    {
      resources: altered.map(({ target, changes }) => ({
        resourceType: resourceTypes[target.kind],
        resourceName: target.name,
        configs: [...changes, ...overrideFor(target)].map(({ name, value }) => ({
          name,
          configOperation: value === null ? DELETE : SET,
          value,
        })),
      })),
      validateOnly,
    },
  )
  const responseOf = byTarget(responses)
  for (const { target } of altered) {
    const response = responseOf(target)
    const action = `configure ${targetText(target)}`
    checkError(response?.errorCode ?? -1, action, response?.errorMessage)
  }
  return responses.find(({ errorMessage }) => errorMessage)?.errorMessage ?? null
}
