/** What goes into the next frame of a journal. */
import { uuidToBytes, ZERO_UUID } from '../../base/index.ts'
import { DiskError } from '../../io/index.ts'
import { entryBytes } from './format.ts'
import type { VoidEntry, WrittenDraft } from './format.ts'
import { activeSegment } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { readPartitionMetadata } from '../dirs/partition-metadata.ts'
import type { Segment } from '../segments/segment.ts'

/** What is larger costs less where it belongs than twice. */
const LARGE_BYTES = 64 * 1024
/** A larger frame would make everybody wait for one. Not less than the largest entry. */
const FRAME_BYTES_MAX = 1024 * 1024

/** A log that is durable as it is now when the frame is. */
export interface Member {
  readonly log: LogState
  readonly segment: Segment
  /** How much of the segment the frames hold then. */
  readonly end: number
  readonly target: number
}

/** taken: with the frame. later: there is room for it in the next one. declined: it must flush its segments. */
export type Choice = 'taken' | 'later' | 'declined'

export class JournalDraft {
  readonly entries: (WrittenDraft | VoidEntry)[]
  readonly members: Member[] = []
  entriesBytes = 0
  readonly #topicIdOf: (log: LogState) => Buffer

  constructor(voids: readonly VoidEntry[], topicIdOf: (log: LogState) => Buffer) {
    this.entries = [...voids]
    for (const entry of voids) this.entriesBytes += entryBytes(entry)
    this.#topicIdOf = topicIdOf
  }

  add(log: LogState): Choice {
    if (!isJournalable(log)) return 'declined'
    const segment = activeSegment(log)
    const from = segment.durability.durableBytes
    const end = segment.sizeBytes
    const member = { log, segment, end, target: log.logEnd }
    // Another commit covered it meanwhile, or it has nothing to flush.
    if (from >= end) {
      this.members.push(member)
      return 'taken'
    }
    const entry: WrittenDraft = {
      kind: 'written',
      name: log.name,
      topicId: this.#topicIdOf(log),
      segmentBaseOffset: segment.baseOffset,
      position: from,
      sizeBytes: end - from,
      fill: filler(segment, from),
    }
    const bytes = entryBytes(entry)
    if (this.entriesBytes + bytes > FRAME_BYTES_MAX) return 'later'
    this.entriesBytes += bytes
    this.entries.push(entry)
    this.members.push(member)
    return 'taken'
  }
}

/** True when a crash finds the file that the bytes belong into as they expect it, and the bytes are few. */
function isJournalable(log: LogState): boolean {
  if (log.phase !== 'open' || !log.directory.isDurable) return false
  const active = activeSegment(log)
  const { isEndSynced, durableBytes } = active.durability
  if (!isEndSynced || active.sizeBytes - durableBytes > LARGE_BYTES) return false
  return log.segments.every((one) => one === active || one.durability.durableBytes >= one.sizeBytes)
}

function filler(segment: Segment, from: number): WrittenDraft['fill'] {
  const recent = segment.takeRecent(from)
  if (recent === null) return (into) => read(segment, from, into)
  return (into) => {
    let at = 0
    for (const bytes of recent) at += bytes.copy(into, at)
    return true
  }
}

function read(segment: Segment, position: number, target: Buffer): boolean {
  try {
    return segment.log.read(target, position) === target.length
  } catch (error) {
    // Its own flush will find out what is the matter.
    if (error instanceof DiskError) return false
    throw error
  }
}

/** The id of the log's topic, from its directory; zeros where it cannot be read. */
export function topicIdOnDisk(log: LogState): Buffer {
  try {
    return uuidToBytes(readPartitionMetadata(log.env.disk, log.path) ?? ZERO_UUID)
  } catch (error) {
    if (error instanceof DiskError) return uuidToBytes(ZERO_UUID)
    throw error
  }
}
