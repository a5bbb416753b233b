/**
 * Throttles reassignments with the same keys that Kafka's own tool sets (KIP-73). Topic keys list
 * the throttled sending and receiving replicas. Broker keys set the rate in bytes per second.
 *
 * Operators and other tools set these keys too, so a command removes only its own part of them.
 */
import { byTopic, partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { ClusterClient } from '../cluster-client.ts'
import { nullOnError } from '../partial.ts'
import type { OnMissing } from '../partial.ts'
import { alterConfigs, alterTopicConfigs, describeTopicConfigs } from './configs.ts'
import type { ConfigChange, TargetChanges } from './configs.ts'
import { listReassignments } from './reassignments.ts'
import type { Reassignment } from './reassignments.ts'
import {
  allTo,
  brokerTarget,
  ratesOf,
  REPLICATION_RATES,
  running,
  throttleKeysOf,
} from './throttle-rates.ts'

const TOPIC_KEYS = [
  'leader.replication.throttled.replicas',
  'follower.replication.throttled.replicas',
] as const

/** A list of throttled replicas holds this, or pairs `partition:broker`. */
const ALL_REPLICAS = '*'

/** Where data is copied from and to. */
export interface Copy extends TopicPartition {
  readonly sources: readonly number[]
  readonly targets: readonly number[]
}

export function copyOf({ topic, partition, replicas, adding }: Reassignment): Copy {
  const sources = replicas.filter((id) => !adding.includes(id))
  return { topic, partition, sources, targets: adding }
}

/** What {@link setThrottle} has changed. */
export interface ThrottleChanges {
  readonly added: readonly Listed[]
  /** The former rates, by broker id. */
  readonly rates: ReadonlyMap<number, readonly ConfigChange[]>
}

/** One entry of a topic's list of throttled replicas. */
export interface Listed {
  readonly topic: string
  readonly key: string
  readonly pair: string
}

/** Adds the copies to their topics' lists, and sets the rate of their brokers. Throws KafkaError. */
export async function setThrottle(
  client: ClusterClient,
  copies: readonly Copy[],
  bytesPerSecond: number,
): Promise<ThrottleChanges> {
  const before = await readLists(client, topicsOf(copies))
  const added = missingEntries(copies, before)
  await writeLists(client, added, [...before, ...added])
  const rates = new Map<number, ConfigChange[]>()
  for (const id of await running(client, brokersOf(copies))) {
    rates.set(id, await ratesOf(client, id))
    await alterConfigs(
      client,
      brokerTarget(id),
      allTo(REPLICATION_RATES, String(bytesPerSecond)),
      false,
    )
  }
  return { added, rates }
}

/** The entries that the copies need, and that the lists do not cover yet. */
export function missingEntries(copies: readonly Copy[], listed: readonly Listed[]): Listed[] {
  const known = new Set(listed.map(nameOf))
  return throttledReplicas(copies)
    .flatMap(({ target, changes }) => listedIn(target.name, changes))
    .filter((it) => !known.has(nameOf(it)) && !known.has(nameOf({ ...it, pair: ALL_REPLICAS })))
}

export function brokersOf(copies: readonly Copy[]): number[] {
  return [...new Set(copies.flatMap(({ sources, targets }) => [...sources, ...targets]))]
}

/**
 * Takes back what {@link setThrottle} has changed. Returns false if it has left the rates, because
 * other replicas are moving and may depend on them. Throws KafkaError.
 */
export async function undoThrottle(
  client: ClusterClient,
  { added, rates }: ThrottleChanges,
): Promise<boolean> {
  const names = new Set(added.map(nameOf))
  const listed = await readLists(client, topicsOf(added))
  await writeLists(
    client,
    added,
    listed.filter((it) => !names.has(nameOf(it))),
  )
  if ((await listReassignments(client)).length > 0) return false
  for (const id of await running(client, [...rates.keys()])) {
    await alterConfigs(client, brokerTarget(id), rates.get(id) ?? [], false)
  }
  return true
}

/**
 * Removes the partitions from their topics' lists, and the rates of those of their brokers that no
 * list names any more. Throws KafkaError.
 */
export async function releaseThrottle(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
): Promise<void> {
  const names = new Set(partitions.map(partitionName))
  const isReleased = ({ topic, pair }: Listed): boolean =>
    names.has(partitionName({ topic, partition: Number.parseInt(pair, 10) }))
  const removed = (await readLists(client, topicsOf(partitions))).filter(isReleased)
  if (removed.length === 0) return
  const { topics } = await client.metadata(null)
  let isComplete = true
  const listed = await readLists(
    client,
    topics.map(({ name }) => name ?? ''),
    () => {
      isComplete = false
    },
  )
  const left = listed.filter((it) => !isReleased(it))
  await writeLists(client, removed, left)
  // A list that the user may not read can name any broker.
  if (!isComplete || left.some(({ pair }) => pair === ALL_REPLICAS)) return
  const brokerOf = ({ pair }: Listed): number => Number(pair.split(':')[1])
  const needed = new Set(left.map(brokerOf))
  for (const id of await running(client, removed.map(brokerOf))) {
    if (!needed.has(id))
      await alterConfigs(client, brokerTarget(id), allTo(REPLICATION_RATES, null), false)
  }
}

export async function readLists(
  client: ClusterClient,
  topics: readonly string[],
  onMissing?: OnMissing,
): Promise<Listed[]> {
  const configs = await describeTopicConfigs(client, topics, TOPIC_KEYS, onMissing)
  return [...configs].flatMap(([topic, values]) => listedIn(topic, values))
}

/** Writes the lists in which an entry has `changed`, and deletes those that are empty. */
export async function writeLists(
  client: ClusterClient,
  changed: readonly Listed[],
  all: readonly Listed[],
): Promise<void> {
  const allByTopic = Map.groupBy(all, ({ topic }) => topic)
  const targets = [...Map.groupBy(changed, ({ topic }) => topic)].map(([topic, entries]) => ({
    target: { kind: 'topic', name: topic } as const,
    changes: [...new Set(entries.map(({ key }) => key))].map((name) => {
      const list = allByTopic.get(topic)?.filter(({ key }) => key === name) ?? []
      return { name, value: list.map(({ pair }) => pair).join(',') || null }
    }),
  }))
  await alterTopicConfigs(client, targets)
}

function listedIn(topic: string, lists: readonly ConfigChange[]): Listed[] {
  return lists.flatMap(({ name: key, value }) =>
    (value?.match(/[^\s,]+/g) ?? []).map((pair) => ({ topic, key, pair })),
  )
}

export function nameOf({ topic, key, pair }: Listed): string {
  return `${topic} ${key} ${pair}`
}

function topicsOf(items: readonly { readonly topic: string }[]): string[] {
  return [...new Set(items.map(({ topic }) => topic))]
}

/** Builds each topic's lists of throttled replicas. */
export function throttledReplicas(copies: readonly Copy[]): TargetChanges[] {
  const pairs = ({ partition }: Copy, ids: readonly number[]): string[] =>
    ids.map((id) => `${partition}:${id}`)
  return byTopic(copies).map(({ topic, items }) => {
    const sending = items.flatMap((copy) => pairs(copy, copy.sources)).join(',')
    const receiving = items.flatMap((copy) => pairs(copy, copy.targets)).join(',')
    const [leader, follower] = TOPIC_KEYS
    return {
      target: { kind: 'topic', name: topic },
      changes: [
        { name: leader, value: sending },
        { name: follower, value: receiving },
      ],
    }
  })
}

/** The topics and brokers that have a throttle. */
export interface Throttles {
  readonly topics: readonly string[]
  readonly brokers: readonly number[]
}

export function hasThrottles({ topics, brokers }: Throttles): boolean {
  return topics.length > 0 || brokers.length > 0
}

/**
 * Finds all throttles of replication and of moves between log dirs, including those that other tools have set.
 *
 * @param onMissing is told of each topic and broker whose configuration cannot be read
 */
export async function findThrottles(
  client: ClusterClient,
  onMissing?: OnMissing,
): Promise<Throttles> {
  const { topics, brokers } = await client.metadata(null)
  const listed = await readLists(
    client,
    topics.map(({ name }) => name ?? ''),
    onMissing,
  )
  const limited = await Promise.all(
    brokers.map(async ({ nodeId }) => {
      const keys = await nullOnError(throttleKeysOf(client, nodeId), onMissing)
      return keys !== null && keys.length > 0 ? [nodeId] : []
    }),
  )
  return { topics: topicsOf(listed), brokers: limited.flat() }
}

/** Removes all throttles that {@link findThrottles} finds, and returns them. Throws KafkaError. */
export async function clearThrottles(client: ClusterClient): Promise<Throttles> {
  const throttles = await findThrottles(client)
  await alterTopicConfigs(
    client,
    throttles.topics.map((name) => ({
      target: { kind: 'topic', name },
      changes: allTo(TOPIC_KEYS, null),
    })),
  )
  for (const id of throttles.brokers) {
    const keys = await throttleKeysOf(client, id)
    await alterConfigs(client, brokerTarget(id), allTo(keys, null), false)
  }
  return throttles
}
