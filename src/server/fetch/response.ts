/** Makes the response to a Fetch from its reads, and counts them. */
import { ZERO_UUID } from '../../base/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { FetchResponse } from '../../protocol/index.ts'
import type { FetchPlan } from '../../replication/index.ts'
import type { Draft } from '../../wire/index.ts'
import type { RequestContext } from '../handler.ts'
import { asksForLeader, LeaderHints } from '../leader-hints.ts'
import type { Broker } from '../services.ts'
import type { Read, Reader } from './reader.ts'
import { topicRefOf } from './request.ts'

export type Response = Draft<typeof FetchResponse>
type PartitionAnswer = Response['responses'][number]['partitions'][number]
type TopicAnswer = { topic: string; topicId: string; partitions: PartitionAnswer[] }

export function responseOf(
  broker: Broker,
  { apiVersion, session: { listenerName } }: RequestContext,
  { sessionId, partitions: session, isFull }: FetchPlan,
  reads: readonly Read[],
  reader: Reader,
): Response {
  const responses: TopicAnswer[] = []
  /** Null while there is only one topic. */
  let byTopic: Map<string, TopicAnswer> | null = null
  let hints: LeaderHints | null = null
  for (const read of reads) {
    const { target, partition, outcome, preferredReplica } = read
    if (partition !== null) {
      partition.traffic.fetches += 1
      // As in Kafka, a wrong offset or epoch and a failed log dir are expected, and no failures.
      if (outcome.errorCode === errorCodes.CORRUPT_MESSAGE) partition.traffic.failedFetches += 1
    }
    const isNew = session?.mustTell(target, outcome, preferredReplica >= 0) ?? true
    reader.answered(read, session)
    if (!isNew && !isFull) continue
    let answer = responses.at(-1)
    if (answer !== undefined && keyOf(answer) !== keyOf(target)) {
      byTopic ??= new Map([[keyOf(answer), answer]])
      answer = byTopic.get(keyOf(target))
    }
    if (answer === undefined) {
      answer = { topic: target.topic, topicId: target.topicId, partitions: [] }
      byTopic?.set(keyOf(answer), answer)
      responses.push(answer)
    }
    const currentLeader = asksForLeader(outcome.errorCode)
      ? (hints ??= new LeaderHints(broker, listenerName)).leaderOf(
          topicRefOf(target, apiVersion),
          target.partition,
        )
      : undefined
    answer.partitions.push({
      partitionIndex: target.partition,
      errorCode: errorCodeFor(outcome.errorCode, apiVersion),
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

function keyOf({ topic, topicId }: { topic: string; topicId: string }): string {
  return topicId === ZERO_UUID ? topic : topicId
}

/** Older clients would not retry after an error that their version does not know. */
function errorCodeFor(errorCode: number, apiVersion: number): number {
  const isUnknown =
    (errorCode === errorCodes.KAFKA_STORAGE_ERROR && apiVersion < 6) ||
    (errorCode === errorCodes.OFFSET_NOT_AVAILABLE && apiVersion < 11)
  return isUnknown ? errorCodes.NOT_LEADER_OR_FOLLOWER : errorCode
}
