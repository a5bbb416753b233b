/**
 * The table of the transaction coordinator's requests. A handler calls
 * `broker.transactions.submit(transactionRequests.endTxn, call)`.
 *
 * The calls and answers are not Kafka's messages, because several APIs and a partition's leader ask
 * the same things. They use the newest error codes: handlers translate them for old clients.
 */
import { partitionName } from '#foundation/base'
import type { Transaction } from '#kafka/coordinator-records/transactions'
import { errorCodes } from '#kafka/protocol'
import { hasPartition } from '../runtime/index.ts'
import { onAdd } from './add.ts'
import type { AddCall } from './add.ts'
import { onEnd } from './end.ts'
import { onInit } from './init.ts'
import { sameErrorFor } from './partitions.ts'
import type { PartitionErrors } from './partitions.ts'
import type { Attempt, Reply, TransactionCoordinator, TransactionStep } from './state.ts'
import type { TransactionalProducer } from './transaction.ts'

/** How long a client's request waits for the markers of its previous transaction. */
const CLIENT_WAIT_MS = 2_000

const add = ofProducer(onAdd)

export const transactionRequests = {
  initProducerId: ofProducer(onInit),
  addPartitionsToTxn,
  /** Resolves when the outcome is committed. The markers follow. */
  endTxn: ofProducer(onEnd),
  describeTransaction,
  listTransactions,
}

/** A producer's request. It is decided again after it was parked, or has asked for a producer id. */
function ofProducer<Call extends TransactionalProducer>(
  decide: (step: TransactionStep, call: Call, attempt: Attempt) => void,
) {
  return async (
    transactions: TransactionCoordinator,
    call: Call,
    waitMsMax = CLIENT_WAIT_MS,
  ): Promise<Reply> => {
    const id = call.transactionalId
    if (id === '') return { errorCode: errorCodes.INVALID_REQUEST }
    const { clock, hold, markerReports } = transactions.options
    if (hold.ended !== null) await hold.ended
    const deadlineMs = clock.monotonicMs() + waitMsMax
    let freshProducerId = -1
    for (;;) {
      markerReports.deliver(id)
      const waitMs = deadlineMs - clock.monotonicMs()
      const outcome = await transactions.handle<Reply | 'needsProducerId'>(
        id,
        (step, request) => decide(step, call, { request, waitMs, freshProducerId }),
        waitMs,
      )
      if (!outcome.ok) return { errorCode: outcome.errorCode }
      const { response } = outcome
      if (response === 'needsProducerId') {
        freshProducerId = (await transactions.options.nextProducerId()) ?? -1
        if (freshProducerId === -1) return { errorCode: errorCodes.COORDINATOR_LOAD_IN_PROGRESS }
        continue
      }
      const wasParked = response.errorCode === errorCodes.CONCURRENT_TRANSACTIONS
      if (!wasParked || clock.monotonicMs() >= deadlineMs) return response
    }
  }
}

/** Adds or verifies partitions. If one of them does not exist, none is added. */
async function addPartitionsToTxn(
  transactions: TransactionCoordinator,
  call: AddCall,
): Promise<PartitionErrors> {
  const { partitions } = call
  const topics = transactions.options.topics()
  const unknown = partitions.filter((one) => !hasPartition(topics.byName(one.topic), one.partition))
  if (unknown.length > 0) {
    return new Map([
      ...sameErrorFor(partitions, errorCodes.OPERATION_NOT_ATTEMPTED),
      ...sameErrorFor(unknown, errorCodes.UNKNOWN_TOPIC_OR_PARTITION),
    ])
  }
  // A leader's request carries the calls of many producers, so it must not wait long for one.
  const waitMs = call.isFromLeader ? transactions.options.config.leaderWaitMs : CLIENT_WAIT_MS
  const { errorCode, missing = [] } = await add(transactions, call, waitMs)
  const errors = new Map(sameErrorFor(partitions, errorCode))
  for (const one of missing) errors.set(partitionName(one), errorCodes.TRANSACTION_ABORTABLE)
  return errors
}

/** Returns the state of a transactional id, or an error code. */
async function describeTransaction(
  transactions: TransactionCoordinator,
  id: string,
): Promise<Transaction | number> {
  if (id === '') return errorCodes.INVALID_REQUEST
  transactions.options.markerReports.deliver(id)
  const outcome = await transactions.handle<Transaction | number>(id, (step, request) => {
    const txn = step.state.metadataById.get(id)
    const found = txn === undefined ? errorCodes.TRANSACTIONAL_ID_NOT_FOUND : shown(step, id, txn)
    step.answerWhenCommitted(request, found)
  })
  return outcome.ok ? outcome.response : outcome.errorCode
}

/** Returns this node's transactional ids, or an error code if the list would be incomplete. */
async function listTransactions(
  transactions: TransactionCoordinator,
): Promise<Array<[id: string, txn: Transaction]> | number> {
  transactions.options.markerReports.deliverAll()
  const outcome = await transactions.list<[string, Transaction]>((step) =>
    Array.from(step.state.metadataById, ([id, txn]) => [id, shown(step, id, txn)]),
  )
  return outcome.ok ? outcome.response : outcome.errorCode
}

/** A prepared transaction shows only the partitions whose marker is missing (KIP-664). */
function shown({ state }: TransactionStep, id: string, txn: Transaction): Transaction {
  const partitions = state.partitionsAwaitingMarker.get(id)
  return partitions === undefined ? txn : { ...txn, partitions }
}
