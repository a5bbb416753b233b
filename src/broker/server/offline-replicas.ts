import { directoryIds } from '#kafka/metadata'
import type { MetadataImage, PartitionImage } from '#kafka/metadata'

/** The replicas whose broker is down or whose log dir has failed (KIP-112, KIP-858). */
export function offlineReplicas({ cluster }: MetadataImage, partition: PartitionImage): number[] {
  return partition.replicas.filter((id, i) => {
    if (!cluster.isAlive(id)) return true
    const directory = partition.directories[i] ?? directoryIds.UNASSIGNED
    if (directory === directoryIds.LOST) return true
    if (directory === directoryIds.UNASSIGNED || directory === directoryIds.MIGRATING) return false
    // The controller removes a failed log dir from the broker's registration. Old registrations
    // list no log dirs at all.
    const online = cluster.broker(id)?.directories ?? []
    return online.length > 0 && !online.includes(directory)
  })
}
