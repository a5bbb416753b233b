/**
 * Probes a log dir's disk by writing and fsyncing one byte. The work is the same on every node, so
 * the durations show how the nodes' disks compare.
 */
import type { AsyncDisk } from '#foundation/io'
import { PROBE_FILE } from '../names.ts'
import type { DirHealth } from './dir-health.ts'

interface ProbedDir {
  readonly path: string
  readonly disk: AsyncDisk
  readonly health: DirHealth
}

/** Resolves with false if the disk refuses the write. An I/O error takes the log dir offline. */
export async function probeDisk({ path, disk, health }: ProbedDir): Promise<boolean> {
  try {
    health.throwIfFailed()
    const file = await disk.openAsync(`${path}/${PROBE_FILE}`, 'create')
    try {
      // An overwrite needs no commit of the file system's journal, which waits for other files.
      await file.writeAsync([Buffer.alloc(1)], 0)
      await file.sync()
    } finally {
      file.close()
    }
    return true
  } catch (error) {
    health.handleError(error)
    return false
  }
}

/** Rejects with DiskError. */
export async function removeProbeFile({ path, disk }: ProbedDir): Promise<void> {
  if (disk.exists(`${path}/${PROBE_FILE}`)) await disk.removeAsync(`${path}/${PROBE_FILE}`)
}
