/**
 * Updates leaders and ISRs when a broker leaves or joins
 * (ReplicationControlManager.generateLeaderAndIsrUpdates in Apache Kafka).
 */
import type { Uuid } from '#foundation/base'
import type { BrokerSettings, MetadataImage, MetadataRecord, PartitionImage } from '#kafka/metadata'
import { changePartition } from '../partitions/partition-change.ts'
import { hasElr, rulesByTopic } from '../partitions/topic-rules.ts'

/**
 * - `left`: the broker loses its ISR memberships and leaderships.
 * - `stopped uncleanly`: it also stops being an eligible leader replica.
 * - `joined`: it may lead again.
 */
export type BrokerChangeKind = 'left' | 'stopped uncleanly' | 'joined'

/** Dead brokers that have restarted: the log dirs of the new process, by broker id. */
export type Returned = ReadonlyMap<number, readonly Uuid[]>

/** One record for each partition that changes. The image still shows the broker as it was. */
export function* partitionChanges(
  image: MetadataImage,
  settings: BrokerSettings,
  brokerId: number,
  kind: BrokerChangeKind,
  concerns: (partition: PartitionImage) => boolean = concernedBy(brokerId, kind),
): Generator<MetadataRecord> {
  const { cluster } = image
  const mayLead = kind === 'joined' && cluster.broker(brokerId)?.inControlledShutdown === false
  const isActive = (id: number): boolean => (id === brokerId ? mayLead : cluster.isActive(id))
  const rulesOf = rulesByTopic(image, settings, { isActive })
  for (const topic of image.topics) {
    for (const partition of topic.partitions) {
      if (!concerns(partition)) continue
      const target = {
        isr: kind === 'joined' ? partition.isr : partition.isr.filter((id) => id !== brokerId),
        ...(kind === 'stopped uncleanly' ? { uncleanShutdown: brokerId } : {}),
      }
      const record = changePartition(topic.id, partition, target, rulesOf(topic))
      if (record !== null) yield record
    }
  }
}

/**
 * One record for each partition that changes when all these brokers are gone at once: see
 * `fenceTogether`.
 */
export function* changesWithout(
  image: MetadataImage,
  settings: BrokerSettings,
  gone: ReadonlySet<number>,
  returned: Returned,
): Generator<MetadataRecord> {
  const isActive = (id: number): boolean => !gone.has(id) && image.cluster.isActive(id)
  const rulesOf = rulesByTopic(image, settings, { isActive })
  for (const topic of image.topics) {
    for (const partition of topic.partitions) {
      const { isr, leader } = partition
      if (!isr.some((id) => gone.has(id))) continue
      const target = {
        isr: isr.filter((id) => !gone.has(id)),
        lastLeader: isBack(partition, returned) ? leader : null,
      }
      const record = changePartition(topic.id, partition, target, rulesOf(topic))
      if (record !== null) yield record
    }
  }
}

/** True if the last leader has restarted with the directory that held this partition. */
function isBack({ leader, replicas, directories }: PartitionImage, returned: Returned): boolean {
  const directory = directories[replicas.indexOf(leader)]
  return directory !== undefined && returned.get(leader)?.includes(directory) === true
}

/** True if a partition lost its whole ISR and its last leader is not back. See `fenceTogether`. */
export function missesLastLeader(
  image: MetadataImage,
  gone: ReadonlySet<number>,
  returned: Returned,
): boolean {
  if (hasElr(image)) return false
  const isMissed = ({ leader, isr }: PartitionImage): boolean =>
    isr.length > 1 && !returned.has(leader) && isr.every((id) => gone.has(id))
  for (const { partitions } of image.topics) {
    if (partitions.some((partition) => partition.leader >= 0 && isMissed(partition))) return true
  }
  return false
}

function concernedBy(
  brokerId: number,
  kind: BrokerChangeKind,
): (partition: PartitionImage) => boolean {
  if (kind === 'joined') return ({ leader }) => leader < 0
  if (kind === 'left') return ({ isr }) => isr.includes(brokerId)
  return ({ isr, elr }) => isr.includes(brokerId) || elr.includes(brokerId)
}

export function leadsAnything({ topics }: MetadataImage, brokerId: number): boolean {
  for (const { partitions } of topics) {
    if (partitions.some(({ leader }) => leader === brokerId)) return true
  }
  return false
}

/**
 * True for the only registered broker. No other broker could take over its partitions, so it keeps
 * its leaderships while it is down. A restart with 10,000 partitions then writes only a few
 * records.
 */
export function isAlone({ cluster }: MetadataImage, brokerId: number): boolean {
  return cluster.brokers.size === 1 && cluster.broker(brokerId) !== undefined
}
