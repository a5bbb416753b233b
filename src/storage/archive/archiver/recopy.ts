/**
 * Copies a range of offsets that the archive already has from the source again, to replace the
 * range's extents.
 *
 * A new copy that begins at the log's start may have fewer records than the old copy, because
 * compaction removes only records that later records supersede. But if copying takes so long that a
 * tombstone can expire, the new copy may hold a value and lack that value's tombstone. Such a copy
 * is used only if a second read of the range finds the same number of records: if a value is still
 * in the log then, its tombstone, if any, was in the log during the whole first read.
 *
 * A new copy that begins after the log's start is used only if it has every record of the old copy,
 * because the extents before the range may hold values whose tombstones the log has removed.
 */
import { sizeOf } from '../point.ts'
import type { Extent } from '../point.ts'
import type { Fetched, FetchRange } from '../source.ts'
import { scanBatches } from './piece.ts'
import type { Scan } from './piece.ts'
import { RangeCopy, recordCountOf } from './range-copy.ts'
import type { CopyTools } from './range-copy.ts'
import { mayLackTombstone } from './rules.ts'

export type RecopyStep =
  | { readonly kind: 'more' | 'done' }
  /** Compaction or a cut has changed the range, and the copy is of no use. */
  | { readonly kind: 'changed' | 'diverged' }
  | { readonly kind: 'removed'; readonly start: number }
  | { readonly kind: 'failed' | 'damaged'; readonly reason: string }

export interface RecopyRange {
  readonly from: number
  readonly until: number
  /** The extent before the range, and those in it. Null from the log's start. */
  readonly part: { readonly previous: Extent; readonly old: readonly Extent[] } | null
}

export class Recopy {
  readonly range: RecopyRange
  readonly beganMs: number
  readonly copy: RangeCopy
  readonly #tools: CopyTools
  #secondLook: RangeCopy | null = null
  #hasHoles = false
  #isSuspect = false

  constructor(tools: CopyTools, range: RecopyRange, nowMs: number) {
    this.#tools = tools
    this.range = range
    this.beganMs = nowMs
    this.copy = new RangeCopy(tools, range.from, range.until, range.part?.previous)
  }

  /** The offset that it asks for. */
  get next(): number {
    return (this.#secondLook ?? this.copy).next
  }

  want(log: string): FetchRange {
    const want = (this.#secondLook ?? this.copy).want(log)
    const { part } = this.range
    if (part === null) return want
    const left = part.old.filter(({ offsetEnd }) => offsetEnd > want.offset)
    return { ...want, expectedBytes: sizeOf(left) }
  }

  async take(answer: Fetched, nowMs: number, tombstoneMs: number | null): Promise<RecopyStep> {
    if (answer.kind !== 'batches') return answer
    const current = this.#secondLook ?? this.copy
    const scan = scanBatches(answer.bytes, current.next, current.until)
    if (current.overlaps(scan)) return { kind: 'diverged' }
    if (scan.problem !== null) {
      return { kind: scan.isDamaged ? 'damaged' : 'failed', reason: scan.problem }
    }
    if (scan.holeEnd >= 0) {
      this.#hasHoles = true
      this.#isSuspect ||= current.followsBatch && mayLackTombstone(this.beganMs, nowMs, tombstoneMs)
    }
    // A copy that will be discarded must take no space in a pack.
    if (scan.reached >= current.until && this.#lacksRecords(scan)) return { kind: 'changed' }
    if (current === this.copy) await current.keep(scan)
    else current.pass(scan)
    return { kind: current.isComplete ? this.#judge() : 'more' }
  }

  /** Goes on behind damage in the source. */
  async skipTo(offsetEnd: number): Promise<RecopyStep> {
    const current = this.#secondLook ?? this.copy
    await current.skipTo(offsetEnd)
    return { kind: current.isComplete ? this.#judge() : 'more' }
  }

  /** Whether a part of a log, with its last batches `scan`, has lost a record since its old copy. */
  #lacksRecords({ piece }: Scan): boolean {
    const { part } = this.range
    const recordCount = this.copy.recordCount + (piece?.recordCount ?? 0)
    return part !== null && this.#hasHoles && recordCount !== recordCountOf(part.old)
  }

  #judge(): 'more' | 'done' | 'changed' {
    const { from, until, recordCount } = this.copy
    if (this.range.part !== null) return 'done'
    if (this.#secondLook !== null) {
      return this.#secondLook.recordCount === recordCount ? 'done' : 'changed'
    }
    if (!this.#isSuspect) return 'done'
    this.#secondLook = new RangeCopy(this.#tools, from, until, undefined)
    return 'more'
  }
}
