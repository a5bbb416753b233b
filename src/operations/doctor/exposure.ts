/** Calculates what a power cut would lose now, from the nodes' reports on their replicas. Pure. */
import { comparePartitions, PartitionMap } from '#foundation/base'
import {
  countRecordsLostOnPowerLoss,
  countRecordsFsyncedOnFewerReplicas,
} from '#broker/replication'
import type { NodeReplicas, ReplicaEnds } from '#client/http'
import type { Racks } from './facts/topic-facts.ts'

/** Committed records that would be gone. */
export interface RecordLoss {
  /** If the copy that has the most on its disk leads afterwards. */
  readonly records: number
  /** If the copy that has the least leads afterwards. Any in-sync replica may be elected. */
  readonly atWorst: number
}

export interface PartitionExposure {
  readonly topic: string
  readonly partition: number
  readonly leader: number
  readonly logStart: number
  readonly highWatermark: number
  readonly isr: readonly number[]
  readonly onNoDisk: number
  /** Committed records that are on fewer than {@link disks} disks. */
  readonly onFewerDisks: number
  readonly disks: number
  /** By domain: a rack, `(no rack)` for all brokers that name none, `(all)`. */
  readonly lostWith: ReadonlyMap<string, RecordLoss>
}

export const NO_LOSS: RecordLoss = { records: 0, atWorst: 0 }
export const NO_RACK = '(no rack)'
export const EVERYTHING = '(all)'

/**
 * The exposure of each partition whose leader has answered, sorted by topic and partition.
 *
 * @param leaders a first reading of all nodes, which gives the high watermarks
 * @param disks a later reading, which gives the durable ends. In this order, a record that was flushed before its commit never looks exposed.
 * @param diskCount how many disks are wanted; null: `min.insync.replicas`
 * @param down the brokers that are down. One that runs but does not report may be Apache Kafka's, which ignores `flush.before.ack`.
 */
export function exposureOf(
  leaders: readonly NodeReplicas[],
  disks: readonly NodeReplicas[],
  racks: Racks,
  diskCount: number | null,
  down: ReadonlySet<number> = new Set(),
): PartitionExposure[] {
  const reportedEndOf = durableEnds(disks)
  // With `flush.before.ack`, a record is committed only after every in-sync replica has flushed it.
  const durableEndOf = (id: number, led: ReplicaEnds): number =>
    led.flushBeforeAck && down.has(id) ? led.highWatermark : reportedEndOf(id, led)
  const domains = [...new Set(Array.from(racks.values(), (rack) => rack ?? NO_RACK)), EVERYTHING]
  // Most partitions of a large cluster are at rest, and share this.
  const atRest = {
    onNoDisk: 0,
    onFewerDisks: 0,
    lostWith: new Map(domains.map((it) => [it, NO_LOSS])),
  }
  const risksOf = (led: ReplicaEnds, isr: readonly number[], count: number): typeof atRest => {
    const { logStart, highWatermark } = led
    const ends = isr.map((id) => ({
      nodeId: id,
      // An in-sync replica has every committed record, even if its own report is older.
      ackedEnd: highWatermark,
      durableEnd: durableEndOf(id, led),
    }))
    const onFewer = (than: number): number =>
      countRecordsFsyncedOnFewerReplicas(ends, than, logStart, highWatermark)
    const lossIn = (domain: string): RecordLoss => {
      const isDark = (id: number): boolean =>
        domain === EVERYTHING || (racks.get(id) ?? NO_RACK) === domain
      const atWorst = isr.every(isDark) ? onFewer(ends.length) : 0
      return {
        records: countRecordsLostOnPowerLoss(ends, isDark, logStart, highWatermark),
        atWorst,
      }
    }
    const lostWith = new Map(domains.map((it) => [it, lossIn(it)]))
    return { onNoDisk: onFewer(1), onFewerDisks: onFewer(count), lostWith }
  }
  const found: PartitionExposure[] = []
  for (const { nodeId, replicas } of leaders) {
    for (const led of replicas) {
      const { leader, topic, partition, highWatermark, logStart } = led
      if (leader === null) continue
      const { isr } = leader
      const count = diskCount ?? leader.minIsr
      const isAtRest =
        Math.max(count, 1) <= isr.length &&
        isr.every((id) => durableEndOf(id, led) >= highWatermark)
      const { onNoDisk, onFewerDisks, lostWith } = isAtRest ? atRest : risksOf(led, isr, count)
      found.push({
        topic,
        partition,
        leader: nodeId,
        logStart,
        highWatermark,
        isr,
        onNoDisk,
        onFewerDisks,
        disks: count,
        lostWith,
      })
    }
  }
  return found.sort(comparePartitions)
}

/** The topics in which an in-sync replica seems to lack a committed record on its disk. */
export function exposedTopics(nodes: readonly NodeReplicas[]): Set<string> {
  const durableEndOf = durableEnds(nodes)
  const isExposed = (it: ReplicaEnds): boolean =>
    it.leader?.isr.some((id) => durableEndOf(id, it) < it.highWatermark) ?? false
  return new Set(nodes.flatMap(({ replicas }) => replicas.filter(isExposed).map((it) => it.topic)))
}

/**
 * Looks up a node's durable end in a leader's partition. It is -1 unless the node has reported one
 * in the leader's epoch, because offsets of different epochs cannot be compared.
 */
function durableEnds(nodes: readonly NodeReplicas[]): (nodeId: number, led: ReplicaEnds) => number {
  const byNode = new Map(nodes.map(({ nodeId, replicas }) => [nodeId, PartitionMap.of(replicas)]))
  return (nodeId, led) => {
    const replica = byNode.get(nodeId)?.get(led)
    return replica?.leaderEpoch === led.leaderEpoch ? replica.durableEnd : -1
  }
}

export interface ClusterExposure {
  readonly partitions: number
  readonly onNoDisk: number
  readonly onFewerDisks: number
  readonly lostWith: ReadonlyMap<string, RecordLoss>
}

/** Adds up the exposure of several partitions. */
export function sumOf(partitions: readonly PartitionExposure[]): ClusterExposure {
  const lostWith = new Map<string, RecordLoss>()
  let onNoDisk = 0
  let onFewerDisks = 0
  for (const partition of partitions) {
    onNoDisk += partition.onNoDisk
    onFewerDisks += partition.onFewerDisks
    partition.lostWith.forEach(({ records, atWorst }, domain) => {
      if (records + atWorst === 0 && lostWith.has(domain)) return
      const sum = lostWith.get(domain) ?? NO_LOSS
      lostWith.set(domain, { records: sum.records + records, atWorst: sum.atWorst + atWorst })
    })
  }
  return { partitions: partitions.length, onNoDisk, onFewerDisks, lostWith }
}
