/**
 * A leader appends the first batch of a transaction only if the coordinator knows that the
 * partition belongs to it. Otherwise no marker would ever come, and the transaction would hang
 * (KIP-890).
 */
import { isSameProducer } from '../../coordinators/transactions/index.ts'
import type { Producer } from '../../coordinators/transactions/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { Partition } from '../../replication/index.ts'

/** The coordinator has not answered, or its answer no longer holds. */
export const UNVERIFIED = errorCodes.NETWORK_EXCEPTION

/** The verdicts that mean "not now". Each API gives its clients other codes for them. */
export const POSTPONED: ReadonlySet<number> = new Set([
  UNVERIFIED,
  errorCodes.CONCURRENT_TRANSACTIONS,
  errorCodes.COORDINATOR_LOAD_IN_PROGRESS,
  errorCodes.COORDINATOR_NOT_AVAILABLE,
  errorCodes.NOT_COORDINATOR,
])

/** True if the log has an open transaction of this producer id in this epoch. */
export function hasOpenTransaction(partition: Partition, producer: Producer): boolean {
  const known = partition.log.producer(producer.producerId)
  return known?.producerEpoch === producer.producerEpoch && known.currentTxnStartOffset !== -1
}

/** The coordinator's verdicts on the partitions of one request. */
export class Verification {
  readonly #producer: Producer
  /** By leader role: under another leader, a marker may have arrived that we did not see. */
  readonly #verdicts = new Map<Partition['leader'], number>()

  constructor(producer: Producer) {
    this.#producer = producer
  }

  /** Stores a verdict, unless a marker has overtaken it. */
  record(leader: Partition['leader'], errorCode: number): void {
    if (!this.#verdicts.has(leader)) this.#verdicts.set(leader, errorCode)
  }

  /** A marker has ended the transaction that the verdict may refer to (KAFKA-14884). */
  revoke({ leader }: Partition): void {
    this.#verdicts.set(leader, errorCodes.CONCURRENT_TRANSACTIONS)
  }

  /** Returns 0 if the producer may append now, otherwise the error. Do not yield before the append. */
  check(partition: Partition, producer: Producer): number {
    if (producer.producerId < 0 || !isSameProducer(producer, this.#producer)) {
      return errorCodes.INVALID_PRODUCER_ID_MAPPING
    }
    if (!partition.isUsable) return UNVERIFIED
    if (hasOpenTransaction(partition, producer)) return 0
    return this.#verdicts.get(partition.leader) ?? UNVERIFIED
  }
}
