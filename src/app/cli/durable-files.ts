/**
 * Writes the files that a command leaves for its user. Each survives a power cut once its promise has
 * resolved. All reject with the errors of `node:fs`, or with DiskError.
 */
import { randomBytes } from 'node:crypto'
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { dirname } from 'node:path'
import { DiskError, nodeDisk } from '#foundation/io'

/** A file that only its owner can read. The flag `wx` fails if a file or a link has appeared. */
export const NEW_SECRET = { flag: 'wx', mode: 0o600 } as const

export async function writeFile(
  path: string,
  text: string,
  options: { flag?: 'wx'; mode?: number } = {},
): Promise<void> {
  writeFileSync(path, text, { ...options, flush: true })
  await syncName(path)
}

/**
 * Writes or replaces a secret in one step, because a running node may read it at any moment. Owner
 * and mode stay, so that the node can still read what root has renewed.
 */
export async function replaceFile(path: string, text: string): Promise<void> {
  const draft = `${path}.${randomBytes(4).toString('hex')}.tmp`
  const old = statSync(path, { throwIfNoEntry: false })
  try {
    writeFileSync(draft, text, { ...NEW_SECRET, flush: true })
    if (old !== undefined) {
      chownSync(draft, old.uid, old.gid)
      chmodSync(draft, old.mode)
    }
    renameSync(draft, path)
  } finally {
    rmSync(draft, { force: true })
  }
  await syncName(path)
}

/** Creates the directory and its missing parents. */
export async function makeDirectory(path: string, mode = 0o777): Promise<void> {
  const missing: string[] = []
  for (let it = path; !existsSync(it) && it !== dirname(it); it = dirname(it)) missing.push(it)
  mkdirSync(path, { recursive: true, mode })
  for (const created of missing) await syncName(created)
}

async function syncName(path: string): Promise<void> {
  try {
    await nodeDisk.syncDirectory(dirname(path))
  } catch (error) {
    // A user may write into a directory without permission to open it.
    if (!(error instanceof DiskError && error.code === 'DENIED')) throw error
  }
}
