/**
 * A disk wrapper that resolves relative paths against a fixed directory. So they keep their meaning
 * when a program changes its working directory, or a deploy replaces it.
 */
import { isAbsolute, resolve, sep } from 'node:path'
import type { Disk } from './disk.ts'
import { ForwardingDisk } from './forwarding-disk.ts'

export class AnchoredDisk extends ForwardingDisk {
  protected override readonly resolve: (path: string) => string

  constructor(disk: Disk, resolvePath: (path: string) => string) {
    super(disk)
    this.resolve = resolvePath
  }
}

/** Null if it has been removed. */
export function workingDirectory(): string | null {
  try {
    return process.cwd()
  } catch {
    return null
  }
}

/** @param base a working directory, whose path has no symbolic links */
export function absolutePath(base: string | null, path: string): string {
  if (base === null || isAbsolute(path)) return path
  // On Unix, `resolve` would give `link/..` another meaning than the kernel does.
  const goesBack = sep === '/' && path.replace(/^(\.\.?\/+)*/, '').includes('/..')
  return goesBack ? `${base}/${path}` : resolve(base, path)
}

/** Takes relative paths from `base`, whenever `applies` says so. */
export function diskRelativeTo(disk: Disk, base: string, applies = (): boolean => true): Disk {
  return new AnchoredDisk(disk, (path) => (applies() ? absolutePath(base, path) : path))
}
