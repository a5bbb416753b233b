/**
 * Handlers for InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn, EndTxn and WriteTxnMarkers
 * (KIP-98, KIP-679, KIP-890).
 */
import { partitionName, partitionsOf } from '#foundation/base'
import { Yielder } from '#foundation/io'
import type { Decoded } from '#kafka/codec'
import { OFFSETS_TOPIC } from '#kafka/metadata'
import {
  AddOffsetsToTxnApi,
  AddPartitionsToTxnApi,
  EndTxnApi,
  errorCodes,
  InitProducerIdApi,
  WriteTxnMarkersApi,
} from '#kafka/protocol'
import type { AddPartitionsToTxnRequest } from '#kafka/protocol'
import type { Access } from '#kafka/security/acls'
import { transactionRequests } from '#broker/coordinators/transactions'
import { requireAcl, authorizeGroupRead, authorizeTransactionWrite } from '../authorization.ts'
import { waitForTopicMetadata } from '../created-topics.ts'
import { downgradeTransactionAbortable, downgradeProducerFenced } from '../error-downgrades.ts'
import { defineHandler } from '../handler.ts'
import type { Handler, RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'
import { isInternalTopic } from '../topic-names.ts'

type TransactionRequest = Decoded<typeof AddPartitionsToTxnRequest>['transactions'][number]

/** From this version on, AddPartitionsToTxn is sent by brokers, and batches many transactions. */
const BATCHED_SINCE = 4
/**
 * From this version of EndTxn on, the producer gets a new epoch after each transaction (transaction
 * version 2).
 */
const BUMPS_EPOCH_SINCE = 5

export const transactionHandlers: readonly Handler[] = [
  // Assigns a producer id and epoch to an idempotent or transactional producer (KIP-98).
  defineHandler(InitProducerIdApi, {
    authorize: requireAcl((access, { transactionalId }) => {
      if (transactionalId !== null) return authorizeTransactionWrite(access, { transactionalId })
      return access.mayWriteSomeTopic() ? 0 : access.check('IDEMPOTENT_WRITE', 'CLUSTER')
    }),
    async handle(broker, request, { apiVersion }) {
      const {
        transactionalId,
        producerId,
        producerEpoch,
        transactionTimeoutMs: timeoutMs,
      } = request
      if ((producerId === -1) !== (producerEpoch === -1)) {
        return InitProducerIdApi.refuse(request, errorCodes.INVALID_REQUEST)
      }
      if (transactionalId !== null) {
        const initRequest = { transactionalId, producerId, producerEpoch, timeoutMs }
        const { errorCode, producer } = await broker.transactions.submit(
          transactionRequests.initProducerId,
          initRequest,
        )
        return {
          errorCode: downgradeProducerFenced(4, apiVersion, errorCode),
          producerEpoch: -1,
          ...producer,
        }
      }
      const newProducerId = await broker.producerIds.next()
      if (newProducerId === null)
        return InitProducerIdApi.refuse(request, errorCodes.COORDINATOR_LOAD_IN_PROGRESS)
      return { errorCode: 0, producerId: newProducerId, producerEpoch: 0 }
    },
  }),

  // Up to version 3, a producer adds partitions to its transaction. From version 4 on, a partition
  // leader adds or verifies them for many producers (KIP-890).
  defineHandler(AddPartitionsToTxnApi, {
    authorize(request, { access, apiVersion, runHandler, refuse }) {
      if (apiVersion < BATCHED_SINCE)
        return authorizeProducerRequest(access, request) ?? runHandler(request)
      const errorCode = access.check('CLUSTER_ACTION', 'CLUSTER')
      return errorCode === 0 ? runHandler(request) : refuse(request, errorCode)
    },
    async handle(broker, request, { apiVersion, scheduler }) {
      if (apiVersion >= BATCHED_SINCE) {
        const resultsByTransaction = await new Yielder(scheduler).all(
          request.transactions,
          (transaction) => addPartitions(broker, transaction, apiVersion),
        )
        return { resultsByTransaction }
      }
      const transaction = {
        transactionalId: request.v3AndBelowTransactionalId,
        producerId: request.v3AndBelowProducerId,
        producerEpoch: request.v3AndBelowProducerEpoch,
        topics: request.v3AndBelowTopics,
        verifyOnly: false,
      }
      return {
        resultsByTopicV3AndBelow: (await addPartitions(broker, transaction, apiVersion))
          .topicResults,
      }
    },
  }),

  // Adds a group's partition of `__consumer_offsets` to a transaction.
  defineHandler(AddOffsetsToTxnApi, {
    authorize: requireAcl(
      (access, request) =>
        authorizeTransactionWrite(access, request) || authorizeGroupRead(access, request),
    ),
    async handle(broker, request, context) {
      const { apiVersion } = context
      await ensureOffsetsTopic(broker, context)
      const partition = broker.groups.partitionFor(request.groupId)
      const errors = await broker.transactions.submit(transactionRequests.addPartitionsToTxn, {
        ...request,
        partitions: [{ topic: OFFSETS_TOPIC, partition }],
        verifyOnly: false,
        isFromLeader: false,
      })
      const [errorCode = errorCodes.UNKNOWN_SERVER_ERROR] = errors.values()
      return errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION
        ? { errorCode: errorCodes.COORDINATOR_LOAD_IN_PROGRESS }
        : { errorCode: downgradeProducerFenced(2, apiVersion, errorCode) }
    },
  }),

  // Commits or aborts a transaction.
  defineHandler(EndTxnApi, {
    authorize: requireAcl(authorizeTransactionWrite),
    async handle(broker, request, { apiVersion }) {
      const { errorCode, producer } = await broker.transactions.submit(transactionRequests.endTxn, {
        ...request,
        isCommit: request.committed,
        bumpsEpoch: apiVersion >= BUMPS_EPOCH_SINCE,
      })
      return { errorCode: downgradeProducerFenced(2, apiVersion, errorCode), ...producer }
    },
  }),

  // A coordinator writes commit or abort markers to the partitions that this node leads. Admin
  // tools use this API to abort a hanging transaction (KIP-664).
  defineHandler(WriteTxnMarkersApi, {
    authorize: requireAcl((access) =>
      access.isAuthorizedUnaudited('ALTER', 'CLUSTER')
        ? 0
        : access.check('CLUSTER_ACTION', 'CLUSTER'),
    ),
    async handle(broker, request, { scheduler }) {
      const markers = request.markers.map((marker) => ({
        ...marker,
        commit: marker.transactionResult,
        topics: marker.topics.map(({ name, partitionIndexes }) => ({
          name,
          partitions: [...new Set(partitionIndexes)].map((partitionIndex) => ({
            partitionIndex,
            errorCode: 0,
          })),
        })),
      }))
      const writes = markers.flatMap((marker) =>
        marker.topics.flatMap(({ name, partitions }) =>
          partitions.map((result) => ({ marker, topic: name, result })),
        ),
      )
      await new Yielder(scheduler).all(writes, async ({ marker, topic, result }) => {
        result.errorCode = await broker.markerWriter.write(marker, {
          topic,
          partition: result.partitionIndex,
        })
      })
      return { markers }
    },
  }),
]

/**
 * Authorizes a producer's AddPartitionsToTxn, which is all-or-nothing. Returns null if all
 * partitions are authorized, otherwise the error response.
 */
function authorizeProducerRequest(
  access: Access,
  request: Decoded<typeof AddPartitionsToTxnRequest>,
) {
  const { v3AndBelowTransactionalId: transactionalId, v3AndBelowTopics: topics } = request
  const { OPERATION_NOT_ATTEMPTED, TOPIC_AUTHORIZATION_FAILED } = errorCodes
  const transactionalIdError = authorizeTransactionWrite(access, { transactionalId })
  const errors = topics.map(
    ({ name }) =>
      transactionalIdError ||
      (isInternalTopic(name) ? TOPIC_AUTHORIZATION_FAILED : access.check('WRITE', 'TOPIC', name)),
  )
  if (transactionalIdError === 0 && errors.every((errorCode) => errorCode === 0)) return null
  return {
    resultsByTopicV3AndBelow: topics.flatMap((topic, index) => {
      const errorCode = errors[index] || OPERATION_NOT_ATTEMPTED
      const errorResponse = AddPartitionsToTxnApi.refuse(
        { ...request, v3AndBelowTopics: [topic] },
        errorCode,
      )
      return errorResponse.resultsByTopicV3AndBelow ?? []
    }),
  }
}

async function addPartitions(broker: Broker, transaction: TransactionRequest, apiVersion: number) {
  const errors = await broker.transactions.submit(transactionRequests.addPartitionsToTxn, {
    ...transaction,
    partitions: transaction.topics.flatMap(({ name, partitions }) =>
      partitionsOf(name, partitions),
    ),
    isFromLeader: apiVersion >= BATCHED_SINCE,
  })
  const topicResults = transaction.topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitionsOf(name, partitions).map((topicPartition) => {
      const errorCode = errors.get(partitionName(topicPartition)) ?? errorCodes.UNKNOWN_SERVER_ERROR
      const partitionErrorCode = downgradeTransactionAbortable(
        5,
        apiVersion,
        downgradeProducerFenced(2, apiVersion, errorCode),
      )
      return { partitionIndex: topicPartition.partition, partitionErrorCode }
    }),
  }))
  return { transactionalId: transaction.transactionalId, topicResults }
}

/**
 * A producer sends FindCoordinator for the group only after AddOffsetsToTxn, so
 * `__consumer_offsets` may not exist yet. Creates the topic and waits until it is in this node's
 * metadata, because kafkajs does not retry.
 */
async function ensureOffsetsTopic(broker: Broker, causedBy: RequestContext): Promise<void> {
  if (broker.image().topics.byName(OFFSETS_TOPIC) !== undefined) return
  if ((await broker.controller.ensureTopic(OFFSETS_TOPIC, { causedBy })) === 0)
    await waitForTopicMetadata(broker, [OFFSETS_TOPIC])
}
