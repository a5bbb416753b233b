/**
 * The files in which an embedded state machine keeps its {@link Fingerprint}. The state never
 * depends on them.
 *
 * The whole fingerprint is in the file `fingerprint`, because watchers such as nodemon restart a
 * program that writes a `.json` file. But Highwater 0.4 and 0.5 read only `fingerprint.json`, and
 * may refuse a snapshot without its `fields`. So that file keeps the part which changes only with
 * the rules, and marks the directory as a machine's. If it has a whole fingerprint, one of those
 * releases has written it, and it is the newer one.
 */
import { DiskError, writeDurably } from '../../io/index.ts'
import type { Disk } from '../../io/index.ts'
import { LogError } from '../../log/index.ts'
import { decodeFingerprint, encodeFingerprint } from '../../machine/index.ts'
import type { Fingerprint } from '../../machine/index.ts'
import { READERS_FILE } from '../directory/internals.ts'

const FILE = 'fingerprint'
const MARKER_FILE = 'fingerprint.json'

/**
 * True if a state machine has used this directory. It misses a machine that only Highwater 0.4 has
 * opened, and that never closed and kept no readers or history.
 */
export function isMachineDirectory(disk: Disk, path: string): boolean {
  return [MARKER_FILE, READERS_FILE].some((name) => disk.exists(`${path}/${name}`))
}

/**
 * Marks the directory as a state machine's. Call it after the opening, so that a machine which
 * never closes is marked too.
 */
export async function markMachineDirectory(
  disk: Disk,
  path: string,
  fingerprint?: Fingerprint,
): Promise<void> {
  try {
    if (disk.exists(`${path}/${MARKER_FILE}`)) return
    // If somebody has removed `fingerprint.json` to discard the fingerprint, the other file must go
    // too.
    if (disk.exists(`${path}/${FILE}`)) disk.removeFile(`${path}/${FILE}`)
    await writeDurably(disk, path, MARKER_FILE, fingerprint ? markerOf(fingerprint) : '{}')
  } catch (error) {
    // A full disk must not prevent the opening.
    if (!(error instanceof DiskError)) throw error
  }
}

/** The stored fingerprint; null if it is missing or damaged. */
export function readFingerprint(disk: Disk, path: string): Fingerprint | null {
  const marker = decodeFingerprint(readOrNull(disk, `${path}/${MARKER_FILE}`))
  if (marker?.lastRecord !== '') return marker
  return decodeFingerprint(readOrNull(disk, `${path}/${FILE}`)) ?? marker
}

/** Rejects with LogError SNAPSHOT_FAILED. */
export async function writeFingerprint(
  disk: Disk,
  path: string,
  fingerprint: Fingerprint,
): Promise<void> {
  try {
    await writeDurably(disk, path, FILE, encodeFingerprint(fingerprint))
    const marker = markerOf(fingerprint)
    if (String(readOrNull(disk, `${path}/${MARKER_FILE}`)) !== marker)
      await writeDurably(disk, path, MARKER_FILE, marker)
  } catch (error) {
    throw error instanceof DiskError ? new LogError('SNAPSHOT_FAILED', error.message, error) : error
  }
}

function markerOf(fingerprint: Fingerprint): string {
  return encodeFingerprint({ ...fingerprint, offset: 0, lastRecord: '', checksum: null })
}

function readOrNull(disk: Disk, file: string): Buffer | null {
  try {
    return disk.readFile(file)
  } catch (error) {
    if (error instanceof DiskError) return null
    throw error
  }
}
