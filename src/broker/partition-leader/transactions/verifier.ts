/**
 * Verifies with the transaction coordinator that a partition belongs to a transaction, before the
 * leader appends the transaction's first batch. Without that check, the partition might never get a
 * marker, and the transaction would hang (KIP-890).
 */
import { indexesByTopic, partitionName } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Producer } from '#kafka/coordinator-records/transactions'
import { TRANSACTIONS_TOPIC } from '#kafka/metadata'
import type { PartitionImage } from '#kafka/metadata'
import { AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, errorCodes } from '#kafka/protocol'
import { isSameProducer, transactionRequests } from '#broker/coordinators/transactions'
import type {
  AddCall,
  PartitionErrors,
  TransactionalProducer,
  TransactionCoordinator,
} from '#broker/coordinators/transactions'
import type { Partition } from '#broker/replication'
import type { LeadingNode } from '../lookup.ts'
import { PEER_TIMEOUT_MS, PeerCalls } from '../peer-calls.ts'
import type { BatchedApi, ConnectTo } from '../peer-calls.ts'

/** The coordinator has not answered, or its answer no longer holds. */
export const VERIFICATION_UNAVAILABLE = errorCodes.NETWORK_EXCEPTION

/** The verdicts that mean "not now". Each API gives its clients other codes for them. */
export const RETRIABLE_VERIFICATION_ERRORS: ReadonlySet<number> = new Set([
  VERIFICATION_UNAVAILABLE,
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
    if (!partition.isUsable) return VERIFICATION_UNAVAILABLE
    if (hasOpenTransaction(partition, producer)) return 0
    return this.#verdicts.get(partition.leader) ?? VERIFICATION_UNAVAILABLE
  }
}

/** A producer's request to write to some partitions that this node leads. */
export interface TransactionalWrite {
  readonly producer: TransactionalProducer
  readonly partitions: readonly Partition[]
  /** True for TV2, where the leader adds the partitions. Otherwise the producer has added them. */
  readonly addsPartitions: boolean
  /** Whether to ask the coordinator again while the previous transaction completes. */
  readonly retries: boolean
}

/** Asks transaction coordinators for the verdicts of a {@link Verification}. */
export class TransactionVerifier {
  /** How many partitions have failed their verification, for metrics. */
  failureCount = 0
  readonly #node: LeadingNode
  readonly #coordinator: TransactionCoordinator
  readonly #peers
  /** The verifications in use, by producer id. */
  readonly #active = new Map<number, Set<Verification>>()

  /** @param coordinator this node's own, which is asked without a connection */
  constructor(node: LeadingNode, coordinator: TransactionCoordinator, connectTo: ConnectTo) {
    this.#node = node
    this.#coordinator = coordinator
    this.#peers = new PeerCalls(addPartitionsApi, connectTo)
  }

  /** Verifies the write, then calls `append`. The verification is valid until that has finished. */
  async verify<T>(
    write: TransactionalWrite,
    append: (verification: Verification) => Promise<T>,
  ): Promise<T> {
    const { producerId } = write.producer
    const verification = new Verification(write.producer)
    const active = this.#active.get(producerId) ?? new Set()
    this.#active.set(producerId, active.add(verification))
    try {
      await this.#collectVerdicts(write, verification)
      return await append(verification)
    } finally {
      active.delete(verification)
      if (active.size === 0) this.#active.delete(producerId)
    }
  }

  /** Call this when a marker is appended. See {@link Verification.revoke}. */
  revoke(partition: Partition, producerId: number): void {
    for (const verification of this.#active.get(producerId) ?? []) verification.revoke(partition)
  }

  close(): void {
    this.#peers.close()
  }

  async #collectVerdicts(write: TransactionalWrite, verification: Verification): Promise<void> {
    const { producer, addsPartitions } = write
    const settings = this.#node.brokerSettings()
    if (!addsPartitions && !settings.get('transaction.partition.verification.enable')) {
      for (const { leader } of write.partitions) verification.record(leader, 0)
      return
    }
    const joining = write.partitions.filter(
      (one) => one.isUsable && !hasOpenTransaction(one, producer),
    )
    if (joining.length === 0) return
    const leaders = new Map(joining.map(({ replica, leader }) => [replica.name, leader]))
    const verdictOf = await this.#askAbout({ ...write, partitions: joining })
    for (const [name, leader] of leaders) {
      const verdict = verdictOf(name)
      if (verdict !== 0) this.failureCount += 1
      verification.record(leader, verdict)
    }
  }

  /** Resolves with a function from the name of a partition to its verdict. */
  async #askAbout(write: TransactionalWrite): Promise<(name: string) => number> {
    const { producer } = write
    if (producer.transactionalId === '') return () => errorCodes.INVALID_REQUEST
    const index = this.#coordinator.partitionFor(producer.transactionalId)
    const coordinator = this.#node.image().topics.byName(TRANSACTIONS_TOPIC)?.partitions[index]
    if (coordinator === undefined || coordinator.leader < 0 || isDeposed(coordinator, write)) {
      return () => errorCodes.COORDINATOR_NOT_AVAILABLE
    }
    const call = {
      ...producer,
      partitions: write.partitions.map((one) => ({ topic: one.topic, partition: one.index })),
      verifyOnly: !write.addsPartitions,
      isFromLeader: true,
    }
    const errors = await (coordinator.leader === this.#node.nodeId
      ? this.#coordinator.submit(transactionRequests.addPartitionsToTxn, call)
      : this.#askPeer(coordinator.leader, call, write.retries))
    return (name) => verdictFor(errors?.get(name))
  }

  /** Our coordinator waits for the previous transaction's markers. Apache Kafka's must be polled. */
  async #askPeer(
    brokerId: number,
    call: AddCall,
    retries: boolean,
  ): Promise<PartitionErrors | null> {
    const { clock } = this.#node.io
    const settings = this.#node.brokerSettings()
    const backoffMs = Math.max(1, settings.get('add.partitions.to.txn.retry.backoff.ms'))
    const endMs = clock.monotonicMs() + settings.get('add.partitions.to.txn.retry.backoff.max.ms')
    for (;;) {
      const errors = await this.#peers.ask(brokerId, call)
      const [first] = errors?.values() ?? []
      const isCompleting = first === errorCodes.CONCURRENT_TRANSACTIONS
      if (!retries || !isCompleting || clock.monotonicMs() >= endMs) return errors
      await sleep(clock, backoffMs)
    }
  }
}

/**
 * True if a partition has a marker from a newer coordinator than our metadata knows. The old one
 * could confirm a transaction that the new one has ended.
 */
function isDeposed(
  { leaderEpoch }: PartitionImage,
  { producer, partitions }: TransactionalWrite,
): boolean {
  return partitions.some(
    ({ log }) => (log.producer(producer.producerId)?.coordinatorEpoch ?? -1) > leaderEpoch,
  )
}

/** Maps the coordinator's answer to an error that producers expect from a partition leader. */
function verdictFor(errorCode: number = VERIFICATION_UNAVAILABLE): number {
  switch (errorCode) {
    case errorCodes.PRODUCER_FENCED:
      return errorCodes.INVALID_PRODUCER_EPOCH
    case errorCodes.NONE:
    case errorCodes.INVALID_PRODUCER_EPOCH:
    case errorCodes.INVALID_PRODUCER_ID_MAPPING:
    case errorCodes.INVALID_REQUEST:
    case errorCodes.INVALID_TXN_STATE:
    case errorCodes.TRANSACTION_ABORTABLE:
    case errorCodes.UNKNOWN_SERVER_ERROR:
      return errorCode
    default:
      return RETRIABLE_VERIFICATION_ERRORS.has(errorCode) ? errorCode : VERIFICATION_UNAVAILABLE
  }
}

/** From a partition leader to coordinators. */
const addPartitionsApi: BatchedApi<AddCall, string, PartitionErrors> = {
  keyOf: ({ transactionalId }) => transactionalId,
  async send(connection, calls) {
    const transactions = calls.map((call) => ({
      ...call,
      topics: indexesByTopic(call.partitions).map(({ topic, partitions }) => ({
        name: topic,
        partitions,
      })),
    }))
    const answer = await connection.send(
      AddPartitionsToTxnRequest,
      AddPartitionsToTxnResponse,
      { transactions },
      { timeoutMs: PEER_TIMEOUT_MS },
    )
    return new Map(
      answer.resultsByTransaction.map(({ transactionalId, topicResults }) => {
        const errors = topicResults.flatMap(({ name, resultsByPartition }) =>
          resultsByPartition.map(
            (one) => [partitionName(name, one.partitionIndex), one.partitionErrorCode] as const,
          ),
        )
        return [transactionalId, new Map(errors)]
      }),
    )
  },
}
