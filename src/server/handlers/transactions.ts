/** The APIs with which producers and coordinators run transactions (KIP-98, KIP-679, KIP-890). */
import { partitionName, partitionsOf } from '../../base/index.ts'
import { transactionRequests } from '../../coordinators/transactions/index.ts'
import { Yielder } from '../../io/index.ts'
import { OFFSETS_TOPIC } from '../../metadata/index.ts'
import {
  AddOffsetsToTxnApi,
  AddPartitionsToTxnApi,
  EndTxnApi,
  errorCodes,
  InitProducerIdApi,
  WriteTxnMarkersApi,
} from '../../protocol/index.ts'
import type { AddPartitionsToTxnRequest } from '../../protocol/index.ts'
import type { Access } from '../../security/acls/index.ts'
import type { Decoded } from '../../wire/index.ts'
import { waitForTopicMetadata } from '../created-topics.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import { needs, readGroup, writeTransaction } from '../rights.ts'
import type { Broker } from '../services.ts'
import { isInternalTopic } from '../topic-names.ts'
import { abortableSince, fencedSince } from '../old-clients.ts'

type TransactionRequest = Decoded<typeof AddPartitionsToTxnRequest>['transactions'][number]

/** From this version on, AddPartitionsToTxn comes from brokers. */
const BATCHED_SINCE = 4
/** From this version of EndTxn on, the producer gets a new epoch after each transaction (TV2). */
const BUMPS_EPOCH_SINCE = 5

export const transactionHandlers: readonly Handler[] = [
  // An id and epoch for an idempotent or transactional producer (KIP-98).
  defineHandler(InitProducerIdApi, {
    rights: needs((access, { transactionalId }) => {
      if (transactionalId !== null) return writeTransaction(access, { transactionalId })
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
        const call = { transactionalId, producerId, producerEpoch, timeoutMs }
        const { errorCode, producer } = await broker.transactions.ask(
          transactionRequests.initProducerId,
          call,
        )
        return { errorCode: fencedSince(4, apiVersion, errorCode), producerEpoch: -1, ...producer }
      }
      const next = await broker.producerIds.next()
      if (next === null)
        return InitProducerIdApi.refuse(request, errorCodes.COORDINATOR_LOAD_IN_PROGRESS)
      return { errorCode: 0, producerId: next, producerEpoch: 0 }
    },
  }),

  // Up to version 3, a producer adds partitions to its transaction. From version 4 on, a partition
  // leader adds or verifies them for many producers (KIP-890).
  defineHandler(AddPartitionsToTxnApi, {
    rights(request, { access, apiVersion, serve, refuse }) {
      if (apiVersion < BATCHED_SINCE) return refuseProducer(access, request) ?? serve(request)
      const errorCode = access.check('CLUSTER_ACTION', 'CLUSTER')
      return errorCode === 0 ? serve(request) : refuse(request, errorCode)
    },
    async handle(broker, request, { apiVersion, turns }) {
      if (apiVersion >= BATCHED_SINCE) {
        const resultsByTransaction = await new Yielder(turns).all(request.transactions, (asked) =>
          add(broker, asked, apiVersion),
        )
        return { resultsByTransaction }
      }
      const asked = {
        transactionalId: request.v3AndBelowTransactionalId,
        producerId: request.v3AndBelowProducerId,
        producerEpoch: request.v3AndBelowProducerEpoch,
        topics: request.v3AndBelowTopics,
        verifyOnly: false,
      }
      return { resultsByTopicV3AndBelow: (await add(broker, asked, apiVersion)).topicResults }
    },
  }),

  // Adds a group's partition of `__consumer_offsets` to a transaction.
  defineHandler(AddOffsetsToTxnApi, {
    rights: needs(
      (access, request) => writeTransaction(access, request) || readGroup(access, request),
    ),
    async handle(broker, request, { apiVersion }) {
      await ensureOffsetsTopic(broker)
      const partition = broker.groups.partitionFor(request.groupId)
      const errors = await broker.transactions.ask(transactionRequests.addPartitionsToTxn, {
        ...request,
        partitions: [{ topic: OFFSETS_TOPIC, partition }],
        verifyOnly: false,
        isFromLeader: false,
      })
      const [errorCode = errorCodes.UNKNOWN_SERVER_ERROR] = errors.values()
      return errorCode === errorCodes.UNKNOWN_TOPIC_OR_PARTITION
        ? { errorCode: errorCodes.COORDINATOR_LOAD_IN_PROGRESS }
        : { errorCode: fencedSince(2, apiVersion, errorCode) }
    },
  }),

  // Commits or aborts a transaction.
  defineHandler(EndTxnApi, {
    rights: needs(writeTransaction),
    async handle(broker, request, { apiVersion }) {
      const { errorCode, producer } = await broker.transactions.ask(transactionRequests.endTxn, {
        ...request,
        isCommit: request.committed,
        bumpsEpoch: apiVersion >= BUMPS_EPOCH_SINCE,
      })
      return { errorCode: fencedSince(2, apiVersion, errorCode), ...producer }
    },
  }),

  // A coordinator ends transactions in the partitions that this node leads. Admin tools use it to
  // abort a hanging transaction (KIP-664).
  defineHandler(WriteTxnMarkersApi, {
    rights: needs((access) =>
      access.has('ALTER', 'CLUSTER') ? 0 : access.check('CLUSTER_ACTION', 'CLUSTER'),
    ),
    async handle(broker, request, { turns }) {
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
      await new Yielder(turns).all(writes, async ({ marker, topic, result }) => {
        result.errorCode = await broker.markers.write(marker, {
          topic,
          partition: result.partitionIndex,
        })
      })
      return { markers }
    },
  }),
]

/** A producer adds all of its partitions or none. Returns null if it may add all. */
function refuseProducer(access: Access, request: Decoded<typeof AddPartitionsToTxnRequest>) {
  const { v3AndBelowTransactionalId: transactionalId, v3AndBelowTopics: topics } = request
  const { OPERATION_NOT_ATTEMPTED, TOPIC_AUTHORIZATION_FAILED } = errorCodes
  const errorOfId = writeTransaction(access, { transactionalId })
  const errors = topics.map(
    ({ name }) =>
      errorOfId ||
      (isInternalTopic(name) ? TOPIC_AUTHORIZATION_FAILED : access.check('WRITE', 'TOPIC', name)),
  )
  if (errorOfId === 0 && errors.every((errorCode) => errorCode === 0)) return null
  return {
    resultsByTopicV3AndBelow: topics.flatMap((topic, index) => {
      const errorCode = errors[index] || OPERATION_NOT_ATTEMPTED
      const refusal = AddPartitionsToTxnApi.refuse(
        { ...request, v3AndBelowTopics: [topic] },
        errorCode,
      )
      return refusal.resultsByTopicV3AndBelow ?? []
    }),
  }
}

async function add(broker: Broker, asked: TransactionRequest, apiVersion: number) {
  const errors = await broker.transactions.ask(transactionRequests.addPartitionsToTxn, {
    ...asked,
    partitions: asked.topics.flatMap(({ name, partitions }) => partitionsOf(name, partitions)),
    isFromLeader: apiVersion >= BATCHED_SINCE,
  })
  const topicResults = asked.topics.map(({ name, partitions }) => ({
    name,
    resultsByPartition: partitionsOf(name, partitions).map((one) => {
      const errorCode = errors.get(partitionName(one)) ?? errorCodes.UNKNOWN_SERVER_ERROR
      const partitionErrorCode = abortableSince(
        5,
        apiVersion,
        fencedSince(2, apiVersion, errorCode),
      )
      return { partitionIndex: one.partition, partitionErrorCode }
    }),
  }))
  return { transactionalId: asked.transactionalId, topicResults }
}

/**
 * A producer looks for the group's coordinator only after this request, so the topic may not exist
 * yet. Wait until this node sees it, because kafkajs does not retry.
 */
async function ensureOffsetsTopic(broker: Broker): Promise<void> {
  if (broker.image().topics.byName(OFFSETS_TOPIC) !== undefined) return
  if ((await broker.controller.ensureTopic(OFFSETS_TOPIC)) === 0)
    await waitForTopicMetadata(broker, [OFFSETS_TOPIC])
}
