/**
 * Verifies a log dir or one partition's directory, written by Highwater or Apache Kafka. It neither
 * locks nor writes, so it can run while a node uses the directory. An append in progress then shows
 * as an unflushed tail.
 */
import { basename } from 'node:path'
import { DiskError } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { decodeOffsetCheckpoint, isEmptyCheckpoint } from '../dirs/checkpoint-text.ts'
import { readDurableEnd } from '../dirs/durable-end-file.ts'
import { readMetaProperties } from '../dirs/meta-properties.ts'
import { LogError } from '../errors.ts'
import {
  CLEANER_CHECKPOINT_FILE,
  CLEAN_SHUTDOWN_FILE,
  DURABLE_END_FILE,
  HIGH_WATERMARK_CHECKPOINT_FILE,
  LOG_START_CHECKPOINT_FILE,
  LOG_SUFFIX,
  META_PROPERTIES,
  offsetOfFileName,
  parseSuffixedDirName,
  parsePartitionDirName,
  RECOVERY_POINT_CHECKPOINT_FILE,
} from '../names.ts'
import { verifyPartition } from './verify-partition.ts'
import type { VerifyFinding, VerifyTotals } from './verify-segment.ts'

/**
 * Yields a finding for each problem, and adds what it has read to `totals`. A finding's severity is
 * `damage` (corrupt records or essential file), `derived` (a wrong index, snapshot or checkpoint,
 * which loses no record) or `note`. Throws DiskError if a file cannot be read at all.
 */
export async function* verifyLogDir(
  disk: Disk,
  dir: string,
  totals: VerifyTotals,
): AsyncGenerator<VerifyFinding> {
  const entries = disk.list(dir)
  const hasSegments = entries.some(({ name }) => offsetOfFileName(name, LOG_SUFFIX) !== null)
  // `dir` is one partition's directory, not a log dir, so there are no checkpoint files.
  if (hasSegments || parseSuffixedDirName(basename(dir)) !== null) {
    const unknownOffsets = {
      recoveryPoint: null,
      logStart: null,
      highWatermark: null,
      firstDirtyOffset: null,
      isCleanShutdown: false,
    }
    yield* verifyPartition(disk, dir, unknownOffsets, totals)
    return
  }
  yield* verifyMetaProperties(disk, dir)
  const isCleanShutdown = disk.exists(`${dir}/${CLEAN_SHUTDOWN_FILE}`)
  // Only an embedded log has this file, and it has one partition.
  const hasDurableEnd = !isCleanShutdown && entries.some(({ name }) => name === DURABLE_END_FILE)
  const durableEnd = hasDurableEnd ? readDurableEnd(disk, dir) : 0
  const checkpoints = new Map<string, Map<string, number>>()
  for (const name of [
    RECOVERY_POINT_CHECKPOINT_FILE,
    LOG_START_CHECKPOINT_FILE,
    HIGH_WATERMARK_CHECKPOINT_FILE,
    CLEANER_CHECKPOINT_FILE,
  ]) {
    const file = `${dir}/${name}`
    const text = disk.exists(file) ? disk.readFile(file).toString('utf8') : ''
    const offsets = decodeOffsetCheckpoint(text)
    if (offsets !== null) checkpoints.set(name, offsets)
    else if (!isEmptyCheckpoint(text)) {
      yield { severity: 'derived', file, message: 'it is not a valid offset checkpoint file' }
    }
  }
  const partitions = entries.filter(({ name, kind }) => {
    return kind === 'directory' && parsePartitionDirName(name) !== null
  })
  for (const { name } of partitions.toSorted((a, b) => (a.name < b.name ? -1 : 1))) {
    const offsetIn = (fileName: string): number | null =>
      checkpoints.get(fileName)?.get(name) ?? null
    const recoveryPoint = offsetIn(RECOVERY_POINT_CHECKPOINT_FILE)
    const offsets = {
      recoveryPoint: durableEnd > (recoveryPoint ?? 0) ? durableEnd : recoveryPoint,
      logStart: offsetIn(LOG_START_CHECKPOINT_FILE),
      highWatermark: offsetIn(HIGH_WATERMARK_CHECKPOINT_FILE),
      firstDirtyOffset: offsetIn(CLEANER_CHECKPOINT_FILE),
      isCleanShutdown,
    }
    const path = `${dir}/${name}`
    yield* ignoringDeletedPartition(disk, path, verifyPartition(disk, path, offsets, totals))
  }
  // Report, but do not verify, the `…-stray` and `…-future` directories.
  for (const { name } of entries) {
    const dirSuffix = parseSuffixedDirName(name)?.suffix
    if (dirSuffix === undefined || dirSuffix === 'delete') continue
    const message = 'it is a stray or future directory, and was not verified'
    yield { severity: 'note', file: `${dir}/${name}`, message }
  }
}

/**
 * Passes on the findings for a partition. A running node may delete the partition meanwhile, and
 * its missing files must not be reported as corruption.
 */
async function* ignoringDeletedPartition(
  disk: Disk,
  path: string,
  findings: AsyncGenerator<VerifyFinding>,
): AsyncGenerator<VerifyFinding> {
  const isDeleted = (): boolean => disk.stat(path) === null
  try {
    for await (const finding of findings) if (!isDeleted()) yield finding
  } catch (error) {
    if (!(error instanceof DiskError) || !isDeleted()) throw error
  }
  if (isDeleted()) yield { severity: 'note', file: path, message: 'it was removed during this run' }
}

function* verifyMetaProperties(disk: Disk, dir: string): Generator<VerifyFinding> {
  const file = `${dir}/${META_PROPERTIES}`
  try {
    if (readMetaProperties(disk, dir) !== null) return
    yield { severity: 'note', file, message: 'it is missing: the dir was never formatted' }
  } catch (error) {
    if (!(error instanceof LogError)) throw error
    yield { severity: 'damage', file, message: error.message }
  }
}
