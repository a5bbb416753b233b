/**
 * Checks whether the backup's folder shares a disk with one of this broker's log dirs, so that both
 * would be lost together.
 */
import { fileURLToPath } from 'node:url'
import { DiskError, statAsync } from '#foundation/io'
import type { Disk } from '#foundation/io'

/** True if `url` is a folder on the file system of one of `logDirs`. Never rejects for the disk's sake. */
export async function sharesDisk(
  disk: Disk,
  url: string,
  logDirs: readonly string[],
): Promise<boolean> {
  if (!url.startsWith('file:')) return false
  const deviceOf = async (path: string): Promise<number | undefined> => {
    try {
      return (await statAsync(disk, path))?.device
    } catch (error) {
      if (error instanceof DiskError) return undefined
      throw error
    }
  }
  const device = await deviceOf(fileURLToPath(url))
  if (device === undefined) return false
  for (const dir of logDirs) if ((await deviceOf(dir)) === device) return true
  return false
}
