/** Makes the names in a directory survive a power cut, where the file system offers that. */
import { closeSync, constants, fsync, open } from 'node:fs'
import { diskError } from '../errors.ts'
import { emptyDriveCache } from './weak-flush.ts'

interface Rules {
  readonly flags: number
  /** The codes with which a file system says that it cannot sync directories. */
  readonly cannotOpen: readonly string[]
  readonly cannotSync: readonly string[]
}

/** EINVAL comes from squashfs, 9p, and the shared folders of virtual machines. */
const POSIX: Rules = { flags: constants.O_RDONLY, cannotOpen: [], cannotSync: ['EINVAL'] }

/**
 * FlushFileBuffers needs a handle with write access, so EPERM from it is no matter of our permissions.
 * Network shares answer ERROR_INVALID_FUNCTION (github.com/dgraph-io/badger/issues/699), which
 * libuv calls EISDIR (`src/win/error.c`).
 */
const WINDOWS: Rules = {
  flags: constants.O_RDWR,
  cannotOpen: ['EISDIR'],
  cannotSync: ['EINVAL', 'EISDIR', 'ENOTSUP', 'EPERM'],
}

/** Resolves also where the file system cannot do it: there is nothing more that we could do. */
export function syncDirectory(
  path: string,
  platform = process.platform,
  calls = { open, fsync, closeSync },
): Promise<void> {
  const { flags, cannotOpen, cannotSync } = platform === 'win32' ? WINDOWS : POSIX
  return new Promise((resolve, reject) => {
    const end = (error: NodeJS.ErrnoException | null, harmless: readonly string[]): void => {
      if (!error || harmless.includes(error.code ?? '')) resolve()
      else reject(diskError('sync directory', path, error))
    }
    calls.open(path, flags, (openError, fd) => {
      if (openError) return end(openError, cannotOpen)
      calls.fsync(fd, (syncError) => {
        if (!syncError) emptyDriveCache(fd)
        try {
          // On the loop: nothing was written through this descriptor, and a vote waits for each turn.
          calls.closeSync(fd)
        } catch {
          // The descriptor is gone all the same, and the sync has told what matters.
        }
        end(syncError, cannotSync)
      })
    })
  })
}
