/**
 * Reads the cluster id and node id from the log dirs. A standalone node formats them at its first
 * start.
 */
import { randomUuid } from '#foundation/base'
import type { Disk, Io } from '#foundation/io'
import { ZOOKEEPER_LOG_DIR_MESSAGE, checkNoUnfinishedRestore, withLockedDirs } from '#storage/log'
import { formatDirectories, METADATA_LOG_DIRECTORY, readIdentity } from '#broker/quorum'
import type { DirectoryIdentity } from '#broker/quorum'
import type { NodeConfig } from '../config/node-config.ts'
import { ConfigError } from '../config/server-properties.ts'

export interface Identity {
  readonly clusterId: string
  readonly nodeId: number
}

/** The default `node.id` of a standalone node. */
export const NODE_ID_ALONE = 1
/** A placeholder endpoint: the controller of a standalone node is not reached over the network. */
export const CONTROLLER_ALONE = { name: 'CONTROLLER', host: 'localhost', port: 9093 }

/**
 * What the first formatted directory says; undefined: none is formatted. Throws ConfigError,
 * QuorumError, DiskError.
 */
export function storedIdentity(disk: Disk, config: NodeConfig): DirectoryIdentity | undefined {
  const dirs = allDirectories(config)
  for (const dir of dirs) {
    checkNoCluster(disk, dir)
    checkHasMetadata(disk, dir, config.metadataLogDir)
  }
  return dirs.map((dir) => readIdentity(disk, dir)).find((identity) => identity !== null)
}

export function allDirectories({ logDirs, metadataLogDir }: NodeConfig): string[] {
  return [...new Set([...logDirs, metadataLogDir])]
}

/**
 * Reads the identity, formatting what is not formatted where that is allowed. Throws ConfigError,
 * QuorumError, LogError LOCKED, DiskError.
 */
export function establishIdentity(io: Io, config: NodeConfig): Promise<Identity> {
  const dirs = allDirectories(config)
  const isUnformatted = (dir: string): boolean => readIdentity(io.disk, dir) === null
  if (!config.standsAlone || !dirs.some(isUnformatted)) return readOrFormat(io, config)
  // Checked before the lock too, so that a refusal leaves no file behind.
  storedIdentity(io.disk, config)
  // The cluster id is chosen under the lock, because another start may have chosen one meanwhile.
  return withLockedDirs(io.disk, dirs, () => readOrFormat(io, config))
}

async function readOrFormat(io: Io, config: NodeConfig): Promise<Identity> {
  const known = storedIdentity(io.disk, config)
  if (known !== undefined && config.clusterId !== null && config.clusterId !== known.clusterId) {
    const message = `Ignoring the cluster id ${config.clusterId} of the environment: this node is formatted for cluster ${known.clusterId}`
    io.telemetry.log('warn', 'config.ignored', message)
  }
  const nodeId = config.nodeId ?? known?.nodeId ?? (config.standsAlone ? NODE_ID_ALONE : null)
  if (nodeId === null)
    throw new ConfigError('Cannot start without node.id: set it to a number of at least 0')
  checkNodeId(config, known, nodeId)
  if (!config.standsAlone) {
    if (known === undefined) {
      throw new ConfigError(
        `Cannot start with ${allDirectories(config).join(', ')}: not formatted. A node with process.roles or controller.quorum.voters is formatted once: set CLUSTER_ID, or run highwater format`,
      )
    }
    return { clusterId: known.clusterId, nodeId }
  }
  const clusterId =
    known?.clusterId ?? config.clusterId ?? randomUuid((size) => io.entropy.randomBytes(size))
  await formatDirectories(io, {
    clusterId,
    nodeId,
    dirs: config.logDirs,
    metadataLogDir: config.metadataLogDir,
    standalone: CONTROLLER_ALONE,
    ignoreFormatted: true,
    isLocked: true,
  })
  return { clusterId, nodeId }
}

/**
 * Refuses a data directory of `highwater start --nodes`. Its folders `node-1`, `node-2` … would
 * look like partitions of a topic named `node`.
 */
function checkNoCluster(disk: Disk, dir: string): void {
  const first = `${dir}/node-1`
  checkNoUnfinishedRestore(disk, first)
  if (readIdentity(disk, first) === null) return
  throw new ConfigError(
    `Cannot start with ${dir}: it holds a cluster of several nodes, the first one in ${first}. Start it with --nodes, or choose another directory with --data`,
  )
}

/** Refuses a ZooKeeper-mode log dir. Without metadata, its partitions would belong to no topic. */
function checkHasMetadata(disk: Disk, dir: string, metadataLogDir: string): void {
  if (readIdentity(disk, dir)?.version !== 0) return
  if (disk.exists(`${metadataLogDir}/${METADATA_LOG_DIRECTORY}`)) return
  throw new ConfigError(
    `Cannot start with ${dir}: its meta.properties has version=0, and there is no metadata log: ${ZOOKEEPER_LOG_DIR_MESSAGE}`,
  )
}

function checkNodeId(
  config: NodeConfig,
  known: DirectoryIdentity | undefined,
  nodeId: number,
): void {
  if (known !== undefined && known.nodeId !== nodeId) {
    throw new ConfigError(
      `Cannot set node.id: found ${nodeId}, but ${config.logDirs.join(', ')} belongs to node ${known.nodeId}`,
    )
  }
}
