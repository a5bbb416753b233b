/**
 * The views of the topic list and of a single topic. The list reads only the data that it needs to
 * sort and to fill the rows shown.
 */
import * as v from 'valibot'
import { slices, sortedByText } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { KafkaError } from '#client'
import { describeTopicConfigs, describeTopics, nearestName, whyNoTrim } from '#client/admin'
import type { TopicFacts } from '#operations/doctor'
import type { TopicOwner, TopicRow, TopicSize, Views } from '../contract/index.ts'
import { parseOrder } from '../contract/order.ts'
import { hasSettings, topicFacts } from '../core/cluster.ts'
import type { Cluster } from '../core/cluster.ts'
import { firstOf, inOrder, listQuery, matches, topicName } from '../core/endpoint.ts'
import type { Context, Endpoint } from '../core/endpoint.ts'
import { ownersOf } from '../core/owners.ts'
import { serviceOf, troubleOf } from '../core/service.ts'
import { storesIn } from '../core/stores.ts'
import { ratesOf, sizesOfAll, sizesOfSome } from './topic-sizes.ts'
import type { Sizes } from './topic-sizes.ts'

/** Keeps each request short on the broker's loop. */
const TOPICS_PER_REQUEST = 10
const COLUMNS_OF_SIZES = new Set(['records', 'size', 'rate'])

export const WHY_INTERNAL_STAYS =
  'The topic is internal: the cluster keeps the state of groups or transactions in it, and finds that state by the number of partitions'

/** A row of the list: one topic, or all those of an owner. */
interface Entry
  extends Pick<TopicRow, 'topic' | 'owner' | 'folded'>, Pick<TopicFacts, 'partitions'> {
  readonly parts: readonly TopicFacts[]
}

export const topicNames: Endpoint<Views['topicNames']> = {
  query: v.object(listQuery),
  everyMs: 2_000,
  async run({ cluster }, { search, limit, order }) {
    const [found, nodes] = await Promise.all([matching(cluster, search), cluster.nodes.get()])
    const { rows, total } = firstOf(inOrder(found, order, { topic: (it) => it.topic }), limit)
    return { rows: rows.map((it) => ({ topic: it.topic, service: serviceOf([it], nodes) })), total }
  },
}

export const topics: Endpoint<Views['topics']> = {
  query: v.object({
    ...listQuery,
    hidesInternal: v.optional(v.boolean()),
    foldsOwned: v.optional(v.boolean()),
  }),
  everyMs: 1_000,
  async run(context, { search, limit, order, hidesInternal, foldsOwned = false }) {
    const { cluster } = context
    const found = await matching(cluster, search)
    const visible = found.filter(({ isInternal }) => !(isInternal && hidesInternal))
    const [owners, nodes] = await Promise.all([ownersByTopic(cluster), cluster.nodes.get()])
    const listed = entriesOf(visible, owners, foldsOwned)
      .map((it) => ({ ...it, service: serviceOf(it.parts, nodes) }))
      .sort((a, b) => troubleOf(b.service) - troubleOf(a.service))
    const ordered = inOrder(listed, order, {
      topic: (it) => it.topic,
      state: (it) => -troubleOf(it.service),
      partitions: (it) => it.partitions.length,
      replicas: (it) => replicasOf(it)[0],
    })
    const needsAll = COLUMNS_OF_SIZES.has(parseOrder(order).column)
    const measured = needsAll ? ordered : ordered.slice(0, limit)
    const parts = measured.flatMap((it) => it.parts)
    const sizes = sumSizes(measured, await (needsAll ? sizesOfAll : sizesOfSome)(cluster, parts))
    const rateOf = ratesOf(context, sizes)
    const shown = inOrder(ordered, order, {
      records: (it) => sizes.get(it.topic)?.records,
      size: (it) => sizes.get(it.topic)?.bytes,
      rate: (it) => rateOf(it.topic),
    }).slice(0, limit)
    const overrides = await overridesOf(
      context,
      shown.flatMap((it) => (it.folded.length > 0 ? [] : it.parts)),
    )
    const rows = shown.map((facts) => ({
      topic: facts.topic,
      owner: facts.owner,
      folded: facts.folded,
      partitions: facts.partitions.length,
      replicas: replicasOf(facts),
      service: facts.service,
      size: sizes.get(facts.topic) ?? null,
      rate: rateOf(facts.topic),
      overrides: facts.folded.length > 0 ? [] : (overrides.get(facts.topic) ?? null),
    }))
    const internal = found.filter((it) => it.isInternal).length
    return { rows, total: listed.length, internal, topicCount: visible.length }
  },
}

export const topic: Endpoint<Views['topic']> = {
  query: v.object({ topic: topicName }),
  everyMs: 1_000,
  async run({ cluster, client }, query) {
    const facts = await topicFacts(client, query.topic)
    return {
      owner: (await ownersByTopic(cluster)).get(facts.topic) ?? null,
      partitions: facts.partitions.length,
      size: (await sizesOfSome(cluster, [facts])).get(facts.topic) ?? null,
      noChanges: facts.isInternal ? WHY_INTERNAL_STAYS : null,
      noPurge: whyNoTrim(facts.cleanupPolicy.value),
    }
  },
}

export const missingTopic: Endpoint<Views['missingTopic']> = {
  query: v.object({ topic: v.pipe(v.string(), v.maxLength(1_000)) }),
  everyMs: 2_000,
  async run({ cluster, client }, query) {
    const names = (await cluster.topics.recent()).map((it) => it.topic)
    if (names.includes(query.topic)) return null
    try {
      // The shared list may be older than the topic.
      await describeTopics(client, [query.topic])
      return null
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      const { TOPIC_AUTHORIZATION_FAILED, UNKNOWN_TOPIC_OR_PARTITION, INVALID_TOPIC_EXCEPTION } =
        errorCodes
      const { errorCode } = error
      const isDenied = errorCode === TOPIC_AUTHORIZATION_FAILED
      const isUnknown =
        errorCode === UNKNOWN_TOPIC_OR_PARTITION || errorCode === INVALID_TOPIC_EXCEPTION
      if (!isDenied && !isUnknown) throw error
      return { isDenied, nearest: nearestName(query.topic, names) }
    }
  },
}

/** By name, internal topics last. */
async function matching(cluster: Cluster, search: string): Promise<TopicFacts[]> {
  return (await cluster.topics.recent())
    .filter((it) => matches(it.topic, search))
    .sort((a, b) => Number(a.isInternal) - Number(b.isInternal))
}

async function ownersByTopic(cluster: Cluster): Promise<Map<string, TopicOwner>> {
  const [owners, stores] = await Promise.all([ownersOf(cluster), storesIn(cluster)])
  return new Map(
    owners.flatMap(({ kind, name, topics: owned }) =>
      owned.map(
        (it) =>
          [it.topic, { kind, name, isStore: kind === 'log' && stores.get(name) === true }] as const,
      ),
    ),
  )
}

/** Folded rows come after the user's own topics, and before the internal ones. */
function entriesOf(
  all: readonly TopicFacts[],
  owners: ReadonlyMap<string, TopicOwner>,
  folds: boolean,
): Entry[] {
  const byName = Map.groupBy(all, (it) => (folds && owners.get(it.topic)?.name) || it.topic)
  const entries = Array.from(byName, ([name, parts]) => {
    const owner = owners.get(parts[0]?.topic ?? name) ?? null
    const folded = folds && owner !== null ? parts.map((it) => it.topic) : []
    return { topic: name, owner, folded, parts, partitions: parts.flatMap((it) => it.partitions) }
  })
  const folded = sortedByText(
    entries.filter((it) => it.folded.length > 0),
    (it) => it.topic,
  )
  const isInternal = ({ parts }: Entry): number => Number(parts.some((it) => it.isInternal))
  return [...entries.filter((it) => it.folded.length === 0), ...folded].sort(
    (a, b) => isInternal(a) - isInternal(b),
  )
}

/** By row. A row is absent if one of its topics is. */
function sumSizes(entries: readonly Entry[], sizes: Sizes): Sizes {
  const known = entries.filter(({ parts }) => parts.every((it) => sizes.has(it.topic)))
  return new Map(
    known.map(({ topic: name, parts }) => {
      const sum = (key: keyof TopicSize): number =>
        parts.reduce((total, it) => total + (sizes.get(it.topic)?.[key] ?? 0), 0)
      return [name, { bytes: sum('bytes'), records: sum('records'), appended: sum('appended') }]
    }),
  )
}

function replicasOf({ partitions }: Entry): TopicRow['replicas'] {
  const counts = new Set(partitions.map(({ replicas }) => replicas.length))
  return [Math.min(...counts), Math.max(...counts)]
}

/** Leaves out a topic whose settings are hidden, or that was deleted meanwhile. */
async function overridesOf(
  { client }: Context,
  shown: readonly TopicFacts[],
): Promise<Map<string, string[]>> {
  const names = shown.filter(hasSettings).map((it) => it.topic)
  const overrides = new Map<string, string[]>()
  for (const some of slices(names, TOPICS_PER_REQUEST)) {
    for (const [owner, values] of await describeTopicConfigs(client, some, null, () => {})) {
      const own = values.filter(({ source }) => source === 'topic')
      overrides.set(
        owner,
        own.map(({ name, value }) => `${name}=${value ?? ''}`),
      )
    }
  }
  return overrides
}
