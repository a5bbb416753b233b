/**
 * Reads the sizes of topics from the nodes that lead them, and computes how many records per second
 * the topics receive.
 */
import type { LogSize } from '#broker/http'
import type { TopicFacts } from '#operations/doctor'
import type { TopicSize } from '../contract/index.ts'
import type { Cluster } from '../core/cluster.ts'
import type { Context } from '../core/endpoint.ts'

/** By topic. A topic is absent if one of its leaders did not answer. */
export type Sizes = ReadonlyMap<string, TopicSize>

/** Up to this many are asked for by name, which keeps the URL short. */
const NAMED_MAX = 10
const RATE_SPAN_MS = 10_000

/** Asks each node for a few topics at a time. */
export async function sizesOfSome(cluster: Cluster, topics: readonly TopicFacts[]): Promise<Sizes> {
  const sizes: Array<[string, TopicSize]> = []
  for (let first = 0; first < topics.length; first += NAMED_MAX) {
    const some = topics.slice(first, first + NAMED_MAX)
    const query = some.map(({ topic }) => `topic=${topic}`).join('&')
    sizes.push(...(await readSizes(cluster, some, `/console/node/sizes?${query}`)))
  }
  return new Map(sizes)
}

/** Asks each node once, for all that it has. */
export function sizesOfAll(cluster: Cluster, topics: readonly TopicFacts[]): Promise<Sizes> {
  return readSizes(cluster, topics, '/console/node/sizes/all')
}

async function readSizes(
  cluster: Cluster,
  topics: readonly TopicFacts[],
  path: string,
): Promise<Sizes> {
  const { answers } = await cluster.askAll<LogSize[]>(path)
  const known = new Map(
    topics
      .filter(({ partitions }) => partitions.every(({ leader }) => answers.has(leader)))
      .map(({ topic, partitions }) => [
        topic,
        { partitions, size: { bytes: 0, records: 0, appended: 0 } },
      ]),
  )
  for (const [node, logs] of answers) {
    for (const log of logs) {
      const sum = known.get(log.topic)
      if (sum?.partitions[log.partition]?.leader !== node) continue
      sum.size.bytes += log.sizeBytes
      sum.size.records += log.logEnd - log.logStart
      sum.size.appended += log.logEnd
    }
  }
  return new Map(Array.from(known, ([topic, { size }]) => [topic, size]))
}

/** The recent readings of each open view, the oldest first. A view has a client of its own. */
const readings = new WeakMap<Context['client'], Array<{ atMs: number; sizes: Sizes }>>()

/** Notes a reading. Returns a function for the records a second since an earlier one; null without one. */
export function ratesOf({ client }: Context, sizes: Sizes): (topic: string) => number | null {
  const atMs = client.nowMs()
  const earlier = (readings.get(client) ?? []).filter((it) => atMs - it.atMs <= RATE_SPAN_MS)
  readings.set(client, [...earlier, { atMs, sizes }])
  return (topic) => {
    const first = earlier.find((it) => it.atMs < atMs && it.sizes.has(topic))
    const [before, now] = [first?.sizes.get(topic), sizes.get(topic)]
    if (!first || !before || !now) return null
    return (Math.max(0, now.appended - before.appended) * 1_000) / (atMs - first.atMs)
  }
}
