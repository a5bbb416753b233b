/** Builds the response to a Fetch from its partition reads, and updates the fetch metrics. */
import { ZERO_UUID } from '#foundation/base'
import type { Draft } from '#kafka/codec'
import { errorCodes } from '#kafka/protocol'
import type { FetchResponse } from '#kafka/protocol'
import { needsLeaderHint, LeaderHints } from '../leader-hints.ts'
import { topicRefOf } from './request.ts'
import type { FetchState } from './state.ts'

export type Response = Draft<typeof FetchResponse>
type PartitionResponse = Response['responses'][number]['partitions'][number]
type TopicResponse = { topic: string; topicId: string; partitions: PartitionResponse[] }

export function buildFetchResponse(fetch: FetchState): Response {
  const { broker, context, reads, strategy } = fetch
  const { apiVersion } = context
  const { sessionId, sessionPartitions, isFull } = fetch.fetchContext
  const responses: TopicResponse[] = []
  const byTopic = new Map<string, TopicResponse>()
  let hints: LeaderHints | null = null
  for (const read of reads) {
    const { params, partition, outcome, preferredReplica } = read
    const hasChanged =
      sessionPartitions?.mustIncludeInResponse(params, outcome, preferredReplica >= 0) ?? true
    if (partition !== null) {
      partition.traffic.fetches += 1
      // As in Kafka, an offset out of range, an epoch mismatch and an offline log dir do not count
      // as failed fetches.
      if (outcome.errorCode === errorCodes.CORRUPT_MESSAGE) partition.traffic.failedFetches += 1
      strategy.onResponse(fetch, read, partition)
    }
    if (!hasChanged && !isFull) continue
    const key = params.topicId === ZERO_UUID ? params.topic : params.topicId
    let topicResponse = byTopic.get(key)
    if (topicResponse === undefined) {
      topicResponse = { topic: params.topic, topicId: params.topicId, partitions: [] }
      byTopic.set(key, topicResponse)
      responses.push(topicResponse)
    }
    let currentLeader
    if (needsLeaderHint(outcome.errorCode)) {
      hints ??= new LeaderHints(broker, context.session.listenerName)
      currentLeader = hints.leaderOf(topicRefOf(params, apiVersion), params.partition)
    }
    topicResponse.partitions.push({
      partitionIndex: params.partition,
      errorCode: downgradeErrorCode(outcome.errorCode, apiVersion),
      highWatermark: outcome.highWatermark,
      lastStableOffset: outcome.lastStableOffset,
      logStartOffset: outcome.logStart,
      abortedTransactions: outcome.abortedTransactions,
      records: outcome.records,
      preferredReadReplica: preferredReplica,
      divergingEpoch: outcome.divergingEpoch ?? undefined,
      currentLeader,
    })
  }
  return { errorCode: errorCodes.NONE, sessionId, responses, nodeEndpoints: hints?.endpoints() }
}

/**
 * Replaces error codes that are newer than the API version, because the client would not retry
 * after them.
 */
function downgradeErrorCode(errorCode: number, apiVersion: number): number {
  const isTooNew =
    (errorCode === errorCodes.KAFKA_STORAGE_ERROR && apiVersion < 6) ||
    (errorCode === errorCodes.OFFSET_NOT_AVAILABLE && apiVersion < 11)
  return isTooNew ? errorCodes.NOT_LEADER_OR_FOLLOWER : errorCode
}
