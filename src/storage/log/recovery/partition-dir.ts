/**
 * Lists a partition's directory when its log opens. First cleans up `.deleted` and temp files, and
 * leftovers of a compaction by Highwater or Apache Kafka that was interrupted
 * (org.apache.kafka.storage.internals.log.LogLoader).
 */
import type { AsyncDisk } from '#foundation/io'
import { SwapFiles } from '../compaction/swap-files.ts'
import { LogFile } from '../disk/log-file.ts'
import { runReadsAsync } from '../disk/read-steps.ts'
import type { LogDirContext } from '../log-state.ts'
import {
  CLEANED_SUFFIX,
  DELETED_SUFFIX,
  END_GAPS_FILE,
  LEADER_EPOCH_CHECKPOINT_FILE,
  LOG_SUFFIX,
  LOST_MARKER_FILE,
  offsetFileName,
  offsetsOfFileNames,
  PARTITION_METADATA,
  SEGMENT_SUFFIXES,
  SNAPSHOT_SUFFIX,
  SWAP_SUFFIX,
} from '../names.ts'
import { HEADERS_ONLY_ASYNC, scanBatches } from '../segments/scan.ts'

/** Only Apache Kafka writes `partition.metadata.tmp`. */
const TEMP_FILE_NAMES = new Set(
  [END_GAPS_FILE, LEADER_EPOCH_CHECKPOINT_FILE, LOST_MARKER_FILE, PARTITION_METADATA].map(
    (name) => `${name}.tmp`,
  ),
)

export interface PartitionFiles {
  /** Base offsets of the segments, ascending. */
  readonly baseOffsets: readonly number[]
  /** Offsets of the producer snapshots. */
  readonly snapshots: readonly number[]
  readonly hasEndGapsFile: boolean
}

/**
 * `other`: the directory has files, but no files of a log. For example, a user's folder
 * `backup-2026` has the name of a partition without being one.
 */
export type DirContent = 'log' | 'empty' | 'other'

/** Classifies a directory that is named like a partition, by its file names only. */
export function classifyDirContent(disk: AsyncDisk, path: string): DirContent {
  const entries = disk.exists(path) ? disk.list(path) : []
  if (entries.length === 0) return 'empty'
  const belongsToLog = (name: string): boolean =>
    name === PARTITION_METADATA || name === LEADER_EPOCH_CHECKPOINT_FILE || /^\d{20}\./.test(name)
  return entries.some(({ name }) => belongsToLog(name)) ? 'log' : 'other'
}

/** Cleans up the directory and lists its segments and snapshots. */
export async function readPartitionDir(
  logDir: LogDirContext,
  path: string,
): Promise<PartitionFiles> {
  const { disk } = logDir
  let names = namesIn(disk, path)
  if (names.some(isLeftover)) {
    await cleanUpLeftovers(logDir, path, names)
    names = namesIn(disk, path)
  }
  const baseOffsets = offsetsOfFileNames(names, LOG_SUFFIX)
  const segmentBaseOffsets = new Set(baseOffsets)
  // Remove orphaned index files, which have no `.log` file.
  for (const suffix of SEGMENT_SUFFIXES.slice(1)) {
    for (const offset of offsetsOfFileNames(names, suffix)) {
      if (!segmentBaseOffsets.has(offset))
        await disk.removeAsync(`${path}/${offsetFileName(offset, suffix)}`)
    }
  }
  const snapshots = offsetsOfFileNames(names, SNAPSHOT_SUFFIX)
  return { baseOffsets, snapshots, hasEndGapsFile: names.includes(END_GAPS_FILE) }
}

function namesIn(disk: AsyncDisk, path: string): string[] {
  return disk
    .list(path)
    .filter(({ kind }) => kind === 'file')
    .map(({ name }) => name)
}

/** Matches only a log's own files, and not a user's `notes.tmp`. */
function isLeftover(name: string): boolean {
  const belongsToLog = /^\d{20}[.-]/.test(name) && name !== END_GAPS_FILE
  const isTemporary = [DELETED_SUFFIX, CLEANED_SUFFIX, SWAP_SUFFIX].some((suffix) =>
    name.endsWith(suffix),
  )
  return (belongsToLog && isTemporary) || TEMP_FILE_NAMES.has(name)
}

/**
 * Removes the unfinished output of a compaction (`.cleaned` files). Finished output (`.swap` files)
 * replaces the segments that it was made from, unless a `.cleaned` file at or below its offset
 * shows that the swap was not committed (KAFKA-6264). It is safe to interrupt and repeat.
 */
async function cleanUpLeftovers(
  logDir: LogDirContext,
  path: string,
  names: readonly string[],
): Promise<void> {
  const leftovers = names.filter(isLeftover)
  const offsetOf = (name: string): number => Number.parseInt(name, 10)
  const minCleanedOffset = Math.min(
    ...leftovers.filter((name) => name.endsWith(CLEANED_SUFFIX)).map(offsetOf),
  )
  const swaps = leftovers.filter((name) => name.endsWith(SWAP_SUFFIX))
  if (swaps.length > 0 || minCleanedOffset < Infinity) {
    const files = new SwapFiles(logDir, path)
    // `remove` also fsyncs the directory. That makes the renames of a killed process durable before
    // the swap is completed.
    await files.remove(swaps.filter((name) => offsetOf(name) >= minCleanedOffset))
    const committedSwaps = swaps
      .filter((name) => offsetOf(name) < minCleanedOffset)
      .map((name) => name.slice(0, -SWAP_SUFFIX.length))
    await files.complete(
      committedSwaps,
      await segmentsReplacedBy(logDir, path, names, committedSwaps),
    )
  }
  for (const name of leftovers) {
    if (!name.endsWith(SWAP_SUFFIX)) await logDir.disk.removeAsync(`${path}/${name}`)
  }
}

/** The base offsets of the segments that the `.swap` files in `committedSwaps` replace. */
async function segmentsReplacedBy(
  logDir: LogDirContext,
  path: string,
  names: readonly string[],
  committedSwaps: readonly string[],
): Promise<number[]> {
  const baseOffsets = offsetsOfFileNames(committedSwaps, LOG_SUFFIX)
  const [first, last] = [baseOffsets[0], baseOffsets.at(-1)]
  if (first === undefined || last === undefined) return []
  const end = await readEndOffset(
    logDir,
    `${path}/${offsetFileName(last, LOG_SUFFIX)}${SWAP_SUFFIX}`,
    last,
  )
  const offsets = new Set(SEGMENT_SUFFIXES.flatMap((suffix) => offsetsOfFileNames(names, suffix)))
  // An erasure replaces the first segment with one that begins later, at the log start.
  const logStart = logDir.checkpoints.offsetOf(path.slice(path.lastIndexOf('/') + 1), 'logStart')
  const from = first <= (logStart ?? 0) ? 0 : first
  return [...offsets].filter((offset) => offset >= from && (offset <= last || offset < end))
}

async function readEndOffset(
  { writer }: LogDirContext,
  path: string,
  baseOffset: number,
): Promise<number> {
  const file = new LogFile(writer, path)
  const range = { file, from: 0, end: file.size() ?? 0, baseOffset }
  const scan = runReadsAsync(scanBatches(range, HEADERS_ONLY_ASYNC, () => true))
  return (await scan.finally(() => file.close())).offsetEnd
}
