/**
 * One round of compaction. It first maps each key of the dirty segments to its newest offset. Then
 * it copies the log from its start, without the records that newer ones replace.
 *
 * Segments are swapped in ascending order. So wherever a round stops, no tombstone or marker has
 * been removed before the records that it deletes or aborts.
 */
import { BatchFilter, isControl, isTransactional } from '../../records/index.ts'
import { DamagedLog, LogError } from '../errors.ts'
import { offsetEndOfSegment, sizeOf } from '../log-state.ts'
import type { LogState } from '../log-state.ts'
import type { Segment } from '../segments/segment.ts'
import { segmentsBelow } from '../write/roll.ts'
import { OffsetMap } from './offset-map.ts'
import type { Key } from './offset-map.ts'
import { cleanableEndOf, groupSegments } from './plan.ts'
import type { CompactionContext } from './plan.ts'
import { SegmentReader } from './reader.ts'
import type { Chunk, IoLimits } from './reader.ts'
import { Rewrite } from './rewrite.ts'
import { RecordFilter } from './record-filter.ts'
import { AbortedTransactions, OpenTransactions } from './transactions.ts'

/** The map gets the keys of about this many bytes of records at a time. */
const KEY_RUN_BYTES = 8 * 1024

export interface RoundOptions extends CompactionContext, IoLimits {
  /** From the plan. */
  readonly offsetEnd: number
  readonly mapBytes: number
  readonly mapLoadFactor: number
}

export interface RoundResult {
  /** The log is now compacted below this offset. */
  readonly cleanEnd: number
  /** The size of the compacted segments before and after the round. */
  readonly bytesBefore: number
  readonly bytesAfter: number
  /** From 0 to 1. */
  readonly mapUtilization: number
}

/**
 * Rejects with RecordsError or LogError. CLOSED means that the log has changed during the round.
 * The segments that were swapped until then stay compacted.
 */
export function compact(log: LogState, options: RoundOptions): Promise<RoundResult> {
  return log.env.health.guard(() => {
    const segments = segmentsBelow(log, Math.min(options.offsetEnd, cleanableEndOf(log)))
    const [damage] = segments.flatMap((segment) => segment.damage)
    if (damage !== undefined) throw new DamagedLog(damage.offset, damage.position, damage.problem)
    return Rewrite.run(log, options, (rewrite) => new Round(log, rewrite, segments, options).run())
  })
}

class Round {
  readonly #log: LogState
  readonly #rewrite: Rewrite
  readonly #segments: readonly Segment[]
  readonly #offsetEnd: number
  readonly #options: RoundOptions
  readonly #reader: SegmentReader
  readonly #aborted = new AbortedTransactions()
  #knowsAborted = false

  constructor(
    log: LogState,
    rewrite: Rewrite,
    segments: readonly Segment[],
    options: RoundOptions,
  ) {
    const last = segments.at(-1)
    rewrite.check(segments)
    this.#log = log
    this.#rewrite = rewrite
    this.#segments = segments
    this.#offsetEnd = last === undefined ? 0 : offsetEndOfSegment(log, last)
    this.#options = options
    this.#reader = new SegmentReader(log, options)
  }

  async run(): Promise<RoundResult> {
    const log = this.#log
    const { compaction, env } = log
    const dirtyStart = compaction.cleanEnd ?? 0
    const map = new OffsetMap({
      sizeBytes: this.#options.mapBytes,
      loadFactor: this.#options.mapLoadFactor,
      keysMax: this.#offsetEnd - dirtyStart,
      offsetMin: dirtyStart,
      seed: Math.floor(env.entropy.random() * 2 ** 30),
    })
    const mapEnd = await this.#fill(map, dirtyStart)

    const kept = this.#rewrite.transactions
    const context = { ...this.#options, map, mapEnd, aborted: this.#aborted, kept }
    const filter = new RecordFilter(log, this.#reader, context)
    const segments = this.#segments.filter(({ baseOffset }) => baseOffset < mapEnd)
    let bytesAfter = 0
    for (const group of groupSegments(log, segments)) bytesAfter += await this.#copy(group, filter)

    await this.#rewrite.setCleanEnd(mapEnd)
    compaction.cleanedAtMs = env.clock.wallMs()
    compaction.removalDueMs = filter.horizonMaxMs ?? Infinity
    const bytesBefore = sizeOf({ segments })
    return { cleanEnd: mapEnd, bytesBefore, bytesAfter, mapUtilization: map.utilization }
  }

  /**
   * Adds the keys of the dirty records to the map until it is full. Returns the offset where it
   * stopped.
   */
  async #fill(map: OffsetMap, dirtyStart: number): Promise<number> {
    const reader = this.#reader
    const dirty = this.#segments.slice(segmentsBelow(this.#log, dirtyStart).length)
    for await (const { buffer, headers } of this.#chunks(dirty)) {
      for (const header of headers) {
        if (isControl(header) || this.#aborted.includes(header)) continue
        const records = new BatchFilter(buffer, header)
        while (records.hasNext) {
          const start = records.record.end
          const refused = map.putAll(records.bytes, nextKeys(records, dirtyStart))
          if (reader.mustPause(records.record.end - start)) await reader.pause()
          if (refused === undefined) continue
          if (!map.isEmpty) return refused.offset
          const message = `The key at offset ${refused.offset} has ${refused.length} bytes, too many for log.cleaner.dedupe.buffer.size`
          throw new LogError('TOO_LARGE', message)
        }
      }
    }
    return this.#offsetEnd
  }

  /** Replaces the group by one segment with its surviving records. Returns that segment's size. */
  async #copy(group: readonly Segment[], filter: RecordFilter): Promise<number> {
    const output = await this.#rewrite.addSegment((group[0] as Segment).baseOffset)
    let leftBytes = sizeOf({ segments: group })
    let isChanged = group.length > 1
    for await (const { buffer, headers } of this.#chunks(group)) {
      for (const header of headers) {
        leftBytes -= header.sizeBytes
        const left = await filter.of(buffer, header, leftBytes === 0)
        if (left === 'same') output.add(buffer, header)
        else if (left !== null) output.add(left)
        isChanged ||= left !== 'same'
        if (this.#reader.mustPause(0)) await this.#reader.pause()
      }
      await output.write()
    }
    if (isChanged) await this.#rewrite.replace(group)
    else await this.#rewrite.discard()
    return output.sizeBytes
  }

  /** Reads segments. Before the first transactional batch, finds the aborted transactions. */
  async *#chunks(segments: readonly Segment[]): AsyncGenerator<Chunk> {
    for await (const chunk of this.#reader.chunks(segments)) {
      this.#rewrite.check(segments)
      if (!this.#knowsAborted && chunk.headers.some(isTransactional)) await this.#findAborted()
      yield chunk
    }
  }

  /**
   * Reads the markers themselves. The transaction index would be quicker, but it has no checksum,
   * and one missing entry would let aborted records replace committed ones for good.
   */
  async #findAborted(): Promise<void> {
    const open = new OpenTransactions()
    const offsetEnd = this.#offsetEnd
    this.#knowsAborted = true
    for await (const { buffer, headers } of this.#reader.chunks(this.#log.segments)) {
      for (const header of headers) {
        if (header.baseOffset >= offsetEnd && open.firstOffset >= offsetEnd) return
        const txn = open.apply(buffer, header)
        if (txn !== null) this.#aborted.add(txn)
        if (this.#reader.mustPause(0)) await this.#reader.pause()
      }
    }
    if (open.firstOffset >= offsetEnd) return
    throw new LogError('UNREADABLE', `The transaction at offset ${open.firstOffset} has no marker`)
  }
}

/** Steps through the next few records, and returns the keys of those from `offsetMin` on. */
function nextKeys(records: BatchFilter, offsetMin: number): Key[] {
  const { record } = records
  const end = record.end + KEY_RUN_BYTES
  const keys: Key[] = []
  while (record.end < end && records.next()) {
    const { offset } = records
    const { keyStart: start, keyLength: length } = record
    if (offset >= offsetMin && length >= 0) keys.push({ start, length, offset })
  }
  return keys
}
