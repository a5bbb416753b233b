/** Prevents a restored cluster from starting without the metadata of its backup. */
import type { Disk } from '#foundation/io'
import { RESTORED_PRODUCER_ID_MIN } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { isIdOfRestore, readBootstrapRecords } from '#broker/quorum'
import type { NodeConfig } from '../config/node-config.ts'

/**
 * A restore leaves its metadata for the first leader to write, and a voter that was formatted would
 * write none. So that voter stops while the metadata is empty. Apache Kafka's voters do not, so a
 * restored node also stops if the metadata has begun without the restore.
 *
 * The result takes the current metadata, and returns why the node must stop, or null. It throws as
 * `readBootstrapRecords` does.
 */
export function emptyClusterCheck(
  disk: Disk,
  { isController, metadataLogDir }: NodeConfig,
  clusterId: string,
): (image: MetadataImage) => string | null {
  let restoredId: number | undefined
  const readRestoredId = (): number =>
    readBootstrapRecords(disk, metadataLogDir).find((it) => it.type === 'producerIds')?.value
      .nextProducerId ?? -1
  return ({ features, producerIds }) => {
    // Only a restore begins a cluster with producer ids, and they never fall.
    if (producerIds.next >= RESTORED_PRODUCER_ID_MIN) return null
    restoredId ??= readRestoredId()
    const hasBegun = features.levels.size > 0
    if (hasBegun && restoredId >= RESTORED_PRODUCER_ID_MIN) {
      return `Cannot join the cluster ${clusterId}: this node is restored from a backup, but the cluster has begun empty, because a voter was formatted instead. Stop all nodes, empty their directories, and run 'highwater backup restore' on each. To keep the new cluster, replace only this node`
    }
    if (hasBegun || restoredId >= 0 || !isController || !isIdOfRestore(clusterId)) return null
    return `Cannot begin the restored cluster ${clusterId}: this controller was formatted instead of restored, so the cluster would be empty. Empty its directories, and run 'highwater backup restore' as on the other nodes. A new, empty cluster needs another id`
  }
}
