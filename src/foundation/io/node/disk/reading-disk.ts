/**
 * The real disk's `stat` and `open`, with which a client reads its key stores, and helpers for
 * `stat` results and file errors. A client's bundle needs no other disk code.
 */
import { statSync } from 'node:fs'
import type { Dirent, Stats } from 'node:fs'
import type { Disk, FileStat } from '../../disk.ts'
import { diskError } from '../errors.ts'
import { NodeDiskFile } from './disk-file.ts'
import { openNow } from './open.ts'

export const readingDisk: Pick<Disk, 'stat' | 'open'> = {
  open: (path, mode) => attempt('open', path, () => new NodeDiskFile(path, openNow(path, mode))),
  stat: (path) => attempt('stat', path, () => fileStat(path)),
}

export function attempt<T>(action: string, path: string, call: () => T): T {
  try {
    return call()
  } catch (error) {
    throw diskError(action, path, error)
  }
}

export function fileStat(path: string): FileStat | null {
  try {
    const stats = statSync(path, { throwIfNoEntry: false })
    return stats === undefined ? null : fileStatOf(stats)
  } catch (error) {
    // Bun and Deno throw for a path that leads through a regular file.
    if (isMissing(error)) return null
    throw error
  }
}

export function fileStatOf(stats: Stats): FileStat {
  return {
    kind: kindOf(stats),
    sizeBytes: stats.size,
    modifiedMs: stats.mtimeMs,
    device: stats.dev,
  }
}

export function kindOf(entry: Stats | Dirent): FileStat['kind'] {
  if (entry.isFile()) return 'file'
  return entry.isDirectory() ? 'directory' : 'other'
}

export function isMissing(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException
  return code === 'ENOENT' || code === 'ENOTDIR'
}
