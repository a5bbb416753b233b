import { partitionName, present } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { readBatchHeader } from '#kafka/records'
import { LogError } from '#storage/log'
import { ShardLogError } from '#broker/coordinators/runtime'
import type { AppendedBatch, ShardLog } from '#broker/coordinators/runtime'
import type { ProduceWaitOutcome, Partition } from '#broker/replication'

/** Bytes per read while a shard replays its log. */
const READ_BYTES = 256 * 1024

/**
 * Adapts a partition of an internal topic for its coordinator, while this node leads it. It opens
 * lazily, so an offline log dir fails only this shard and not the node's start.
 */
export class PartitionShardLog implements ShardLog {
  readonly #open: () => Partition | Promise<Partition>
  #opened: Partition | null = null

  /** @param open may fail with LogError */
  constructor(open: () => Partition | Promise<Partition>) {
    this.#open = open
  }

  async open(): Promise<void> {
    try {
      this.#opened ??= await this.#open()
      const { logVerification } = this.#opened
      if (logVerification !== null) await logVerification
    } catch (error) {
      throw storageError(error)
    }
  }

  get #partition(): Partition {
    return present(this.#opened ?? undefined, 'a shard opens its log before it uses it')
  }

  get currentEpoch(): number {
    return this.#opened?.leader?.epoch ?? -1
  }

  get isInDoubt(): boolean {
    // After its log dir has failed, the partition gets another leader, and this node may not hear of it.
    return this.#opened !== null && (this.#opened.isLeaseExpired || !this.#opened.isUsable)
  }

  get mayHaveLostRecords(): boolean {
    const { leaderEpochWithPossibleLoss, policy } = this.#partition
    return leaderEpochWithPossibleLoss === this.currentEpoch && !policy.log.flushBeforeAck
  }

  get pause(): Promise<void> | null {
    return this.#opened?.log.movePause ?? null
  }

  confirm(waitMsMax: number): boolean | Promise<boolean> {
    return this.#partition.leader?.lease.confirmLeadership(waitMsMax) ?? false
  }

  get logStart(): number {
    const { log } = this.#partition
    try {
      return log.logStart
    } catch (error) {
      throw storageError(error)
    }
  }

  get logEnd(): number {
    const { log, leader } = this.#partition
    if (leader === null) throw this.#lost('leadershipLost')
    try {
      return log.logEnd
    } catch (error) {
      throw storageError(error)
    }
  }

  get highWatermark(): number {
    return this.#partition.highWatermark
  }

  get batchBytesMax(): number {
    return this.#partition.validationConfig.maxMessageBytes
  }

  async read(fromOffset: number): Promise<Buffer> {
    const { log, topic, index } = this.#partition
    try {
      const result = await log.read(fromOffset, {
        maxBytes: READ_BYTES,
        offsetEndMax: log.logEnd,
        minOneBatch: true,
      })
      if (result.kind === 'batches') return result.buffer
      const message =
        result.kind === 'corrupt' ? result.message : `offset ${fromOffset} is out of range`
      throw new ShardLogError(
        errorCodes.KAFKA_STORAGE_ERROR,
        `Cannot read ${partitionName(topic, index)}: ${message}`,
      )
    } catch (error) {
      throw storageError(error)
    }
  }

  append(batch: Buffer): AppendedBatch {
    const checked = { buffer: batch, header: readBatchHeader(batch, 0) }
    const outcome = this.#partition.append(checked, -1, 'coordinator')
    if (!outcome.ok) throw new ShardLogError(outcome.errorCode, outcome.message)
    const { offsetEnd } = outcome
    return {
      offsetEnd,
      committed: outcome.isAcked ? Promise.resolve() : this.whenCommitted(offsetEnd),
    }
  }

  whenCommitted(offsetEnd: number): Promise<void> {
    if (this.#partition.leader === null) return Promise.reject(this.#lost('leadershipLost'))
    if (this.#partition.highWatermark >= offsetEnd) return Promise.resolve()
    return new Promise((resolve, reject) => {
      this.#partition.replica.commitWaiters.add(offsetEnd, (outcome) => {
        if (outcome === 'committed') resolve()
        else reject(this.#lost(outcome))
      })
    })
  }

  deleteBefore(offset: number): void {
    const { log, leader } = this.#partition
    const prune = async (): Promise<void> => {
      // A log that has failed already throws here at once.
      await log.flush()
      if (this.#partition.leader === leader) await log.deleteRecordsBefore(offset)
    }
    prune().catch((error: unknown) => {
      // The log has reported its failure, and the next pruning deletes these records too.
      if (!(error instanceof LogError)) throw error
    })
  }

  #lost(outcome: Exclude<ProduceWaitOutcome, 'committed'>): ShardLogError {
    const { topic, index } = this.#partition
    const errorCode =
      outcome === 'storageFailed'
        ? errorCodes.KAFKA_STORAGE_ERROR
        : errorCodes.NOT_LEADER_OR_FOLLOWER
    return new ShardLogError(errorCode, `Cannot commit to ${partitionName(topic, index)}`)
  }
}

/** Converts a LogError into an error that the shard handles. Other errors pass unchanged. */
function storageError(error: unknown): unknown {
  if (!(error instanceof LogError)) return error
  return new ShardLogError(errorCodes.KAFKA_STORAGE_ERROR, error.message, error)
}
