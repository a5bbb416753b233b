/** Formats log dirs, and reads back the files that formatting has written. */
import { randomUuid } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { Clock, Disk, Entropy } from '#foundation/io'
import type { MetadataRecord } from '#kafka/metadata'
import {
  encodeMetaProperties,
  parseMetaProperties,
  checkNoUnfinishedRestore,
  syncAncestors,
  withLockedDirs,
} from '#storage/log'
import type { VoterEndpoint, VoterSet } from '../core/voters.ts'
import { QuorumError } from '../error.ts'
import { BOOTSTRAP_FILE, BOOTSTRAP_SNAPSHOT, snapshotFileName } from '../snapshots/snapshot-file.ts'
import { readSnapshotFile } from '../snapshots/snapshots-driver.ts'
import { replaceFile } from '../storage/files-driver.ts'
import { METADATA_LOG_DIRECTORY } from '../storage/log-driver.ts'
import { QUORUM_STATE_FILE } from '../storage/quorum-state.ts'
import {
  encodeBootstrapFile,
  encodeBootstrapSnapshot,
  NEW_CLUSTER_LEVELS,
  featureRecords,
  META_PROPERTIES,
  soleVoter,
} from './format.ts'
import type { DirectoryIdentity, FeatureLevels } from './format.ts'

export interface FormatDeps {
  readonly disk: Disk
  readonly clock: Clock
  readonly entropy: Entropy
}

export interface FormatOptions {
  readonly clusterId: string
  readonly nodeId: number
  /** `log.dirs`; the metadata log dir is formatted too, listed here or not. */
  readonly dirs: readonly string[]
  /** `metadata.log.dir`, by default the first of `log.dirs`. */
  readonly metadataLogDir: string
  /**
   * `--standalone`: this node's controller listener, and with it the only voter. Null: voters come
   * from elsewhere.
   */
  readonly standalone: VoterEndpoint | null
  /** `--initial-controllers`: the first voters, which need not include this node. Default: none. */
  readonly initialVoters?: VoterSet | null
  /** Id of the metadata log dir, where the first voters name it. Default: a new one. */
  readonly directoryId?: Uuid
  /** Default: the levels of a new cluster. */
  readonly features?: FeatureLevels
  /** Further records for the start of the metadata log, such as the first users. */
  readonly records?: readonly MetadataRecord[]
  /**
   * `--ignore-formatted`: directories that are formatted stay as they are, and only the others are
   * done.
   */
  readonly ignoreFormatted: boolean
  /** The caller holds the locks of the directories. */
  readonly isLocked?: boolean
  /** The caller is the restore that has locked the directories, and marked them as unfinished. */
  readonly isRestore?: boolean
}

export interface FormattedDirectory {
  readonly path: string
  /** Null: it was formatted before Apache Kafka 3.7, and gets one at its first start. */
  readonly directoryId: Uuid | null
  /** False: it was formatted already. */
  readonly isNew: boolean
}

/**
 * Makes log dirs ready for their first start. `meta.properties` is written last: a directory has it
 * only when all else is there. It locks only the directories that it writes to, so a node may be
 * running on the others.
 *
 * @throws QuorumError `ALREADY_FORMATTED`, `NOT_EMPTY`, `WRONG_IDENTITY`, `DAMAGED`; DiskError;
 *   LogError `LOCKED`, or for an unfinished restore
 */
export async function formatDirectories(
  deps: FormatDeps,
  options: FormatOptions,
): Promise<FormattedDirectory[]> {
  if (options.isLocked === true || options.isRestore === true) return formatLocked(deps, options)
  // Checked before the lock too, so that a refusal leaves no file behind.
  const unformatted = checkedIdentities(deps.disk, options)
    .filter(([, identity]) => identity === null)
    .map(([path]) => path)
  return withLockedDirs(deps.disk, unformatted, () => formatLocked(deps, options))
}

function checkedIdentities(
  disk: Disk,
  options: FormatOptions,
): Array<readonly [path: string, identity: DirectoryIdentity | null]> {
  const paths = [...new Set([...options.dirs, options.metadataLogDir])]
  if (options.isRestore !== true) for (const path of paths) checkNoUnfinishedRestore(disk, path)
  const known = paths.map((path) => [path, readIdentity(disk, path)] as const)
  for (const [path, identity] of known) checkFormattable(disk, path, identity, options)
  return known
}

async function formatLocked(
  deps: FormatDeps,
  options: FormatOptions,
): Promise<FormattedDirectory[]> {
  const formatted: FormattedDirectory[] = []
  for (const [path, identity] of checkedIdentities(deps.disk, options)) {
    if (identity !== null) {
      formatted.push({ path, directoryId: identity.directoryId, isNew: false })
      continue
    }
    const given = path === options.metadataLogDir ? options.directoryId : undefined
    const directoryId = given ?? randomUuid((size) => deps.entropy.randomBytes(size))
    await formatDirectory(deps, options, path, directoryId)
    formatted.push({ path, directoryId, isNew: true })
  }
  return formatted
}

/**
 * Null: the directory is not formatted. Throws QuorumError `DAMAGED` when its `meta.properties`
 * cannot be understood.
 */
export function readIdentity(disk: Disk, dir: string): DirectoryIdentity | null {
  const path = `${dir}/${META_PROPERTIES}`
  if (!disk.exists(path)) return null
  const identity = parseMetaProperties(disk.readFile(path).toString('utf8'))
  if (typeof identity !== 'string') return identity
  throw new QuorumError('DAMAGED', `Cannot read ${path}: found ${identity}`)
}

function checkFormattable(
  disk: Disk,
  path: string,
  identity: DirectoryIdentity | null,
  { clusterId, nodeId, ignoreFormatted }: FormatOptions,
): void {
  if (identity === null) return checkNoMetadata(disk, path)
  if (!ignoreFormatted) {
    const message = `Cannot format ${path}: it is formatted already, for node ${identity.nodeId} of cluster ${identity.clusterId}`
    throw new QuorumError('ALREADY_FORMATTED', message)
  }
  if (identity.clusterId !== clusterId || identity.nodeId !== nodeId) {
    const message = `Cannot format ${path}: it belongs to node ${identity.nodeId} of cluster ${identity.clusterId}, wanted node ${nodeId} of cluster ${clusterId}`
    throw new QuorumError('WRONG_IDENTITY', message)
  }
}

/**
 * A voter that lost `meta.properties` but kept its log must not return as a new voter. An
 * interrupted format passes this check, because it leaves no log and no vote.
 */
function checkNoMetadata(disk: Disk, path: string): void {
  const dir = `${path}/${METADATA_LOG_DIRECTORY}`
  if (!disk.exists(dir)) return
  const found = disk
    .list(dir)
    .find(({ name }) => name === QUORUM_STATE_FILE || name.endsWith('.log'))
  if (found === undefined) return
  throw new QuorumError(
    'NOT_EMPTY',
    `Cannot format ${path}: it has no ${META_PROPERTIES}, but a metadata log (${dir}/${found.name})`,
  )
}

async function formatDirectory(
  { disk, clock }: FormatDeps,
  options: FormatOptions,
  path: string,
  directoryId: Uuid,
): Promise<void> {
  const { clusterId, nodeId, standalone, initialVoters = null } = options
  const nowMs = clock.wallMs()
  await syncAncestors(disk, path)
  if (path === options.metadataLogDir) {
    const features = options.features ?? NEW_CLUSTER_LEVELS
    await replaceFile(
      disk,
      path,
      BOOTSTRAP_FILE,
      encodeBootstrapFile(features, options.records ?? [], nowMs),
    )
    const voters = standalone === null ? initialVoters : soleVoter(nodeId, directoryId, standalone)
    if (voters !== null) {
      const dir = `${path}/${METADATA_LOG_DIRECTORY}`
      disk.makeDirectory(dir)
      const name = snapshotFileName(BOOTSTRAP_SNAPSHOT)
      await replaceFile(disk, dir, name, encodeBootstrapSnapshot(voters, nowMs))
    }
  }
  const text = encodeMetaProperties({ clusterId, nodeId, directoryId })
  await replaceFile(disk, path, META_PROPERTIES, [Buffer.from(text)])
}

/**
 * The records that the first leader writes into an empty log: from the snapshot 0-0 (Kafka 4.4 puts
 * them there), else from `bootstrap.checkpoint`, else the levels of a new cluster.
 *
 * @throws QuorumError `DAMAGED`; MetadataError
 */
export function readBootstrapRecords(disk: Disk, metadataLogDir: string): MetadataRecord[] {
  const files = [
    `${metadataLogDir}/${METADATA_LOG_DIRECTORY}/${snapshotFileName(BOOTSTRAP_SNAPSHOT)}`,
    `${metadataLogDir}/${BOOTSTRAP_FILE}`,
  ]
  for (const path of files) {
    if (!disk.exists(path)) continue
    const records = [...readSnapshotFile(disk, path).records()]
    if (records.length > 0) return records
  }
  return featureRecords(NEW_CLUSTER_LEVELS)
}
