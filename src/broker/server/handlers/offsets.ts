/**
 * Handlers for OffsetCommit, TxnOffsetCommit, OffsetFetch and OffsetDelete. Each requires an ACL on
 * the group and an ACL on each topic.
 */
import { Yielder } from '#foundation/io'
import type { Draft } from '#kafka/codec'
import { OFFSETS_TOPIC } from '#kafka/metadata'
import {
  errorCodes,
  OffsetCommitApi,
  OffsetDeleteApi,
  OffsetFetchApi,
  TxnOffsetCommitApi,
} from '#kafka/protocol'
import type { OffsetFetchResponse } from '#kafka/protocol'
import { groupRequests, lookUpTxnOffsetEpochs } from '#broker/coordinators/groups'
import { findPartition, VERIFICATION_UNAVAILABLE } from '#broker/partition-leader'
import {
  authorizeTopicByNameOrId,
  authorizeGroupRead,
  serveAuthorizedItems,
  splitByAuthorization,
  resolveTopicName,
  authorizeTransactionWrite,
} from '../authorization.ts'
import type { AuthorizationContext, TopicNameOrId } from '../authorization.ts'
import { downgradeTransactionAbortable } from '../error-downgrades.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import { estimateCommittedOffsets, sumOf } from '../response-sizes.ts'

interface TopicWithPartitions extends TopicNameOrId {
  readonly partitions: readonly { readonly partitionIndex: number }[]
}

type GroupResponses = NonNullable<Draft<typeof OffsetFetchResponse>['groups']>

/**
 * OffsetFetch handles groups in chunks of this size, and may yield to the event loop between
 * chunks.
 */
const GROUPS_PER_CHUNK = 500
/** From this version on, OffsetFetch asks for many groups. */
const BATCHED_GROUPS_SINCE = 8
/** Before this version, an OffsetFetch response has error codes only in its partitions. */
const TOP_LEVEL_ERROR_SINCE = 2
/**
 * From this version of TxnOffsetCommit on, the producer sends no AddOffsetsToTxn first (transaction
 * version 2, KIP-890).
 */
const ADDS_PARTITION_SINCE = 5
/** Clients of older versions may stop after COORDINATOR_LOAD_IN_PROGRESS (KAFKA-7296). */
const LOAD_IN_PROGRESS_SINCE = 2

export const offsetHandlers: readonly Handler[] = [
  // Commits a group's offsets. Responds once their record is committed.
  defineHandler(OffsetCommitApi, {
    authorize(request, authContext) {
      const errorCode = authorizeGroupRead(authContext.access, request)
      return serveAuthorizedItems(
        request,
        authContext,
        ['topics', 'topics'],
        (topic) => errorCode || authorizeTopicByNameOrId(authContext, 'READ', topic),
      )
    },
    handle: (broker, request, context) =>
      broker.groups.submit(groupRequests.offsetCommit, request, context),
  }),

  // Stores a group's offsets, which take effect if the transaction commits.
  defineHandler(TxnOffsetCommitApi, {
    authorize(request, authContext) {
      const errorCode =
        authorizeTransactionWrite(authContext.access, request) ||
        authorizeGroupRead(authContext.access, request)
      return serveAuthorizedItems(
        request,
        authContext,
        ['topics', 'topics'],
        (topic) => errorCode || authorizeTopicByNameOrId(authContext, 'READ', topic),
      )
    },
    async handle(broker, request, context) {
      const { transactionalId, producerId, producerEpoch, groupId } = request
      const { apiVersion } = context
      if (!Number.isSafeInteger(producerId))
        return TxnOffsetCommitApi.refuse(request, errorCodes.INVALID_PRODUCER_ID_MAPPING)
      // Look up the leader epoch of each offset to commit, in the log of its partition. That may
      // wait, so do it before the transaction verification (KIP-890), whose result must still be
      // valid when the offsets are appended.
      const offsetEpochs = await lookUpTxnOffsetEpochs(broker.groups, request, context)
      const index = broker.groups.partitionFor(groupId)
      const partitionOrError = await findPartition(broker, { name: OFFSETS_TOPIC }, index)
      if (typeof partitionOrError === 'number')
        return TxnOffsetCommitApi.refuse(request, errorCodes.NOT_COORDINATOR)
      const transactionalWrite = {
        producer: { transactionalId, producerId, producerEpoch },
        partitions: [partitionOrError],
        addsPartitions: apiVersion >= ADDS_PARTITION_SINCE,
        // Do not retry the verification while the previous transaction completes.
        retries: false,
      }
      return broker.transactionVerifier.verify(transactionalWrite, async (verification) => {
        const verificationError = verification.check(partitionOrError, request)
        if (verificationError !== 0)
          return TxnOffsetCommitApi.refuse(
            request,
            downgradeErrorCode(verificationError, apiVersion),
          )
        const { txnOffsetCommit } = groupRequests
        const { topics } = await broker.groups.submit(
          txnOffsetCommit,
          request,
          context,
          offsetEpochs,
        )
        return {
          topics: topics.map((topic) => ({
            ...topic,
            partitions: topic.partitions.map((partition) => ({
              ...partition,
              errorCode: downgradeErrorCode(partition.errorCode, apiVersion),
            })),
          })),
        }
      })
    },
  }),

  // Returns the committed offsets of groups.
  defineHandler(OffsetFetchApi, {
    coalescesIdenticalRequests: true,
    estimateResponseElements(broker, request, apiVersion) {
      const groups = apiVersion >= BATCHED_GROUPS_SINCE ? request.groups : [request]
      const allTopicsGroupIds = groups
        .filter(({ topics }) => topics === null)
        .map(({ groupId }) => groupId)
      const requestedPartitionCount = sumOf<(typeof groups)[number]>(groups, ({ topics }) =>
        sumOf(topics ?? [], ({ partitionIndexes }) => partitionIndexes.length),
      )
      return (
        groups.length +
        requestedPartitionCount +
        estimateCommittedOffsets(broker, allTopicsGroupIds)
      )
    },
    async authorize(request, authContext) {
      const check = ({ groupId }: { groupId: string }): number =>
        authContext.access.check('DESCRIBE', 'GROUP', groupId)
      if (authContext.apiVersion >= BATCHED_GROUPS_SINCE) {
        const { groups = [] } = await serveAuthorizedItems(
          request,
          authContext,
          ['groups', 'groups'],
          check,
        )
        const hasTopicListByGroup = new Map(
          request.groups.map((group) => [group.groupId, group.topics !== null]),
        )
        return {
          groups: groups.map((group) => ({
            ...group,
            topics: filterAuthorizedOffsets(
              authContext,
              group.topics,
              hasTopicListByGroup.get(group.groupId) === true,
            ),
          })),
        }
      }
      const errorCode = check(request)
      if (errorCode !== 0) {
        const topics = authContext.apiVersion >= TOP_LEVEL_ERROR_SINCE ? null : request.topics
        return authContext.refuse({ ...request, topics }, errorCode)
      }
      const response = await authContext.runHandler(request)
      const topics = filterAuthorizedOffsets(
        authContext,
        response.topics ?? [],
        request.topics !== null,
      )
      return { ...response, topics }
    },
    async handle(broker, request, context) {
      // Use only the last entry for each group, because each may ask for all of its offsets.
      const groups = [...new Map(request.groups.map((group) => [group.groupId, group])).values()]
      if (groups.length <= GROUPS_PER_CHUNK) {
        return broker.groups.submit(groupRequests.offsetFetch, { ...request, groups }, context)
      }
      const yielder = new Yielder(context.scheduler)
      const groupResponses: GroupResponses[number][] = []
      for (let from = 0; from < groups.length; from += GROUPS_PER_CHUNK) {
        while (!yielder.hasTimeLeft()) await yielder.yield()
        const chunkRequest = { ...request, groups: groups.slice(from, from + GROUPS_PER_CHUNK) }
        const response = await broker.groups.submit(
          groupRequests.offsetFetch,
          chunkRequest,
          context,
        )
        groupResponses.push(...(response.groups ?? []))
      }
      return { groups: groupResponses }
    },
  }),

  // Deletes the committed offsets of topics to which no member is subscribed (KIP-496).
  defineHandler(OffsetDeleteApi, {
    async authorize(request, authContext) {
      const groupError = authContext.access.check('DELETE', 'GROUP', request.groupId)
      if (groupError !== 0) return authContext.refuse(request, groupError)
      const [topics, refused] = splitByAuthorization(
        request.topics,
        (topic) => authorizeTopicByNameOrId(authContext, 'READ', topic),
        ({ name, partitions }, errorCode) => ({
          name,
          partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
        }),
      )
      const response = await authContext.runHandler({ ...request, topics })
      if (response.errorCode !== 0) return response
      return { ...response, topics: [...response.topics, ...refused] }
    },
    handle: (broker, request, context) =>
      broker.groups.submit(groupRequests.offsetDelete, request, context),
  }),
]

/**
 * Maps a TxnOffsetCommit error to one that the client's API version handles. A transaction
 * verification that got no response, or whose result is out of date, becomes
 * COORDINATOR_LOAD_IN_PROGRESS, after which the client retries at the same node
 * (CoordinatorOperationExceptionHelper and KafkaApis in Apache Kafka).
 */
function downgradeErrorCode(errorCode: number, apiVersion: number): number {
  const { COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE } = errorCodes
  if (errorCode !== VERIFICATION_UNAVAILABLE && errorCode !== COORDINATOR_LOAD_IN_PROGRESS) {
    return downgradeTransactionAbortable(4, apiVersion, errorCode)
  }
  return apiVersion >= LOAD_IN_PROGRESS_SINCE
    ? COORDINATOR_LOAD_IN_PROGRESS
    : COORDINATOR_NOT_AVAILABLE
}

/**
 * Hides the offsets of topics on which the caller lacks DESCRIBE. Such a topic gets an
 * authorization error if the request named it, and is otherwise omitted.
 */
function filterAuthorizedOffsets<Topic extends TopicWithPartitions>(
  authContext: AuthorizationContext,
  topics: readonly Topic[],
  wereRequestedByName: boolean,
): Topic[] {
  if (!wereRequestedByName) {
    return topics.filter((topic) => {
      const name = resolveTopicName(authContext, topic)
      return (
        name !== undefined && authContext.access.isAuthorizedUnaudited('DESCRIBE', 'TOPIC', name)
      )
    })
  }
  return topics.map((topic) => {
    const errorCode = authorizeTopicByNameOrId(authContext, 'DESCRIBE', topic)
    if (errorCode === 0) return topic
    const partitions = topic.partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      committedOffset: -1,
      metadata: '',
      errorCode,
    }))
    return { ...topic, partitions }
  })
}
