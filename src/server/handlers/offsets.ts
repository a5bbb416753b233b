/** The APIs for committed offsets. Each needs a right on the group and one on each topic. */
import { groupRequests, vouchForTxnOffsets } from '../../coordinators/groups/index.ts'
import { Yielder } from '../../io/index.ts'
import { findPartition, UNVERIFIED } from '../../leading/index.ts'
import { OFFSETS_TOPIC } from '../../metadata/index.ts'
import {
  errorCodes,
  OffsetCommitApi,
  OffsetDeleteApi,
  OffsetFetchApi,
  TxnOffsetCommitApi,
} from '../../protocol/index.ts'
import type { OffsetFetchResponse } from '../../protocol/index.ts'
import type { Draft } from '../../wire/index.ts'
import { committedOffsets, sumOf } from '../response-sizes.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import {
  checkTopic,
  readGroup,
  serveAllowed,
  split,
  topicName,
  writeTransaction,
} from '../rights.ts'
import type { AuthorizationContext, NamedTopic } from '../rights.ts'
import { abortableSince } from '../old-clients.ts'

interface Partitioned extends NamedTopic {
  readonly partitions: readonly { readonly partitionIndex: number }[]
}

type GroupResponses = NonNullable<Draft<typeof OffsetFetchResponse>['groups']>

/** How many groups are answered before the request may yield. */
const GROUPS_AT_ONCE = 500
/** From this version on, OffsetFetch asks for many groups. */
const MANY_GROUPS_SINCE = 8
/** Before this version, an OffsetFetch response has error codes only in its partitions. */
const TOP_ERROR_SINCE = 2
/** From this version of TxnOffsetCommit on, the producer sends no AddOffsetsToTxn first (TV2). */
const ADDS_PARTITION_SINCE = 5
/** Clients of older versions may stop after COORDINATOR_LOAD_IN_PROGRESS (KAFKA-7296). */
const LOADING_SINCE = 2

export const offsetHandlers: readonly Handler[] = [
  // Commits a group's offsets. Responds once their record is committed.
  defineHandler(OffsetCommitApi, {
    rights(request, guard) {
      const errorCode = readGroup(guard.access, request)
      return serveAllowed(
        request,
        guard,
        ['topics', 'topics'],
        (topic) => errorCode || checkTopic(guard, 'READ', topic),
      )
    },
    handle: (broker, request, context) =>
      broker.groups.ask(groupRequests.offsetCommit, request, context),
  }),

  // Stores a group's offsets, which take effect if the transaction commits.
  defineHandler(TxnOffsetCommitApi, {
    rights(request, guard) {
      const errorCode = writeTransaction(guard.access, request) || readGroup(guard.access, request)
      return serveAllowed(
        request,
        guard,
        ['topics', 'topics'],
        (topic) => errorCode || checkTopic(guard, 'READ', topic),
      )
    },
    async handle(broker, request, context) {
      const { transactionalId, producerId, producerEpoch, groupId } = request
      const { apiVersion } = context
      if (!Number.isSafeInteger(producerId))
        return TxnOffsetCommitApi.refuse(request, errorCodes.INVALID_PRODUCER_ID_MAPPING)
      const vouchers = await vouchForTxnOffsets(broker.groups, request, context)
      const index = broker.groups.partitionFor(groupId)
      const found = await findPartition(broker, { name: OFFSETS_TOPIC }, index)
      if (typeof found === 'number')
        return TxnOffsetCommitApi.refuse(request, errorCodes.NOT_COORDINATOR)
      const write = {
        producer: { transactionalId, producerId, producerEpoch },
        partitions: [found],
        addsPartitions: apiVersion >= ADDS_PARTITION_SINCE,
        retries: false,
      }
      return broker.verifier.verify(write, async (verification) => {
        const verdict = verification.check(found, request)
        if (verdict !== 0) return TxnOffsetCommitApi.refuse(request, errorOf(verdict, apiVersion))
        const { txnOffsetCommit } = groupRequests
        const { topics } = await broker.groups.ask(txnOffsetCommit, request, context, vouchers)
        return {
          topics: topics.map((topic) => ({
            ...topic,
            partitions: topic.partitions.map((one) => ({
              ...one,
              errorCode: errorOf(one.errorCode, apiVersion),
            })),
          })),
        }
      })
    },
  }),

  // Returns the committed offsets of groups.
  defineHandler(OffsetFetchApi, {
    sharesResponses: true,
    responseElements(broker, request, apiVersion) {
      const groups = apiVersion >= MANY_GROUPS_SINCE ? request.groups : [request]
      const whole = groups.filter(({ topics }) => topics === null).map(({ groupId }) => groupId)
      const named = sumOf<(typeof groups)[number]>(groups, ({ topics }) =>
        sumOf(topics ?? [], ({ partitionIndexes }) => partitionIndexes.length),
      )
      return groups.length + named + committedOffsets(broker, whole)
    },
    async rights(request, guard) {
      const check = ({ groupId }: { groupId: string }): number =>
        guard.access.check('DESCRIBE', 'GROUP', groupId)
      if (guard.apiVersion >= MANY_GROUPS_SINCE) {
        const { groups = [] } = await serveAllowed(request, guard, ['groups', 'groups'], check)
        const namesTopics = new Map(request.groups.map((it) => [it.groupId, it.topics !== null]))
        return {
          groups: groups.map((group) => ({
            ...group,
            topics: visibleOffsets(guard, group.topics, namesTopics.get(group.groupId) === true),
          })),
        }
      }
      const errorCode = check(request)
      if (errorCode !== 0) {
        const topics = guard.apiVersion >= TOP_ERROR_SINCE ? null : request.topics
        return guard.refuse({ ...request, topics }, errorCode)
      }
      const response = await guard.serve(request)
      const topics = visibleOffsets(guard, response.topics ?? [], request.topics !== null)
      return { ...response, topics }
    },
    async handle(broker, request, context) {
      // Use only the last entry for each group, because each may ask for all of its offsets.
      const groups = [...new Map(request.groups.map((group) => [group.groupId, group])).values()]
      if (groups.length <= GROUPS_AT_ONCE) {
        return broker.groups.ask(groupRequests.offsetFetch, { ...request, groups }, context)
      }
      const yielder = new Yielder(context.turns)
      const answers: GroupResponses[number][] = []
      for (let from = 0; from < groups.length; from += GROUPS_AT_ONCE) {
        while (!yielder.hasTimeLeft()) await yielder.yield()
        const some = { ...request, groups: groups.slice(from, from + GROUPS_AT_ONCE) }
        const answer = await broker.groups.ask(groupRequests.offsetFetch, some, context)
        answers.push(...(answer.groups ?? []))
      }
      return { groups: answers }
    },
  }),

  // Forgets offsets of partitions that nobody is subscribed to (KIP-496).
  defineHandler(OffsetDeleteApi, {
    async rights(request, guard) {
      const errorOfGroup = guard.access.check('DELETE', 'GROUP', request.groupId)
      if (errorOfGroup !== 0) return guard.refuse(request, errorOfGroup)
      const [topics, refused] = split(
        request.topics,
        (topic) => checkTopic(guard, 'READ', topic),
        ({ name, partitions }, errorCode) => ({
          name,
          partitions: partitions.map(({ partitionIndex }) => ({ partitionIndex, errorCode })),
        }),
      )
      const response = await guard.serve({ ...request, topics })
      if (response.errorCode !== 0) return response
      return { ...response, topics: [...response.topics, ...refused] }
    },
    handle: (broker, request, context) =>
      broker.groups.ask(groupRequests.offsetDelete, request, context),
  }),
]

/**
 * The code for a client of this version. After COORDINATOR_LOAD_IN_PROGRESS it retries at the same
 * node (CoordinatorOperationExceptionHelper and KafkaApis in Apache Kafka).
 */
function errorOf(errorCode: number, apiVersion: number): number {
  const { COORDINATOR_LOAD_IN_PROGRESS, COORDINATOR_NOT_AVAILABLE } = errorCodes
  if (errorCode !== UNVERIFIED && errorCode !== COORDINATOR_LOAD_IN_PROGRESS) {
    return abortableSince(4, apiVersion, errorCode)
  }
  return apiVersion >= LOADING_SINCE ? COORDINATOR_LOAD_IN_PROGRESS : COORDINATOR_NOT_AVAILABLE
}

/** Refuses the hidden topics if the caller named them, and otherwise leaves them out. */
function visibleOffsets<Topic extends Partitioned>(
  asking: AuthorizationContext,
  topics: readonly Topic[],
  areNamed: boolean,
): Topic[] {
  if (!areNamed) {
    return topics.filter((topic) => {
      const name = topicName(asking, topic)
      return name !== undefined && asking.access.has('DESCRIBE', 'TOPIC', name)
    })
  }
  return topics.map((topic) => {
    const errorCode = checkTopic(asking, 'DESCRIBE', topic)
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
