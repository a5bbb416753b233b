/**
 * Fetch (1): reads whole batches. This file checks the rights and updates the sender's session
 * (KIP-227), in which only partitions with news are read. `../fetch/` reads, waits and responds.
 */
import { Yielder } from '../../io/index.ts'
import { errorCodes, FetchApi } from '../../protocol/index.ts'
import { isLogEndProbe } from '../../replication/index.ts'
import { skipMemoryReservation } from '../response-sizes.ts'
import { consumerStrategy } from '../fetch/consumer.ts'
import { readPartitionsFrom } from '../fetch/fetching.ts'
import { followerStrategy } from '../fetch/follower.ts'
import { fetchingReplica, fetchTargetsOf, TOPIC_IDS_SINCE } from '../fetch/request.ts'
import type { FetchingReplica, Request } from '../fetch/request.ts'
import { PartitionRead } from '../fetch/state.ts'
import type { FetchStrategy } from '../fetch/state.ts'
import { defineHandler } from '../handler.ts'
import { isBackupArchiver, topicAuthorizerFor } from '../authorization.ts'
import type { Broker } from '../services.ts'

const AS_CONSUMER = { replicaId: -1, replicaState: { replicaId: -1, replicaEpoch: -1 } }

export const fetch = defineHandler(FetchApi, {
  longPollMaxWaitMs: ({ maxWaitMs }) => maxWaitMs,
  estimateResponseElements: skipMemoryReservation,
  authorize(request, authContext) {
    const { access, apiVersion, serve } = authContext
    if (fetchingReplica(request, apiVersion) === null) {
      if (isBackupArchiver(authContext)) return serve(request)
      if (isProbeOnlyFetch(request) && access.has('CLUSTER_ACTION', 'CLUSTER'))
        return serve(request)
      return serve(request, { authorizeTopic: topicAuthorizerFor(authContext, 'READ') })
    }
    const authorizeTopic = () =>
      access.has('CLUSTER_ACTION', 'CLUSTER') ? 0 : errorCodes.TOPIC_AUTHORIZATION_FAILED
    // Drop a replica id that the caller may not use: a follower's fetch session can evict others.
    const isReplica = access.may('CLUSTER_ACTION', 'CLUSTER')
    return serve(isReplica ? request : { ...request, ...AS_CONSUMER }, { authorizeTopic })
  },
  handle(broker: Broker, request, context) {
    const isThrottled = context.quotaBytesMax === 0
    // Clients expect a throttled full fetch to open no session, and an incremental one to go on.
    if (isThrottled && request.sessionEpoch <= 0) return { responses: [] }
    const { apiVersion, session } = context
    const { clock, entropy } = broker.io
    const follower = fetchingReplica(request, apiVersion)
    if (follower !== null) broker.partitions.noteFetchFrom(follower.nodeId)
    const requestedTargets = fetchTargetsOf(request)
    const nowMs = clock.monotonicMs()
    const plan = broker.fetchSessions.plan(
      {
        sessionId: request.sessionId,
        sessionEpoch: request.sessionEpoch,
        principal: session.principal,
        usesTopicIds: apiVersion >= TOPIC_IDS_SINCE,
        followerId: follower?.nodeId ?? null,
        targets: requestedTargets,
        forgotten: request.forgottenTopicsData.flatMap(({ topic, topicId, partitions }) =>
          partitions.map((partition) => ({ topic, topicId, partition })),
        ),
      },
      nowMs,
      () => 1 + Math.floor(entropy.random() * 0x7fff_fffe),
    )
    if (typeof plan === 'number') return { errorCode: plan, responses: [] }
    if (isThrottled) return { sessionId: plan.sessionId, responses: [] }
    plan.partitions?.arrive(
      session,
      nowMs,
      sessionInvalidationKey(broker, request, apiVersion, follower),
    )
    const nonFollowerStrategy = requestedTargets.some(isLogEndProbe)
      ? logEndProbeStrategy
      : consumerStrategy
    const state = {
      broker,
      request,
      context,
      plan,
      reader: follower === null ? nonFollowerStrategy : followerStrategy(follower),
      yielder: new Yielder(context.turns),
      image: broker.image(),
      reads: (plan.partitions?.takeDue() ?? requestedTargets).map(
        (target) => new PartitionRead(target),
      ),
      readBytes: 0,
      hasWaited: false,
      confirmEndMs: null,
    }
    return readPartitionsFrom(state, 0)
  },
})

/** An elected replica asks where this node's logs end, and may read other partitions as a consumer. */
const logEndProbeStrategy: FetchStrategy = {
  ...consumerStrategy,
  read: (state, read, partitionOrError) =>
    partitionOrError === errorCodes.NOT_LEADER_OR_FOLLOWER && isLogEndProbe(read.target)
      ? state.broker.partitions.answer(read.target)
      : consumerStrategy.read(state, read, partitionOrError),
}

/** True if a broker only asks what this node's logs hold. It reads no record, so it needs no READ. */
function isProbeOnlyFetch({ topics, sessionEpoch }: Request): boolean {
  const hasOnlyProbes =
    topics.length > 0 && topics.every(({ partitions }) => partitions.every(isLogEndProbe))
  return hasOnlyProbes && sessionEpoch === -1
}

/** What can change the response for a partition although neither it nor its target has changed. */
function sessionInvalidationKey(
  broker: Broker,
  request: Request,
  apiVersion: number,
  follower: FetchingReplica | null,
): unknown[] {
  const { acls, cluster } = broker.image()
  // Without the controller's word, doubt may begin at any time. A new object equals no earlier one.
  const fetcherInputs =
    follower === null
      ? [request.rackId, request.isolationLevel, broker.partitions.hasControllerLease || {}]
      : [follower.nodeId, follower.brokerEpoch, null]
  return [acls, cluster, apiVersion, ...fetcherInputs]
}
