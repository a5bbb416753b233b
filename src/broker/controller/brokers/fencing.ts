/**
 * Fencing, unfencing and controlled shutdown (ReplicationControlManager in Apache Kafka). Fencing
 * changes the partitions before the broker, and unfencing does the reverse, so no image in between
 * shows a fenced leader.
 */
import { metadataRecord } from '#kafka/metadata'
import type { BrokerImage, BrokerSettings, MetadataImage, MetadataRecord } from '#kafka/metadata'
import { changesWithout, isAlone, partitionChanges } from './leaderships.ts'
import type { Returned } from './leaderships.ts'

/**
 * Fences a broker that asks for it or shuts down. It loses its leaderships and leaves every ISR
 * that has another member. For a dead broker, see {@link fenceTogether}.
 *
 * @param isStopping the metadata then shows a controlled shutdown, even if the broker had nothing to
 *   hand over. By that every node tells a planned stop from a failure.
 */
export function* fence(
  image: MetadataImage,
  settings: BrokerSettings,
  { id, epoch, inControlledShutdown }: BrokerImage,
  isStopping = false,
): Generator<MetadataRecord> {
  if (!isAlone(image, id)) yield* partitionChanges(image, settings, id, 'left')
  yield metadataRecord('brokerRegistrationChange', {
    brokerId: id,
    brokerEpoch: epoch,
    fenced: 1,
    inControlledShutdown: isStopping && !inControlledShutdown ? 1 : 0,
  })
}

/**
 * Fences dead brokers: usually one, or several that died in unknown order.
 *
 * With ELR off, a partition that lost its whole ISR waits for its last leader, because the reports
 * of what a power cut would lose count on that broker's disk (`broker/replication/leader/unflushed-records.ts`).
 * This applies only if the leader has already restarted. Otherwise it may never return, so the
 * first ISR member to return may lead.
 */
export function* fenceTogether(
  image: MetadataImage,
  settings: BrokerSettings,
  brokers: readonly BrokerImage[],
  returned: Returned,
): Generator<MetadataRecord> {
  const ids = new Set(brokers.map(({ id }) => id))
  const isOnlyOne = brokers.every(({ id }) => isAlone(image, id))
  if (!isOnlyOne) yield* changesWithout(image, settings, ids, returned)
  for (const { id, epoch } of brokers) {
    yield metadataRecord('brokerRegistrationChange', {
      brokerId: id,
      brokerEpoch: epoch,
      fenced: 1,
    })
  }
}

/** Unfences the broker and elects it for leaderless partitions where possible. */
export function* unfence(
  image: MetadataImage,
  settings: BrokerSettings,
  { id, epoch }: BrokerImage,
): Generator<MetadataRecord> {
  yield metadataRecord('brokerRegistrationChange', { brokerId: id, brokerEpoch: epoch, fenced: -1 })
  yield* partitionChanges(image, settings, id, 'joined')
}

/** Starts a controlled shutdown: the broker gets no new replicas and hands over its leaderships. */
export function* beginShutdown(
  image: MetadataImage,
  settings: BrokerSettings,
  { id, epoch, inControlledShutdown }: BrokerImage,
): Generator<MetadataRecord> {
  if (!inControlledShutdown) {
    const change = { brokerId: id, brokerEpoch: epoch, inControlledShutdown: 1 }
    yield metadataRecord('brokerRegistrationChange', change)
  }
  if (!isAlone(image, id)) yield* partitionChanges(image, settings, id, 'left')
}
