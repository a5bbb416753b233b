import { LogError } from '../errors.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { Appended } from './contracts.ts'
import type { Cuts } from './cuts.ts'

/** The result of an append. Only reading `durable` requests a flush. */
export class AppendedRecords implements Appended {
  readonly offset: number
  readonly offsetEnd: number
  readonly #partition: PartitionLog
  readonly #cuts: Cuts
  readonly #cutsBefore: number

  constructor(partition: PartitionLog, cuts: Cuts, offset: number, offsetEnd: number) {
    this.#partition = partition
    this.#cuts = cuts
    this.#cutsBefore = cuts.count
    this.offset = offset
    this.offsetEnd = offsetEnd
  }

  get durable(): Promise<void> {
    if (this.#cuts.tookBelow(this.offsetEnd, this.#cutsBefore)) {
      const message = `Cannot wait for offset ${this.offset}: it was truncated`
      return Promise.reject(new LogError('TRUNCATED', message))
    }
    return this.#partition.whenDurable(this.offsetEnd)
  }
}
