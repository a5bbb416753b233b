/** Finds the internal topics that the brokers need, but cannot create. */
import { INTERNAL_TOPICS, SCHEMAS_TOPIC } from '#kafka/metadata'
import type { ClusterClient } from '#client'
import { missingTopics } from '#client/admin'
import { readEvents } from '#client/http'
import { attempt } from './attempt.ts'
import type { BrokerFacts, ClusterFacts, Uncreatable } from './cluster-facts.ts'
import { settingText } from './topic-facts.ts'

const REGISTRY_LISTENER = 'schema.registry.listener'
/** A broker repeats its line every minute while a client waits. */
const RECENT_MS = 600_000

/** The brokers' settings that {@link gatherUncreatable} reads. */
export const INTERNAL_TOPIC_KEYS: readonly string[] = [
  ...new Set(INTERNAL_TOPICS.map(({ replicationKey }) => replicationKey)),
  'default.replication.factor',
  REGISTRY_LISTENER,
]

export async function gatherUncreatable(
  client: ClusterClient,
  facts: Pick<ClusterFacts, 'brokers' | 'nodes'>,
  unknown: string[],
): Promise<Uncreatable[]> {
  const refused = await refusedLately(client, facts, unknown)
  const foreseen = tooFewBrokers(facts).filter(
    (it) => !refused.some((r) => r.topic === it.topic && r.lacksBrokers),
  )
  const suspects = [...refused, ...foreseen]
  if (suspects.length === 0) return []
  // A list of all topics would not tell a missing one from one that the user may not describe.
  const missing = await attempt('Internal topics', unknown, () =>
    missingTopics(client, [...new Set(suspects.map(({ topic }) => topic))]),
  )
  return suspects.filter(({ topic }) => missing?.includes(topic) === true)
}

/** Needs no HTTP port and no client that has tried, and works with Apache Kafka. */
function tooFewBrokers({ brokers }: Pick<ClusterFacts, 'brokers'>): Uncreatable[] {
  return INTERNAL_TOPICS.flatMap(({ name: topic, feature, replicationKey }) =>
    brokers.flatMap(({ id, settings }) => {
      const factor = unreachableFactor(brokers, id, replicationKey)
      if (factor === null) return []
      if (topic === SCHEMAS_TOPIC && !settings?.get(REGISTRY_LISTENER)?.value) return []
      const reason = `${topic}, for ${feature}: broker ${id} has ${settingText(factor)}, and the cluster has ${brokers.length} broker(s)`
      return [{ topic, reason, isWanted: false, lacksBrokers: true }]
    }),
  )
}

/** The broker's setting, if it asks for more replicas than there are brokers. */
function unreachableFactor(brokers: readonly BrokerFacts[], id: number, key: string) {
  const factor = brokers.find((it) => it.id === id)?.settings?.get(key)
  return factor !== undefined && Number(factor.value) > brokers.length ? factor : null
}

/** The last refusal of each topic, whatever its cause. */
async function refusedLately(
  { io, timeoutMs }: ClusterClient,
  { brokers, nodes }: Pick<ClusterFacts, 'brokers' | 'nodes'>,
  unknown: string[],
): Promise<Uncreatable[]> {
  const asked = Array.from(nodes.found, async ([id, { address, report }]) => {
    const what = `Refused topics of broker ${id}`
    const events = await attempt(what, unknown, () =>
      readEvents(io.fetchJson, address, timeoutMs, ({ message }) =>
        unknown.push(`${what}: ${message}`),
      ),
    )
    return (events ?? [])
      .filter(
        ({ event, atMs }) => event === 'topic.not_created' && report.nowMs - atMs <= RECENT_MS,
      )
      .map(({ fields, message }) => ({
        topic: String(fields['resource']),
        reason: `broker ${id}: ${message}`,
        isWanted: true,
        lacksBrokers: unreachableFactor(brokers, id, String(fields['setting'])) !== null,
      }))
  })
  // Brokers may differ in their settings. One whose cause lasts counts.
  const all = (await Promise.all(asked))
    .flat()
    .sort((a, b) => Number(a.lacksBrokers) - Number(b.lacksBrokers))
  return [...new Map(all.map((it) => [it.topic, it])).values()]
}
