/** Creates and removes the file of a commit journal. */
import type { Uuid } from '../../base/index.ts'
import type { AwaitedDisk } from '../../io/index.ts'
import { encodeHeader, PAGE_BYTES } from './format.ts'
import { JOURNAL } from '../names.ts'

const STEP_BYTES = 1024 * 1024

export function journalPath(dirPath: string): string {
  return `${dirPath}/${JOURNAL}`
}

/**
 * Creates a journal off the loop: one header page, and the *ring* that flushes write into. Writes
 * and syncs the whole ring, so that later writes change no file metadata. Rejects with DiskError,
 * and the partial file is then not a valid journal.
 */
export async function makeJournal(
  disk: AwaitedDisk,
  dirPath: string,
  header: { readonly id: Uuid; readonly ringBytes: number },
): Promise<void> {
  const file = await disk.openLater(journalPath(dirPath), 'create')
  try {
    await file.writeLater([encodeHeader(header)], 0)
    const zeros = Buffer.alloc(Math.min(STEP_BYTES, header.ringBytes))
    for (let at = 0; at < header.ringBytes; at += zeros.length) {
      await file.writeLater([zeros.subarray(0, header.ringBytes - at)], PAGE_BYTES + at)
    }
    await file.sync()
    await disk.syncDirectory(dirPath)
  } finally {
    file.close()
  }
}

/** Durably removes the journal, if there is one. Rejects with DiskError. */
export async function removeJournal(disk: AwaitedDisk, dirPath: string): Promise<void> {
  if (!disk.exists(journalPath(dirPath))) return
  await disk.removeLater(journalPath(dirPath))
  await disk.syncDirectory(dirPath)
}
