/**
 * ShareFetch (78) and ShareAcknowledge (79): a member of a share group acquires records at their
 * partition's leader, and acknowledges them (KIP-932). The logic is in `broker/partition-leader/share/`.
 */
import { groupSettings } from '#kafka/metadata'
import { ShareAcknowledgeApi, ShareFetchApi } from '#kafka/protocol'
import { LoadSharePartitionsApi } from '#kafka/protocol/extensions'
import type { SharePartitionResponse } from '#broker/partition-leader'
import { requireClusterAcl, authorizeGroupRead, topicAuthorizerFor } from '../authorization.ts'
import type { AuthorizationRuleContext } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { Handler, RequestContext } from '../handler.ts'
import { needsLeaderHint, LeaderHints } from '../leader-hints.ts'
import { skipMemoryReservation } from '../response-sizes.ts'
import type { Broker } from '../services.ts'

const NO_RECORDS = Buffer.alloc(0)
const NO_ERROR = { errorCode: 0, errorMessage: null }
const UNKNOWN_LEADER = { leaderId: -1, leaderEpoch: -1 }

const shareFetch = defineHandler(ShareFetchApi, {
  longPollMaxWaitMs: ({ maxWaitMs }) => maxWaitMs,
  estimateResponseElements: skipMemoryReservation,
  authorize: authorizeGroupAndTopics,
  async handle(broker, request, context) {
    const results = await broker.shares.fetch(request, context)
    if ('errorCode' in results) {
      return ShareFetchApi.refuse(request, results.errorCode, results.errorMessage)
    }
    return buildResponse(broker, request.groupId, context, results, (result) => ({
      // A partition has two errors: one for the fetch, and one for its acknowledgements.
      ...(result.fetchError ?? NO_ERROR),
      acknowledgeErrorCode: result.acknowledgeError?.errorCode ?? 0,
      acknowledgeErrorMessage: result.acknowledgeError?.errorMessage ?? null,
      records: result.records ?? NO_RECORDS,
      acquiredRecords: (result.ranges ?? []).map(({ first, end, deliveryCount }) => ({
        firstOffset: first,
        lastOffset: end - 1,
        deliveryCount,
      })),
    }))
  },
})

/** A private inter-broker API that makes a partition leader load the state of share-partitions. */
const loadSharePartitions = defineHandler(LoadSharePartitionsApi, {
  authorize: requireClusterAcl('CLUSTER_ACTION'),
  handle: (broker, request) => ({ errorCode: broker.shares.loadAll(request) }),
})

const shareAcknowledge = defineHandler(ShareAcknowledgeApi, {
  estimateResponseElements: skipMemoryReservation,
  authorize: authorizeGroupAndTopics,
  async handle(broker, request, context) {
    const results = await broker.shares.acknowledge(request, context)
    if ('errorCode' in results) {
      return ShareAcknowledgeApi.refuse(request, results.errorCode, results.errorMessage)
    }
    const fieldsOf = ({ acknowledgeError }: SharePartitionResponse) => acknowledgeError ?? NO_ERROR
    return buildResponse(broker, request.groupId, context, results, fieldsOf)
  },
})

export const shareFetchHandlers: readonly Handler[] = [
  shareFetch,
  shareAcknowledge,
  loadSharePartitions,
]

/**
 * Authorizes READ on the group now, and on each topic when it is accessed, because a share session
 * includes topics that the request does not name.
 */
function authorizeGroupAndTopics<Request extends { readonly groupId: string | null }, Response>(
  request: Request,
  authContext: AuthorizationRuleContext<Request, Response>,
): Response | Promise<Response> {
  const { groupId } = request
  // The handler refuses a request without a group id.
  const errorCode = groupId === null ? 0 : authorizeGroupRead(authContext.access, { groupId })
  if (errorCode !== 0) return authContext.refuse(request, errorCode)
  return authContext.runHandler(request, {
    authorizeTopic: topicAuthorizerFor(authContext, 'READ'),
  })
}

/**
 * Builds the fields that ShareFetch and ShareAcknowledge responses have in common. `fieldsOf` adds
 * each partition's API-specific fields.
 */
function buildResponse<Fields extends object>(
  broker: Broker,
  groupId: string | null,
  { session }: RequestContext,
  results: readonly SharePartitionResponse[],
  fieldsOf: (result: SharePartitionResponse) => Fields,
) {
  const hints = new LeaderHints(broker, session.listenerName)
  const partitionOf = (result: SharePartitionResponse) => {
    const { index, fetchError, acknowledgeError } = result
    const hasLeaderChanged = [fetchError, acknowledgeError].some(
      (error) => error && needsLeaderHint(error.errorCode),
    )
    const currentLeader =
      (hasLeaderChanged ? hints.leaderOf(result, index) : undefined) ?? UNKNOWN_LEADER
    return { partitionIndex: index, currentLeader, ...fieldsOf(result) }
  }
  const responses = Array.from(
    Map.groupBy(results, ({ topicId }) => topicId),
    ([topicId, topicResults]) => ({ topicId, partitions: topicResults.map(partitionOf) }),
  )
  const settings = groupSettings(broker.image(), broker.brokerSettings(), groupId ?? '')
  return {
    ...NO_ERROR,
    acquisitionLockTimeoutMs: settings.get('share.record.lock.duration.ms'),
    responses,
    nodeEndpoints: hints.endpoints(),
  }
}
