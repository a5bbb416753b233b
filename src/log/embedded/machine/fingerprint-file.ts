/** Where an embedded state machine keeps its {@link Fingerprint}. The state never depends on it. */
import { DiskError, writeDurably } from '../../../io/index.ts'
import type { Disk } from '../../../io/index.ts'
import { LogError } from '../../errors.ts'
import { READERS_FILE } from '../internals.ts'
import { decodeFingerprint, encodeFingerprint } from './fingerprint.ts'
import type { Fingerprint } from './fingerprint.ts'

const FILE = 'fingerprint.json'

/** For tools. False too for a state machine that has never closed, and has no readers or history. */
export function isMachineDirectory(disk: Disk, path: string): boolean {
  return [FILE, READERS_FILE].some((name) => disk.exists(`${path}/${name}`))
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
