/** Rows of the APIs for producer ids and transactions (KIP-98, KIP-664, KIP-679, KIP-890). */
import * as m from '../../protocol/index.ts'
import type { Access } from '../../security/acls/index.ts'
import type { Decoded } from '../../wire/index.ts'
import { BATCHED_SINCE } from '../handlers/24-add-partitions-to-txn.ts'
import { isInternalTopic } from '../topic-lookup.ts'
import { readGroup } from './groups.ts'
import { allOrNothing, atTop, row, split } from './row.ts'
import type { Row } from './row.ts'

const NO_TRANSACTION = {
  transactionState: '',
  transactionTimeoutMs: 0,
  transactionStartTimeMs: 0,
  producerId: 0,
  producerEpoch: 0,
  topics: [],
}

export const transactionRows: readonly Row[] = [
  allOrNothing(
    m.InitProducerIdRequest,
    m.InitProducerIdResponse,
    (access, { transactionalId }) => {
      if (transactionalId !== null) return writeTransaction(access, { transactionalId })
      return access.mayWriteSomeTopic() ? 0 : access.check('IDEMPOTENT_WRITE', 'CLUSTER')
    },
    (refusal) => ({ ...refusal, producerEpoch: -1 }),
  ),

  row(
    m.AddPartitionsToTxnRequest,
    m.AddPartitionsToTxnResponse,
    (request, { access, apiVersion }, serve) => {
      if (apiVersion < BATCHED_SINCE) return refuseProducer(access, request) ?? serve(request)
      const errorCode = access.check('CLUSTER_ACTION', 'CLUSTER')
      return errorCode === 0 ? serve(request) : { errorCode }
    },
  ),

  allOrNothing(
    m.AddOffsetsToTxnRequest,
    m.AddOffsetsToTxnResponse,
    (access, request) => writeTransaction(access, request) || readGroup(access, request),
    atTop,
  ),
  allOrNothing(m.EndTxnRequest, m.EndTxnResponse, writeTransaction, atTop),

  allOrNothing(
    m.WriteTxnMarkersRequest,
    m.WriteTxnMarkersResponse,
    // An administrator uses this API to abort a hanging transaction.
    (access) => (access.has('ALTER', 'CLUSTER') ? 0 : access.check('CLUSTER_ACTION', 'CLUSTER')),
    ({ errorCode }, { markers }) => ({
      markers: markers.map(({ producerId, topics }) => ({
        producerId,
        topics: topics.map(({ name, partitionIndexes }) => ({
          name,
          partitions: partitionIndexes.map((partitionIndex) => ({ partitionIndex, errorCode })),
        })),
      })),
    }),
  ),

  row(
    m.DescribeTransactionsRequest,
    m.DescribeTransactionsResponse,
    async (request, { access }, serve) => {
      const [transactionalIds, refused] = split(
        request.transactionalIds,
        (id) => access.check('DESCRIBE', 'TRANSACTIONAL_ID', id),
        (transactionalId, refusal) => ({ transactionalId, ...refusal, ...NO_TRANSACTION }),
      )
      const visible = (await serve({ transactionalIds })).transactionStates.map((state) => ({
        ...state,
        topics: state.topics.filter(({ topic }) => access.has('DESCRIBE', 'TOPIC', topic)),
      }))
      return { transactionStates: [...visible, ...refused] }
    },
  ),

  row(m.ListTransactionsRequest, m.ListTransactionsResponse, async (request, { access }, serve) => {
    const response = await serve(request)
    const transactionStates = response.transactionStates.filter(({ transactionalId }) =>
      access.has('DESCRIBE', 'TRANSACTIONAL_ID', transactionalId),
    )
    return { ...response, transactionStates }
  }),
]

export function writeTransaction(
  access: Access,
  request: { readonly transactionalId: string },
): number {
  return access.check('WRITE', 'TRANSACTIONAL_ID', request.transactionalId)
}

/** A producer adds all of its partitions or none. Returns null if it may add all. */
function refuseProducer(access: Access, request: Decoded<typeof m.AddPartitionsToTxnRequest>) {
  const { v3AndBelowTransactionalId: transactionalId, v3AndBelowTopics: topics } = request
  const { OPERATION_NOT_ATTEMPTED, TOPIC_AUTHORIZATION_FAILED } = m.errorCodes
  const errorOfId = writeTransaction(access, { transactionalId })
  const errors = topics.map(
    ({ name }) =>
      errorOfId ||
      (isInternalTopic(name) ? TOPIC_AUTHORIZATION_FAILED : access.check('WRITE', 'TOPIC', name)),
  )
  if (errorOfId === 0 && errors.every((errorCode) => errorCode === 0)) return null
  return {
    resultsByTopicV3AndBelow: topics.map(({ name, partitions }, index) => ({
      name,
      resultsByPartition: partitions.map((partitionIndex) => ({
        partitionIndex,
        partitionErrorCode: errors[index] || OPERATION_NOT_ATTEMPTED,
      })),
    })),
  }
}
