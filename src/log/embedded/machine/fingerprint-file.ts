/** Where an embedded state machine keeps its {@link Fingerprint}. The state never depends on it. */
import { DiskError, writeDurably } from '../../../io/index.ts'
import type { Disk } from '../../../io/index.ts'
import { LogError } from '../../errors.ts'
import { READERS_FILE } from '../internals.ts'
import { decodeFingerprint, encodeFingerprint } from './fingerprint.ts'
import type { Fingerprint } from './fingerprint.ts'

const FILE = 'fingerprint.json'

/** False too if only Highwater 0.4 has opened it, never closed it, and kept no readers or history. */
export function isMachineDirectory(disk: Disk, path: string): boolean {
  return [FILE, READERS_FILE].some((name) => disk.exists(`${path}/${name}`))
}

/** Leaves the file without a fingerprint, so that a machine which never closes is known as one. */
export async function markMachineDirectory(disk: Disk, path: string): Promise<void> {
  try {
    if (!isMachineDirectory(disk, path)) await writeDurably(disk, path, FILE, '{}')
  } catch (error) {
    // A full disk must not prevent the opening.
    if (!(error instanceof DiskError)) throw error
  }
}

/** Null if it is missing or damaged. */
export function readFingerprint(disk: Disk, path: string): Fingerprint | null {
  try {
    return decodeFingerprint(disk.readFile(`${path}/${FILE}`))
  } catch (error) {
    if (error instanceof DiskError) return null
    throw error
  }
}

/** Rejects with LogError SNAPSHOT_FAILED. */
export async function writeFingerprint(
  disk: Disk,
  path: string,
  fingerprint: Fingerprint,
): Promise<void> {
  try {
    await writeDurably(disk, path, FILE, encodeFingerprint(fingerprint))
  } catch (error) {
    throw error instanceof DiskError ? new LogError('SNAPSHOT_FAILED', error.message, error) : error
  }
}
