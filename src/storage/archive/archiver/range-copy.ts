/**
 * Copies a range of a log into extents (blocks of batches in the archive), one fetch response at a
 * time.
 */
import { assert } from '#foundation/base'
import { offsetEndOf } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { Block, Extent } from '../point.ts'
import type { FetchRange } from '../source.ts'
import type { Offsets } from './holes.ts'
import { withoutDeletedRecords } from './piece.ts'
import type { Piece, Scan } from './piece.ts'
import { LARGE_EXTENT_BYTES } from './rules.ts'

/** What a copy needs of the archive's writer and of the source. */
export interface CopyTools {
  add(bytes: Buffer): Promise<Block>
  markOf(header: BatchHeader): number
}

/** How many offsets of an extent have no record, if any. No point stores this. */
const holeCounts = new WeakMap<Extent, number>()

/** The number of records in `extents`. It is too high if an earlier run has copied holes. */
export function recordCountOf(extents: readonly Extent[]): number {
  let count = 0
  for (const each of extents) count += each.offsetEnd - each.offset - (holeCounts.get(each) ?? 0)
  return count
}

export class RangeCopy {
  readonly from: number
  readonly until: number
  readonly extents: Extent[] = []
  /** The ranges that the source cannot read. No extent reaches across one. */
  readonly skipped: Offsets[] = []
  /** The copy is complete below this offset, but for {@link skipped}. */
  next: number
  recordCount = 0
  bufferedBytes = 0
  readonly #tools: CopyTools
  /** Small answers wait here for more, so that a backlog gives large extents. */
  #pieces: Piece[] = []
  #previous: FetchRange['previous']

  /** @param previous the extent that ends at `from` */
  constructor(tools: CopyTools, from: number, until: number, previous: Extent | undefined) {
    this.#tools = tools
    this.from = this.next = from
    this.until = Math.max(from, until)
    this.#previous =
      previous === undefined ? null : { offsetEnd: previous.offsetEnd, mark: previous.mark }
  }

  get isComplete(): boolean {
    return this.next >= this.until
  }

  /** Whether the log's copy has any batch below {@link next}. */
  get followsBatch(): boolean {
    return this.#previous !== null
  }

  want(log: string): FetchRange {
    return { log, offset: this.next, offsetEnd: this.until, previous: this.#previous }
  }

  /** Whether the scanned batches overlap those before them, which means that the log was cut. */
  overlaps({ piece }: Scan): boolean {
    return piece !== null && this.followsBatch && piece.first.baseOffset < this.next
  }

  /** Moves on behind the scanned batches, without keeping them. */
  pass({ piece, reached }: Scan): void {
    this.next = reached
    if (piece === null) return
    this.recordCount += piece.recordCount
    this.#previous = { offsetEnd: offsetEndOf(piece.last), mark: this.#tools.markOf(piece.last) }
  }

  async keep(scan: Scan): Promise<void> {
    assert(!this.overlaps(scan), 'extents do not overlap')
    const piece = scan.piece && withoutDeletedRecords(scan.piece, this.next)
    this.pass(scan)
    if (piece !== null) this.bufferedBytes += piece.bytes.length
    const isFull = this.isComplete || this.bufferedBytes >= LARGE_EXTENT_BYTES
    // The source may use its buffer again at the next fetch.
    if (piece !== null)
      this.#pieces.push(isFull ? piece : { ...piece, bytes: Buffer.from(piece.bytes) })
    if (isFull) await this.flush()
  }

  /** Moves on behind damage that begins at {@link next}. */
  async skipTo(offsetEnd: number): Promise<void> {
    await this.flush()
    const offset = this.next
    this.next = Math.min(offsetEnd, this.until)
    this.skipped.push({ offset, offsetEnd: this.next })
  }

  async flush(): Promise<void> {
    const pieces = this.#pieces
    const [head, tail] = [pieces[0], pieces.at(-1)]
    if (head === undefined || tail === undefined) return
    this.#pieces = []
    this.bufferedBytes = 0
    const bytes = head === tail ? head.bytes : Buffer.concat(pieces.map((piece) => piece.bytes))
    const { pack, position, sizeBytes, crc } = await this.#tools.add(bytes)
    const extent: Extent = {
      pack,
      position,
      sizeBytes,
      crc,
      offset: head.first.baseOffset,
      offsetEnd: offsetEndOf(tail.last),
      mark: this.#tools.markOf(tail.last),
      oldestMs: pieces.reduce((ms, piece) => Math.min(ms, piece.oldestMs), Infinity),
      newestMs: pieces.reduce((ms, piece) => Math.max(ms, piece.newestMs), -Infinity),
    }
    const recordCount = pieces.reduce((sum, piece) => sum + piece.recordCount, 0)
    const holeCount = extent.offsetEnd - extent.offset - recordCount
    if (holeCount > 0) holeCounts.set(extent, holeCount)
    this.extents.push(extent)
  }
}
