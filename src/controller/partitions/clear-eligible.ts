import { metadataRecord } from '../../metadata/index.ts'
import type { MetadataImage, MetadataRecord } from '../../metadata/index.ts'

/**
 * Clears the eligible leader replicas after the rule for them has changed (KIP-966). If a
 * partition's ISR is empty, they become its ISR: they have all committed records, and no other
 * replica could lead. Such a partition also keeps its last known leader.
 *
 * @param topicName empty for all topics
 */
export function* clearEligible(
  { topics }: MetadataImage,
  topicName: string,
): Generator<MetadataRecord> {
  yield metadataRecord('clearElr', { topicName })
  for (const { id: topicId, name, partitions } of topics) {
    if (topicName !== '' && name !== topicName) continue
    for (const { index: partitionId, isr, elr, lastKnownElr } of partitions) {
      if (isr.length > 0 || elr.length + lastKnownElr.length === 0) continue
      yield metadataRecord('partitionChange', { topicId, partitionId, isr: elr, lastKnownElr })
    }
  }
}
