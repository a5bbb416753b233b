/**
 * `highwater.contiguous` is an empty file. It says that every unflushed segment in the log dir
 * begins where the previous one ends, even in a compacted log. Recovery then knows that a gap
 * between such segments is a lost tail. Apache Kafka gives no such guarantee, because it also
 * compacts above the recovery point in its checkpoint.
 */
import { DiskError, writeWholeFile } from '../../io/index.ts'
import type { AwaitedDisk } from '../../io/index.ts'
import { CONTIGUOUS } from '../names.ts'

export function hasContiguousMark(disk: AwaitedDisk, dirPath: string): boolean {
  return disk.exists(`${dirPath}/${CONTIGUOUS}`)
}

/** Call it only while the log dir has no unflushed records. Rejects with DiskError. */
export async function writeContiguousMark(disk: AwaitedDisk, dirPath: string): Promise<void> {
  try {
    await writeWholeFile(disk, `${dirPath}/${CONTIGUOUS}`, Buffer.alloc(0))
  } catch (error) {
    // A node must be able to start on a full disk.
    if (error instanceof DiskError && error.code === 'NO_SPACE') return
    throw error
  }
  await disk.syncDirectory(dirPath)
}

export async function removeContiguousMark(disk: AwaitedDisk, dirPath: string): Promise<void> {
  if (hasContiguousMark(disk, dirPath)) await disk.removeLater(`${dirPath}/${CONTIGUOUS}`)
}
