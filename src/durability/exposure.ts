/** What a loss of power would cost now, put together from what all nodes say of their replicas. Pure. */
import type { NodeReplicas, ReplicaDurability } from '../client/http/index.ts'
import { recordsLost, recordsOnFewerDisks } from '../replication/index.ts'
import type { Racks } from './topic-facts.ts'

/** Committed records that would be gone. */
export interface Loss {
  /** If the copy that has the most on its disk leads afterwards. */
  readonly records: number
  /** If the one that has the least does: all in sync may be elected. */
  readonly atWorst: number
}

export interface PartitionExposure {
  readonly topic: string
  readonly partition: number
  readonly leader: number
  readonly highWatermark: number
  readonly isr: readonly number[]
  readonly onNoDisk: number
  /** On fewer than {@link disks}. */
  readonly onFewerDisks: number
  readonly disks: number
  /** By domain: a rack, `(no rack)` for all brokers that name none, `(all)`. */
  readonly lostWith: ReadonlyMap<string, Loss>
}

export const NO_RACK = '(no rack)'
export const EVERYTHING = '(all)'

/**
 * Partitions whose leader has answered, in order of names and numbers.
 *
 * @param leaders what all nodes said first
 * @param disks what all nodes said after that: so what was committed then may be on disks by now, but not the other way round
 * @param diskCount how many disks are wanted; null: `min.insync.replicas`
 */
export function exposureOf(
  leaders: readonly NodeReplicas[],
  disks: readonly NodeReplicas[],
  racks: Racks,
  diskCount: number | null,
): PartitionExposure[] {
  const durable = durableEnds(disks)
  const domains = [...new Set(Array.from(racks.values(), (rack) => rack ?? NO_RACK)), EVERYTHING]
  const found = leaders.flatMap(({ nodeId, replicas }) =>
    replicas.flatMap((replica) => {
      const { leader, topic, partition, highWatermark, logStart } = replica
      if (leader === null) return []
      const ends = leader.isr.map((id) => ({
        nodeId: id,
        // Whoever is in sync has all that is committed, even if it said less a moment ago.
        ackedEnd: highWatermark,
        durableEnd: durable.get(keyOf(id, replica)) ?? -1,
      }))
      const onFewer = (count: number): number =>
        recordsOnFewerDisks(ends, count, logStart, highWatermark)
      const lossIn = (domain: string): Loss => {
        const isDark = (id: number): boolean =>
          domain === EVERYTHING || (racks.get(id) ?? NO_RACK) === domain
        const atWorst = leader.isr.every(isDark) ? onFewer(ends.length) : 0
        return { records: recordsLost(ends, isDark, logStart, highWatermark), atWorst }
      }
      const count = diskCount ?? leader.minIsr
      return [
        {
          topic,
          partition,
          leader: nodeId,
          highWatermark,
          isr: leader.isr,
          onNoDisk: onFewer(1),
          onFewerDisks: onFewer(count),
          disks: count,
          lostWith: new Map(domains.map((domain) => [domain, lossIn(domain)])),
        },
      ]
    }),
  )
  return found.sort((a, b) =>
    a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1,
  )
}

function durableEnds(nodes: readonly NodeReplicas[]): Map<string, number> {
  const ends = new Map<string, number>()
  for (const { nodeId, replicas } of nodes) {
    for (const replica of replicas) ends.set(keyOf(nodeId, replica), replica.durableEnd)
  }
  return ends
}

/** Of a replica: in one leader epoch alone its offsets mean the same as the leader's. */
function keyOf(nodeId: number, { topic, partition, leaderEpoch }: ReplicaDurability): string {
  return `${nodeId} ${topic} ${partition} ${leaderEpoch}`
}

export interface ClusterExposure {
  readonly partitions: number
  readonly onNoDisk: number
  readonly onFewerDisks: number
  readonly lostWith: ReadonlyMap<string, Loss>
}

/** Added up. */
export function sumOf(partitions: readonly PartitionExposure[]): ClusterExposure {
  const lostWith = new Map<string, Loss>()
  let onNoDisk = 0
  let onFewerDisks = 0
  for (const partition of partitions) {
    onNoDisk += partition.onNoDisk
    onFewerDisks += partition.onFewerDisks
    for (const [domain, { records, atWorst }] of partition.lostWith) {
      const sum = lostWith.get(domain) ?? { records: 0, atWorst: 0 }
      lostWith.set(domain, { records: sum.records + records, atWorst: sum.atWorst + atWorst })
    }
  }
  return { partitions: partitions.length, onNoDisk, onFewerDisks, lostWith }
}
