/**
 * Marks a node's directories while a restore writes to them. Each directory first gets the marker
 * file `highwater.restoring`, and no node starts on a directory with that marker. When all
 * directories are complete and durable, the markers are renamed to `highwater.restored`, one after
 * another.
 */
import { someOf } from '#foundation/base'
import { writeDurably } from '#foundation/io'
import type { Disk } from '#foundation/io'
import {
  BEFORE_RESTORE_PREFIX,
  RESTORED_LOG_DIR_FILES,
  LOCK_FILE,
  parsePartitionDirName,
  RESTORED_MARKER_FILE,
  RESTORING_MARKER_FILE,
  syncAncestors,
} from '#storage/log'
import { BOOTSTRAP_FILE, METADATA_LOG_DIRECTORY, QUORUM_STATE_FILE } from '#broker/quorum'
import { RestoreError } from './error.ts'

export interface Marker {
  readonly archiveId: string
  readonly pointId: string
  readonly clusterId: string
  readonly nodeId: number
  /** Of this node. Its first start checks that none is missing. */
  readonly directoryCount: number
  /** The directories that the restore makes here. */
  readonly partitions: readonly string[]
  /** Absent unless the restore leaves out damaged records, here or on another node. */
  readonly holes?: MarkedHoles | undefined
}

interface MarkedHoles {
  readonly checksum: number
  /** Those of {@link Marker.partitions} that have one. */
  readonly partitions: readonly string[]
  /** Where the damage is, which spares the next run the search. Empty once more has been met. */
  readonly packs: readonly string[]
}

export interface FoundMarker extends Marker {
  readonly isFinished: boolean
  /** A node has kept its metadata log here. */
  readonly hasRun: boolean
}

/** These say nothing about a directory's use. */
const NO_DATA = new Set([
  'lost+found',
  LOCK_FILE,
  'highwater.host.lock',
  `${RESTORING_MARKER_FILE}.tmp`,
])

/** `meta.properties` goes first, because without it Apache Kafka does not start either. */
const OWN_FILES = [
  ...['meta.properties', BOOTSTRAP_FILE].flatMap((name) => [name, `${name}.part`]),
  METADATA_LOG_DIRECTORY,
  ...RESTORED_LOG_DIR_FILES,
]

/**
 * What an earlier run has left; null if the directory is empty or missing.
 *
 * @throws RestoreError if it holds anything else
 */
export function inspect(disk: Disk, path: string): FoundMarker | null {
  if (disk.stat(path) === null) return null
  const names = dataIn(disk, path)
  if (names.length === 0) return null
  const name = [RESTORING_MARKER_FILE, RESTORED_MARKER_FILE].find((marker) =>
    names.includes(marker),
  )
  const marker = name === undefined ? null : parseMarker(disk.readFile(`${path}/${name}`))
  if (marker === null) throw notEmpty(path, `it holds ${someOf(names.sort())}`)
  // Apache Kafka knows no marker, and may have started between the formatting and the last step.
  const hasRun = disk.exists(`${path}/${METADATA_LOG_DIRECTORY}/${QUORUM_STATE_FILE}`)
  if (name === RESTORING_MARKER_FILE && hasRun) {
    throw notEmpty(path, 'a node has run on it since an earlier restore began')
  }
  return { ...marker, isFinished: name === RESTORED_MARKER_FILE, hasRun }
}

/** The names that show a use of the directory. What a restore has moved aside shows none. */
export function dataIn(disk: Disk, path: string): string[] {
  const names = disk.list(path).map(({ name }) => name)
  return names.filter((name) => !NO_DATA.has(name) && !name.startsWith(BEFORE_RESTORE_PREFIX))
}

/** Markers and archives are input, and their names become paths. */
export function isReplicaName(name: unknown): boolean {
  if (typeof name !== 'string' || name === METADATA_LOG_DIRECTORY) return false
  return /^[\w.-]+$/.test(name) && parsePartitionDirName(name) !== null
}

export function notEmpty(path: string, reason: string): RestoreError {
  return new RestoreError(
    'NOT_EMPTY',
    `Cannot restore into ${path}: ${reason}. A restore never overwrites: move the directory away, or choose an empty one`,
  )
}

function parseMarker(bytes: Buffer): Marker | null {
  let marker: Partial<Record<keyof Marker, unknown>> | null
  try {
    marker = JSON.parse(bytes.toString('utf8')) as typeof marker
  } catch {
    return null
  }
  const texts = [marker?.archiveId, marker?.pointId, marker?.clusterId]
  const isWhole =
    texts.every((text) => typeof text === 'string') &&
    Array.isArray(marker?.partitions) &&
    marker.partitions.every(isReplicaName) &&
    (marker.holes === undefined || areHoles(marker.holes))
  return isWhole ? (marker as Marker) : null
}

function areHoles(value: unknown): boolean {
  const holes = value as Partial<Record<keyof MarkedHoles, unknown>> | null
  return Array.isArray(holes?.partitions) && Array.isArray(holes.packs)
}

/** Whether both runs put the same partitions of the same point into a directory. */
export function hasSameContent(earlier: Marker | null, marker: Marker): earlier is Marker {
  const contentOf = (it: Marker) => [it.archiveId, it.pointId, it.nodeId, it.partitions].join()
  return earlier !== null && contentOf(earlier) === contentOf(marker)
}

/**
 * The partitions from which a run may go on. One with a hole begins anew, because the two runs may
 * not have found the same damage.
 */
export function keptPartitions(earlier: Marker | null, marker: Marker): Set<string> {
  if (!hasSameContent(earlier, marker)) return new Set()
  const holed = [earlier, marker].flatMap(({ holes }) => holes?.partitions ?? [])
  const kept = new Set(marker.partitions)
  for (const name of holed) kept.delete(name)
  return kept
}

/** Makes the directory, and keeps other restores out. Returns how to let go. */
export async function lockDirectory(disk: Disk, path: string): Promise<() => void> {
  disk.makeDirectory(path)
  await syncAncestors(disk, path)
  return disk.lock(`${path}/${LOCK_FILE}`)
}

/** Takes back the end of a restore that no node has used. Do it in all directories before any {@link begin}. */
export async function reopen(disk: Disk, path: string): Promise<void> {
  if (disk.exists(`${path}/${RESTORED_MARKER_FILE}`)) {
    await disk.renameAsync(`${path}/${RESTORED_MARKER_FILE}`, `${path}/${RESTORING_MARKER_FILE}`)
  }
  await disk.syncDirectory(path)
}

/**
 * Removes what an unfinished run has written, but for the {@link keptPartitions}. Only when that is
 * durable does it mark the directory anew, so a marker never covers the records of another run.
 */
export async function begin(
  disk: Disk,
  path: string,
  earlier: Marker | null,
  marker: Marker,
): Promise<void> {
  const own = new Set(earlier?.partitions)
  const taken = marker.partitions.find((name) => !own.has(name) && disk.exists(`${path}/${name}`))
  if (taken !== undefined) throw notEmpty(path, `it holds ${taken}`)
  if (earlier !== null) {
    const kept = keptPartitions(earlier, marker)
    for (const name of [...OWN_FILES, ...own]) {
      if (!kept.has(name)) await disk.removeAsync(`${path}/${name}`)
    }
    await disk.syncDirectory(path)
  }
  await writeDurably(disk, path, RESTORING_MARKER_FILE, JSON.stringify(marker))
}

/** Makes the next run search the whole point for damage. */
export async function forgetDamage(disk: Disk, path: string, marker: Marker): Promise<void> {
  if (marker.holes === undefined) return
  const holes = { ...marker.holes, packs: [] }
  await writeDurably(disk, path, RESTORING_MARKER_FILE, JSON.stringify({ ...marker, holes }))
}

export async function finish(disk: Disk, path: string): Promise<void> {
  if (disk.exists(`${path}/${RESTORING_MARKER_FILE}`)) {
    await disk.renameAsync(`${path}/${RESTORING_MARKER_FILE}`, `${path}/${RESTORED_MARKER_FILE}`)
  }
  await disk.syncDirectory(path)
}
