/**
 * Finds dynamic broker settings and topic settings that have no effect. A Highwater node says so in
 * the documentation of each such key. An Apache Kafka broker obeys these keys, and so causes no
 * finding.
 */
import { reasonInDocumentation } from '#kafka/metadata'
import type { ClusterClient } from '#client'
import { describeConfigs, describeTopicConfigs } from '#client/admin'
import type { Broker, ConfigValue } from '#client/admin'
import { attempt } from './attempt.ts'
import type { ClusterFacts, IneffectiveSetting } from './cluster-facts.ts'
import { TOPICS_PER_REQUEST } from './gather-topics.ts'

/** Asks only where the settings could be read before; `unknown` already lists the others. */
export async function gatherIneffective(
  client: ClusterClient,
  { brokers, topics }: ClusterFacts,
  unknown: string[],
): Promise<IneffectiveSetting[]> {
  const found = await attempt('Settings without effect', unknown, () =>
    Promise.all([
      ...brokers.filter(({ settings }) => settings !== null).map((it) => ofBroker(client, it)),
      ofTopics(
        client,
        topics.filter((it) => !it.areSettingsHidden).map(({ topic }) => topic),
      ),
    ]),
  )
  return found?.flat() ?? []
}

/** Leaves out a broker's file: nearly each has such keys, and the node warns of them at its start. */
async function ofBroker(client: ClusterClient, { id }: Broker): Promise<IneffectiveSetting[]> {
  const values = await describeConfigs(client, { kind: 'broker', name: String(id) }, true)
  return values.flatMap(({ name: key, source, documentation }) => {
    const reason = reasonInDocumentation(documentation)
    if (reason === undefined || (source !== 'broker' && source !== 'all brokers')) return []
    return { owner: source === 'broker' ? `broker ${id}` : source, key, reason }
  })
}

/** Documentation is long, so this asks for it once for all topics with the same values. */
async function ofTopics(
  client: ClusterClient,
  topics: readonly string[],
): Promise<IneffectiveSetting[]> {
  const described = new Map<string, readonly ConfigValue[]>()
  const found: IneffectiveSetting[] = []
  for (let first = 0; first < topics.length; first += TOPICS_PER_REQUEST) {
    const some = topics.slice(first, first + TOPICS_PER_REQUEST)
    for (const [topic, values] of await describeTopicConfigs(client, some, null)) {
      const own = values
        .filter(isOfTopic)
        .map(({ name, value }) => `${name}=${value}`)
        .join()
      if (own !== '' && !described.has(own)) {
        const all = await describeConfigs(client, { kind: 'topic', name: topic }, true)
        described.set(own, all.filter(isOfTopic))
      }
      for (const { name: key, documentation } of described.get(own) ?? []) {
        const reason = reasonInDocumentation(documentation)
        if (reason !== undefined) found.push({ owner: `topic ${topic}`, key, reason })
      }
    }
  }
  return found
}

function isOfTopic({ source }: ConfigValue): boolean {
  return source === 'topic'
}
