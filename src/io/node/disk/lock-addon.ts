/**
 * The lock of `lock.ts` for a Node without SQLite.
 *
 * On Linux the addon takes a lock of the open file description (fcntl's F_OFD_SETLK) on the whole
 * file. It conflicts with the process's locks that Java and SQLite take, and stays when another
 * descriptor of the file is closed. On macOS it is flock, which conflicts with fcntl's locks there;
 * on Windows all use LockFileEx.
 *
 * Version 1.6.0 of the addon crashes Node 20 with a segmentation fault.
 */
import { closeSync, openSync } from 'node:fs'
import { createRequire } from 'node:module'
import { DiskError } from '../../disk.ts'
import { diskError } from '../errors.ts'

interface Addon {
  /** Locks the whole file; false: somebody else holds a lock on it. */
  tryLock(descriptor: number): boolean
}

/** Takes the lock on a file that exists, or throws LOCKED. Returns what releases it. */
export function lockByAddon(path: string): () => void {
  const addon = loadAddon(path)
  let descriptor = -1
  try {
    descriptor = openSync(path, 'r+')
    if (!addon.tryLock(descriptor)) {
      throw new DiskError('LOCKED', 'lock', path, new Error('another process holds it'))
    }
  } catch (error) {
    if (descriptor !== -1) closeSync(descriptor)
    throw diskError('lock', path, error)
  }
  return () => {
    if (descriptor !== -1) closeSync(descriptor)
    descriptor = -1
  }
}

function loadAddon(path: string): Addon {
  try {
    return createRequire(import.meta.url)('fs-native-extensions') as Addon
  } catch (error) {
    const found = `found Node ${process.version} without SQLite, and fs-native-extensions does not load on ${process.platform}-${process.arch}`
    const cause = new Error(`${found}; wanted is Node 22.13 or later`, { cause: error })
    throw new DiskError('OTHER', 'lock', path, cause)
  }
}
