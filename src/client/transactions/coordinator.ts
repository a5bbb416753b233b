/** Lists, describes and aborts transactions through their coordinators (KIP-664). */
import { comparePartitions } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import type { Decoded } from '#kafka/codec'
import {
  DescribeTransactionsRequest,
  DescribeTransactionsResponse,
  errorCodes,
  InitProducerIdRequest,
  InitProducerIdResponse,
  ListTransactionsRequest,
  ListTransactionsResponse,
} from '#kafka/protocol'
import { withRetries } from '../backoff.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { ArgumentError, checkError, KafkaError } from '../errors.ts'
import { nullOnError } from '../partial.ts'
import type { OnMissing } from '../partial.ts'

export interface TransactionSummary {
  readonly transactionalId: string
  readonly producerId: number
  /** Kafka's name: `Ongoing`, `CompleteCommit` … */
  readonly state: string
  /** The id of the coordinating broker. */
  readonly coordinator: number
}

/** An empty or missing list matches everything. */
export interface TransactionFilter {
  readonly states?: readonly string[]
  readonly producerIds?: readonly number[]
}

/**
 * Returns the transactional ids of all brokers, sorted.
 *
 * @param onMissing is told of each broker that does not list its transactional ids
 * @throws ArgumentError for a state that the brokers do not know
 */
export async function listTransactions(
  client: ClusterClient,
  filter: TransactionFilter,
  onMissing?: OnMissing,
): Promise<TransactionSummary[]> {
  const { brokers } = await client.metadata([])
  const lists = await Promise.all(
    brokers.map(async ({ nodeId }) => {
      const listed = withRetries(client, () => listOnBroker(client, nodeId, filter))
      return (await nullOnError(listed, onMissing)) ?? []
    }),
  )
  return lists.flat().sort((a, b) => (a.transactionalId < b.transactionalId ? -1 : 1))
}

async function listOnBroker(
  client: ClusterClient,
  nodeId: number,
  { states = [], producerIds = [] }: TransactionFilter,
): Promise<TransactionSummary[]> {
  const node = await client.node(nodeId)
  const answer = await node.send(ListTransactionsRequest, ListTransactionsResponse, {
    stateFilters: [...states],
    producerIdFilters: [...producerIds],
  })
  checkError(answer.errorCode, `list the transactions of node ${nodeId}`)
  const [unknown] = answer.unknownStateFilters
  if (unknown !== undefined) {
    throw new ArgumentError(
      `Cannot list the transactions in state '${unknown}': the states are Empty, Ongoing, PrepareCommit, PrepareAbort, CompleteCommit and CompleteAbort`,
    )
  }
  return answer.transactionStates.map(({ transactionalId, producerId, transactionState }) => ({
    transactionalId,
    producerId,
    state: transactionState,
    coordinator: nodeId,
  }))
}

export interface TransactionDescription extends Omit<TransactionSummary, 'coordinator'> {
  readonly producerEpoch: number
  readonly timeoutMs: number
  /** When the latest transaction began, by the coordinator's clock; null if there was none. */
  readonly startMs: number | null
  /** The partitions that still need a commit or abort marker. */
  readonly partitions: readonly TopicPartition[]
}

/** @throws KafkaError TRANSACTIONAL_ID_NOT_FOUND if the id is unknown or has expired */
export async function describeTransaction(
  client: ClusterClient,
  transactionalId: string,
): Promise<TransactionDescription> {
  const action = `describe transactional id '${transactionalId}'`
  if (await client.lacksCoordinatorTopicFor('transactional id'))
    throw new KafkaError(errorCodes.TRANSACTIONAL_ID_NOT_FOUND, action)
  return withRetries(client, async () => {
    const node = await client.transactionCoordinator(transactionalId)
    const answer = await node.send(DescribeTransactionsRequest, DescribeTransactionsResponse, {
      transactionalIds: [transactionalId],
    })
    const [found] = answer.transactionStates
    if (found === undefined) throw new KafkaError(errorCodes.TRANSACTIONAL_ID_NOT_FOUND, action)
    checkError(found.errorCode, action)
    return descriptionOf(found)
  })
}

/**
 * Describes listed transactions with one request to each coordinator. Leaves out those that have
 * expired or moved since the listing.
 *
 * @param onMissing is told of each coordinator that does not answer
 */
export async function describeListed(
  client: ClusterClient,
  listed: readonly TransactionSummary[],
  onMissing?: OnMissing,
): Promise<TransactionDescription[]> {
  const ask = async (nodeId: number, own: readonly TransactionSummary[]) => {
    const node = await client.node(nodeId)
    const answer = await node.send(DescribeTransactionsRequest, DescribeTransactionsResponse, {
      transactionalIds: own.map(({ transactionalId }) => transactionalId),
    })
    return answer.transactionStates.filter(({ errorCode }) => errorCode === 0).map(descriptionOf)
  }
  const byCoordinator = Map.groupBy(listed, ({ coordinator }) => coordinator)
  const answers = await Promise.all(
    Array.from(byCoordinator, ([nodeId, own]) => nullOnError(ask(nodeId, own), onMissing)),
  )
  return answers.flatMap((answer) => answer ?? [])
}

function descriptionOf(
  found: Decoded<typeof DescribeTransactionsResponse>['transactionStates'][number],
): TransactionDescription {
  return {
    transactionalId: found.transactionalId,
    state: found.transactionState,
    producerId: found.producerId,
    producerEpoch: found.producerEpoch,
    timeoutMs: found.transactionTimeoutMs,
    startMs: found.transactionStartTimeMs < 0 ? null : found.transactionStartTimeMs,
    partitions: found.topics
      .flatMap(({ topic, partitions }) => partitions.map((partition) => ({ topic, partition })))
      .sort(comparePartitions),
  }
}

/** @throws KafkaError INVALID_TXN_STATE if the id has no open transaction that could be aborted */
export async function abortable(
  client: ClusterClient,
  transactionalId: string,
): Promise<TransactionDescription> {
  const found = await describeTransaction(client, transactionalId)
  if (found.state === 'Ongoing') return found
  const action = `abort the transaction of '${transactionalId}'`
  const detail = `Its state is ${found.state}, not Ongoing.`
  throw new KafkaError(errorCodes.INVALID_TXN_STATE, action, detail)
}

/**
 * Aborts the open transaction of an id in the way a new producer would: InitProducerId fences the
 * old producer, and succeeds once the markers are written. Returns the transaction as it was before.
 *
 * @param startMs of the transaction that the user has seen, so that no later one is aborted
 * @throws KafkaError INVALID_TXN_STATE if that transaction is not open; the producer is then not fenced
 */
export async function abortTransaction(
  client: ClusterClient,
  transactionalId: string,
  startMs?: number,
): Promise<TransactionDescription> {
  const action = `abort the transaction of '${transactionalId}'`
  const found = await abortable(client, transactionalId)
  if (startMs !== undefined && startMs !== (found.startMs ?? -1)) {
    const detail = 'it has ended, and the producer has begun another'
    throw new KafkaError(errorCodes.INVALID_TXN_STATE, action, detail)
  }
  await withRetries(client, async () => {
    const node = await client.transactionCoordinator(transactionalId)
    const { errorCode } = await node.send(InitProducerIdRequest, InitProducerIdResponse, {
      transactionalId,
      transactionTimeoutMs: found.timeoutMs,
    })
    checkError(errorCode, action)
  })
  return found
}
