/**
 * Reads this process's limits on open files and memory, and divides its file descriptors between
 * connections and files.
 */
import { closeSync, openSync, readFileSync } from 'node:fs'
import { devNull, totalmem } from 'node:os'

/** A quarter of the descriptors is reserved for files, up to this number. */
const RESERVED_MAX = 700
const RESERVED_SHARE = 1 / 4
/**
 * The logs' share of the reserved descriptors. The rest is for brief uses: checkpoints, directory
 * syncs and Node's own files.
 */
const LOG_FILES_SHARE = 3 / 4
/** Below those for files, an eighth is reserved for nodes and health checks, up to this number. */
const PEERS_MAX = 256
const PEERS_SHARE = 1 / 8
const SHELL_TIMEOUT_MS = 5000

let known: number | null | undefined

/**
 * How many files and sockets this process may have open. Null where the system does not say, and on
 * Windows, whose sockets take no descriptors.
 */
export function openFilesMax(): number | null {
  if (known === undefined) known = readOpenFilesMax()
  return known
}

function readOpenFilesMax(): number | null {
  if (process.platform === 'win32') return null
  try {
    return process.platform === 'linux' ? limitFromProc() : limitFromShell()
  } catch {
    return null
  }
}

function limitFromProc(): number | null {
  const match = /^Max open files\s+(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))
  return match === null ? null : Number(match[1])
}

/**
 * macOS and the BSDs have no /proc, so we ask a shell, which inherits our limit. That limit alone
 * is not enough: Node raises it at its start, to a million if it may, and macOS still stops at
 * `kern.maxfilesperproc` (XNU, `proc_limitgetcur_nofile` in bsd/kern/kern_resource.c).
 */
function limitFromShell(): number | null {
  const { spawnSync } = process.getBuiltinModule('node:child_process')
  const { stdout } = spawnSync('/bin/sh', ['-c', 'ulimit -n; sysctl -n kern.maxfilesperproc'], {
    // A service's PATH often lacks the folder of sysctl.
    env: { PATH: `${process.env['PATH'] ?? '/usr/bin'}:/usr/sbin:/sbin` },
    encoding: 'utf8',
    timeout: SHELL_TIMEOUT_MS,
  })
  const limits = stdout.match(/^\d+$/gm)
  return limits === null ? null : Math.min(...limits.map(Number))
}

/** How many files the logs may hold open; Infinity where the limit is not known. */
export function logFilesMax(limit = openFilesMax()): number {
  return limit === null ? Infinity : Math.floor(reserved(limit) * LOG_FILES_SHARE)
}

/**
 * The number that the next file or socket would get: Infinity if none is left, 0 if it is unknown.
 * The kernel always assigns the lowest free number (POSIX, "File Descriptor Allocation"), so a high
 * one means that nearly all are in use.
 */
export function nextDescriptor(): number {
  if (openFilesMax() === null) return 0
  try {
    const descriptor = openSync(devNull, 'r')
    closeSync(descriptor)
    return descriptor
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EMFILE' ? Infinity : 0
  }
}

/** True if this descriptor lies in the range reserved for files. */
export function isReservedForFiles(descriptor: number, limit = openFilesMax()): boolean {
  return limit !== null && descriptor >= limit - reserved(limit)
}

/** True if this descriptor lies beyond the range that clients may use. */
export function isReservedForPeers(descriptor: number, limit = openFilesMax()): boolean {
  if (limit === null) return false
  return isReservedForFiles(descriptor + Math.min(PEERS_MAX, limit * PEERS_SHARE), limit)
}

function reserved(limit: number): number {
  return Math.min(RESERVED_MAX, Math.floor(limit * RESERVED_SHARE))
}

/**
 * Memory that this process may use: the limit of its container (cgroup), or all that the machine
 * has.
 */
export function memoryBytesMax(): number {
  // `constrainedMemory` is 0 if unknown, and above the machine's memory if there is no limit.
  return Math.min(process.constrainedMemory() || Infinity, totalmem())
}
