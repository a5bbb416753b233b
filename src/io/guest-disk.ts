/**
 * Two wrappers of a disk, for a library whose host may change the working directory, or remove a
 * lock file, at any time. Both look up each method when it is used.
 */
import { dirname, isAbsolute, resolve, sep } from 'node:path'
import { DiskError } from './disk.ts'
import type { Disk, DiskFile } from './disk.ts'

type Method = (path: string, ...rest: unknown[]) => unknown

function withMethods(disk: Disk, wrap: (name: string, method: Method) => Method): Disk {
  return new Proxy({} as Disk, {
    get(_, name) {
      const member: unknown = Reflect.get(disk, name)
      return typeof member === 'function' ? wrap(String(name), member.bind(disk) as Method) : member
    },
  })
}

/** Null if it has been removed. */
export function workingDirectory(): string | null {
  try {
    return process.cwd()
  } catch {
    return null
  }
}

export function absolutePath(base: string | null, path: string): string {
  if (base === null || isAbsolute(path)) return path
  // On Unix, `resolve` would give `link/..` another meaning than the kernel does.
  return sep === '/' && path.includes('..') ? `${base}/${path}` : resolve(base, path)
}

/** Takes relative paths from `base`, whenever `applies` says so. */
export function diskRelativeTo(disk: Disk, base: string, applies = (): boolean => true): Disk {
  const absolute = (path: string): string => (applies() ? absolutePath(base, path) : path)
  return withMethods(disk, (name, method) =>
    name.startsWith('rename')
      ? (from, to, ...rest) => method(absolute(from), absolute(to as string), ...rest)
      : (path, ...rest) => method(absolute(path), ...rest),
  )
}

/**
 * Refuses every change in a directory once the file that it has locked there is removed or
 * replaced, because another process can then lock the directory too.
 */
export function diskFencedByLocks(disk: Disk, lockName: string): Disk {
  /** By directory. Each throws DiskError if the lock is lost. */
  const checks = new Map<string, () => void>()

  function lock(path: string): () => void {
    const release = disk.lock(path)
    const { isHeld } = release
    if (isHeld === undefined || !path.endsWith(`/${lockName}`)) return release
    checks.set(path.slice(0, -lockName.length), () => {
      if (isHeld()) return
      const reason = `its file ${lockName} was removed or replaced, so another process may be writing there. Close it, and open it again`
      throw new DiskError('IO', 'write to', dirname(path), new Error(reason))
    })
    return release
  }

  return withMethods(disk, (name, method) => {
    if (name === 'lock') return lock
    if (!/^(open|write|make|rename|remove)/.test(name)) return method
    return (path, ...rest) => {
      const check = [...checks].find(([prefix]) => path.startsWith(prefix))?.[1]
      if (check === undefined || rest[0] === 'read') return method(path, ...rest)
      const call = (): unknown => (check(), method(path, ...rest))
      const wrap = (result: unknown): unknown =>
        name.startsWith('open') ? fencedFile(result as DiskFile, check) : result
      return name.endsWith('Async') ? (async () => wrap(await call()))() : wrap(call())
    }
  })
}

/** Direct writes need no check: they go to the commit journal, which the next writer removes. */
function fencedFile(file: DiskFile, check: () => void): DiskFile {
  return {
    path: file.path,
    write: (buffers, position) => (check(), file.write(buffers, position)),
    writeAsync: async (buffers, position) => (check(), file.writeAsync(buffers, position)),
    truncate: (sizeBytes) => (check(), file.truncate(sizeBytes)),
    truncateAsync: async (sizeBytes) => (check(), file.truncateAsync(sizeBytes)),
    size: () => file.size(),
    read: (target, position) => file.read(target, position),
    readAsync: (target, position) => file.readAsync(target, position),
    sync: () => file.sync(),
    syncNow: () => file.syncNow(),
    close: () => file.close(),
    closeAsync: async () => (file.closeAsync ? file.closeAsync() : file.close()),
    openDirect: async () => file.openDirect?.() ?? null,
  }
}
