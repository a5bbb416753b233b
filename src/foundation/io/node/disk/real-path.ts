import { realpathSync } from 'node:fs'
import { basename, dirname, join, resolve, sep } from 'node:path'
import { absolutePath, AnchoredDisk, workingDirectory } from '../../anchored-disk.ts'
import type { Disk } from '../../disk.ts'

/**
 * Resolves the symbolic links and the `..` in `dir` once, because a deploy may switch or remove what
 * they lead through. `dir` need not exist yet. `disk` must be the machine's file system.
 */
export function diskAtRealPath(disk: Disk, dir: string): Disk {
  const base = workingDirectory()
  const real = realPathSoFar(absolutePath(base, dir))
  if (real === resolve(base ?? sep, dir) && !dir.includes('..')) return disk
  // A log flushes the parents of its directory. In `dist/../data/shop` they lead through `dist` too.
  const parents = new Map<string, string>()
  for (let child = dir; dirname(child) !== child; child = dirname(child))
    parents.set(dirname(child), realPathSoFar(absolutePath(base, dirname(child))))
  return new AnchoredDisk(disk, (path) =>
    path === dir || path.startsWith(`${dir}/`)
      ? real + path.slice(dir.length)
      : (parents.get(path) ?? path),
  )
}

/** Resolves the symbolic links in the part of an absolute path that exists. */
export function realPathSoFar(path: string): string {
  try {
    // Node's own version drops `link/..` unread, which is right only on Windows.
    return sep === '/' ? realpathSync.native(path) : realpathSync(path)
  } catch (error) {
    // The first use of the path reports any other error.
    const isMissing = (error as NodeJS.ErrnoException).code === 'ENOENT'
    const parent = dirname(path)
    if (!isMissing || parent === path) return path
    // After `missing/..`, the path may go on through parts that exist.
    const shorter = join(realPathSoFar(parent), basename(path))
    return shorter === path ? path : realPathSoFar(shorter)
  }
}
