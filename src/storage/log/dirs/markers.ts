/**
 * Reads and writes the marker files that carry state across a restart: the clean-shutdown marker,
 * `highwater.contiguous` and `highwater.lost`.
 */
import { DiskError, writeDurably, writeWholeFile } from '#foundation/io'
import type { AsyncDisk } from '#foundation/io'
import type { EndsBeforeLoss } from '../loss/evidence.ts'
import { CLEAN_SHUTDOWN_FILE, CONTIGUOUS_MARKER_FILE, LOST_MARKER_FILE } from '../names.ts'

// `.kafka_cleanshutdown`: the log dir was closed cleanly
// (org.apache.kafka.storage.internals.log.CleanShutdownFileHandler). The shutdown counts as clean
// if the file exists, whatever it contains.

export interface CleanShutdown {
  readonly clean: boolean
  /** The epoch of the broker that stopped; null if the file has none. */
  readonly brokerEpoch: number | null
}

export function readCleanShutdown(disk: AsyncDisk, dirPath: string): CleanShutdown {
  const path = `${dirPath}/${CLEAN_SHUTDOWN_FILE}`
  if (!disk.exists(path)) return { clean: false, brokerEpoch: null }
  const match = /"brokerEpoch"\s*:\s*(-?\d+)/.exec(disk.readFile(path).toString('utf8'))
  const brokerEpoch = match === null ? -1 : Number(match[1])
  const isEpoch = Number.isSafeInteger(brokerEpoch) && brokerEpoch >= 0
  return { clean: true, brokerEpoch: isEpoch ? brokerEpoch : null }
}

export async function removeCleanShutdown(disk: AsyncDisk, dirPath: string): Promise<void> {
  await disk.removeAsync(`${dirPath}/${CLEAN_SHUTDOWN_FILE}`)
  await disk.syncDirectory(dirPath)
}

export async function writeCleanShutdown(
  disk: AsyncDisk,
  dirPath: string,
  brokerEpoch: number,
): Promise<void> {
  await writeDurably(
    disk,
    dirPath,
    CLEAN_SHUTDOWN_FILE,
    JSON.stringify({ version: 0, brokerEpoch }),
  )
}

// `highwater.contiguous` is an empty file. It says that every unflushed segment in the log dir
// begins where the previous one ends, even in a compacted log. Recovery then knows that a gap
// between such segments means that the end of the earlier segment was lost. Apache Kafka gives no
// such guarantee, because it also compacts above the recovery point in its checkpoint.

export function hasContiguousMarker(disk: AsyncDisk, dirPath: string): boolean {
  return disk.exists(`${dirPath}/${CONTIGUOUS_MARKER_FILE}`)
}

/** Call it only while the log dir has no unflushed records. Rejects with DiskError. */
export async function writeContiguousMarker(disk: AsyncDisk, dirPath: string): Promise<void> {
  try {
    await writeWholeFile(disk, `${dirPath}/${CONTIGUOUS_MARKER_FILE}`, Buffer.alloc(0))
  } catch (error) {
    // A node must be able to start on a full disk.
    if (error instanceof DiskError && error.code === 'NO_SPACE') return
    throw error
  }
  await disk.syncDirectory(dirPath)
}

export async function removeContiguousMarker(disk: AsyncDisk, dirPath: string): Promise<void> {
  if (hasContiguousMarker(disk, dirPath))
    await disk.removeAsync(`${dirPath}/${CONTIGUOUS_MARKER_FILE}`)
}

// `highwater.lost`, in a partition's directory, holds the end offset that the log had reached
// before it lost records. If some of those were both flushed and committed, their end follows
// after a space. The checkpoint files reveal the loss only until they are next overwritten, but
// the loss must still be known after a restart.

/** Returns both offsets; 0 if the marker is missing or malformed. Throws DiskError. */
export function readEndsBeforeLoss(disk: AsyncDisk, dir: string): EndsBeforeLoss {
  const path = `${dir}/${LOST_MARKER_FILE}`
  const text = disk.exists(path) ? disk.readFile(path).toString('latin1') : ''
  const [, logEnd = 0, flushedCommittedEnd = 0] = /^(\d{1,15})(?: (\d{1,15}))?\n$/.exec(text) ?? []
  return { logEnd: Number(logEnd), flushedCommittedEnd: Number(flushedCommittedEnd) }
}

/** Returns the end offset before the loss, as {@link readEndsBeforeLoss} does. */
export function readDataLossMarker(disk: AsyncDisk, dir: string): number {
  return readEndsBeforeLoss(disk, dir).logEnd
}

/** @param logEndBeforeLoss 0 removes the marker */
export async function writeDataLossMarker(
  disk: AsyncDisk,
  dir: string,
  logEndBeforeLoss: number,
  flushedCommittedEnd = 0,
): Promise<void> {
  if (logEndBeforeLoss > 0) {
    const second = flushedCommittedEnd > 0 ? ` ${flushedCommittedEnd}` : ''
    return writeDurably(disk, dir, LOST_MARKER_FILE, `${logEndBeforeLoss}${second}\n`)
  }
  if (!disk.exists(`${dir}/${LOST_MARKER_FILE}`)) return
  await disk.removeAsync(`${dir}/${LOST_MARKER_FILE}`)
  await disk.syncDirectory(dir)
}
