/**
 * Builds the next frame of the commit journal. The journal is a write-ahead file shared by all logs
 * of a log dir, and a frame is one durable write to it. "Commit" here means a local flush, as in a
 * database's group commit, and has nothing to do with replication.
 *
 * A frame has two kinds of entries. A data entry is a copy of one log's unflushed bytes. An
 * invalidation entry tells a replay to ignore all older entries of a partition that is being
 * truncated or recreated. The commit queue builds one frame per group commit, journal.ts writes it,
 * and format.ts defines its encoding.
 */
import { assert, NO_ITEMS, uuidToBytes, ZERO_UUID } from '#foundation/base'
import { DiskError } from '#foundation/io'
import { readPartitionMetadata } from '../dirs/partition-metadata.ts'
import type { FlushTarget } from '../log-offsets.ts'
import { activeSegment } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import { segmentsToSync } from '../sealed-segments.ts'
import type { Segment } from '../segments/segment.ts'
import { entryBytes } from './format.ts'
import type { InvalidationEntry, PendingDataEntry } from './format.ts'

/** Limits the size of a frame, because all other flushes wait while it is written. */
const FRAME_BYTES_MAX = 1024 * 1024

/** A log whose current records become durable with this frame. */
interface FlushingLog {
  readonly log: LogState
  readonly segment: Segment
  /** With this frame, the journal covers the segment up to this position. */
  readonly positionEnd: number
  /**
   * The log end offset when the log was added. The records below it are durable once the frame is
   * written.
   */
  readonly target: FlushTarget
}

/** The encoded topic id of each log, which all its entries repeat. */
const topicIds = new WeakMap<LogState, Buffer>()

/** The entries of the journal's next frame, and the logs that it makes durable. */
export class FrameBuilder {
  readonly entries: (PendingDataEntry | InvalidationEntry)[] = []
  readonly logs: FlushingLog[] = []
  entriesBytes = 0
  /** True if the frame's write begins before its segment has the bytes. */
  isAhead = false

  /**
   * @param invalidatedNames the partitions (`topic-partition`) whose older entries the frame
   *   invalidates
   */
  constructor(invalidatedNames: readonly string[] = NO_ITEMS) {
    for (const name of invalidatedNames) this.#push({ kind: 'invalidation', name })
  }

  /**
   * Adds the log's unflushed bytes, or returns false if the frame is full. The log must pass
   * {@link isJournalable}.
   */
  add(log: LogState): boolean {
    const segment = activeSegment(log)
    const from = segment.durability.durableBytes
    const positionEnd = segment.sizeBytes
    assert(log.directorySync.isDurable, 'the directory entries of a journaled log are durable')
    assert(segment.durability.isLengthSynced, 'the length of a journaled segment is fsynced')
    // An empty frame accepts an entry of any size, so that no flush starves.
    if (this.entriesBytes > 0 && this.entriesBytes + positionEnd - from > FRAME_BYTES_MAX)
      return false
    this.logs.push({ log, segment, positionEnd, target: log.offsets.flushTarget() })
    // The log needs no entry: another flush made its bytes durable, or it has none to flush.
    if (from >= positionEnd) return true
    this.#push({
      kind: 'data',
      name: log.name,
      topicId: topicIdOf(log),
      segmentBaseOffset: segment.baseOffset,
      position: from,
      sizeBytes: positionEnd - from,
      fill: createEntryFiller(segment, from),
    })
    return true
  }

  /**
   * Fills an empty frame with the bytes of the log's next append. All its earlier bytes must be
   * durable. The frame makes no record durable unless {@link onAppended} follows.
   */
  addAhead(log: LogState, bytes: Buffer): void {
    this.add(log)
    assert(this.entries.length === 0, 'a frame ahead of its segment follows only durable bytes')
    const { baseOffset, sizeBytes } = activeSegment(log)
    this.isAhead = true
    this.#push({
      kind: 'data',
      name: log.name,
      topicId: topicIdOf(log),
      segmentBaseOffset: baseOffset,
      position: sizeBytes,
      sizeBytes: bytes.length,
      fill: (into) => (into.set(bytes), true),
      batches: bytes,
    })
  }

  /** Call it when the log has the bytes of {@link addAhead}. */
  onAppended(log: LogState): void {
    const segment = activeSegment(log)
    const { segmentBaseOffset, position, sizeBytes } = this.entries[0] as PendingDataEntry
    const positionEnd = position + sizeBytes
    if (segment.baseOffset !== segmentBaseOffset || segment.sizeBytes !== positionEnd)
      throw log.offsets.failAssertion(
        'append other bytes than those of the journal frame in flight',
      )
    this.logs[0] = { log, segment, positionEnd, target: log.offsets.flushTarget() }
  }

  #push(entry: PendingDataEntry | InvalidationEntry): void {
    this.entries.push(entry)
    this.entriesBytes += entryBytes(entry)
  }
}

/**
 * True if the log's next flush may use the journal. A replay only writes into existing segment
 * files: it creates no file, fills no hole and truncates nothing. So everything else must be
 * durable already: the directory entries, each segment's file length, and the cleaner checkpoint
 * entry that allows offset gaps. Only the active segment may have unflushed bytes, up to
 * `bytesMax`.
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

/**
 * Returns a function that copies the segment's bytes from position `from` into the frame: from
 * memory if the segment has kept a copy of its latest appends, otherwise from its file.
 */
function createEntryFiller(segment: Segment, from: number): PendingDataEntry['fill'] {
  const recentAppends = segment.takeRecentBytes(from)
  if (recentAppends === null) return (into) => readFromSegment(segment, from, into)
  return (into) => {
    let at = 0
    for (const bytes of recentAppends) {
      into.set(bytes, at)
      at += bytes.length
    }
    assert(at === into.length, 'the copy of the latest appends fills its journal entry')
    return true
  }
}

function readFromSegment(segment: Segment, position: number, into: Buffer): boolean {
  try {
    return segment.log.read(into, position) === into.length
  } catch (error) {
    // Cancel the frame. The log then fsyncs its own segment instead, and that path handles disk
    // errors.
    if (error instanceof DiskError) return false
    throw error
  }
}

function topicIdOf(log: LogState): Buffer {
  let topicId = topicIds.get(log)
  if (topicId === undefined) topicIds.set(log, (topicId = topicIdOnDisk(log)))
  return topicId
}

/** Reads the topic id from the log's `partition.metadata`. Returns the zero UUID if that fails. */
function topicIdOnDisk(log: LogState): Buffer {
  try {
    return uuidToBytes(readPartitionMetadata(log.env.disk, log.path) ?? ZERO_UUID)
  } catch (error) {
    if (error instanceof DiskError) return uuidToBytes(ZERO_UUID)
    throw error
  }
}
