/** Reads small folders into memory, off the event loop. */
import { execFile } from 'node:child_process'
import { mkdtemp, readdir, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { promisify } from 'node:util'

/** The content of each file, by name. */
export async function readFolder(folder: string): Promise<Map<string, Buffer>> {
  const files = new Map<string, Buffer>()
  for (const name of await readdir(folder)) files.set(name, await readFile(join(folder, name)))
  return files
}

/**
 * Runs `node SCRIPT FOLDER` with a temporary folder, and returns the files that the script wrote.
 * A child process keeps the script's memory and threads out of this process.
 */
export async function filesWrittenBy(script: string): Promise<Map<string, Buffer>> {
  const folder = await mkdtemp(join(tmpdir(), 'highwater-'))
  try {
    await promisify(execFile)(process.execPath, [script, folder])
    return await readFolder(folder)
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}
