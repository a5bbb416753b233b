/**
 * ShareFetch (78) and ShareAcknowledge (79): a member of a share group acquires records at their
 * partition's leader, and says what became of them. `leading/share/` does the work.
 */
import type { SharePartitionResponse } from '../../leading/index.ts'
import { groupSettings } from '../../metadata/index.ts'
import { ShareAcknowledgeApi, ShareFetchApi } from '../../protocol/index.ts'
import { LoadSharePartitionsApi } from '../../protocol/own/index.ts'
import { noReservation } from '../response-sizes.ts'
import { defineHandler } from '../handler.ts'
import type { Handler, RequestContext } from '../handler.ts'
import { needsLeaderHint, LeaderHints } from '../leader-hints.ts'
import { onCluster, readGroup, topicGate } from '../rights.ts'
import type { Guard } from '../rights.ts'
import type { Broker } from '../services.ts'

const NO_RECORDS = Buffer.alloc(0)
const NO_ERROR = { errorCode: 0, errorMessage: null }
const UNKNOWN_LEADER = { leaderId: -1, leaderEpoch: -1 }

const shareFetch = defineHandler(ShareFetchApi, {
  pollMs: ({ maxWaitMs }) => maxWaitMs,
  responseElements: noReservation,
  rights: readGroupAndTopics,
  async handle(broker, request, context) {
    const answers = await broker.shares.fetch(request, context)
    if ('errorCode' in answers) {
      return ShareFetchApi.refuse(request, answers.errorCode, answers.errorMessage)
    }
    return responseOf(broker, request.groupId, context, answers, (answer) => ({
      ...(answer.refused ?? NO_ERROR),
      acknowledgeErrorCode: answer.unacknowledged?.errorCode ?? 0,
      acknowledgeErrorMessage: answer.unacknowledged?.errorMessage ?? null,
      records: answer.records ?? NO_RECORDS,
      acquiredRecords: (answer.ranges ?? []).map(({ first, end, deliveryCount }) => ({
        firstOffset: first,
        lastOffset: end - 1,
        deliveryCount,
      })),
    }))
  },
})

const loadSharePartitions = defineHandler(LoadSharePartitionsApi, {
  rights: onCluster('CLUSTER_ACTION'),
  handle: (broker, request) => ({ errorCode: broker.shares.loadAll(request) }),
})

const shareAcknowledge = defineHandler(ShareAcknowledgeApi, {
  responseElements: noReservation,
  rights: readGroupAndTopics,
  async handle(broker, request, context) {
    const answers = await broker.shares.acknowledge(request, context)
    if ('errorCode' in answers) {
      return ShareAcknowledgeApi.refuse(request, answers.errorCode, answers.errorMessage)
    }
    const fieldsOf = ({ unacknowledged }: SharePartitionResponse) => unacknowledged ?? NO_ERROR
    return responseOf(broker, request.groupId, context, answers, fieldsOf)
  },
})

export const shareFetchHandlers: readonly Handler[] = [
  shareFetch,
  shareAcknowledge,
  loadSharePartitions,
]

/** A session has topics that the request does not name, so each is checked when it is used. */
function readGroupAndTopics<Request extends { readonly groupId: string | null }, Response>(
  request: Request,
  guard: Guard<Request, Response>,
): Response | Promise<Response> {
  const { groupId } = request
  // The handler refuses a request without a group id.
  const errorCode = groupId === null ? 0 : readGroup(guard.access, { groupId })
  if (errorCode !== 0) return guard.refuse(request, errorCode)
  return guard.serve(request, { useGate: topicGate(guard, 'READ') })
}

/** What the responses of both APIs have in common. */
function responseOf<Fields extends object>(
  broker: Broker,
  groupId: string | null,
  { session }: RequestContext,
  answers: readonly SharePartitionResponse[],
  fieldsOf: (answer: SharePartitionResponse) => Fields,
) {
  const hints = new LeaderHints(broker, session.listenerName)
  const partitionOf = (answer: SharePartitionResponse) => {
    const { index, refused, unacknowledged } = answer
    const isMoved = [refused, unacknowledged].some((one) => one && needsLeaderHint(one.errorCode))
    const currentLeader = (isMoved ? hints.leaderOf(answer, index) : undefined) ?? UNKNOWN_LEADER
    return { partitionIndex: index, currentLeader, ...fieldsOf(answer) }
  }
  const responses = Array.from(
    Map.groupBy(answers, ({ topicId }) => topicId),
    ([topicId, ofTopic]) => ({ topicId, partitions: ofTopic.map(partitionOf) }),
  )
  const settings = groupSettings(broker.image(), broker.brokerSettings(), groupId ?? '')
  return {
    ...NO_ERROR,
    acquisitionLockTimeoutMs: settings.get('share.record.lock.duration.ms'),
    responses,
    nodeEndpoints: hints.endpoints(),
  }
}
