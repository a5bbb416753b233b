/**
 * Reads from the metadata which broker runs the backup's archiver, the backup's retention, and the
 * stamps with which a cluster proves that it descends from the backup's newest restore point.
 */
import type { BrokerImage, ClusterImage } from './image/brokers.ts'
import { configResourceTypes } from './image/configs.ts'
import type { ConfigResource, ConfigsImage } from './image/configs.ts'

const BACKUP_FEATURE = 'highwater.backup'
const RETENTION_FEATURE_PREFIX = 'highwater.backup.retention.ms='

/**
 * The features that a broker with `backup.url` lists in its registration. Their levels stay 0.
 *
 * The retention is part of a name because a level has only 16 bits. As part of the registration, it
 * is stored before the broker can be elected, needs no further ACL, and lasts while the broker is down.
 */
export function backupFeatureNames(retentionMs: number): string[] {
  return [BACKUP_FEATURE, RETENTION_FEATURE_PREFIX + retentionMs]
}

/** The brokers that have `backup.url`, alive or not. The oldest registration comes first. */
export function archiverCandidates(cluster: ClusterImage): BrokerImage[] {
  return [...cluster.brokers.values()]
    .filter(({ features }) => features.has(BACKUP_FEATURE))
    .sort((a, b) => a.epoch - b.epoch)
}

/**
 * Every node works this out from the registrations.
 * Null while no candidate is active. A broker that restarts goes to the end of the line, so it does
 * not take the work back. Nodes may disagree for a while, which the archive tolerates.
 */
export function electedArchiver(cluster: ClusterImage): number | null {
  return archiverCandidates(cluster).find(({ id }) => cluster.isActive(id))?.id ?? null
}

export interface BrokerRetention {
  readonly brokerId: number
  /** Its `backup.retention.ms`, where -1 is for ever. Null if its registration does not say. */
  readonly retentionMs: number | null
}

/** What each candidate, alive or not, has registered with. In the order of their ids. */
export function backupRetentions(cluster: ClusterImage): BrokerRetention[] {
  return archiverCandidates(cluster)
    .map(({ id, features }) => {
      const name = features.keys().find((it) => it.startsWith(RETENTION_FEATURE_PREFIX))
      const value = Number(name?.slice(RETENTION_FEATURE_PREFIX.length))
      return { brokerId: id, retentionMs: Number.isInteger(value) ? value : null }
    })
    .sort((a, b) => a.brokerId - b.brokerId)
}

/**
 * The retention by which the archiver deletes points, or -1 for none. It is the longest, so that no
 * broker deletes what another would keep. A retention that is unknown may be the longest.
 */
export function longestRetentionMs(retentions: readonly BrokerRetention[]): number {
  const values = retentions.map(({ retentionMs }) => retentionMs ?? -1)
  return values.length === 0 || values.includes(-1) ? -1 : Math.max(...values)
}

// The stamps by which a cluster proves that it descends from its backup's newest point. Each broker
// that has archived keeps them in a setting of its own, so that no two overwrite each other.

export const STAMPS_KEY = 'backup.archive.stamps'

/** Those of all brokers, beginning with one broker's own. */
export function stampsIn(configs: ConfigsImage, brokerId: number): string[] {
  const lists = [configs.ofBroker(brokerId).get(STAMPS_KEY)]
  for (const { resource, values } of configs.resources()) {
    if (resource.type === configResourceTypes.BROKER) lists.push(values.get(STAMPS_KEY))
  }
  return [...new Set(lists.flatMap((list) => list?.split(',') ?? []))]
}

/** Whether a resource has got other stamps, and nothing else. Nobody but the archiver acts on that. */
export function isOnlyStamped(
  before: ConfigsImage,
  after: ConfigsImage,
  { type, name }: ConfigResource,
): boolean {
  const [old, now] = [before.of(type, name), after.of(type, name)]
  const isSame = (key: string): boolean => old.get(key) === now.get(key)
  if (type !== configResourceTypes.BROKER || isSame(STAMPS_KEY)) return false
  return [...old.keys(), ...now.keys()].every((key) => key === STAMPS_KEY || isSame(key))
}
