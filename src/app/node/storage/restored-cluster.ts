/**
 * Refuses to start a node that was not restored, in a cluster that was restored from a backup. A
 * restored cluster has a new cluster id, so the quorum would reject such a node anyway. These checks
 * tell the operator why.
 */
import { partitionName } from '#foundation/base'
import type { Disk } from '#foundation/io'
import { directoryIds } from '#kafka/metadata'
import { BEFORE_RESTORE_PREFIX, RESTORED_MARKER_FILE } from '#storage/log'
import { isRestoredClusterId, readIdentity } from '#broker/quorum'
import type { NodeConfig } from '../config/node-config.ts'
import { ConfigError } from '../config/server-properties.ts'
import type { NodeCore } from '../node-core.ts'
import { unlessUnreadable } from './evidence.ts'
import { allDirectories, storedIdentity } from './identity.ts'

export const RESTORE_HERE =
  "Run on this node the 'highwater backup restore' that --prepare has printed"

/**
 * Runs before anything is formatted. With ids that no `--prepare` has made, a formatted node only
 * warns of another `CLUSTER_ID`.
 *
 * @throws ConfigError, QuorumError, DiskError
 */
export function checkRestoredCluster(disk: Disk, config: NodeConfig): void {
  const { clusterId: wanted } = config
  const dirs = allDirectories(config)
  for (const dir of dirs) unlessUnreadable(() => refuseClearedDirectory(disk, dir))
  if (wanted === null) return
  const found = storedIdentity(disk, config)?.clusterId ?? wanted
  if (found === wanted) return
  const start = `Cannot start with ${dirs.join(', ')}: the data is of the cluster ${found}`
  if (isRestoredClusterId(wanted)) {
    throw new ConfigError(
      `${start}, but CLUSTER_ID names the restored cluster ${wanted}. ${RESTORE_HERE}, or set the earlier CLUSTER_ID on all nodes`,
    )
  }
  if (isRestoredClusterId(found)) {
    throw new ConfigError(
      `${start}, which a restore has made, but CLUSTER_ID is ${wanted}. Set CLUSTER_ID=${found} on all nodes (in the Helm chart: restoredClusterId)`,
    )
  }
}

/** Between moving the old data away and its first write, a restore leaves a directory that looks new. */
function refuseClearedDirectory(disk: Disk, dir: string): void {
  if (disk.stat(dir)?.kind !== 'directory' || readIdentity(disk, dir) !== null) return
  const old = disk.list(dir).find(({ name }) => name.startsWith(BEFORE_RESTORE_PREFIX))
  if (old === undefined) return
  throw new ConfigError(
    `Cannot start with ${dir}: a restore has moved the data to ${old.name}, and is not complete. Run the same restore again, or empty the directory`,
  )
}

/**
 * An empty broker may be new, or may have lost its disk. But if it has never registered and
 * yet may be elected, the restore has left it out, and it would lead with empty logs.
 * Call it with the current metadata, before the broker registers.
 *
 * @throws ConfigError, DiskError
 */
export function refuseUnrestoredBroker({ io, config, identity, logs, metadata }: NodeCore): void {
  const { clusterId, nodeId } = identity
  const { cluster, topics } = metadata.image
  const isPrepared = isRestoredClusterId(clusterId)
  const mayBeRestored =
    isPrepared || config.members.length > 0 || metadata.settings.get('backup.restored.at.ms') > 0
  if (!mayBeRestored || cluster.broker(nodeId) !== undefined) return
  const advice = isPrepared
    ? RESTORE_HERE
    : "Empty its directories, and run the 'highwater backup restore' that the first machine's has printed"
  if (config.logDirs.some((dir) => io.disk.exists(`${dir}/${RESTORED_MARKER_FILE}`))) return
  for (const { name, partitions } of topics) {
    for (const { index, isr, elr, replicas, directories } of partitions) {
      const isUnplaced = directories[replicas.indexOf(nodeId)] === directoryIds.UNASSIGNED
      const mayLead = isr.includes(nodeId) || elr.includes(nodeId)
      if (!isUnplaced || !mayLead || logs.get(name, index) !== null) continue
      throw new ConfigError(
        `Cannot join the restored cluster ${clusterId}: it expects ${partitionName(name, index)} on broker ${nodeId}, which is not restored. ${advice}`,
      )
    }
  }
}
