/** Identifies a file in a log directory by its name and its parent directory. */
import { basename, dirname } from 'node:path'
import type { TopicPartition } from '#foundation/base'
import { parseSuffixedDirName, parsePartitionDirName } from '#storage/log'
import type { DirSuffix } from '#storage/log'

export type FileKind =
  | 'segment'
  | 'offsetIndex'
  | 'timeIndex'
  | 'txnIndex'
  | 'producerSnapshot'
  | 'metadataSnapshot'
  | 'checkpoint'
  | 'properties'
  | 'json'
  | 'journal'
  | 'contiguousMark'
  | 'endGaps'
  | 'probe'
  | 'reserve'

const BY_SUFFIX: ReadonlyArray<readonly [string, FileKind]> = [
  ['.log', 'segment'],
  ['.index', 'offsetIndex'],
  ['.timeindex', 'timeIndex'],
  ['.txnindex', 'txnIndex'],
  ['.snapshot', 'producerSnapshot'],
  ['.checkpoint', 'metadataSnapshot'],
  ['-checkpoint', 'checkpoint'],
  ['.properties', 'properties'],
]

const BY_NAME: ReadonlyMap<string, FileKind> = new Map([
  ['partition.metadata', 'properties'],
  ['quorum-state', 'json'],
  ['.kafka_cleanshutdown', 'json'],
  ['highwater.restoring', 'json'],
  ['highwater.restored', 'json'],
  ['highwater.address', 'json'],
  ['highwater.move', 'json'],
  ['highwater.lost', 'json'],
  ['highwater.flushed', 'json'],
  ['highwater.journal', 'journal'],
  ['highwater.contiguous', 'contiguousMark'],
  ['00000000000000000000-highwater.gaps', 'endGaps'],
  ['highwater.probe', 'probe'],
  ['highwater.reserve', 'reserve'],
])

/** Suffixes of files that wait to be removed or renamed. The rest of the name gives the format. */
const TEMPORARY_SUFFIX = /\.(deleted|cleaned|swap|part)$/

/** Returns null for a name that does not belong in a log directory. */
export function fileKind(path: string): FileKind | null {
  const name = basename(path).replace(TEMPORARY_SUFFIX, '')
  const known = BY_NAME.get(name)
  if (known !== undefined) return known
  return BY_SUFFIX.find(([suffix]) => name.endsWith(suffix))?.[1] ?? null
}

/** The base offset in the name of a segment, index or producer snapshot; null for other names. */
export function baseOffsetOf(path: string): number | null {
  const digits = /^(\d{20})\./.exec(basename(path))
  return digits === null ? null : Number(digits[1])
}

export type RecordKind = 'metadata' | 'groupOffsets' | 'shareState' | 'plain'

/** Chooses how to decode the records of a segment or snapshot. */
export function recordKind(path: string): RecordKind {
  if (fileKind(path) === 'metadataSnapshot') return 'metadata'
  const dir = basename(dirname(path))
  if (/^__cluster_metadata-\d+$/.test(dir)) return 'metadata'
  if (/^__share_group_state-\d+(\.|$)/.test(dir)) return 'shareState'
  return /^__consumer_offsets-\d+(\.|$)/.test(dir) ? 'groupOffsets' : 'plain'
}

/** Parses the name of a partition directory, including a renamed one. Null for other names. */
export function partitionOfDir(
  path: string,
): (TopicPartition & { readonly suffix?: DirSuffix }) | null {
  const name = basename(path)
  return parsePartitionDirName(name) ?? parseSuffixedDirName(name)
}
