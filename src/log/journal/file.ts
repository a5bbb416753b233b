/** Creates and removes the file of a commit journal. */
import type { AwaitedDisk } from '../../io/index.ts'
import { encodeHeader, PAGE_BYTES } from './format.ts'
import type { JournalHeader } from './format.ts'
import { JOURNAL } from '../names.ts'

/** The largest write to a new file. */
export const STEP_BYTES = 1024 * 1024
/** A new file is synced in pieces of this size, because commits wait while the device writes one. */
const SYNC_BYTES = 4 * STEP_BYTES
const FILL_STEPS = 128
const FILL_STEP_BYTES_MIN = 32 * 1024

/**
 * Linux caches a file in pieces (folios) as large as the writes that filled it, and each later write
 * and sync walks over all blocks of its piece. So a small ring is filled in small steps. A large
 * ring takes large frames, which are faster in large pieces, and its steps must stay few.
 */
function fillStepBytes(ringBytes: number): number {
  const stepBytes = 2 ** Math.ceil(Math.log2(ringBytes / FILL_STEPS))
  return Math.min(STEP_BYTES, Math.max(FILL_STEP_BYTES_MIN, stepBytes))
}

export function journalPath(dirPath: string): string {
  return `${dirPath}/${JOURNAL}`
}

/** The file that is about to replace a growing journal. A replay never reads it. */
export function largerJournalPath(dirPath: string): string {
  return `${journalPath(dirPath)}.part`
}

/**
 * Creates a journal file off the loop: one header page, and the *ring* that flushes write into.
 * Writes and syncs the whole ring, so that later writes change no file metadata, but does not sync
 * the name. Rejects with DiskError, and the partial file is then not a valid journal.
 */
export async function writeEmptyJournal(
  disk: AwaitedDisk,
  path: string,
  header: JournalHeader,
): Promise<void> {
  const file = await disk.openLater(path, 'create')
  try {
    await file.writeLater([encodeHeader(header)], 0)
    const zeros = Buffer.alloc(fillStepBytes(header.ringBytes))
    for (let at = 0; at < header.ringBytes; at += zeros.length) {
      if (at > 0 && at % SYNC_BYTES === 0) await file.sync()
      await file.writeLater([zeros.subarray(0, header.ringBytes - at)], PAGE_BYTES + at)
    }
    await file.sync()
  } finally {
    file.close()
  }
}

/** Removes what an interrupted growth has left, if anything. Rejects with DiskError. */
export async function removeLargerJournal(disk: AwaitedDisk, dirPath: string): Promise<void> {
  if (disk.exists(largerJournalPath(dirPath))) await disk.removeLater(largerJournalPath(dirPath))
}

/** Durably removes the journal, if there is one. Rejects with DiskError. */
export async function removeJournal(disk: AwaitedDisk, dirPath: string): Promise<void> {
  if (!disk.exists(journalPath(dirPath))) return
  await disk.removeLater(journalPath(dirPath))
  await disk.syncDirectory(dirPath)
}
