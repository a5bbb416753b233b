import {
  existsSync,
  lstatSync,
  mkdir,
  mkdirSync,
  readdir,
  readdirSync,
  readFileSync,
  rename,
  renameSync,
  rm,
  rmdirSync,
  stat,
  statfs,
  statfsSync,
  statSync,
  unlinkSync,
  utimes,
  writeFileSync,
} from 'node:fs'
import type { Dirent, StatsFs } from 'node:fs'
import { dirname, join } from 'node:path'
import { DiskError } from '../../disk.ts'
import type { DirectoryEntry, Disk, DiskSpace, FileStat } from '../../disk.ts'
import { waitingForHeldFiles } from '../../held-files.ts'
import { block } from './block.ts'
import { NodeDiskFile } from './disk-file.ts'
import { diskError } from '../errors.ts'
import { logFilesMax } from '../process/limits.ts'
import { lockFile } from './lock.ts'
import { openLater, permissionsNow } from './open.ts'
import { attempt, fileStat, fileStatOf, isMissing, kindOf, readingDisk } from './reading-disk.ts'
import { syncDirectory } from './sync-directory.ts'
import { weakFlushWarning } from './weak-flush.ts'

const plainDisk: Disk = {
  ...readingDisk,
  openAsync: async (path, mode) => {
    const fd = await later<number>('open', path, (done) => openLater(path, mode, done))
    return new NodeDiskFile(path, fd)
  },
  readFile: (path) => attempt('read', path, () => readFileSync(path)),
  writeFile: (path, data) =>
    attempt('write', path, () =>
      writeFileSync(path, data, { mode: permissionsNow(path, 'create') | 0o020 }),
    ),
  exists: (path) => existsSync(path),
  statAsync,
  listAsync,
  list: (path) =>
    attempt('list', path, () =>
      readdirSync(path, { withFileTypes: true }).map((entry) => directoryEntry(path, entry)),
    ),
  makeDirectory: (path) => {
    attempt('create directory', path, () => makeDirectories(path))
  },
  makeDirectoryAsync: (path) => makeDirectoriesAsync(path),
  rename: (from, to) => attempt('rename', from, () => renameChecked(from, to)),
  renameAsync: async (from, to, kind) => {
    const isDirectory = kind !== 'file' && (await statAsync(from, 'rename'))?.kind === 'directory'
    if (isDirectory && (await existsAsync(to))) throw targetExists(from, to)
    await later('rename', from, (done) => rename(from, to, (error) => done(error, undefined)))
  },
  setModifiedAsync: (path, modifiedMs) => {
    const time = new Date(modifiedMs)
    return later('set the time of', path, (done) =>
      utimes(path, time, time, (error) => done(error, undefined)),
    )
  },
  removeFile: (path) => attempt('remove', path, () => removeFileIfThere(path)),
  removeTree: (path) => attempt('remove', path, () => removeTree(path)),
  removeAsync,
  syncDirectory,
  lock: (path) => lockFile(path),
  space: (path) => attempt('measure', path, () => spaceOf(statfsSync(path))),
  spaceAsync: (path) => later<StatsFs>('measure', path, (done) => statfs(path, done)).then(spaceOf),
  get filesMax() {
    return logFilesMax()
  },
  get flushWarning() {
    return weakFlushWarning()
  },
}

/** The file system of the machine. */
export const nodeDisk: Disk =
  process.platform === 'win32' ? waitingForHeldFiles(plainDisk, { sleep, block }) : plainDisk

function sleep(delayMs: number): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, delayMs))
}

/** Runs an asynchronous `node:fs` call and turns its error into a DiskError. */
function later<T>(
  action: string,
  path: string,
  call: (done: (error: Error | null, result: T) => void) => void,
): Promise<T> {
  return new Promise<T>((resolve, reject) => {
    call((error, result) => {
      // Where Node passes null for success, Deno sometimes passes nothing.
      if (error) reject(diskError(action, path, error))
      else resolve(result)
    })
  })
}

function spaceOf(figures: StatsFs): DiskSpace {
  const blockBytes = blockSize(figures)
  return {
    freeBytes: figures.bavail * blockBytes,
    totalBytes: figures.blocks * blockBytes,
    // btrfs and others allocate inodes on demand, and report 0 free of 0.
    ...(figures.files > 0 && { freeFiles: figures.ffree }),
  }
}

function statAsync(path: string, action = 'stat'): Promise<FileStat | null> {
  return later(action, path, (done) =>
    stat(path, (error, stats) => {
      if (error) done(isMissing(error) ? null : error, null)
      else done(null, fileStatOf(stats))
    }),
  )
}

/** Also false when the disk cannot tell. */
async function existsAsync(path: string): Promise<boolean> {
  return (await statAsync(path).catch(() => null)) !== null
}

async function listAsync(path: string): Promise<DirectoryEntry[]> {
  const found = await later<Dirent[]>('list', path, (done) =>
    readdir(path, { withFileTypes: true }, done),
  )
  const entries: DirectoryEntry[] = []
  for (const entry of found) {
    const { name } = entry
    if (entry.isSymbolicLink()) {
      const target = await statAsync(join(path, name), 'list')
      entries.push({ name, kind: target?.kind ?? 'other' })
    } else entries.push({ name, kind: kindOf(entry) })
  }
  return entries
}

function directoryEntry(path: string, entry: Dirent): DirectoryEntry {
  if (!entry.isSymbolicLink()) return { name: entry.name, kind: kindOf(entry) }
  return { name: entry.name, kind: fileStat(join(path, entry.name))?.kind ?? 'other' }
}

/** Others are left out. The group keeps what the umask gives. */
const DIRECTORY_PERMISSIONS = 0o770

/**
 * Also creates missing parents. Node's `recursive` option loops for ever under a directory that
 * allows no new entries, such as `/proc`.
 */
function makeDirectories(path: string, mayLackParent = true): void {
  try {
    mkdirSync(path, DIRECTORY_PERMISSIONS)
  } catch (error) {
    if (statSync(path, { throwIfNoEntry: false })?.isDirectory() === true) return
    const parent = dirname(path)
    const lacksParent = mayLackParent && (error as NodeJS.ErrnoException).code === 'ENOENT'
    if (!lacksParent || parent === path) throw error
    makeDirectories(parent)
    makeDirectories(path, false)
  }
}

async function makeDirectoriesAsync(path: string): Promise<void> {
  const parent = dirname(path)
  if (parent !== path && !(await existsAsync(parent))) await makeDirectoriesAsync(parent)
  try {
    await later('create directory', path, (done) =>
      mkdir(path, DIRECTORY_PERMISSIONS, (error) => done(error, undefined)),
    )
  } catch (error) {
    const isTaken = error instanceof DiskError && error.code === 'EXISTS'
    if (!isTaken || (await statAsync(path))?.kind !== 'directory') throw error
  }
}

function renameChecked(from: string, to: string): void {
  if (fileStat(from)?.kind === 'directory' && existsSync(to)) throw targetExists(from, to)
  renameSync(from, to)
}

/** POSIX lets a directory replace an empty one; the seam does not. */
function targetExists(from: string, to: string): DiskError {
  return new DiskError('EXISTS', 'rename', from, new Error(`${to} exists`))
}

function removeFileIfThere(path: string): void {
  try {
    unlinkSync(path)
  } catch (error) {
    if (!isMissing(error)) throw error
  }
}

/**
 * Avoids Node's `rmSync`, whose errors have no code: running out of descriptors would look like a
 * broken disk.
 */
function removeTree(path: string): void {
  if (!isOwnDirectory(path)) {
    removeFileIfThere(path)
    return
  }
  for (const name of readdirSync(path)) removeTree(join(path, name))
  rmdirSync(path)
}

/** True for a directory, false for a symbolic link to one. */
function isOwnDirectory(path: string): boolean {
  try {
    return lstatSync(path).isDirectory()
  } catch (error) {
    if (isMissing(error)) return false
    throw error
  }
}

/** `StatsFs.type` of a file system in user space (FUSE, virtiofs). */
const FUSE = 0x65735546
const FUSE_BLOCK_BYTES = 4096

/**
 * The unit of `blocks` and `bavail`. This is `frsize`, which not every runtime reports. Without it
 * we fall back on `bsize`, except on FUSE, where `bsize` is the transfer size (often a
 * megabyte).
 */
export function blockSize(figures: Pick<StatsFs, 'type' | 'bsize'> & Partial<StatsFs>): number {
  const { type, bsize, frsize } = figures
  if (frsize !== undefined && frsize > 0) return frsize
  return type === FUSE ? Math.min(bsize, FUSE_BLOCK_BYTES) : bsize
}

function removeAsync(path: string): Promise<void> {
  return new Promise((resolve, reject) => {
    rm(path, { recursive: true, force: true }, (error) => {
      const failure = error ? diskError('remove', path, error) : null
      // A path that leads through a regular file counts as missing too.
      if (failure === null || failure.code === 'NOT_FOUND') resolve()
      else reject(failure)
    })
  })
}
