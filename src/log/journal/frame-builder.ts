/**
 * Collects the entries for the journal's next frame: the unit that the journal writes and syncs at
 * once. An entry is either a copy of one log's unflushed bytes, or a void entry, which tells a
 * replay to ignore all older entries of a partition that is truncated or recreated. The commit
 * queue makes one draft per round, and journal.ts writes it; format.ts defines the bytes.
 */
import { assert, NO_ITEMS, uuidToBytes, ZERO_UUID } from '../../base/index.ts'
import { DiskError } from '../../io/index.ts'
import { entryBytes } from './format.ts'
import type { InvalidationEntry, PendingDataEntry } from './format.ts'
import { activeSegment } from '../log-state.ts'
import type { FlushTarget } from '../log-ends.ts'
import type { LogState } from '../log-state.ts'
import { readPartitionMetadata } from '../dirs/partition-metadata.ts'
import { segmentsToSync } from '../sealed-segments.ts'
import type { Segment } from '../segments/segment.ts'

/** Limits how long one frame delays all commits. */
const FRAME_BYTES_MAX = 1024 * 1024

/** A log whose current records become durable with this frame. */
interface CommittingLog {
  readonly log: LogState
  readonly segment: Segment
  /** With this frame, the journal covers the segment up to this position. */
  readonly positionEnd: number
  /** Taken when the log was added. The durable end moves here once the frame is synced. */
  readonly target: FlushTarget
}

/** The encoded topic id of each log, which all its entries repeat. */
const topicIds = new WeakMap<LogState, Buffer>()

/** The entries of the journal's next frame, and the logs that it makes durable. */
export class FrameBuilder {
  readonly entries: (PendingDataEntry | InvalidationEntry)[] = []
  readonly logs: CommittingLog[] = []
  entriesBytes = 0

  /** @param invalidatedNames the names of the partitions whose older entries the frame cancels */
  constructor(invalidatedNames: readonly string[] = NO_ITEMS) {
    for (const name of invalidatedNames) this.#push({ kind: 'void', name })
  }

  /** Returns false if the frame is full. The log must pass {@link isJournalable}. */
  add(log: LogState): boolean {
    const segment = activeSegment(log)
    const from = segment.durability.durableBytes
    const positionEnd = segment.sizeBytes
    assert(log.directorySync.isDurable, 'a replay finds the segment file that it must write to')
    assert(segment.durability.isLengthSynced, 'no old bytes can follow those that a replay writes')
    // An empty frame takes any entry, so that no commit waits for ever.
    if (this.entriesBytes > 0 && this.entriesBytes + positionEnd - from > FRAME_BYTES_MAX)
      return false
    this.logs.push({ log, segment, positionEnd, target: log.ends.flushTarget() })
    // The log needs no entry: another commit made its bytes durable, or it has none to flush.
    if (from >= positionEnd) return true
    this.#push({
      kind: 'written',
      name: log.name,
      topicId: topicIdOf(log),
      segmentBaseOffset: segment.baseOffset,
      position: from,
      sizeBytes: positionEnd - from,
      fill: createEntryFiller(segment, from),
    })
    return true
  }

  #push(entry: PendingDataEntry | InvalidationEntry): void {
    this.entries.push(entry)
    this.entriesBytes += entryBytes(entry)
  }
}

/**
 * A replay writes only into existing segment files: it creates no file, fills no hole and truncates
 * nothing. So all else must be durable already: the file names, each segment's end, and the mark
 * that allows gaps. Only the active segment may have unflushed bytes, up to `bytesMax`.
 */
export function isJournalable(log: LogState, bytesMax: number): boolean {
  if (log.phase !== 'open' || !log.directorySync.isDurable || log.flushState.hasUncheckpointedGap)
    return false
  const active = activeSegment(log)
  return segmentsToSync(log).every((segment) => {
    const { isLengthSynced, durableBytes } = segment.durability
    return isLengthSynced && segment.sizeBytes - durableBytes <= (segment === active ? bytesMax : 0)
  })
}

function createEntryFiller(segment: Segment, from: number): PendingDataEntry['fill'] {
  const recent = segment.takeRecentBytes(from)
  if (recent === null) return (into) => readFromSegment(segment, from, into)
  return (into) => {
    let at = 0
    for (const bytes of recent) {
      into.set(bytes, at)
      at += bytes.length
    }
    assert(at === into.length, 'the copy of the latest appends fills its journal entry')
    return true
  }
}

function readFromSegment(segment: Segment, position: number, target: Buffer): boolean {
  try {
    return segment.log.read(target, position) === target.length
  } catch (error) {
    // Cancel the frame. The log then flushes its own segment, and handles disk errors there.
    if (error instanceof DiskError) return false
    throw error
  }
}

function topicIdOf(log: LogState): Buffer {
  let topicId = topicIds.get(log)
  if (topicId === undefined) topicIds.set(log, (topicId = topicIdOnDisk(log)))
  return topicId
}

/** The id of the log's topic, from its directory; zeros where it cannot be read. */
function topicIdOnDisk(log: LogState): Buffer {
  try {
    return uuidToBytes(readPartitionMetadata(log.env.disk, log.path) ?? ZERO_UUID)
  } catch (error) {
    if (error instanceof DiskError) return uuidToBytes(ZERO_UUID)
    throw error
  }
}
