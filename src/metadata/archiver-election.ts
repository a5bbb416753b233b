/** Which broker archives the cluster's backup. Every node works it out from the registrations. */
import type { BrokerImage, ClusterImage } from './image/brokers.ts'

/** A broker with `backup.url` lists this feature in its registration. Its level stays 0. */
export const BACKUP_FEATURE = 'highwater.backup'

/** The brokers that have `backup.url`, alive or not. The oldest registration comes first. */
export function archiverCandidates(cluster: ClusterImage): BrokerImage[] {
  return [...cluster.brokers.values()]
    .filter(({ features }) => features.has(BACKUP_FEATURE))
    .sort((a, b) => a.epoch - b.epoch)
}

/**
 * Null while no candidate is active. A broker that restarts goes to the end of the line, so it does
 * not take the work back. Nodes may disagree for a while, which the archive tolerates.
 */
export function electedArchiver(cluster: ClusterImage): number | null {
  return archiverCandidates(cluster).find(({ id }) => cluster.isActive(id))?.id ?? null
}
