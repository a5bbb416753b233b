/**
 * What the transaction coordinator works with: its settings, the state of one `__transaction_state`
 * partition, and the step in which a request is decided.
 */
import type { TopicPartition } from '#foundation/base'
import {
  readTransaction,
  readTransactionalId,
  transactionRecord,
} from '#kafka/coordinator-records/transactions'
import type { Producer, Transaction } from '#kafka/coordinator-records/transactions'
import type { BrokerSettings } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { EndTransactionMarker } from '#kafka/records'
import { Step } from '../runtime/index.ts'
import type { Coordinator, CoordinatorOptions, LoggedRecord, RequestId } from '../runtime/index.ts'
import type { TransactionHold } from './hold.ts'
import type { MarkerReports } from './marker-reports.ts'
import { assertSuccessor, EPOCH_LAST } from './transaction.ts'

export interface TransactionConfig {
  /** `transaction.max.timeout.ms` */
  readonly timeoutMsMax: number
  /** `transaction.abort.timed.out.transaction.cleanup.interval.ms` */
  readonly timeoutCheckIntervalMs: number
  /** `transactional.id.expiration.ms` */
  readonly idExpirationMs: number
  /** `transaction.remove.expired.transaction.cleanup.interval.ms` */
  readonly expiryCheckIntervalMs: number
  /** `add.partitions.to.txn.retry.backoff.max.ms` */
  readonly leaderWaitMs: number
  /** The cluster's current `transaction.version`. */
  level(): number
  /** How far the wall clock has jumped ahead in the last `waitMs`. Nothing ages by such a jump. */
  recentJumpMs(waitMs: number): number
}

export function transactionConfig(
  settings: BrokerSettings,
  level: () => number,
  recentJumpMs: (waitMs: number) => number,
): TransactionConfig {
  return {
    timeoutMsMax: settings.get('transaction.max.timeout.ms'),
    timeoutCheckIntervalMs: settings.get(
      'transaction.abort.timed.out.transaction.cleanup.interval.ms',
    ),
    idExpirationMs: settings.get('transactional.id.expiration.ms'),
    expiryCheckIntervalMs: settings.get(
      'transaction.remove.expired.transaction.cleanup.interval.ms',
    ),
    leaderWaitMs: settings.get('add.partitions.to.txn.retry.backoff.max.ms'),
    level,
    recentJumpMs,
  }
}

export interface Marker extends EndTransactionMarker {
  /** See {@link Transaction.version}. */
  readonly transactionVersion: number
}

/** The task of writing one transaction's marker to all its partitions. */
export interface MarkerJob {
  readonly marker: Marker
  readonly partitions: readonly TopicPartition[]
  /** False once this node has stopped coordinating the transaction. */
  isWanted(): boolean
  /** Reports partitions that need no further attempt. */
  done(partitions: readonly TopicPartition[]): void
}

export interface TransactionOptions extends CoordinatorOptions {
  readonly config: TransactionConfig
  /** An unused producer id, or null if the controller cannot give one now. */
  nextProducerId(): Promise<number | null>
  /** Must keep trying for as long as the job is wanted. */
  sendMarkers(job: MarkerJob): void
  /** How many transactions this node has sent markers for, for metrics. */
  readonly completedCounts: { commit: number; abort: number }
  readonly hold: TransactionHold
  readonly markerReports: MarkerReports
}

export type TransactionCoordinator = Coordinator<TransactionStep, TransactionOptions>

/** One try of a producer's request. `requests.ts` tries again when the step asks for that. */
export interface Attempt {
  readonly request: RequestId<Reply | 'needsProducerId'>
  /** How long the request may wait for the markers of the previous transaction. */
  readonly waitMs: number
  /** An unused producer id if the previous try asked for one, otherwise -1. */
  readonly freshProducerId: number
}

export interface Reply {
  readonly errorCode: number
  /** After InitProducerId and EndTxn: the id and epoch to continue with. */
  readonly producer?: Producer
  /** After a verification: the partitions that are not in the transaction. */
  readonly missing?: readonly TopicPartition[]
}

/** Asks for the markers of a prepared transaction to be written. */
export interface SendMarkers {
  readonly id: string
  readonly txn: Transaction
}

/** All maps are by transactional id. */
export class TransactionsState {
  /** Changed only by {@link apply}. */
  readonly metadataById = new Map<string, Transaction>()
  /** For each Ongoing transaction: how many time-out checks it has passed. */
  readonly ongoing = new Map<string, number>()
  /** For each committed Prepare record: the partitions whose marker is missing. */
  readonly partitionsAwaitingMarker = new Map<string, readonly TopicPartition[]>()
  /** Requests that wait for a prepared transaction to complete. */
  readonly parked = new Map<string, Set<RequestId<Reply>>>()
  /** The producer that last asked for a new epoch, to recognize its retry. Lost in a failover. */
  readonly bumpedBy = new Map<string, Producer>()
  isTimeoutCheckScheduled = false

  /** Skips records of unknown formats, as Kafka does. */
  apply({ key, value }: LoggedRecord): void {
    const id = readTransactionalId(key)
    const txn = id === null || value === null ? undefined : readTransaction(value)
    if (id === null || txn === null) return
    if (txn === undefined) this.metadataById.delete(id)
    else this.metadataById.set(id, txn)
    const isOngoing = txn?.state === 'Ongoing'
    if (isOngoing) this.ongoing.set(id, this.ongoing.get(id) ?? 0)
    else this.ongoing.delete(id)
    if (isOngoing || txn === undefined) this.bumpedBy.delete(id)
    this.partitionsAwaitingMarker.delete(id)
  }
}

export class TransactionStep extends Step<TransactionsState, SendMarkers> {
  readonly config: TransactionConfig

  constructor(state: TransactionsState, nowMs: number, config: TransactionConfig) {
    super(state, nowMs)
    this.config = config
  }

  /** Appends the new state of a transactional id. */
  store(id: string, txn: Omit<Transaction, 'updateMs'>): void {
    const { metadataById, partitionsAwaitingMarker } = this.state
    assertSuccessor(id, metadataById.get(id), txn, partitionsAwaitingMarker.get(id))
    this.append(transactionRecord(id, { ...txn, updateMs: this.nowMs }, this.config.level()))
  }

  accept({ request }: Attempt, result: Pick<Reply, 'producer' | 'missing'> = {}): void {
    this.answerWhenCommitted(request, { errorCode: 0, ...result })
  }

  /** A refusal also waits for the commit, because the state that caused it could still be lost. */
  refuse({ request }: Attempt, errorCode: number): void {
    this.answerWhenCommitted(request, { errorCode })
  }

  askForProducerId({ request }: Attempt): void {
    this.answer(request, 'needsProducerId')
  }
}

/** Returns 0 if `caller` is the current producer of the transactional id, otherwise the error. */
export function checkProducer(txn: Transaction, caller: Producer): number {
  if (caller.producerId !== txn.producerId) return errorCodes.INVALID_PRODUCER_ID_MAPPING
  const isCurrent = caller.producerEpoch === txn.producerEpoch && txn.producerEpoch <= EPOCH_LAST
  return isCurrent ? 0 : errorCodes.PRODUCER_FENCED
}
