/**
 * Transaction verification for Produce (KIP-890): before a transactional batch is appended, the
 * leader checks with the transaction coordinator that the partition is part of the producer's
 * transaction.
 */
import { Yielder } from '#foundation/io'
import type { Decoded } from '#kafka/codec'
import { errorCodes, errorName } from '#kafka/protocol'
import type { ProduceRequest } from '#kafka/protocol'
import { BATCH_HEADER_SIZE, isTransactional, readBatchHeader } from '#kafka/records'
import type { BatchHeader } from '#kafka/records'
import type { TransactionalProducer } from '#broker/coordinators/transactions'
import { findPartition, RETRIABLE_VERIFICATION_ERRORS } from '#broker/partition-leader'
import type { Partition } from '#broker/replication'
import { downgradeTransactionAbortable } from './error-downgrades.ts'
import type { RequestContext } from './handler.ts'
import type { Broker } from './services.ts'

/**
 * From this version of Produce on, the leader adds the partition to the transaction itself
 * (transaction version 2, TV2).
 */
const TV2_MIN_PRODUCE_VERSION = 12

/** Returns null if a transactional batch may be appended now, otherwise the error. */
export type TransactionCheck = (
  partition: Partition,
  header: BatchHeader,
) => { readonly errorCode: number; readonly message?: string } | null

/** The check for a request without a transactional id. Kafka uses the same error. */
export const rejectTransactionalBatch: TransactionCheck = () => ({
  errorCode: errorCodes.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  message: 'Cannot append a transactional batch: the request has no transactional id',
})

/** Verifies all partitions of the request with one call to the coordinator, then calls `append`. */
export async function verifyProduce(
  broker: Broker,
  transactionalId: string,
  topicData: Decoded<typeof ProduceRequest>['topicData'],
  { apiVersion, scheduler, authorizeTopic }: RequestContext,
  append: (check: TransactionCheck) => Promise<void>,
): Promise<void> {
  let producer: TransactionalProducer = { transactionalId, producerId: -1, producerEpoch: -1 }
  const partitions = new Set<Partition>()
  const yielder = new Yielder(scheduler)
  for (const { name, topicId, partitionData } of topicData) {
    await yielder.map(partitionData, async ({ index, records }) => {
      if (records === null || records.length < BATCH_HEADER_SIZE) return
      const header = readBatchHeader(records, 0)
      const { producerId, producerEpoch } = header
      if (!isTransactional(header) || !Number.isSafeInteger(producerId)) return
      producer = { transactionalId, producerId, producerEpoch }
      const partitionOrError = await findPartition(
        broker,
        name === '' ? { topicId } : { name },
        index,
        authorizeTopic,
      )
      if (typeof partitionOrError !== 'number') partitions.add(partitionOrError)
    })
  }
  const addsPartitions = apiVersion >= TV2_MIN_PRODUCE_VERSION
  const transactionalWrite = {
    producer,
    partitions: [...partitions],
    addsPartitions,
    // Ask the coordinator again while the producer's previous transaction is still completing.
    retries: addsPartitions,
  }
  return broker.transactionVerifier.verify(transactionalWrite, (verification) =>
    append((partition, header) => {
      const verificationError = verification.check(partition, header)
      if (verificationError === 0)
        return addsPartitions ? checkFirstSequence(partition, header) : null
      const verb = RETRIABLE_VERIFICATION_ERRORS.has(verificationError)
        ? 'has not yet verified'
        : 'refused to verify'
      const message = `Cannot append to ${partition.replica.name}: the coordinator ${verb} that the partition is in the transaction of producer ${header.producerId}, epoch ${header.producerEpoch} (${errorName(verificationError)})`
      return { errorCode: toProduceError(verificationError, apiVersion), message }
    }),
  )
}

/**
 * Maps a verification error to a Produce error, because producers do not expect coordinator errors
 * from a partition leader. All producers retry after NOT_ENOUGH_REPLICAS, without refreshing their
 * metadata. Only TV2 producers handle CONCURRENT_TRANSACTIONS in a Produce response
 * (ReplicaManager.handleProduceAppend in Apache Kafka).
 */
function toProduceError(verificationError: number, apiVersion: number): number {
  if (!RETRIABLE_VERIFICATION_ERRORS.has(verificationError))
    return downgradeTransactionAbortable(11, apiVersion, verificationError)
  const canClientHandleError =
    verificationError === errorCodes.CONCURRENT_TRANSACTIONS &&
    apiVersion >= TV2_MIN_PRODUCE_VERSION
  return canClientHandleError ? verificationError : errorCodes.NOT_ENOUGH_REPLICAS
}

/**
 * With TV2 each transaction starts at sequence 0, so a sequence gap can be detected even if the log
 * has no state for the producer.
 */
const checkFirstSequence: TransactionCheck = ({ log }, { producerId, baseSequence }) => {
  if (baseSequence === 0 || log.producer(producerId) !== null) return null
  const message = `Cannot append the first batch of producer ${producerId}: found sequence ${baseSequence}, need 0`
  return { errorCode: errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER, message }
}
