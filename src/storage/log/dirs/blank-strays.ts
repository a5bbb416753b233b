/**
 * Removes a `…-stray` directory that contains no records. A power cut before a new partition's
 * first flush leaves such a directory: the directory's topic id is lost, so the node renames it to
 * a stray and creates a new directory for the partition.
 */
import { DiskError, nextTurn } from '#foundation/io'
import type { AsyncDisk, Clock } from '#foundation/io'
import {
  END_GAPS_FILE,
  LEADER_EPOCH_CHECKPOINT_FILE,
  LOG_SUFFIX,
  offsetsOfFileNames,
  PARTITION_METADATA,
  SEGMENT_SUFFIXES,
  SNAPSHOT_SUFFIX,
} from '../names.ts'
import { readPartitionMetadata } from './partition-metadata.ts'

const CHUNK_BYTES = 256 * 1024
const OFFSET_DIGITS = /^\d{20}/

interface ParentDir {
  readonly path: string
  readonly disk: AsyncDisk
  readonly clock: Clock
}

/**
 * Resolves with true if the directory is gone. One that cannot be read or removed stays. Needs no
 * flush: each start removes what a power cut has brought back.
 */
export async function removeIfBlank(dir: ParentDir, name: string): Promise<boolean> {
  const path = `${dir.path}/${name}`
  try {
    if (!(await isBlank(dir, path))) return false
    await dir.disk.removeAsync(path)
    return true
  } catch (error) {
    if (error instanceof DiskError) return false
    throw error
  }
}

/** True if the directory has only files of a log, and its segments have no bytes but zeros. */
async function isBlank(dir: ParentDir, path: string): Promise<boolean> {
  const entries = dir.disk.list(path)
  if (!entries.every(({ name, kind }) => kind === 'file' && isFileOfLog(name))) return false
  const names = entries.map(({ name }) => name)
  // An empty log of a known topic still says at which offset that topic goes on.
  const [logStart = 0] = offsetsOfFileNames(names, LOG_SUFFIX)
  if (logStart > 0 && readPartitionMetadata(dir.disk, path) !== null) return false
  for (const name of names) {
    if (name.endsWith(LOG_SUFFIX) && !(await hasOnlyZeros(dir, `${path}/${name}`))) return false
  }
  return true
}

function isFileOfLog(name: string): boolean {
  if (name.startsWith(END_GAPS_FILE)) return true
  if (OFFSET_DIGITS.test(name))
    return [...SEGMENT_SUFFIXES, SNAPSHOT_SUFFIX].includes(name.replace(OFFSET_DIGITS, ''))
  return [PARTITION_METADATA, LEADER_EPOCH_CHECKPOINT_FILE].includes(name.replace(/\.tmp$/, ''))
}

/** Preallocation leaves zeros, and so does a power cut that keeps a file's size without its bytes. */
async function hasOnlyZeros({ disk, clock }: ParentDir, path: string): Promise<boolean> {
  const file = disk.open(path, 'read')
  try {
    const zeros = Buffer.alloc(Math.min(file.size(), CHUNK_BYTES))
    const chunk = Buffer.alloc(zeros.length)
    for (let position = 0; position < file.size(); position += chunk.length) {
      if (position > 0) await nextTurn(clock)
      if (file.read(chunk, position) === 0 || !chunk.equals(zeros)) return false
    }
    return true
  } finally {
    file.close()
  }
}
