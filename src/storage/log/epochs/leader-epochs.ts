/**
 * Maps each leader epoch to its first offset
 * (org.apache.kafka.storage.internals.epoch.LeaderEpochFileCache; KIP-101, KIP-279). Does no I/O.
 * Both the epoch and the start offset ascend from entry to entry.
 */
import { assert, countWhile, shrinkToFit } from '#foundation/base'
import type { EpochEnd } from '../results.ts'

export interface EpochEntry {
  readonly epoch: number
  readonly startOffset: number
}

const UNDEFINED_EPOCH_END: EpochEnd = { leaderEpoch: -1, endOffset: -1 }

export class LeaderEpochCache {
  #entries: readonly EpochEntry[]

  constructor(entries: readonly EpochEntry[] = []) {
    this.#entries = shrinkToFit(entries)
  }

  get entries(): readonly EpochEntry[] {
    return this.#entries
  }

  /** The latest epoch; -1 if there is none. */
  get latest(): number {
    return this.#entries.at(-1)?.epoch ?? -1
  }

  /**
   * Records that `epoch` begins at `startOffset`. Removes the entries that contradict this. True
   * when something changed.
   */
  assign(epoch: number, startOffset: number): boolean {
    assert(epoch >= 0 && startOffset >= 0, `Cannot assign epoch ${epoch} to offset ${startOffset}`)
    const last = this.#entries.at(-1)
    if (last !== undefined && last.epoch === epoch && last.startOffset <= startOffset) return false
    const kept = this.#entries.filter(
      (entry) => entry.epoch < epoch && entry.startOffset < startOffset,
    )
    this.#entries = kept.concat({ epoch, startOffset })
    return true
  }

  /** Removes the epochs that begin at or after `offsetEnd`. True when something changed. */
  truncateFromEnd(offsetEnd: number): boolean {
    const kept = this.#entries.filter((entry) => entry.startOffset < offsetEnd)
    if (kept.length === this.#entries.length) return false
    this.#entries = kept
    return true
  }

  /**
   * Removes the epochs that end at or before `offset`; the epoch that contains `offset` then begins
   * at `offset`. True when something changed.
   */
  truncateFromStart(offset: number): boolean {
    const entriesUpToOffset = this.#entries.filter((entry) => entry.startOffset <= offset)
    const first = entriesUpToOffset.at(-1)
    if (first === undefined || (entriesUpToOffset.length === 1 && first.startOffset === offset))
      return false
    const laterEntries = this.#entries.slice(entriesUpToOffset.length)
    this.#entries = [{ epoch: first.epoch, startOffset: offset }].concat(laterEntries)
    return true
  }

  /** The epoch of the record at `offset`; -1 when unknown. */
  epochAt(offset: number): number {
    return this.#entries[countEpochsStartingAtOrBefore(this.#entries, offset) - 1]?.epoch ?? -1
  }

  /** The first offset above `offset` that has another epoch; Infinity when none is known. */
  epochEndOffsetAt(offset: number): number {
    return (
      this.#entries[countEpochsStartingAtOrBefore(this.#entries, offset)]?.startOffset ?? Infinity
    )
  }

  /**
   * The largest epoch at or below `epoch`, with its end offset, as in an OffsetForLeaderEpoch
   * response.
   */
  endOffsetFor(epoch: number, logEnd: number): EpochEnd {
    if (epoch < 0) return UNDEFINED_EPOCH_END
    if (epoch === this.latest) return { leaderEpoch: epoch, endOffset: logEnd }
    const count = countWhile(this.#entries, (entry) => entry.epoch <= epoch)
    const higher = this.#entries[count]
    if (higher === undefined) return UNDEFINED_EPOCH_END
    const floor = this.#entries[count - 1]
    return { leaderEpoch: floor?.epoch ?? epoch, endOffset: higher.startOffset }
  }
}

/** How many epochs begin at or before `offset`. */
function countEpochsStartingAtOrBefore(entries: readonly EpochEntry[], offset: number): number {
  return countWhile(entries, ({ startOffset }) => startOffset <= offset)
}
