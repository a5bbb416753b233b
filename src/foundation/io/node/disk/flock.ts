/** Linux's flock(2) without an addon. Such a lock belongs to its descriptor, and ignores fcntl's locks. */
import { closeSync, existsSync, openSync } from 'node:fs'

export interface Flock {
  /** False if somebody else holds the lock. True also if the file cannot be locked in this way. */
  tryLock(): boolean
  close(): void
}

interface DenoFiles {
  openSync(
    path: string,
    options: { write: true },
  ): { tryLockSync(isExclusive: true): boolean; close(): void }
}

/** A part of util-linux and of BusyBox. */
const COMMAND = '/usr/bin/flock'

/** Returns null if this machine has no way to call flock. */
export function openForFlock(path: string): Flock | null {
  if (process.platform !== 'linux') return null
  const { Deno } = globalThis as { Deno?: DenoFiles }
  if (Deno !== undefined) {
    const file = Deno.openSync(path, { write: true })
    return { tryLock: trueOnError(() => file.tryLockSync(true)), close: () => file.close() }
  }
  if (!existsSync(COMMAND)) return null
  const descriptor = openSync(path, 'r+')
  return { tryLock: trueOnError(() => runCommand(descriptor)), close: () => closeSync(descriptor) }
}

/** The command locks its copy of our descriptor, which keeps the lock after the command has ended. */
function runCommand(descriptor: number): boolean {
  const { status, stderr } = process
    .getBuiltinModule('node:child_process')
    .spawnSync(COMMAND, ['-n', '0'], { stdio: [descriptor, 'ignore', 'pipe'] })
  // BusyBox exits with 1 for other errors too, but names them.
  return status !== 1 || stderr.length > 0
}

/** A runtime may forbid child processes, and an older Deno lacks the call. */
function trueOnError(tryLock: () => boolean): () => boolean {
  return () => {
    try {
      return tryLock()
    } catch {
      return true
    }
  }
}
