import { dirname } from 'node:path'
import { DiskError } from '../../io/index.ts'
import type { AwaitedDisk } from '../../io/index.ts'

/**
 * Syncs all parents of a directory, so that its whole path survives a power cut. Goes up to the
 * root, because an earlier process may have created part of the path and died. A parent that we may
 * not open needs no sync: we did not create it.
 */
export async function syncAncestors(disk: AwaitedDisk, path: string): Promise<void> {
  for (let at = path, parent = dirname(at); parent !== at; at = parent, parent = dirname(at)) {
    try {
      await disk.syncDirectory(parent)
    } catch (error) {
      if (error instanceof DiskError && error.code === 'DENIED') return
      throw error
    }
  }
}
