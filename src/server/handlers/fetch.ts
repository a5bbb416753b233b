/**
 * Fetch (1): reads whole batches. This file checks the rights and updates the sender's session
 * (KIP-227), in which only partitions with news are read. `../fetch/` reads, waits and responds.
 */
import { NO_ITEMS } from '../../base/index.ts'
import { errorCodes, FetchApi } from '../../protocol/index.ts'
import { isQuestion } from '../../replication/index.ts'
import { noLease } from '../answer-sizes.ts'
import { ConsumerReader } from '../fetch/consumer-reader.ts'
import { Fetching } from '../fetch/fetching.ts'
import { FollowerReader } from '../fetch/follower-reader.ts'
import { fetchingReplica, targetsOf, TOPIC_IDS_SINCE } from '../fetch/request.ts'
import type { FetchingReplica, Request } from '../fetch/request.ts'
import { VettingReader } from '../fetch/vetting-reader.ts'
import { defineHandler } from '../handler.ts'
import { isArchiver, topicGate } from '../rights.ts'
import type { Broker } from '../services.ts'

const AS_CONSUMER = { replicaId: -1, replicaState: { replicaId: -1, replicaEpoch: -1 } }

export const fetch = defineHandler(FetchApi, {
  pollMs: ({ maxWaitMs }) => maxWaitMs,
  answerElements: noLease,
  rights(request, guard) {
    const { access, apiVersion, serve } = guard
    if (fetchingReplica(request, apiVersion) === null) {
      if (isArchiver(guard)) return serve(request)
      if (isVetting(request) && access.has('CLUSTER_ACTION', 'CLUSTER')) return serve(request)
      return serve(request, { useGate: topicGate(guard, 'READ') })
    }
    const useGate = () =>
      access.has('CLUSTER_ACTION', 'CLUSTER') ? 0 : errorCodes.TOPIC_AUTHORIZATION_FAILED
    // Drop a replica id that the caller may not use: a follower's fetch session can evict others.
    const isReplica = access.may('CLUSTER_ACTION', 'CLUSTER')
    return serve(isReplica ? request : { ...request, ...AS_CONSUMER }, { useGate })
  },
  handle(broker: Broker, request, context) {
    const isThrottled = context.quotaBytesMax === 0
    // Clients expect a throttled full fetch to open no session, and an incremental one to go on.
    if (isThrottled && request.sessionEpoch <= 0) return { responses: [] }
    const { apiVersion, session } = context
    const { clock, entropy } = broker.io
    const follower = fetchingReplica(request, apiVersion)
    if (follower !== null) broker.partitions.noteFetchFrom(follower.nodeId)
    const named = targetsOf(request)
    const nowMs = clock.monotonicMs()
    const plan = broker.fetchSessions.plan(
      {
        sessionId: request.sessionId,
        sessionEpoch: request.sessionEpoch,
        principal: session.principal,
        usesTopicIds: apiVersion >= TOPIC_IDS_SINCE,
        followerId: follower?.nodeId ?? null,
        targets: named,
        forgotten: forgottenOf(request),
      },
      nowMs,
      () => 1 + Math.floor(entropy.random() * 0x7fff_fffe),
    )
    if (typeof plan === 'number') return { errorCode: plan, responses: [] }
    if (isThrottled) return { sessionId: plan.sessionId, responses: [] }
    plan.partitions?.arrive(session, nowMs, circumstancesOf(broker, request, apiVersion, follower))
    const reader =
      follower === null
        ? new (named.some(isQuestion) ? VettingReader : ConsumerReader)(broker, request, context)
        : new FollowerReader(broker, follower, context)
    return new Fetching(broker, request, context, { plan, named, reader }).readOn()
  },
})

/** True if a broker only asks what this node's logs hold. It reads no record, so it needs no READ. */
function isVetting({ topics, sessionEpoch }: Request): boolean {
  const asksOnly =
    topics.length > 0 && topics.every(({ partitions }) => partitions.every(isQuestion))
  return asksOnly && sessionEpoch === -1
}

function forgottenOf({ forgottenTopicsData }: Request) {
  if (forgottenTopicsData.length === 0) return NO_ITEMS
  return forgottenTopicsData.flatMap(({ topic, topicId, partitions }) =>
    partitions.map((partition) => ({ topic, topicId, partition })),
  )
}

/** What can change the answer for a partition although neither it nor its target has changed. */
function circumstancesOf(
  broker: Broker,
  request: Request,
  apiVersion: number,
  follower: FetchingReplica | null,
): unknown[] {
  const { acls, cluster } = broker.image()
  // Without the controller's word, doubt may begin at any time. A new object equals no earlier one.
  const fetcher =
    follower === null
      ? [request.rackId, request.isolationLevel, broker.partitions.hasControllerLease || {}]
      : [follower.nodeId, follower.brokerEpoch, null]
  return [acls, cluster, apiVersion, ...fetcher]
}
