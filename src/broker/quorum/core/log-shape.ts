/**
 * The Raft core's summary of the metadata log: its start, its end and the first offset of each
 * epoch. The functions update that summary, and find where two logs diverge without reading a
 * record (KIP-101, KIP-595, KIP-630).
 */
import { assert } from '#foundation/base'
import type { SnapshotId } from '../snapshots/snapshot-file.ts'

export interface EpochStart {
  readonly epoch: number
  readonly startOffset: number
}

export interface LogShape {
  /** The log start, and the epoch of the record before it. Both are 0 if nothing was deleted. */
  readonly base: SnapshotId
  /** Epochs of the log's records, ascending, each with its first offset at or after the base. */
  readonly epochs: readonly EpochStart[]
  /** One past the last record. */
  readonly end: number
  /** All records below this offset are on this node's disk. */
  readonly durableEnd: number
  /** The newest snapshot, not counting the bootstrap snapshot; null if there is none. */
  readonly snapshot: SnapshotId | null
}

export const emptyLog: LogShape = {
  base: { offsetEnd: 0, epoch: 0 },
  epochs: [],
  end: 0,
  durableEnd: 0,
  snapshot: null,
}

/** Epoch of the last record. For an empty log it is that of the preceding snapshot, or 0. */
export function lastEpochOf({ base, epochs }: LogShape): number {
  return epochs.at(-1)?.epoch ?? base.epoch
}

/** The log after a batch of `epoch` that goes from its end to `end`. */
export function withBatch(log: LogShape, epoch: number, end: number): LogShape {
  assert(end > log.end, `The log end must rise: from ${log.end} to ${end}`)
  const last = lastEpochOf(log)
  assert(epoch >= last, `The log's epochs must not fall: from ${last} to ${epoch}`)
  if (epoch === log.epochs.at(-1)?.epoch) return { ...log, end }
  return { ...log, end, epochs: [...log.epochs, { epoch, startOffset: log.end }] }
}

/** The log without what lies at or beyond `end`. */
export function truncated(log: LogShape, end: number): LogShape {
  assert(end >= log.base.offsetEnd && end <= log.end, `Cannot truncate to ${end}`)
  const epochs = log.epochs.filter(({ startOffset }) => startOffset < end)
  return { ...log, end, epochs, durableEnd: Math.min(log.durableEnd, end) }
}

/** The log once its records before `base` are gone. */
export function startingAt(log: LogShape, base: SnapshotId): LogShape {
  if (base.offsetEnd <= log.base.offsetEnd) return log
  const before = log.epochs.filter(({ startOffset }) => startOffset < base.offsetEnd)
  const rest = log.epochs.slice(before.length)
  const holding = before.at(-1)
  const isCut =
    holding !== undefined &&
    base.offsetEnd < log.end &&
    (rest[0]?.startOffset ?? log.end) > base.offsetEnd
  const first = isCut ? [{ epoch: holding.epoch, startOffset: base.offsetEnd }] : []
  return { ...log, base, epochs: [...first, ...rest] }
}

/** Records a locally written snapshot, unless a newer one came from the leader meanwhile. */
export function withSnapshot(log: LogShape, id: SnapshotId): LogShape {
  return id.offsetEnd > (log.snapshot?.offsetEnd ?? -1) ? { ...log, snapshot: id } : log
}

/** The log that restarts after a snapshot. */
export function afterSnapshot(id: SnapshotId): LogShape {
  return { base: id, epochs: [], end: id.offsetEnd, durableEnd: id.offsetEnd, snapshot: id }
}

/** An epoch and the offset (exclusive) at which its records end. */
export interface EpochEnd {
  readonly epoch: number
  readonly endOffset: number
}

/** Where the largest epoch at or below `epoch` ends in this log; null: before the log's start. */
export function endOfEpoch(log: LogShape, epoch: number): EpochEnd | null {
  const index = log.epochs.findLastIndex((entry) => entry.epoch <= epoch)
  const endOffset = log.epochs[index + 1]?.startOffset ?? log.end
  const found = log.epochs[index]
  if (found !== undefined) return { epoch: found.epoch, endOffset }
  return log.base.epoch <= epoch ? { epoch: log.base.epoch, endOffset } : null
}

/** How a fetching replica's log relates to the leader's. */
export type LogComparison =
  /** It is a prefix of the leader's log. */
  | { readonly kind: 'valid' }
  /** It diverges, and the replica must truncate to the end of this epoch. */
  | { readonly kind: 'diverging'; readonly end: EpochEnd }
  /** The replica must fetch this snapshot first. */
  | { readonly kind: 'snapshot'; readonly id: SnapshotId }

/**
 * Compares the log of a sender, which ends at `offset` with a record of `lastEpoch`, with the
 * leader's. An empty log gets the newest snapshot where there is one: shorter than the whole log.
 */
export function compareLogs(log: LogShape, offset: number, lastEpoch: number): LogComparison {
  const { base, snapshot } = log
  const viaSnapshot: LogComparison = { kind: 'snapshot', id: snapshot ?? base }
  if (offset === 0) return snapshot === null ? { kind: 'valid' } : viaSnapshot
  if (offset < base.offsetEnd) return viaSnapshot
  if (offset === base.offsetEnd && base.offsetEnd > 0) {
    return lastEpoch === base.epoch ? { kind: 'valid' } : viaSnapshot
  }
  const end = endOfEpoch(log, lastEpoch)
  if (end === null) return viaSnapshot
  if (end.epoch === lastEpoch && offset <= end.endOffset) return { kind: 'valid' }
  return { kind: 'diverging', end }
}

/** The offset to truncate to when the leader reports a divergence; null if below the log start. */
export function truncationFor(log: LogShape, theirs: EpochEnd): number | null {
  const own = endOfEpoch(log, theirs.epoch)
  if (own === null) return null
  const end = own.epoch === theirs.epoch ? Math.min(own.endOffset, theirs.endOffset) : own.endOffset
  return end < log.base.offsetEnd ? null : end
}
