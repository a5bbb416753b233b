/**
 * Checks a node's directories before it starts, so that a node which has lost its metadata log, or
 * looks for that log in the wrong directory, never starts as a new node. src/storage/log/recovery/README.md
 * lists the cases. The checks change no file.
 *
 * A sign of earlier use counts only if no crash can leave it without a metadata log. For example, a
 * broker checkpoints partitions, and gets a broker epoch, only after its node has flushed records of
 * the metadata log.
 */
import { manualPage, present } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { Disk, Io } from '#foundation/io'
import {
  checkAllRestoredDirsPresent,
  checkNoUnfinishedRestore,
  RESTORED_MARKER_FILE,
  inspectLogDir,
  recoveryTable,
} from '#storage/log'
import type { LogDirContents } from '#storage/log'
import {
  BOOTSTRAP_FILE,
  METADATA_LOG_DIRECTORY,
  QUORUM_STATE_FILE,
  readIdentity,
  readStoredVoters,
  inspectMetadataLog,
} from '#broker/quorum'
import type { DirectoryIdentity, MetadataFiles } from '#broker/quorum'
import type { NodeConfig } from '../config/node-config.ts'
import { ConfigError } from '../config/server-properties.ts'
import { allDirectories } from './identity.ts'

type Deps = Pick<Io, 'disk' | 'telemetry'>

interface Directory {
  readonly path: string
  readonly identity: DirectoryIdentity | null
  readonly metadata: MetadataFiles
}

/** Runs before anything is formatted or opened. Throws ConfigError, LogError, QuorumError. */
export function checkEvidence(deps: Deps, config: NodeConfig): void {
  for (const path of allDirectories(config)) checkNoUnfinishedRestore(deps.disk, path)
  const dirs = allDirectories(config).flatMap((path) =>
    unlessUnreadable(() => ({
      path,
      identity: readIdentity(deps.disk, path),
      metadata: inspectMetadataLog(deps.disk, path),
    })),
  )
  checkDirectoryIds(dirs)
  const home = dirs.find(({ path }) => path === config.metadataLogDir)
  if (home === undefined) return
  if (!home.metadata.hasRecords) checkAllRestoredDirsPresent(deps.disk, allDirectories(config))
  for (const other of dirs) if (other !== home) checkOtherMetadata(deps, config, home, other)
  // A broker copies the metadata log from the controllers.
  if (!config.isController) return
  if (!home.metadata.hasRecords) checkIsNew(deps, config, home, dirs)
  else if (!home.metadata.hasElection) {
    const message = `${metadataPath(home)} has records, but no ${QUORUM_STATE_FILE}. This voter has forgotten its last vote, and goes on in the epoch of its last record`
    deps.telemetry.log('warn', 'log.lost', message)
  }
}

/**
 * Refuses a metadata log that lacks the registration under which the broker last ran. A broker
 * epoch is the offset of that record. Other nodes than the only voter may stop before they have
 * fetched it.
 *
 * @throws ConfigError, DiskError
 */
export function checkMetadataEnd(
  disk: Disk,
  config: NodeConfig,
  logEnd: number,
  brokerEpoch: number | null,
): void {
  if (brokerEpoch === null || brokerEpoch < logEnd) return
  const end = Math.max(logEnd, inspectMetadataLog(disk, config.metadataLogDir).snapshotEnd)
  // `checkEvidence` has judged a log without records.
  if (end === 0 || brokerEpoch < end || !isOnlyVoter(disk, config)) return
  throw new ConfigError(
    `Cannot start with ${config.metadataLogDir}/${METADATA_LOG_DIRECTORY}: it ends at offset ${end}, but had a record at ${brokerEpoch} when the node stopped. It is an older copy, or has lost files: restore the newest one. To go on without the later changes of topics, settings and users, remove .kafka_cleanshutdown from ${config.metadataLogDir}`,
  )
}

/**
 * Call it when the node has the metadata on disk. If it loses that, it must not begin again with
 * the metadata of its restore.
 */
export async function forgetRestore(disk: Disk, config: NodeConfig): Promise<void> {
  for (const dir of allDirectories(config)) {
    if (!disk.exists(`${dir}/${RESTORED_MARKER_FILE}`)) continue
    try {
      await disk.removeAsync(`${dir}/${RESTORED_MARKER_FILE}`)
      await disk.syncDirectory(dir)
    } catch (error) {
      // The next start tries again.
      if (!(error instanceof DiskError)) throw error
    }
  }
}

/** True if no other node can give this one its metadata log back. Throws DiskError. */
export function isOnlyVoter(disk: Disk, config: NodeConfig): boolean {
  if (config.standsAlone || !config.isController) return config.standsAlone
  const voters = readStoredVoters(disk, config.metadataLogDir) ?? config.staticVoters
  return voters.length === 1 && voters[0]?.id === config.nodeId
}

/** A directory that cannot be read is no evidence. It goes offline when the node opens it. */
export function unlessUnreadable<T>(read: () => T): T[] {
  try {
    return [read()]
  } catch (error) {
    if (error instanceof DiskError) return []
    throw error
  }
}

function checkDirectoryIds(dirs: readonly Directory[]): void {
  for (const [id, same] of Map.groupBy(dirs, ({ identity }) => identity?.directoryId ?? null)) {
    if (id === null || same.length < 2) continue
    throw new ConfigError(
      `Cannot start with ${same.map(({ path }) => path).join(' and ')}: they have the same directory.id ${id}, so one is a copy of the other, or a link to it. Take it out of the configuration, or empty the copy and format it`,
    )
  }
}

/** The first of `log.dirs` is the default of `metadata.log.dir`, so a new order moves it. */
function checkOtherMetadata(
  { disk, telemetry }: Deps,
  { isController }: NodeConfig,
  home: Directory,
  other: Directory,
): void {
  const wasFormattedForIt = ({ path, metadata }: Directory): boolean =>
    metadata.exists || disk.exists(`${path}/${BOOTSTRAP_FILE}`)
  const found = isUsed(other)
    ? `the metadata log is in ${metadataPath(other)}`
    : wasFormattedForIt(other) && !wasFormattedForIt(home)
      ? `${other.path} was formatted for the metadata log`
      : null
  if (found !== null && isController && !isUsed(home)) {
    throw new ConfigError(
      `Cannot start with ${home.path} as metadata.log.dir (by default the first of log.dirs): ${found}. Set metadata.log.dir=${other.path}`,
    )
  }
  if (!isUsed(other)) return
  const message = `Ignoring the metadata log in ${metadataPath(other)}: this node uses the one in ${home.path}. If that is the wrong one, set metadata.log.dir=${other.path}. Move the unused one out of its log dir, or Apache Kafka will not start there`
  telemetry.log('warn', 'log.stray', message)
}

/** Checks a controller whose metadata log has no records. */
function checkIsNew(
  { disk, telemetry }: Deps,
  config: NodeConfig,
  home: Directory,
  dirs: readonly Directory[],
): void {
  // A restore leaves partitions and checkpoints, and the metadata as the records to begin with.
  const used = dirs.filter(({ path }) => !disk.exists(`${path}/${RESTORED_MARKER_FILE}`))
  const signs = used.flatMap((dir) =>
    unlessUnreadable(() => signOfUse(inspectLogDir(disk, dir.path), home)).flatMap((sign) =>
      sign === null ? [] : [{ dir, text: `${dir.path} ${sign}` }],
    ),
  )
  // A directory without an identity holds what an operator has brought, and is no part of this node.
  const own = signs.filter(({ dir }) => dir.identity !== null)
  const [first] = own.length > 0 ? own : signs
  const outcome = recoveryTable.metadataLogEmpty.decide({
    hasSignOfUse: first !== undefined,
    isSignInOwnDir: own.length > 0,
    isSignInMetadataDir: own.some(({ dir }) => dir === home),
    // Reads the stored voters only if they matter.
    isOnlyVoter: own.length > 0 && isOnlyVoter(disk, config),
  })
  if (outcome === 'start') return
  const { text } = present(first, 'only a sign of use keeps a node from starting as a new one')
  const found = `${metadataPath(home)} is missing or empty, but a node has run here: ${text}`
  const remedy = 'Mount or restore the metadata log, or set metadata.log.dir to where it is'
  if (outcome === 'refuseNewCluster') {
    throw new ConfigError(
      `Cannot start as a new cluster: ${found}. ${remedy}. If it is lost, start on empty directories and copy the records from these (${manualPage('docs/operations/recovery.md', 'Directories that are no replicas')})`,
    )
  }
  if (outcome === 'refuseNewVoter') {
    throw new ConfigError(
      `Cannot start as a new voter: ${found}. ${remedy}. If it is lost, move all files out of ${home.path} and replace the node (${manualPage('docs/operations/cluster.md', 'Replace a node that is lost')})`,
    )
  }
  telemetry.log('warn', 'log.lost', `${found}. This node starts without its earlier metadata`)
}

/** What shows that a node with a metadata log has used a log dir; null if nothing does. */
function signOfUse(contents: LogDirContents, home: Directory): string | null {
  const { partitions, checkpointedPartitions, wasOpened, lastShutdown } = contents
  if (checkpointedPartitions.length > 0)
    return `has checkpoints of ${someOf(checkpointedPartitions)}`
  if (lastShutdown.brokerEpoch !== null)
    return `was left by a broker in epoch ${lastShutdown.brokerEpoch}`
  // A start that never reached the quorum leaves the rest too, but also the metadata log's folder.
  if (home.metadata.exists) return null
  if (wasOpened && partitions.length > 0) return `has the partitions ${someOf(partitions)}`
  return lastShutdown.clean ? 'has the marker of a clean stop' : null
}

function isUsed({ metadata }: Directory): boolean {
  return metadata.hasRecords || metadata.hasElection
}

function metadataPath({ path }: Directory): string {
  return `${path}/${METADATA_LOG_DIRECTORY}`
}

const SHOWN = 5

/** The first few names for a log line, which must stay short with thousands of partitions. */
export function someOf(names: readonly string[]): string {
  return names.slice(0, SHOWN).join(', ') + (names.length > SHOWN ? ', ...' : '')
}
