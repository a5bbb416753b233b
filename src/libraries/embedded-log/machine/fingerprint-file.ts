/**
 * The file in which an embedded state machine keeps its {@link Fingerprint}, and which marks the
 * directory as a machine's. The state never depends on it.
 */
import { DiskError, writeDurably } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { LogError } from '#storage/log'
import { decodeFingerprint, encodeFingerprint } from '#libraries/state-machine'
import type { Fingerprint } from '#libraries/state-machine'
import { READERS_FILE } from '../directory/internals.ts'

/** It has no extension, because watchers such as nodemon restart a program that writes a `.json` file. */
const FILE = 'fingerprint'
/**
 * It is only read. Highwater 0.4 and 0.5 stored the fingerprint here, and 0.6 and 0.7 a copy with only
 * its fields, whose `lastRecord` is empty.
 */
const EARLIER_FILE = 'fingerprint.json'

/**
 * True if a state machine has used this directory. It misses one that Highwater 0.4 or earlier has
 * left without any of these files.
 */
export function isMachineDirectory(disk: Disk, path: string): boolean {
  return [FILE, EARLIER_FILE, READERS_FILE].some((name) => disk.exists(`${path}/${name}`))
}

/** The stored fingerprint; null if it is missing or damaged. */
export function readFingerprint(disk: Disk, path: string): Fingerprint | null {
  const stored = decodeFingerprint(readOrNull(disk, `${path}/${FILE}`))
  if (stored?.bindsAll) return stored
  const earlier = decodeFingerprint(readOrNull(disk, `${path}/${EARLIER_FILE}`))
  return earlier?.lastRecord ? earlier : (stored ?? earlier)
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

function readOrNull(disk: Disk, file: string): Buffer | null {
  try {
    return disk.readFile(file)
  } catch (error) {
    if (error instanceof DiskError) return null
    throw error
  }
}
