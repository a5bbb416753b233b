/** Predicts the effective settings of topics after a change to a topic's or a broker's settings. */
import { configSources, convertSynonym, synonymsOfTopicKey } from '#kafka/metadata'
import type { TopicConfigName } from '#kafka/metadata'
import type { ClusterClient } from '../cluster-client.ts'
import type { ConfigChange, ConfigTarget } from './configs.ts'
import { brokerCandidates, topicSettings } from './effective-configs.ts'
import type { Candidate } from './effective-configs.ts'
import { visibleTopics } from './nearest.ts'

/** A topic's effective values, as they are and as they would be. Empty: the cluster does not say. */
export interface Outlook<Key extends string> {
  readonly topic: string
  readonly before: Readonly<Record<Key, string>>
  readonly after: Readonly<Record<Key, string>>
}

/**
 * Returns the outlook of the target if it is a topic, and for a broker that of each topic whose
 * settings the user may read.
 *
 * @throws KafkaError, also if a broker's value is needed and the user may not read it
 */
export async function outlookOf<Key extends TopicConfigName>(
  client: ClusterClient,
  target: ConfigTarget,
  changes: readonly ConfigChange[],
  keys: readonly Key[],
): Promise<Outlook<Key>[]> {
  const isTopic = target.kind === 'topic'
  const own = new Map(isTopic ? changes.map(({ name, value }) => [name, value]) : [])
  const inherits = !isTopic || keys.some((key) => own.get(key) === null)
  const candidates = inherits ? await candidatesAfter(client, target, isTopic ? [] : changes) : []
  const topics = isTopic ? [target.name] : await visibleTopics(client)
  const settings = await topicSettings(await client.any(), topics, keys, !isTopic)
  const valuesOf = (value: (key: Key) => string | undefined): Record<Key, string> =>
    Object.fromEntries(keys.map((key) => [key, value(key) ?? ''])) as Record<Key, string>
  return topics.flatMap((topic, index) => {
    const now = settings[index]
    if (now === undefined || now.size === 0) return []
    const after = valuesOf((key) => {
      const stays = isTopic ? !own.has(key) : now.get(key)?.origin === 'topic'
      return stays ? now.get(key)?.value : (own.get(key) ?? inheritedValue(key, candidates))
    })
    return { topic, before: valuesOf((key) => now.get(key)?.value), after }
  })
}

/** The values that a broker would have at each level. For a topic or all brokers, any broker tells. */
async function candidatesAfter(
  client: ClusterClient,
  { kind, name }: ConfigTarget,
  changes: readonly ConfigChange[],
): Promise<Candidate[]> {
  const { DYNAMIC_BROKER_CONFIG, DYNAMIC_DEFAULT_BROKER_CONFIG } = configSources
  const isOne = kind === 'broker' && name !== ''
  const id = isOne ? Number(name) : ((await client.metadata([])).brokers[0]?.nodeId ?? -1)
  const source = isOne ? DYNAMIC_BROKER_CONFIG : DYNAMIC_DEFAULT_BROKER_CONFIG
  const isChanged = (it: Candidate): boolean =>
    it.source === source && changes.some((change) => change.name === it.name)
  const kept = (await brokerCandidates(await client.node(id), id)).filter(
    // What is set for this broker alone says nothing about the others.
    (it) => !isChanged(it) && (isOne || it.source !== DYNAMIC_BROKER_CONFIG),
  )
  return [...kept, ...changes.map((change) => ({ ...change, source }))]
}

/** The first of the key's synonyms that has a value counts, at the strongest level: the lowest source. */
function inheritedValue(
  key: TopicConfigName,
  candidates: readonly Candidate[],
): string | undefined {
  for (const synonym of synonymsOfTopicKey(key)) {
    const set = candidates.filter(({ name, value }) => name === synonym.key && value !== null)
    const value = set.sort((a, b) => a.source - b.source)[0]?.value
    if (typeof value === 'string') return convertSynonym(synonym, value)
  }
  return undefined
}
