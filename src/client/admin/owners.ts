/**
 * Says to which replicated log or job queue a topic or a group belongs, on any Kafka cluster.
 *
 * Topics have no labels, and a user's own topic may be called `orders.meta`. So a name only
 * suggests an owner. One topic proves the ownership: `NAME.meta` of a log, or `NAME.delayed` of a
 * queue. Every version of Highwater creates that topic first and deletes it last. The check looks
 * at that topic's partitions and settings, and for a log also at the log's header.
 */
import {
  evidenceTopicOf,
  OWNER_EVIDENCE,
  possibleOwnersOf,
  possibleTopicsOf,
  QUEUE_MARK,
  sortedByText,
} from '#foundation/base'
import type { OwnedTopic, OwnerName } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import type { ClusterClient, TopicMetadata } from '../cluster-client.ts'
import { batchesOf, fetchOnce } from '../consumer/fetch.ts'
import { nullOnError } from '../partial.ts'
import { describeTopicConfigs } from './configs.ts'
import type { ConfigValue } from './configs.ts'
import { findGroup } from './group-description.ts'
import { visibleTopics } from './nearest.ts'

export interface Owner extends OwnerName {
  /** Those that exist, and that the user may describe. */
  readonly topics: readonly OwnedTopic[]
  /** False if one that is not optional is missing, as after an interrupted creation or deletion. */
  readonly isWhole: boolean
  /** False if names and partitions fit, but the rest of the evidence cannot be read. */
  readonly isProven: boolean
}

const KEYS = [
  ...Object.keys({ ...OWNER_EVIDENCE.queue.settings, ...OWNER_EVIDENCE.log.settings }),
  QUEUE_MARK.name,
]

/**
 * The logs and queues that the user may see, sorted by name. Throws the client's errors.
 *
 * @param topics the names of all topics, if the caller has them
 */
export async function listOwners(
  client: ClusterClient,
  topics?: readonly string[],
): Promise<Owner[]> {
  const visible = new Set(topics ?? (await visibleTopics(client)))
  const candidates = [...visible].flatMap((topic) =>
    possibleOwnersOf(topic).filter((it) => evidenceTopicOf(it) === topic),
  )
  const owners = await findOwners(client, candidates, (topic) => visible.has(topic))
  const ofQueues = new Set(
    owners.flatMap((it) => (it.kind === 'queue' ? it.topics.map(({ topic }) => topic) : [])),
  )
  const outermost = owners.filter((it) => it.kind === 'queue' || !ofQueues.has(evidenceTopicOf(it)))
  return sortedByText(outermost, ({ name }) => name)
}

/** The topic itself need not exist. Null too if ACLs hide the evidence. Throws the client's errors. */
export async function ownerOfTopic(client: ClusterClient, topic: string): Promise<Owner | null> {
  return (await findOwners(client, possibleOwnersOf(topic)))[0] ?? null
}

/** As {@link ownerOfTopic}. A queue's two groups have the names of the topics that they read. */
export async function ownerOfGroup(client: ClusterClient, group: string): Promise<Owner | null> {
  const candidates = possibleOwnersOf(group).filter(
    (it) => it.kind === 'queue' && [it.name, evidenceTopicOf(it)].includes(group),
  )
  const [owner] = await findOwners(client, candidates)
  if (owner === undefined) return null
  const found = await nullOnError(findGroup(client, group), () => {})
  // A group of another kind is in the queue's way, and no part of it.
  const kinds = group === owner.name ? ['share'] : ['consumer', 'classic']
  return found === null || kinds.includes(found.kind) ? owner : null
}

/** The candidates that the evidence bears out. An ordinary topic costs one small request. */
async function findOwners(
  client: ClusterClient,
  candidates: readonly OwnerName[],
  isListed?: (topic: string) => boolean,
): Promise<Owner[]> {
  const evidence = await existingAmong(client, candidates.map(evidenceTopicOf))
  const likely = candidates.flatMap((it) => {
    const metadata = evidence.get(evidenceTopicOf(it))
    const fits = metadata && metadata.partitions.length >= OWNER_EVIDENCE[it.kind].partitionCount
    return fits ? [{ ...it, metadata }] : []
  })
  const asked = isListed ? [] : likely.flatMap(possibleTopicsOf).map(({ topic }) => topic)
  const existing = await existingAmong(client, asked)
  const exists = ({ topic }: OwnedTopic): boolean => isListed?.(topic) ?? existing.has(topic)
  const configs = await describeTopicConfigs(client, likely.map(evidenceTopicOf), KEYS, () => {})
  const owners: Owner[] = []
  for (const { metadata, ...it } of likely) {
    const possible = possibleTopicsOf(it)
    const isWhole = possible.every((part) => part.isOptional || exists(part))
    const topics = possible.filter(exists)
    let verdict = hasSettings(it, configs.get(evidenceTopicOf(it)), topics.length)
    // An operator may have changed the settings, or created the topics for the program.
    if (it.kind === 'log' && verdict !== true)
      verdict = (await nullOnError(hasHeader(client, metadata), () => {})) ?? verdict
    const isExact = isWhole && metadata.partitions.length === OWNER_EVIDENCE[it.kind].partitionCount
    if (verdict ?? isExact) owners.push({ ...it, topics, isWhole, isProven: verdict !== null })
  }
  return owners
}

async function existingAmong(
  client: ClusterClient,
  names: readonly string[],
): Promise<Map<string | null, TopicMetadata>> {
  const topics = names.length === 0 ? [] : (await client.metadata([...new Set(names)])).topics
  return new Map(topics.filter((it) => it.errorCode === 0).map((it) => [it.name, it]))
}

/** Null if the settings cannot be read. */
function hasSettings(
  { kind }: OwnerName,
  configs: readonly ConfigValue[] | undefined,
  topicCount: number,
): boolean | null {
  if (configs === undefined) return null
  const has = (name: string, value: string): boolean =>
    configs.some((it) => it.name === name && it.value === value)
  // A cluster's policy may have refused the small segments.
  if (kind === 'queue' && has(QUEUE_MARK.name, QUEUE_MARK.value)) return true
  const matches = Object.entries(OWNER_EVIDENCE[kind].settings).map(([name, value]) =>
    has(name, value),
  )
  // Three of a queue's names prove much already, so an operator may have changed one setting.
  return topicCount >= 3 ? matches.some(Boolean) : matches.every(Boolean)
}

/** Whether partition 0 begins as in `libraries/replicated-log/storage/format.ts`. Null if it cannot be read. */
async function hasHeader(client: ClusterClient, meta: TopicMetadata): Promise<boolean | null> {
  const leaderId = meta.partitions.find((it) => it.partitionIndex === 0)?.leaderId ?? -1
  if (leaderId < 0) return null
  const first = { topic: meta.name ?? '', partition: 0, position: 0 }
  const node = await client.node(leaderId)
  const [fetched] = (await fetchOnce(node, [first], 'read_uncommitted', 1, 0)).partitions
  if (fetched?.errorCode === errorCodes.OFFSET_OUT_OF_RANGE) return false
  if (fetched?.errorCode !== 0) return null
  try {
    const [batch] = batchesOf(fetched, 0, leaderId, 1)
    return /^\{"format":\d+,"base":\d+[,}]/.test(String(batch?.records[0]?.value?.subarray(0, 64)))
  } catch (error) {
    if (['DamagedBatchError', 'RecordsError'].includes((error as Error).name)) return null
    throw error
  }
}
