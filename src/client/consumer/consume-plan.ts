/** Turns a requested range into start and end offsets for each partition. */
import type { ClusterClient } from '../cluster-client.ts'
import type { Isolation } from '../offsets/list-offsets.ts'
import type { LogEnds, OffsetRange } from '../offsets/offset-spec.ts'
import { logEnds, resolveOffsets } from '../offsets/resolve.ts'
import { partitionName } from '../partitions.ts'
import type { TopicPartition } from '../partitions.ts'
import type { PartitionPlan } from './fetch-loop.ts'

export interface PlanOptions {
  readonly range: OffsetRange
  /** Stop at the end that the log has now. */
  readonly stopsAtEnd: boolean
  readonly isolation: Isolation
  readonly warn: (message: string) => void
}

/** Where to begin and end in each partition. */
export async function planPartitions(
  client: ClusterClient,
  partitions: readonly TopicPartition[],
  { range, stopsAtEnd, isolation, warn }: PlanOptions,
): Promise<PartitionPlan[]> {
  const ends = await logEnds(client, partitions, isolation)
  const froms = await resolveOffsets(client, partitions, range.from, ends)
  const tos = range.to === null ? null : await resolveOffsets(client, partitions, range.to, ends)
  return partitions.map(({ topic, partition }) => {
    const name = partitionName({ topic, partition })
    const known = ends.get(name) ?? { start: 0, end: 0 }
    const asked = froms.get(name) ?? known.start
    const from = within(asked, known)
    if (from !== asked) {
      warn(`${name}: offset ${asked} lies outside ${known.start} to ${known.end}; using ${from}`)
    }
    const limits = [tos?.get(name) ?? Infinity, stopsAtEnd ? known.end : Infinity]
    const to = Math.min(...limits)
    return { topic, partition, from, to: to === Infinity ? null : to }
  })
}

function within(offset: number, { start, end }: LogEnds): number {
  return Math.min(Math.max(offset, start), end)
}
