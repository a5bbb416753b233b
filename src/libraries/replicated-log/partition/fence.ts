/**
 * Fencing, which makes one writer a log's only exclusive writer. Each exclusive writer appends a
 * record to the partition of writers, whose offset is its epoch. The log's leader then refuses
 * lower epochs. The leader keeps the epoch only in memory, so a writer checks its epoch again
 * before it writes to a new leader.
 */
import { assert, ZERO_UUID } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { KafkaError } from '#client'
import type { Partition } from './partition.ts'
import { sync } from './sync.ts'

export class Fence {
  readonly writerEpoch: number
  /** Names the leadership for which the epoch was checked. */
  fenceId: Uuid = ZERO_UUID
  readonly #writers: Partition

  constructor(writers: Partition, writerEpoch: number) {
    assert(writerEpoch < writers.end, 'An epoch is used only once its record is committed')
    this.#writers = writers
    this.writerEpoch = writerEpoch
  }

  /** Takes the id that a leader has answered with, unless a later writer exists. Throws KafkaError. */
  async adopt(fenceId: Uuid): Promise<void> {
    if (fenceId === this.fenceId) return
    await sync(this.#writers)
    if (this.#writers.end > this.writerEpoch + 1) {
      throw new KafkaError(errorCodes.PRODUCER_FENCED, 'write')
    }
    this.fenceId = fenceId
  }
}
