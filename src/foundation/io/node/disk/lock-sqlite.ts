/**
 * A lock without an addon. SQLite locks its files (fcntl on Unix, LockFileEx on Windows), and an
 * exclusive transaction on an empty database writes nothing: the file stays as empty as Apache Kafka
 * leaves it.
 *
 * On Unix that is a POSIX lock, which the kernel drops when the process closes *any* descriptor of
 * the file. So on Linux it takes a second lock, which belongs to its descriptor (`flock.ts`). Only
 * other processes that lock without the addon see this second lock.
 */
import type * as Sqlite from 'node:sqlite'
import { DiskError } from '../../disk.ts'
import { diskError } from '../errors.ts'
import { openForFlock } from './flock.ts'
import type { Flock } from './flock.ts'

/** SQLite's texts for these errors. Deno does not pass their numbers on. */
const SQLITE_BUSY = 'database is locked'
const SQLITE_CANTOPEN = 'unable to open database file'

const EXCLUSIVE_LOCK = 'PRAGMA journal_mode=MEMORY; PRAGMA locking_mode=EXCLUSIVE; BEGIN EXCLUSIVE'
const READ_LOCK = 'BEGIN; PRAGMA schema_version'

/**
 * Keeps the databases reachable. Otherwise the garbage collector would close one, and release its
 * lock, when the owner drops the release function.
 */
const held = new Set<Sqlite.DatabaseSync>()

/**
 * Takes the lock on a file that exists, or throws LOCKED. Returns what releases it, or the reason
 * why SQLite cannot lock here.
 *
 * @param isExclusive false takes a read lock, which conflicts only with an exclusive one
 */
export function lockBySqlite(path: string, isExclusive = true): (() => void) | string {
  // Node can be built without it, and `--no-experimental-sqlite` hides it.
  const sqlite: typeof Sqlite | undefined = process.getBuiltinModule('node:sqlite')
  if (sqlite === undefined) return 'this runtime has no node:sqlite'
  if (!isExclusive) return beginTransaction(sqlite, path, true)
  // This comes first, because SQLite refuses a second lock of this process without closing a file.
  const endTransaction = beginTransaction(sqlite, path)
  let flock: Flock | null
  try {
    flock = openForFlock(path)
  } catch (error) {
    endTransaction()
    throw diskError('lock', path, error)
  }
  if (flock === null) return endTransaction
  const release = (): void => {
    flock?.close()
    flock = null
    endTransaction()
  }
  if (flock.tryLock()) return release
  // On NFS and SMB the two kinds of locks conflict, so the obstacle may be our own transaction.
  endTransaction()
  const isFree = flock.tryLock()
  release()
  if (!isFree) throw locked(path)
  return beginTransaction(sqlite, path)
}

function beginTransaction(sqlite: typeof Sqlite, path: string, readOnly = false): () => void {
  let database: Sqlite.DatabaseSync | null = null
  try {
    database = new sqlite.DatabaseSync(path, { timeout: 0, readOnly })
    database.exec(readOnly ? READ_LOCK : EXCLUSIVE_LOCK)
  } catch (error) {
    database?.close()
    const { message } = error as Error
    if (message.startsWith(SQLITE_BUSY)) throw locked(path)
    throw new DiskError(
      message.startsWith(SQLITE_CANTOPEN) ? 'DENIED' : 'OTHER',
      'lock',
      path,
      error,
    )
  }
  const lock = database
  held.add(lock)
  return () => {
    if (held.delete(lock)) lock.close()
  }
}

function locked(path: string): DiskError {
  return new DiskError('LOCKED', 'lock', path, new Error('another process holds it'))
}
