/** Asks the cluster which partitions exist and which offsets an OffsetSpec stands for. */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { ClusterClient } from '../cluster-client.ts'
import { ArgumentError } from '../errors.ts'
import { END, listOffsets, START } from './list-offsets.ts'
import type { Isolation } from './list-offsets.ts'
import type { LogEnds, OffsetSpec } from './offset-spec.ts'
import type { Counting, Origin } from './step-records.ts'

/**
 * Returns all partitions of the topics, or only those in `numbers`. Throws KafkaError,
 * ArgumentError.
 */
export async function partitionsOf(
  client: ClusterClient,
  topics: readonly string[],
  numbers: readonly number[] | null,
): Promise<TopicPartition[]> {
  const found: TopicPartition[] = []
  const listed = topics.length > 1 ? (await client.metadata(topics)).topics : []
  const led = listed.filter((it) => it.partitions.some(({ leaderId }) => leaderId >= 0))
  const byName = new Map(led.map((it) => [it.name, it]))
  for (const topic of topics) {
    // Asked for alone, a topic gets time to find a leader, or an error of its own.
    const { partitions } = byName.get(topic) ?? (await client.topic(topic))
    const existing = partitions.map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b)
    for (const partition of numbers ?? existing) {
      if (numbers !== null && !existing.includes(partition)) {
        throw new ArgumentError(
          `Cannot use partition ${partition} of topic '${topic}': it has ${existing.length}, from 0 on`,
        )
      }
      found.push({ topic, partition })
    }
  }
  return found
}

/** Start and end of partitions by {@link partitionName}. */
export async function listStartAndEndOffsets(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
  isolation: Isolation = 'read_uncommitted',
): Promise<Map<string, LogEnds>> {
  const [starts, ends] = await Promise.all([
    listOffsets(client, partitions, START, isolation),
    listOffsets(client, partitions, END, isolation),
  ])
  return new Map(
    partitions.map((partition) => {
      const name = partitionName(partition)
      return [name, { start: starts.get(name) ?? 0, end: ends.get(name) ?? 0 }]
    }),
  )
}

/**
 * Resolves `spec` to an offset in each partition, keyed by {@link partitionName}. An explicit offset
 * is returned unchanged; every other result lies within the log.
 */
export async function resolveOffsets(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
  spec: OffsetSpec,
  ends: ReadonlyMap<string, LogEnds>,
  counting: Counting,
): Promise<Map<string, number>> {
  const logs = partitions.map(({ topic, partition }) => {
    const { start = 0, end = 0 } = ends.get(partitionName(topic, partition)) ?? {}
    return { topic, partition, start, end }
  })
  const each = (offsetOf: (log: (typeof logs)[number]) => number): Map<string, number> =>
    new Map(logs.map((log) => [partitionName(log), offsetOf(log)]))
  const from = (side: keyof LogEnds): Origin[] => logs.map((log) => ({ ...log, offset: log[side] }))
  switch (spec.kind) {
    case 'start':
    case 'end':
      return each((log) => log[spec.kind])
    case 'offset':
      return each(() => spec.offset)
    case 'beforeEnd':
      return shiftByRecords(client, from('end'), -spec.count, counting)
    case 'afterStart':
      return shiftByRecords(client, from('start'), spec.count, counting)
    case 'time': {
      const firsts = await listOffsets(client, partitions, spec.timestampMs)
      return each((log) => {
        const first = firsts.get(partitionName(log)) ?? -1
        return first < 0 ? log.end : first
      })
    }
  }
}

/** Calls `stepRecords`. Few commands need it, so the others do not load the code that reads records. */
export async function shiftByRecords(
  client: ClusterClient,
  origins: readonly Origin[],
  count: number,
  counting: Counting,
): Promise<Map<string, number>> {
  const { stepRecords } = await import('./step-records.ts')
  return stepRecords(client, origins, count, counting)
}
