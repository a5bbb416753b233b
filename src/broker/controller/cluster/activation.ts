/**
 * Builds the records that a controller writes when it becomes active (ActivationRecordsGenerator in
 * Apache Kafka).
 */
import { configResourceTypes, METADATA_VERSION, metadataRecord } from '#kafka/metadata'
import type { BrokerSettings, MetadataImage, MetadataRecord } from '#kafka/metadata'

export const ELR_FEATURE = 'eligible.leader.replicas.version'
export const MIN_IN_SYNC_REPLICAS = 'min.insync.replicas'

/**
 * Aborts the previous controller's open transaction and, in an empty log, writes the first records
 * as one metadata transaction.
 *
 * @param isTransactionOpen the log ends inside a metadata transaction
 * @param bootstrap the records that formatting left for this moment
 * @param broker this node's configuration
 */
export function activationRecords(
  image: MetadataImage,
  isTransactionOpen: boolean,
  bootstrap: readonly MetadataRecord[],
  broker: BrokerSettings,
): MetadataRecord[] {
  const records: MetadataRecord[] = []
  if (isTransactionOpen) {
    records.push(metadataRecord('abortTransaction', { reason: 'Controller failover' }))
  }
  if (image.features.levels.has(METADATA_VERSION)) return records
  const hasElr = bootstrap.some(
    ({ type, value }) =>
      type === 'featureLevel' && value.name === ELR_FEATURE && value.featureLevel > 0,
  )
  // A restore from a backup brings the cluster's own value.
  const hasMinInSync = bootstrap.some(
    ({ type, value }) =>
      type === 'config' &&
      value.resourceType === configResourceTypes.BROKER &&
      value.name === MIN_IN_SYNC_REPLICAS,
  )
  records.push(
    metadataRecord('beginTransaction', { name: 'Bootstrap records' }),
    ...bootstrap,
    ...(hasElr && !hasMinInSync ? elrSafetyRecords(image, broker) : []),
    metadataRecord('endTransaction', {}),
  )
  return records
}

/**
 * Eligible leader replicas need one min.insync.replicas for the whole cluster (KIP-966). These
 * records set the cluster-wide value and remove per-broker overrides. A default is not stored,
 * because it depends on each partition's replicas.
 */
export function elrSafetyRecords(
  { configs }: MetadataImage,
  broker: BrokerSettings,
): MetadataRecord[] {
  const { BROKER: resourceType } = configResourceTypes
  const name = MIN_IN_SYNC_REPLICAS
  const records: MetadataRecord[] = []
  if (broker.isSet(name) && !configs.ofDefaultBroker().has(name)) {
    const value = String(broker.get(name))
    records.push(metadataRecord('config', { resourceType, resourceName: '', name, value }))
  }
  for (const { resource, values } of configs.resources()) {
    const isSingle = resource.type === resourceType && resource.name !== ''
    if (!isSingle || !values.has(name)) continue
    const { name: resourceName } = resource
    records.push(metadataRecord('config', { resourceType, resourceName, name, value: null }))
  }
  return records
}
