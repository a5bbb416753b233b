/**
 * Lets an elected replica that may have lost records learn the last epoch and the log end offset of
 * another replica.
 *
 * Kafka has no API that requests these from a follower, so the replica sends probes: consumer Fetch
 * requests at the highest possible offset. A follower serves such a Fetch (KIP-392). Because the
 * offset is beyond its log, it responds with the end offset of the request's `lastFetchedEpoch` as
 * a diverging epoch (KIP-595), or with OFFSET_OUT_OF_RANGE if its log has not reached that epoch. A
 * binary search over epochs finds the last one. So this also works with Apache Kafka's brokers, and
 * transfers no records.
 */
import { INT64_MAX, partitionKey } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { errorCodes, FetchRequest, FetchResponse } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { truncationOffset } from '../follower/follower-rules.ts'
import type { FetchResponseData } from '../messages.ts'
import type { Partition } from '../partition.ts'
import { findDivergingEpoch, emptyFetch, failedFetch } from '../requests/partition-read.ts'
import type { FetchOutcome } from '../requests/partition-read.ts'
import { summarizeLog } from './log-comparison.ts'
import type { PeerLog, LogSummary } from './log-comparison.ts'

/**
 * A summary of the peer's log, or why there is none. `opening`: the peer is still opening and
 * recovering its log, so a later probe may succeed. `failed`: it responded, but with another error
 * or without a usable result.
 */
export type ProbeResult = Omit<PeerLog, 'nodeId'> | 'opening' | 'failed'

export interface ProbeTarget {
  readonly partition: Partition
  /**
   * The leader epoch of the election. A peer responds only while it is in this epoch, so no older
   * leader can change its log afterwards.
   */
  readonly leaderEpoch: number
  readonly localLog: LogSummary
}

interface Probe {
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number
}
type ProbeResponse = FetchResponseData['responses'][number]['partitions'][number]
/** Yields each probe, receives its response, and finally returns the result. */
type ProbeSequence = Generator<Probe, ProbeResult, ProbeResponse>

const TIMEOUT_MS = 5_000

/** True if a consumer's fetch is a probe. No real consumer fetches at that offset. */
export function isLogEndProbe({ fetchOffset, lastFetchedEpoch }: Probe): boolean {
  return fetchOffset === INT64_MAX && lastFetchedEpoch >= 0
}

/**
 * Builds a follower's response to a probe. Unlike a consumer's fetch, a probe is also served
 * outside the ISR, and its response includes the log start offset of an empty log. Throws LogError.
 */
export function respondToProbe(
  partition: Partition,
  { currentLeaderEpoch, lastFetchedEpoch }: Probe & { readonly currentLeaderEpoch: number },
): FetchOutcome {
  const errorCode = partition.checkLeaderEpoch(currentLeaderEpoch)
  if (errorCode !== 0) return failedFetch(errorCode)
  const epochEnd = findDivergingEpoch(partition.log, { lastFetchedEpoch, offset: INT64_MAX })
  const { lastEpoch, logEnd } = summarizeLog(partition.log)
  if (epochEnd !== 'unknown') {
    if ((epochEnd?.endOffset ?? 0) <= logEnd) return emptyFetch(partition.replica, epochEnd)
    if (lastEpoch >= 0)
      return emptyFetch(partition.replica, { epoch: lastEpoch, endOffset: logEnd })
  }
  return { ...emptyFetch(partition.replica), errorCode: errorCodes.OFFSET_OUT_OF_RANGE }
}

/**
 * Probes all `targets` on one broker, with one Fetch request for each step of their binary
 * searches. Rejects with RpcError.
 */
export async function probeAll<Target extends ProbeTarget>(
  connection: NodeConnection,
  targets: readonly Target[],
): Promise<Map<Target, ProbeResult>> {
  const results = new Map<Target, ProbeResult>()
  let searches = targets.map((target) => {
    const sequence = probeLog(target)
    return { target, sequence, step: sequence.next() }
  })
  while (searches.length > 0) {
    const responses = await sendProbes(
      connection,
      searches.flatMap(({ target, step }) => (step.done === true ? [] : [[target, step.value]])),
    )
    searches = searches.filter((search) => {
      const { topicId, index } = search.target.partition
      const response = responses.get(partitionKey(topicId, index))
      if (response === undefined) return false
      search.step = search.sequence.next(response)
      if (search.step.done === true) results.set(search.target, search.step.value)
      return search.step.done !== true
    })
  }
  return results
}

function* probeLog({ partition, leaderEpoch, localLog }: ProbeTarget): ProbeSequence {
  // Binary search: the peer's log has reached `reachedEpoch`, but not `unreachedEpoch`.
  let [reachedEpoch, unreachedEpoch] = [-1, leaderEpoch]
  let peerLog = {
    lastEpoch: -1,
    logStart: 0,
    logEnd: 0,
    highWatermark: 0,
    commonPrefixEnd: localLog.logEnd,
  }
  for (
    let epoch = Math.max(0, localLog.lastEpoch);
    ;
    epoch = Math.floor((reachedEpoch + unreachedEpoch) / 2)
  ) {
    const response = yield { fetchOffset: INT64_MAX, lastFetchedEpoch: epoch }
    const { errorCode, divergingEpoch } = response
    if (errorCode === errorCodes.OFFSET_OUT_OF_RANGE) {
      unreachedEpoch = epoch
      // Apache Kafka sends no offsets with an error.
      const logStart = Math.max(0, response.logStartOffset)
      if (reachedEpoch < 0) peerLog = { ...peerLog, logStart, logEnd: logStart }
    } else if (errorCode === errorCodes.NONE && divergingEpoch.epoch >= 0) {
      reachedEpoch = epoch
      const { highWatermark, logStartOffset: logStart } = response
      const { epoch: lastEpoch, endOffset: logEnd } = divergingEpoch
      peerLog = { ...peerLog, lastEpoch, logStart, logEnd, highWatermark }
      if (epoch === localLog.lastEpoch && partition.isUsable) {
        const localEpochEnd = partition.log.epochEndOffset(lastEpoch)
        peerLog.commonPrefixEnd = truncationOffset(divergingEpoch, localEpochEnd, localLog.logEnd)
      }
    } else return LOG_OPENING_ERRORS.has(errorCode) ? 'opening' : 'failed'
    if (unreachedEpoch - reachedEpoch <= 1) return peerLog
  }
}

const LOG_OPENING_ERRORS: ReadonlySet<number> = new Set([
  errorCodes.OFFSET_NOT_AVAILABLE,
  errorCodes.UNKNOWN_LEADER_EPOCH,
])

/** Sends the probes in one Fetch request. Returns the responses by `partitionKey`. */
async function sendProbes(
  connection: NodeConnection,
  probes: ReadonlyArray<readonly [ProbeTarget, Probe]>,
): Promise<Map<string, ProbeResponse>> {
  const byTopic = Map.groupBy(probes, ([{ partition }]): Uuid => partition.topicId)
  const topics = Array.from(byTopic, ([topicId, topicProbes]) => ({
    topicId,
    partitions: topicProbes.map(([{ partition, leaderEpoch }, probe]) => ({
      ...probe,
      partition: partition.index,
      currentLeaderEpoch: leaderEpoch,
      partitionMaxBytes: 1,
    })),
  }))
  const request = { maxWaitMs: 0, minBytes: 0, topics, forgottenTopicsData: [] }
  const options = { timeoutMs: TIMEOUT_MS }
  const { responses } = await connection.send(FetchRequest, FetchResponse, request, options)
  return new Map(
    responses.flatMap(({ topicId, partitions }) =>
      partitions.map(
        (response) => [partitionKey(topicId, response.partitionIndex), response] as const,
      ),
    ),
  )
}
