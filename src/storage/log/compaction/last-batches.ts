/**
 * Finds the last committed batch of each producer. A compaction retains its header, which tells a
 * new follower the producer's epoch and sequence number. An uncommitted batch cannot take its place,
 * because a truncation may remove an uncommitted batch.
 */
import { isControl, lastOffsetOf } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { LogState } from '../log-state.ts'

export class LastBatches {
  /** The last offsets of the batches that the producer state names. */
  readonly #lastOffsets = new Set<number>()
  /** Producer id -> epoch, for producers of which the state has no committed batch. */
  readonly #markerEpochs = new Map<number, number>()
  /**
   * The producers whose state has only uncommitted batches, each with the base offset of its last
   * dirty batch. While that is 0, any of its batches may be the last committed one.
   */
  readonly #lastDirtyOffsets = new Map<number, number>()

  constructor({ producers, offsets }: LogState) {
    for (const { producerId, epoch, batches } of producers.entries()) {
      const last = batches.findLast(({ lastOffset }) => lastOffset < offsets.highWatermark)
      if (last !== undefined) {
        this.#lastOffsets.add(last.lastOffset)
        continue
      }
      this.#markerEpochs.set(producerId, epoch)
      if (batches.length > 0) this.#lastDirtyOffsets.set(producerId, 0)
    }
  }

  /** Call it with the dirty batches in order, before the first call of {@link includes}. */
  noteDirty(header: BatchHeader): void {
    if (this.#lastDirtyOffsets.has(header.producerId) && !isControl(header))
      this.#lastDirtyOffsets.set(header.producerId, header.baseOffset)
  }

  includes(header: BatchHeader): boolean {
    const { producerId, producerEpoch, baseOffset } = header
    if (isControl(header)) return this.#markerEpochs.get(producerId) === producerEpoch
    if (baseOffset >= (this.#lastDirtyOffsets.get(producerId) ?? Infinity)) return true
    return this.#lastOffsets.has(lastOffsetOf(header))
  }
}
