/**
 * Remembers the internal topics from which an operator has removed replicas, for example before
 * decommissioning a broker, so that `internal-replicas.ts` does not put them back.
 */
import { isSameList } from '#foundation/base'
import {
  configResourceTypes,
  DEFAULT_REPLICAS,
  INTERNAL_TOPICS,
  metadataRecord,
  REDUCED_REPLICAS_KEY,
  topicsListedIn,
} from '#kafka/metadata'
import type { MetadataImage, MetadataRecord, ReplicasKey } from '#kafka/metadata'

/** True if a change between these numbers of replicas is one that the controller would undo. */
export function isReduction(topic: string, before: number, after: number): boolean {
  const isInternal = INTERNAL_TOPICS.some(({ name }) => name === topic)
  return isInternal && after < Math.min(before, DEFAULT_REPLICAS)
}

export function rememberReductions(image: MetadataImage, topics: string[]): MetadataRecord[] {
  if (topics.length === 0) return []
  const known = topicsListedIn(image.configs, REDUCED_REPLICAS_KEY)
  return storeTopicList(image, REDUCED_REPLICAS_KEY, [...new Set([...known, ...topics])])
}

/** For a new broker: the operator has chosen those numbers for a cluster without it. */
export function forgetReductions(image: MetadataImage): MetadataRecord[] {
  return storeTopicList(image, REDUCED_REPLICAS_KEY, [])
}

/** No record if the list is unchanged. An empty list removes the key. */
export function storeTopicList(
  { configs }: MetadataImage,
  name: ReplicasKey,
  topics: readonly string[],
): MetadataRecord[] {
  if (isSameList(topicsListedIn(configs, name), topics)) return []
  const resource = { resourceType: configResourceTypes.BROKER, resourceName: '' }
  return [metadataRecord('config', { ...resource, name, value: topics.join() || null })]
}
