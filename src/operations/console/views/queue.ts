/**
 * The view of a share group: the records in flight, as the partition leaders report them, and where
 * the group's dead letters go.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { KafkaError } from '#client'
import type { ClusterClient } from '#client'
import { describeConfigs } from '#client/admin'
import { readQueue } from '#client/http'
import type { QueueRow } from '#client/http'
import { explainQueues } from '#operations/doctor'
import type { Deliveries, Queue } from '../contract/index.ts'
import { missingTexts } from '../core/cluster.ts'
import type { Cluster } from '../core/cluster.ts'

const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name'

export interface QueueFacts {
  readonly queue: Queue
  deliveriesIn(partition: TopicPartition): Deliveries | 'idle' | 'unknown'
  problemIn(partition: TopicPartition): string | null
  /** Null if a partition's leader could not be asked. */
  inFlightWith(memberId: string): number | null
}

export async function queueFacts(
  cluster: Cluster,
  client: ClusterClient,
  group: string,
  partitions: readonly TopicPartition[],
): Promise<QueueFacts> {
  const [nodes, topics] = await Promise.all([cluster.nodes.get(), cluster.topics.get()])
  const { rows, missing } = await readQueue(client, group, nodes)
  const topicsByName = new Map(topics.map((it) => [it.topic, it]))
  const rowsByName = new Map(rows.map((it) => [partitionName(it), it]))
  const deliveriesIn: QueueFacts['deliveriesIn'] = (it) => {
    const row = rowsByName.get(partitionName(it))
    if (row !== undefined) return deliveriesOf([row])
    const leader = topicsByName.get(it.topic)?.partitions[it.partition]?.leader ?? -1
    return leader < 0 || missing.has(leader) ? 'unknown' : 'idle'
  }
  const unasked = partitions.filter((it) => deliveriesIn(it) === 'unknown').length
  const unknown = unasked > 0 ? missingTexts(missing) : []
  const topic = await deadLetterTopicOf(client, group, unknown)
  const held = Map.groupBy(
    rows.flatMap(({ holders }) => holders),
    ({ memberId }) => memberId,
  )
  return {
    queue: {
      deliveries: rows.length === 0 ? null : deliveriesOf(rows),
      unasked,
      deadLetters: typeof topic === 'string' ? { topic, exists: topicsByName.has(topic) } : topic,
      failingDeadLetters: rows.filter((it) => it.deadLetterProblem !== null).length,
      accepts: explainQueues(topics, nodes.racks),
      unknown,
    },
    deliveriesIn,
    problemIn: (it) => rowsByName.get(partitionName(it))?.deadLetterProblem ?? null,
    inFlightWith: (memberId) =>
      unasked > 0 ? null : (held.get(memberId) ?? []).reduce((sum, it) => sum + it.records, 0),
  }
}

/** @param rows at least one */
function deliveriesOf(rows: readonly QueueRow[]): Deliveries {
  const sum = (figure: keyof Deliveries): number => rows.reduce((all, it) => all + it[figure], 0)
  return {
    inFlight: sum('inFlight'),
    waiting: sum('waiting'),
    redelivered: sum('redelivered'),
    dead: sum('dead'),
    sinceMs: rows.reduce((first, it) => Math.min(first, it.sinceMs), Infinity),
  }
}

/** Null if the group has none. Undefined if its settings cannot be read: `unknown` then says why. */
async function deadLetterTopicOf(
  client: ClusterClient,
  group: string,
  unknown: string[],
): Promise<string | null | undefined> {
  try {
    const settings = await describeConfigs(client, { kind: 'group', name: group })
    return settings.find(({ name }) => name === DEAD_LETTER_TOPIC)?.value || null
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    unknown.push(`Its dead-letter topic is not known: ${error.message}`)
    return undefined
  }
}
