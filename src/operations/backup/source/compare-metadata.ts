/**
 * Compares a cluster's metadata with archived metadata, to detect a cluster that was replaced or
 * rolled back. Pure.
 */
import type { MetadataImage } from '#kafka/metadata'
import type { ForkCause } from '#storage/archive'

/**
 * Null if `live` looks like a later state of `archived`. That is no proof: a cluster that was rolled
 * back counts its epochs up again, and may pass those of the archive.
 */
export function compareMetadata(archived: MetadataImage, live: MetadataImage): ForkCause | null {
  const directories = new Set(directoriesOf(archived))
  if (directories.size > 0 && !directoriesOf(live).some((id) => directories.has(id)))
    return 'replaced'
  const isBrokerBehind = [...archived.cluster.brokers.values()].some((old) => {
    const now = live.cluster.broker(old.id)
    return now !== undefined && now.incarnationId !== old.incarnationId && now.epoch <= old.epoch
  })
  const isPartitionBehind = [...archived.topics].some(({ id, partitions }) => {
    const now = live.topics.byId(id)?.partitions
    return partitions.some(
      ({ index, leaderEpoch }) => (now?.[index]?.leaderEpoch ?? Infinity) < leaderEpoch,
    )
  })
  return isBrokerBehind || isPartitionBehind ? 'rolled back' : null
}

function directoriesOf({ cluster }: MetadataImage): string[] {
  return [...cluster.brokers.values()].flatMap(({ directories }) => directories)
}
