/**
 * A broker drops out, comes back or is about to leave (ReplicationControlManager in Apache Kafka). The partitions change first and the
 * broker after them where it goes, the other way round where it comes: no image in between shows a leader that is fenced.
 */
import { metadataRecord } from '../../metadata/index.ts'
import type {
  BrokerImage,
  BrokerSettings,
  MetadataImage,
  MetadataRecord,
} from '../../metadata/index.ts'
import { changesWithout, isAlone, partitionChanges } from './leaderships.ts'
import type { Returned } from './leaderships.ts'

/** The broker is dead, or wants to be treated so: it leads nothing and stands in no ISR where anybody else does. */
export function* fence(
  image: MetadataImage,
  settings: BrokerSettings,
  { id, epoch }: BrokerImage,
): Generator<MetadataRecord> {
  if (!isAlone(image, id)) yield* partitionChanges(image, settings, id, 'left')
  yield metadataRecord('brokerRegistrationChange', { brokerId: id, brokerEpoch: epoch, fenced: 1 })
}

/**
 * Brokers that died, nobody knows in which order. Where all who were in sync did, the partition waits for its last leader: what is on its disk is what
 * it has reported (exposure). But only if that one is back already: else it may never be, and whoever of them comes first may lead.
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

/** The broker takes part: it may lead, and gets the partitions that wait for it. */
export function* unfence(
  image: MetadataImage,
  settings: BrokerSettings,
  { id, epoch }: BrokerImage,
): Generator<MetadataRecord> {
  yield metadataRecord('brokerRegistrationChange', { brokerId: id, brokerEpoch: epoch, fenced: -1 })
  yield* partitionChanges(image, settings, id, 'joined')
}

/** The broker is about to leave: nothing new is placed on it, and others take over what it leads. */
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
