/**
 * Reads effective configuration values and their origins: DescribeConfigs with synonyms (KIP-226).
 */
import type { Decoded } from '#kafka/codec'
import { DescribeConfigsRequest, DescribeConfigsResponse, errorCodes } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { checkError } from '../errors.ts'

/** An effective value and where it was set. */
export interface Setting {
  readonly key: string
  readonly value: string
  /** `topic`, `broker's file (log.flush.before.ack)`, `default` … */
  readonly origin: string
}

/** Settings by key. Keys that are unknown to the cluster or have no value are left out. */
export type Settings = ReadonlyMap<string, Setting>

const TOPIC = 2
const BROKER = 4

const ORIGINS: Readonly<Record<number, string>> = {
  1: 'topic',
  2: 'broker, dynamic',
  3: 'all brokers, dynamic',
  4: "broker's file",
  5: 'default',
}

/** Returns the settings of each topic, in the order of `topics`. Throws KafkaError. */
export function topicSettings(
  node: NodeConnection,
  topics: readonly string[],
  keys: readonly string[],
  skipsDenied = false,
): Promise<Settings[]> {
  return settingsOf(node, TOPIC, topics, keys, skipsDenied)
}

/**
 * Returns a broker's settings; all if `keys` is null. `node` must be connected to that broker.
 * Throws KafkaError.
 */
export async function brokerSettings(
  node: NodeConnection,
  brokerId: number,
  keys: readonly string[] | null,
): Promise<Settings> {
  const [settings] = await settingsOf(node, BROKER, [String(brokerId)], keys)
  return settings ?? new Map()
}

/** Returns those of `keys` that a broker reads only at its start. `node` must be connected to it. Throws KafkaError. */
export async function readOnlyBrokerKeys(
  node: NodeConnection,
  brokerId: number,
  keys: readonly string[],
): Promise<Set<string>> {
  const [entries = []] = await entriesOf(node, BROKER, [String(brokerId)], keys, false)
  return new Set(entries.filter(({ readOnly }) => readOnly).map(({ name }) => name))
}

/** A value of a key at one level. It applies unless a level with a lower `source` has one. */
export type Candidate = Entry['synonyms'][number]

/** Returns a broker's values at all levels. `node` must be connected to it. Throws KafkaError. */
export async function brokerCandidates(
  node: NodeConnection,
  brokerId: number,
): Promise<Candidate[]> {
  const [entries = []] = await entriesOf(node, BROKER, [String(brokerId)], null, false)
  return entries.flatMap(({ synonyms }) => synonyms)
}

async function settingsOf(
  node: NodeConnection,
  resourceType: number,
  names: readonly string[],
  keys: readonly string[] | null,
  skipsDenied = false,
): Promise<Settings[]> {
  const described = await entriesOf(node, resourceType, names, keys, skipsDenied)
  return described.map((entries) => new Map(entries.flatMap(settingOf).map((it) => [it.key, it])))
}

async function entriesOf(
  node: NodeConnection,
  resourceType: number,
  names: readonly string[],
  keys: readonly string[] | null,
  skipsDenied: boolean,
): Promise<Array<readonly Entry[]>> {
  if (names.length === 0) return []
  const { results } = await node.send(DescribeConfigsRequest, DescribeConfigsResponse, {
    resources: names.map((resourceName) => ({
      resourceType,
      resourceName,
      configurationKeys: keys,
    })),
    includeSynonyms: true,
    includeDocumentation: false,
  })
  const byName = new Map(results.map((result) => [result.resourceName, result]))
  return names.map((name) => {
    const result = byName.get(name)
    if (skipsDenied && result?.errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED) return []
    const action = `read the configuration of ${resourceType === TOPIC ? 'topic' : 'broker'} '${name}'`
    checkError(result?.errorCode ?? -1, action, result?.errorMessage)
    return result?.configs ?? []
  })
}

type Entry = Decoded<typeof DescribeConfigsResponse>['results'][number]['configs'][number]

function settingOf({ name: key, value, configSource, synonyms }: Entry): Setting[] {
  if (value === null) return []
  const strongest = synonyms[0]
  const origin = ORIGINS[configSource] ?? `source ${configSource}`
  const isNamedElsewhere =
    strongest !== undefined && strongest.source === configSource && strongest.name !== key
  // If a broker key with another name set the value, name it, so the user knows what to change.
  const by = isNamedElsewhere && origin !== 'default' ? ` (${strongest.name})` : ''
  return [{ key, value, origin: `${origin}${by}` }]
}
