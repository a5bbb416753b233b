/**
 * Reads the logs of a point although some of their extents are lost. The offsets of the lost
 * extents form a hole. The hole is filled with the batches below, which depend only on the point
 * and on which extents are lost, so all replicas get the same bytes:
 *
 * - An abort marker for each transaction that is open where the hole begins. The transaction's real
 *   marker may have been in the hole, and the producer's next marker would then commit or abort it.
 * - An empty batch over the other offsets, as compaction leaves them. So no offset is used again,
 *   and no replica takes the hole for damage of its own.
 */
import { assert, crc32c, INT32_MAX, present } from '#foundation/base'
import {
  buildEmptyBatch,
  buildEndTransactionMarker,
  isControl,
  isTransactional,
  offsetEndOf,
  wholeBatches,
} from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import { holesOf } from '../point.ts'
import type { Block, Extent, Point } from '../point.ts'
import type { LogExtent } from './blocks.ts'
import type { ArchiveReader } from './reader.ts'

export interface Hole {
  readonly log: string
  readonly offset: number
  /** Reading raises it if the hole has fewer offsets than it needs markers. */
  offsetEnd: number
  /** Reading finds these: the transactions that the hole ends, each with its first offset. */
  readonly aborted: Array<{ readonly producerId: number; readonly offset: number }>
}

/** What stands for one extent in the restored log. */
interface Salvaged {
  readonly block: LogExtent
  readonly bytes: Buffer
  /** Where the log ends after these bytes. Markers may reach beyond the extent. */
  readonly offsetEnd: number
}

export class Salvage {
  readonly #holes: Hole[] = []
  /** For each log that has a hole: the hole of each lost extent, by the extent's offset. */
  readonly #holesOfLogs = new Map<string, Map<number, Hole>>()
  readonly #checksums = new Map<string, number>()

  /** @param lost without any, the logs are read as they are */
  constructor(point: Pick<Point, 'logs'>, lost: readonly LogExtent[] = []) {
    const byLog = Map.groupBy(lost, ({ log }) => log)
    for (const log of [...byLog.keys()].sort()) {
      const { start, extents } = present(point.logs.get(log), 'A lost extent has a log')
      const offsets = new Set(byLog.get(log)?.map(({ offset }) => offset))
      const holes = new Map<number, Hole>()
      for (const [index, { offset, offsetEnd }] of extents.entries()) {
        if (!offsets.has(offset)) continue
        let hole = holes.get(extents[index - 1]?.offset ?? -1)
        if (hole === undefined) {
          hole = { log, offset: Math.max(offset, start), offsetEnd, aborted: [] }
          this.#holes.push(hole)
        }
        hole.offsetEnd = offsetEnd
        holes.set(offset, hole)
      }
      this.#holesOfLogs.set(log, holes)
      this.#checksums.set(log, crc32c(Buffer.from([...holes.keys()].join())))
    }
  }

  /** By the logs' names, and then by offset. Nothing counts below a log's start. */
  get holes(): Hole[] {
    return this.#holes.filter(({ offset, offsetEnd }) => offset < offsetEnd)
  }

  hasHoleIn(log: string): boolean {
    return this.#holesOfLogs.has(log)
  }

  /** Equal for two salvages of a point that lack the same extents of these logs. Null if they lack none. */
  checksumOf(logs: Iterable<string> = this.#checksums.keys()): number | null {
    const parts = [...logs].flatMap((log) =>
      this.hasHoleIn(log) ? [log, this.#checksums.get(log)] : [],
    )
    return parts.length === 0 ? null : crc32c(Buffer.from(parts.join()))
  }

  /** Like `ArchiveReader.read`. A log that has a hole must be read from its first extent. */
  async *read(reader: ArchiveReader, extents: readonly LogExtent[]): AsyncGenerator<Salvaged> {
    const holeOf = ({ log, offset }: LogExtent) => this.#holesOfLogs.get(log)?.get(offset)
    const patches = new Map([...this.#holesOfLogs.keys()].map((log) => [log, new Patch()]))
    const sound = reader.read(extents.filter((extent) => holeOf(extent) === undefined))
    for (const block of extents) {
      const patch = patches.get(block.log)
      const hole = holeOf(block)
      let bytes: Buffer
      if (patch !== undefined && hole !== undefined) bytes = patch.fill(block, hole)
      else {
        const next = await sound.next()
        assert(next.done !== true && next.value.block === block, 'Blocks come in the given order')
        bytes = patch?.pass(next.value.bytes) ?? next.value.bytes
      }
      yield { block, bytes, offsetEnd: patch?.offsetEnd ?? block.offsetEnd }
    }
  }
}

/** Follows one log that has holes, extent by extent. */
class Patch {
  /** Where the log ends so far. */
  offsetEnd = 0
  #leaderEpoch = 0
  #lastHole: Hole | null = null
  /** By producer id: the first offset of its open transaction, and its latest epoch. */
  readonly #open = new Map<number, { offset: number; producerEpoch: number }>()

  /** The batches for a lost extent. */
  fill(extent: Extent, hole: Hole): Buffer {
    if (hole !== this.#lastHole) hole.aborted.length = 0
    this.#lastHole = hole
    this.offsetEnd = Math.max(this.offsetEnd, extent.offset)
    const timestampMs = Math.max(extent.newestMs, 0)
    const batches: Buffer[] = []
    for (const [producerId, { offset, producerEpoch }] of this.#open) {
      // The lowest coordinator epoch fences no coordinator.
      const marker = { commit: false, coordinatorEpoch: 0, producerId, producerEpoch }
      const place = { baseOffset: this.offsetEnd++, leaderEpoch: this.#leaderEpoch, timestampMs }
      batches.push(buildEndTransactionMarker(marker, place))
      hole.aborted.push({ producerId, offset })
    }
    this.#open.clear()
    return Buffer.concat([...batches, ...this.#emptyUntil(extent.offsetEnd, timestampMs)])
  }

  /** The batches of a sound extent, without those whose offsets markers have taken. */
  pass(bytes: Buffer): Buffer {
    const empty: Buffer[] = []
    let position = 0
    for (const header of wholeBatches(bytes)) {
      if (header.baseOffset >= this.offsetEnd) this.#note(header)
      else {
        empty.push(...this.#emptyUntil(offsetEndOf(header), header.maxTimestamp))
        position = header.position + header.sizeBytes
      }
    }
    return position === 0 ? bytes : Buffer.concat([...empty, bytes.subarray(position)])
  }

  #note(header: BatchHeader): void {
    const { baseOffset, leaderEpoch, producerId, producerEpoch, recordCount } = header
    this.offsetEnd = offsetEndOf(header)
    this.#leaderEpoch = Math.max(this.#leaderEpoch, leaderEpoch)
    if (!isTransactional(header)) return
    if (!isControl(header)) {
      const offset = this.#open.get(producerId)?.offset ?? baseOffset
      this.#open.set(producerId, { offset, producerEpoch })
    } else if (recordCount > 0) this.#open.delete(producerId)
  }

  /** Lets the last hole reach `offsetEnd`, and returns the empty batches for that. */
  #emptyUntil(offsetEnd: number, timestampMs: number): Buffer[] {
    const batches: Buffer[] = []
    while (this.offsetEnd < offsetEnd) {
      const count = Math.min(offsetEnd - this.offsetEnd, INT32_MAX)
      const place = { baseOffset: this.offsetEnd, lastOffsetDelta: count - 1 }
      batches.push(buildEmptyBatch({ ...place, leaderEpoch: this.#leaderEpoch, timestampMs }))
      this.offsetEnd += count
    }
    const hole = present(this.#lastHole, 'Only a hole lets batches overlap')
    hole.offsetEnd = Math.max(hole.offsetEnd, this.offsetEnd)
    return batches
  }
}

// Lets a restore treat the holes that a point lists like extents that are lost: `Salvage` then fills
// them, and ends the transactions whose markers they may hide.

const NO_BLOCK: Block = { pack: '', position: 0, sizeBytes: 0, crc: 0 }

export function isStandIn({ pack }: Block): boolean {
  return pack === NO_BLOCK.pack
}

/** The point with an extent for each hole, which has no bytes. Read its logs only through `Salvage`. */
export function withStandIns(point: Point): Point {
  const logs = new Map(point.logs)
  for (const { log: name, offset, offsetEnd } of holesOf(point)) {
    const log = present(logs.get(name), 'A hole lies in a log')
    const index = log.extents.filter((it) => it.offset < offset).length
    const { mark = 0, newestMs = point.timeMs } = log.extents[index - 1] ?? log.extents[0] ?? {}
    const standIn: Extent = { ...NO_BLOCK, offset, offsetEnd, mark, oldestMs: newestMs, newestMs }
    logs.set(name, { ...log, extents: log.extents.toSpliced(index, 0, standIn) })
  }
  return { ...point, logs }
}
