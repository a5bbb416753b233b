/** The offsets and the size of a log that is not open, from its checkpoints and file names. */
import { DiskError } from '../../io/index.ts'
import { LOG_SUFFIX, offsetFileName, offsetsOf } from '../names.ts'
import type { LogDir } from './log-dir.ts'

export interface LogExtent {
  readonly logStart: number
  readonly logEnd: number
  readonly sizeBytes: number
}

/**
 * Only for a log that was closed cleanly, because its checkpoints then name its end. Reads no file.
 * Returns null if the directory cannot be listed, or has records that the checkpoints do not know.
 */
export function closedExtent({ disk, checkpoints, path }: LogDir, name: string): LogExtent | null {
  const dir = `${path}/${name}`
  try {
    const names = disk.list(dir).map((entry) => entry.name)
    const baseOffsets = offsetsOf(names, LOG_SUFFIX)
    const sizes = baseOffsets.map(
      (offset) => disk.stat(`${dir}/${offsetFileName(offset, LOG_SUFFIX)}`)?.sizeBytes ?? 0,
    )
    const lastBase = baseOffsets.at(-1) ?? 0
    const logEnd = Math.max(checkpoints.endOf(name), lastBase)
    if (logEnd === lastBase && (sizes.at(-1) ?? 0) > 0) return null
    return {
      logStart: Math.max(checkpoints.offsetOf(name, 'logStart') ?? 0, baseOffsets[0] ?? 0),
      logEnd,
      sizeBytes: sizes.reduce((sum, size) => sum + size, 0),
    }
  } catch (error) {
    if (error instanceof DiskError) return null
    throw error
  }
}
