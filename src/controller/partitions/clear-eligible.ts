import { metadataRecord } from '../../metadata/index.ts'
import type { MetadataImage, MetadataRecord } from '../../metadata/index.ts'

/**
 * The rule has changed by which replicas are eligible to lead (KIP-966): those that there are do not count any more. Where nobody is in sync nothing was committed
 * without them, so they are in sync from now on, or nobody could ever lead again; nor is the last leader forgotten there.
 *
 * @param topicName empty: of all topics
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
