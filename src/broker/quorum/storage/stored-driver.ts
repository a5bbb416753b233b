/**
 * Reads the metadata log of a log dir without opening it: nothing is locked, recovered or changed.
 * All functions throw DiskError.
 */
import type { Disk } from '#foundation/io'
import { MetadataLoader } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { offsetEndOf, verifyBatch, wholeBatches } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { VoterSet } from '../core/voters.ts'
import { decodeSnapshot, isBootstrap, parseSnapshotFileName } from '../snapshots/snapshot-file.ts'
import type { FoundSnapshot } from '../snapshots/snapshots-driver.ts'
import { committedBatch, METADATA_LOG_DIRECTORY } from './log-driver.ts'
import { applyControlBatch, METADATA_BATCH_SIZE_MAX, noControlState } from './metadata-batch.ts'
import { QUORUM_STATE_FILE } from './quorum-state.ts'

const SEGMENT = /^\d{20}\.log$/

/** What the names and sizes of the files in `__cluster_metadata-0` say. */
export interface MetadataFiles {
  /** The directory exists. Formatting creates it only for the first voters of a dynamic quorum. */
  readonly exists: boolean
  /** A segment has bytes, or a snapshot covers records. */
  readonly hasRecords: boolean
  readonly hasElection: boolean
  /** The end offset of the newest snapshot, or 0. */
  readonly snapshotEnd: number
}

export function inspectMetadataLog(disk: Disk, logDir: string): MetadataFiles {
  const dir = `${logDir}/${METADATA_LOG_DIRECTORY}`
  const names = namesIn(disk, dir)
  const snapshotEnd = Math.max(0, ...names.map((it) => parseSnapshotFileName(it)?.offsetEnd ?? 0))
  const hasBytes = (name: string): boolean => (disk.stat(`${dir}/${name}`)?.sizeBytes ?? 0) > 0
  return {
    exists: disk.stat(dir) !== null,
    hasRecords: snapshotEnd > 0 || names.some((name) => SEGMENT.test(name) && hasBytes(name)),
    hasElection: names.includes(QUORUM_STATE_FILE),
    snapshotEnd,
  }
}

/** The last voter set in the files; null if they have none, as with static voters. */
export function readStoredVoters(disk: Disk, logDir: string): VoterSet | null {
  const dir = `${logDir}/${METADATA_LOG_DIRECTORY}`
  const found = newestSnapshot(disk, dir)
  let controlState = found?.snapshot.controlState ?? noControlState
  for (const [buffer, header] of validBatches(disk, dir, found?.id.offsetEnd ?? 0)) {
    controlState = applyControlBatch(controlState, buffer, header)
  }
  return controlState.voters
}

/**
 * The metadata after the last valid batch in the files. The last records may be uncommitted, and
 * the cluster may have gone on since.
 *
 * @throws MetadataError, QuorumError `DAMAGED`
 */
export function readStoredImage(disk: Disk, logDir: string): MetadataImage {
  const dir = `${logDir}/${METADATA_LOG_DIRECTORY}`
  const loader = new MetadataLoader()
  const found = newestSnapshot(disk, dir)
  if (found !== null && !isBootstrap(found.id)) {
    loader.loadSnapshot(found.snapshot.records(), {
      offsetLast: found.id.offsetEnd - 1,
      epoch: found.id.epoch,
      timestampMs: found.snapshot.lastContainedLogTimestampMs,
    })
  }
  const batches = validBatches(disk, dir, loader.offsetLast + 1)
  loader.load(Array.from(batches, ([buffer, header]) => committedBatch(buffer, header)))
  return loader.image
}

/** False if {@link readStoredImage} stops before the end of the files, at damage or at a gap. */
export function isStoredLogIntact(disk: Disk, logDir: string): boolean {
  const dir = `${logDir}/${METADATA_LOG_DIRECTORY}`
  let readEnd = newestSnapshot(disk, dir)?.id.offsetEnd ?? 0
  for (const [, header] of validBatches(disk, dir, readEnd)) readEnd = offsetEndOf(header)
  return namesIn(disk, dir)
    .filter((name) => SEGMENT.test(name))
    .every((name) => {
      let readBytes = 0
      for (const [, header] of batchesIn(disk, `${dir}/${name}`)) {
        if (offsetEndOf(header) <= readEnd) readBytes += header.sizeBytes
      }
      return readBytes === disk.stat(`${dir}/${name}`)?.sizeBytes
    })
}

/** Sorted, which for segments and snapshots means by offset. */
function namesIn(disk: Disk, dir: string): string[] {
  const entries = disk.stat(dir) === null ? [] : disk.list(dir)
  return entries.map(({ name }) => name).sort()
}

function newestSnapshot(disk: Disk, dir: string): FoundSnapshot | null {
  for (const name of namesIn(disk, dir).toReversed()) {
    const id = parseSnapshotFileName(name)
    if (id === null) continue
    const snapshot = decodeSnapshot(disk.readFile(`${dir}/${name}`))
    if (typeof snapshot !== 'string') return { id, snapshot }
  }
  return null
}

/** The batches from `offset` on, up to the first that is damaged or does not follow. */
function* validBatches(disk: Disk, dir: string, offset: number): Generator<[Buffer, BatchHeader]> {
  const segments = namesIn(disk, dir).filter((name) => SEGMENT.test(name))
  const first = segments.findLastIndex((name) => Number.parseInt(name, 10) <= offset)
  for (const name of segments.slice(Math.max(first, 0))) {
    for (const [buffer, header] of batchesIn(disk, `${dir}/${name}`)) {
      if (offsetEndOf(header) <= offset) continue
      if (header.baseOffset !== offset) return
      if (verifyBatch(buffer, header.position, buffer.length) !== null) return
      yield [buffer, header]
      offset = offsetEndOf(header)
    }
  }
}

/** Reads in pieces, because a segment may have a gigabyte. */
function* batchesIn(disk: Disk, path: string): Generator<[Buffer, BatchHeader]> {
  const file = disk.open(path, 'read')
  try {
    const sizeBytes = file.size()
    for (let position = 0; position < sizeBytes;) {
      const chunk = Buffer.allocUnsafe(Math.min(sizeBytes - position, METADATA_BATCH_SIZE_MAX))
      const buffer = chunk.subarray(0, file.read(chunk, position))
      const before = position
      for (const header of wholeBatches(buffer)) {
        yield [buffer, header]
        position += header.sizeBytes
      }
      if (position === before) return
    }
  } finally {
    file.close()
  }
}
