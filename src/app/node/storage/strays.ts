/**
 * Implements `highwater log strays`, which lists and deletes strays: partition directories that are
 * not replicas of their node. It learns the node's replicas from the metadata log on the node's disk.
 * All functions fail with ConfigError, QuorumError, MetadataError or DiskError.
 */
import { manualPage, partitionName } from '#foundation/base'
import { DiskError } from '#foundation/io'
import type { Disk, Io } from '#foundation/io'
import type { MetadataImage } from '#kafka/metadata'
import { listPartitionDirs, LOCK_FILE, removePartitionDir, inspectLogDir } from '#storage/log'
import type { PartitionDir } from '#storage/log'
import {
  isStoredLogIntact,
  readIdentity,
  readStoredImage,
  inspectMetadataLog,
} from '#broker/quorum'
import { ConfigError } from '../config/server-properties.ts'

export type StrayReason =
  | 'unknown-topic'
  | 'other-topic-id'
  | 'not-assigned'
  | 'set-aside'
  | 'unfinished-move'
  | 'not-a-log'

export interface Stray extends PartitionDir {
  readonly reason: StrayReason
}

export interface StrayDeletion {
  readonly stray: Stray
  /** Why it stays; null if it was deleted. */
  readonly refusal: string | null
}

/** Neither locks nor writes. One of the log dirs must hold the node's metadata log. */
export function findStrays(disk: Disk, logDirs: readonly string[]): Stray[] {
  return examine(disk, logDirs).strays
}

/**
 * Deletes the strays that `choose` returns, where that is safe. A node never uses a `…-stray`
 * directory again, so those can go while it runs. It may take any other back at any time.
 *
 * @param dryRun only decides, and deletes nothing
 */
export async function deleteStrays(
  io: Pick<Io, 'disk' | 'entropy'>,
  logDirs: readonly string[],
  choose: (strays: readonly Stray[]) => readonly Stray[],
  { dryRun = false } = {},
): Promise<StrayDeletion[]> {
  const { disk } = io
  // Check before locking, which creates a file.
  nodeIdOf(disk, logDirs)
  const unlocks: Array<(() => void) | null> = []
  try {
    for (const dir of logDirs) unlocks.push(tryLock(disk, dir))
    const { strays, lastCopies, registeredEpoch } = examine(disk, logDirs)
    const doubt = unlocks.includes(null)
      ? 'its node is running: stop it first'
      : whyMetadataMayLag(disk, logDirs, registeredEpoch)
    const deletions = choose(strays).map((stray) => ({
      stray,
      refusal: lastCopies.has(pathOf(stray))
        ? `it may be the last copy of a replica of this node: see ${manualPage('docs/operations/disks.md', 'A disk that fails during a move')}`
        : refusalOf(stray, doubt),
    }))
    for (const { stray, refusal } of deletions) {
      if (refusal === null && !dryRun) await removePartitionDir(io, stray)
    }
    return deletions
  } finally {
    for (const unlock of unlocks) unlock?.()
  }
}

function examine(
  disk: Disk,
  logDirs: readonly string[],
): {
  readonly strays: Stray[]
  /** The paths of the futures whose replica has no log in these log dirs. */
  readonly lastCopies: ReadonlySet<string>
  readonly registeredEpoch: number
} {
  const nodeId = nodeIdOf(disk, logDirs)
  // List first: a running node writes a topic's record before it creates the directories.
  const dirs = logDirs.flatMap((logDir) => listPartitionDirs(disk, logDir))
  const image = readStoredImage(disk, metadataLogDirOf(disk, logDirs))
  const strays = dirs.flatMap((dir) => {
    const reason = reasonOf(dir, image, nodeId)
    return reason === null ? [] : { ...dir, reason }
  })
  const isReplica = (dir: PartitionDir): boolean =>
    reasonOf({ ...dir, suffix: null }, image, nodeId) === null
  const served = new Set(
    dirs.filter((dir) => dir.suffix === null && isReplica(dir)).map((dir) => partitionName(dir)),
  )
  const last = dirs.filter(
    (dir) => dir.suffix === 'future' && isReplica(dir) && !served.has(partitionName(dir)),
  )
  return {
    strays,
    lastCopies: new Set(last.map(pathOf)),
    registeredEpoch: image.cluster.broker(nodeId)?.epoch ?? -1,
  }
}

function pathOf({ logDir, name }: PartitionDir): string {
  return `${logDir}/${name}`
}

/** Null for a replica of the node. */
function reasonOf(
  dir: PartitionDir,
  { topics }: MetadataImage,
  nodeId: number,
): StrayReason | null {
  if (dir.content === 'other') return 'not-a-log'
  if (dir.suffix !== null) return dir.suffix === 'stray' ? 'set-aside' : 'unfinished-move'
  const topic = topics.byName(dir.topic)
  if (topic === undefined) return 'unknown-topic'
  if (dir.topicId !== null && dir.topicId !== topic.id) return 'other-topic-id'
  return topic.partitions[dir.partition]?.replicas.includes(nodeId) === true ? null : 'not-assigned'
}

function refusalOf({ reason }: Stray, doubt: string | null): string | null {
  if (reason === 'not-a-log') return 'it holds no log, so it is not for this command to delete'
  return reason === 'set-aside' ? null : doubt
}

/** A metadata log that lacks its end would make real replicas look like strays. */
function whyMetadataMayLag(
  disk: Disk,
  logDirs: readonly string[],
  registeredEpoch: number,
): string | null {
  if (!isStoredLogIntact(disk, metadataLogDirOf(disk, logDirs))) {
    return "the metadata log cannot be read to its end: see 'highwater log verify'"
  }
  const isCurrent = logDirs.every((dir) => {
    const { brokerEpoch } = inspectLogDir(disk, dir).lastShutdown
    return brokerEpoch !== null && brokerEpoch <= registeredEpoch
  })
  return isCurrent
    ? null
    : 'the metadata log may lack its end: start the node, and stop it cleanly once it is ready'
}

function nodeIdOf(disk: Disk, logDirs: readonly string[]): number {
  const owners = logDirs.map((dir) => {
    const identity = readIdentity(disk, dir)
    if (identity !== null) return identity
    throw new ConfigError(`Cannot look for strays in ${dir}: it has no meta.properties`)
  })
  const names = new Set(owners.map((it) => `node ${it.nodeId} of cluster ${it.clusterId}`))
  if (owners[0] !== undefined && names.size === 1) return owners[0].nodeId
  throw new ConfigError(
    `Cannot look for strays: found the log dirs of ${[...names].join(' and ')}, wanted those of one node`,
  )
}

function metadataLogDirOf(disk: Disk, logDirs: readonly string[]): string {
  const found = logDirs.filter((dir) => inspectMetadataLog(disk, dir).hasRecords)
  if (found[0] !== undefined && found.length === 1) return found[0]
  throw new ConfigError(
    found.length === 0
      ? `Cannot tell replicas from strays: there is no metadata log in ${logDirs.join(', ')}. Name the node's metadata.log.dir too`
      : `Cannot tell replicas from strays: ${found.join(' and ')} each have a metadata log. Move the unused one away`,
  )
}

/** Null if another process has the lock. */
function tryLock(disk: Disk, logDir: string): (() => void) | null {
  try {
    return disk.lock(`${logDir}/${LOCK_FILE}`)
  } catch (error) {
    if (error instanceof DiskError && error.code === 'LOCKED') return null
    throw error
  }
}
