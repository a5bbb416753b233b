/**
 * How an elected replica learns what another replica's log holds.
 *
 * Kafka has no request that asks a follower for this, so the replica sends probes: Fetch requests
 * at the highest possible offset. A follower serves a consumer's Fetch (KIP-392), and answers one
 * from beyond its log with the end of the epoch that it names (KIP-595), or with
 * OFFSET_OUT_OF_RANGE if its log has not reached that epoch. A binary search finds the last epoch.
 * So this works with Apache Kafka's brokers too, and moves no record.
 */
import { INT64_MAX, partitionKey } from '../../base/index.ts'
import type { Uuid } from '../../base/index.ts'
import { errorCodes, FetchRequest, FetchResponse } from '../../protocol/index.ts'
import type { NodeConnection } from '../../rpc/index.ts'
import { truncationOffset } from '../follower/follower-rules.ts'
import type { Fetched } from '../messages.ts'
import type { Partition } from '../partition.ts'
import { divergence, emptyFetch, failedFetch } from '../requests/partition-read.ts'
import type { FetchOutcome } from '../requests/partition-read.ts'
import type { PeerLog, LogSummary } from './rules.ts'

/** `opening`: the replica will answer when it has recovered its log. */
export type ProbeResult = Omit<PeerLog, 'nodeId'> | 'opening' | 'refused'

export interface ProbeTarget {
  readonly partition: Partition
  /** The epoch of the election. A replica answers only in it, so no older leader changes its log. */
  readonly leaderEpoch: number
  readonly own: LogSummary
}

interface Probe {
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number
}
type ProbeResponse = Fetched['responses'][number]['partitions'][number]
type ProbeSequence = Generator<Probe, ProbeResult, ProbeResponse>

const TIMEOUT_MS = 5_000

/** True if a consumer's fetch is a probe. No real consumer fetches at that offset. */
export function isLogEndProbe({ fetchOffset, lastFetchedEpoch }: Probe): boolean {
  return fetchOffset === INT64_MAX && lastFetchedEpoch >= 0
}

/**
 * A follower's response to a probe. Unlike for a consumer, it also responds while it is outside the
 * ISR, and reports the log start of an empty log. Throws LogError.
 */
export function answerProbe(
  partition: Partition,
  { currentLeaderEpoch, lastFetchedEpoch }: Probe & { readonly currentLeaderEpoch: number },
): FetchOutcome {
  const errorCode = partition.checkEpoch(currentLeaderEpoch)
  if (errorCode !== 0) return failedFetch(errorCode)
  const end = divergence(partition.log, { lastFetchedEpoch, offset: INT64_MAX })
  if (end !== 'unknown') return emptyFetch(partition.replica, end)
  return { ...emptyFetch(partition.replica), errorCode: errorCodes.OFFSET_OUT_OF_RANGE }
}

/**
 * Probes all the partitions on one broker, with one request for each step. Rejects with RpcError.
 */
export async function probeAll<Asked extends ProbeTarget>(
  connection: NodeConnection,
  targets: readonly Asked[],
): Promise<Map<Asked, ProbeResult>> {
  const answers = new Map<Asked, ProbeResult>()
  let open = targets.map((target) => {
    const sequence = probeLog(target)
    return { target, sequence, step: sequence.next() }
  })
  while (open.length > 0) {
    const probed = await send(
      connection,
      open.flatMap(({ target, step }) => (step.done === true ? [] : [[target, step.value]])),
    )
    open = open.filter((one) => {
      const { topicId, index } = one.target.partition
      const found = probed.get(partitionKey(topicId, index))
      if (found === undefined) return false
      one.step = one.sequence.next(found)
      if (one.step.done === true) answers.set(one.target, one.step.value)
      return one.step.done !== true
    })
  }
  return answers
}

function* probeLog({ partition, leaderEpoch, own }: ProbeTarget): ProbeSequence {
  // Binary search: the peer's log has reached the epoch `reached`, but not `unreached`.
  let [reached, unreached] = [-1, leaderEpoch]
  let peerLog = { lastEpoch: -1, logStart: 0, logEnd: 0, highWatermark: 0, sharedEnd: own.logEnd }
  for (let epoch = Math.max(0, own.lastEpoch); ; epoch = Math.floor((reached + unreached) / 2)) {
    const found = yield { fetchOffset: INT64_MAX, lastFetchedEpoch: epoch }
    const { errorCode, divergingEpoch } = found
    if (errorCode === errorCodes.OFFSET_OUT_OF_RANGE) {
      unreached = epoch
      // Apache Kafka sends no offsets with an error.
      const logStart = Math.max(0, found.logStartOffset)
      if (reached < 0) peerLog = { ...peerLog, logStart, logEnd: logStart }
    } else if (errorCode === errorCodes.NONE && divergingEpoch.epoch >= 0) {
      reached = epoch
      const { highWatermark, logStartOffset: logStart } = found
      const { epoch: lastEpoch, endOffset: logEnd } = divergingEpoch
      peerLog = { ...peerLog, lastEpoch, logStart, logEnd, highWatermark }
      if (epoch === own.lastEpoch && partition.isUsable) {
        const ownEnd = partition.log.epochEndOffset(lastEpoch)
        peerLog.sharedEnd = truncationOffset(divergingEpoch, ownEnd, own.logEnd)
      }
    } else if (errorCode === errorCodes.NOT_LEADER_OR_FOLLOWER) return yield* probeAsConsumer(own)
    else return IS_OPENING.has(errorCode) ? 'opening' : 'refused'
    if (unreached - reached <= 1) return peerLog
  }
}

const IS_OPENING: ReadonlySet<number> = new Set([
  errorCodes.OFFSET_NOT_AVAILABLE,
  errorCodes.UNKNOWN_LEADER_EPOCH,
])

/**
 * The fallback for an older Highwater, which refuses probes while it is outside the ISR. It only
 * serves the records that it knows to be committed.
 */
function* probeAsConsumer({ lastEpoch, logEnd: sharedEnd }: LogSummary): ProbeSequence {
  const found = yield { fetchOffset: sharedEnd, lastFetchedEpoch: lastEpoch }
  const { errorCode, divergingEpoch, highWatermark, logStartOffset: logStart } = found
  if (errorCode !== 0 || divergingEpoch.epoch >= 0 || highWatermark <= sharedEnd) return 'refused'
  const logEnd = highWatermark
  return { lastEpoch: Math.max(0, lastEpoch), logStart, logEnd, highWatermark, sharedEnd }
}

/** Returns the answers by topic id and index. */
async function send(
  connection: NodeConnection,
  probes: ReadonlyArray<readonly [ProbeTarget, Probe]>,
): Promise<Map<string, ProbeResponse>> {
  const byTopic = Map.groupBy(probes, ([{ partition }]): Uuid => partition.topicId)
  const topics = Array.from(byTopic, ([topicId, ofTopic]) => ({
    topicId,
    partitions: ofTopic.map(([{ partition, leaderEpoch }, probe]) => ({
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
      partitions.map((found) => [partitionKey(topicId, found.partitionIndex), found] as const),
    ),
  )
}
