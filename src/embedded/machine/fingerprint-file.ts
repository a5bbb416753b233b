/**
 * Where an embedded state machine keeps its {@link Fingerprint}. The state never depends on it.
 *
 * Watchers such as nodemon restart a program that writes a `.json` file. But Highwater 0.4 and 0.5 read
 * only `fingerprint.json`, and may refuse a snapshot without its `fields`. So that file has the part which
 * changes only with the rules. If it has more, such a release has written it last.
 */
import { DiskError, writeDurably } from '../../io/index.ts'
import type { Disk } from '../../io/index.ts'
import { LogError } from '../../log/index.ts'
import { decodeFingerprint, encodeFingerprint } from '../../machine/index.ts'
import type { Fingerprint } from '../../machine/index.ts'
import { READERS_FILE } from '../directory/internals.ts'

const FILE = 'fingerprint'
const MARKER_FILE = 'fingerprint.json'

/** False too if only Highwater 0.4 has opened it, never closed it, and kept no readers or history. */
export function isMachineDirectory(disk: Disk, path: string): boolean {
  return [MARKER_FILE, READERS_FILE].some((name) => disk.exists(`${path}/${name}`))
}

/** Call it after the opening, so that a machine which never closes is known as one. */
export async function markMachineDirectory(
  disk: Disk,
  path: string,
  fingerprint?: Fingerprint,
): Promise<void> {
  try {
    if (disk.exists(`${path}/${MARKER_FILE}`)) return
    // Whoever has removed the marker has given up the fingerprint.
    if (disk.exists(`${path}/${FILE}`)) disk.removeFile(`${path}/${FILE}`)
    await writeDurably(disk, path, MARKER_FILE, fingerprint ? markerOf(fingerprint) : '{}')
  } catch (error) {
    // A full disk must not prevent the opening.
    if (!(error instanceof DiskError)) throw error
  }
}

/** Null if it is missing or damaged. */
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
