/**
 * Finds the end of a partition, linearizably: it covers all that was confirmed before the call, even
 * if the broker that we take for the leader has been replaced and does not know it.
 */
import { isSameList } from '../../base/index.ts'
import { checkError, KafkaError } from '../../client/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { AppendAtEndRequest, AppendAtEndResponse } from '../../protocol/own/index.ts'
import { offsetTimestamps, sendListOffsets } from '../../rpc/index.ts'
import type { NodeConnection } from '../../rpc/index.ts'
import type { Decoded, Draft } from '../../wire/index.ts'
import type { Leadership, Partition } from './partition.ts'

/** Updates the partition's `start` and `end`. Rejects with LogError. */
export function sync(partition: Partition): Promise<void> {
  return partition.retry('find the end of', () => syncOnce(partition))
}

/** As {@link sync}, without retries. Also rejects with the client's errors. */
export function syncOnce(partition: Partition): Promise<void> {
  return partition.atLeader('sync', async (node, leadership) => {
    if (servesAppendAtEnd(node)) await sendAppendAtEnd(partition, node, {})
    else await readFromQuorum(partition, node, leadership)
  })
}

/** False for Apache Kafka, and for a Highwater whose version of it serves only the nodes. */
export function servesAppendAtEnd(node: NodeConnection): boolean {
  return (node.versionOf(AppendAtEndRequest) ?? 0) >= 1
}

/** The leader answers only after it has proved that it leads. Notes the ends that it reports. */
export async function sendAppendAtEnd(
  partition: Partition,
  node: NodeConnection,
  request: Partial<Draft<typeof AppendAtEndRequest>>,
): Promise<Decoded<typeof AppendAtEndResponse>> {
  const { end: knownEnd } = partition
  const answer = await node.send(AppendAtEndRequest, AppendAtEndResponse, {
    topicId: partition.topicId,
    partitionIndex: partition.index,
    offset: -1,
    lastEpoch: -1,
    batch: null,
    reservingId: -1,
    wantsRecords: false,
    ...request,
  })
  checkError(answer.errorCode, 'ask its leader', answer.errorMessage)
  noteProvenEnds(partition, knownEnd, answer.logStart, answer.highWatermark)
  return answer
}

/**
 * Apache Kafka has no such proof, so the client collects one. A later leader confirms a record only
 * when `min.insync.replicas` replicas have it, and they all know the later epoch then. So nothing was
 * confirmed in a later epoch if fewer than that many replicas can know of one.
 *
 * The leader of our epoch reports no end before it covers that of its predecessor (KIP-207).
 */
async function readFromQuorum(
  partition: Partition,
  leader: NodeConnection,
  leadership: Leadership,
): Promise<void> {
  const { topic, index, end: knownEnd } = partition
  const { leaderId, leaderEpoch, replicaNodes } = leadership
  const partitions = [{ topic: topic.name, partition: index, leaderEpoch }]
  const offsetAt = async (timestamp: number): Promise<number> => {
    const [answer] = await sendListOffsets(leader, { partitions, timestamp })
    checkError(answer?.errorCode ?? -1, 'ask its leader')
    return answer?.offset ?? -1
  }
  const agrees = async (brokerId: number): Promise<boolean> => {
    const seen = await partition.leadershipAt(brokerId)
    if (seen === null) return false
    return seen.leaderEpoch <= leaderEpoch && isSameList(seen.replicaNodes, replicaNodes)
  }
  const votes = replicaNodes.filter((id) => id !== leaderId).map(agrees)
  const [start, end] = await Promise.all([
    offsetAt(offsetTimestamps.EARLIEST),
    offsetAt(offsetTimestamps.LATEST),
    enoughOf(votes, replicaNodes.length - topic.minInsyncReplicas),
  ])
  noteProvenEnds(partition, knownEnd, start, end)
}

/** Resolves as soon as `count` votes are for, and rejects at the first one against. */
function enoughOf(votes: readonly Promise<boolean>[], count: number): Promise<void> {
  return new Promise((resolve, reject) => {
    let missing = count
    const fail = (): void => {
      const detail = 'too few of the replicas confirm it'
      reject(new KafkaError(errorCodes.NOT_LEADER_OR_FOLLOWER, 'trust its leader', detail))
    }
    const counted = votes.map(async (vote) => {
      if (!(await vote)) fail()
      else if (--missing === 0) resolve()
    })
    if (missing <= 0) resolve()
    void Promise.allSettled(counted).then(fail)
  })
}

/** @param knownEnd from before the request; the other two as the leader counts */
function noteProvenEnds(partition: Partition, knownEnd: number, start: number, end: number): void {
  const { base } = partition
  if (base + end < knownEnd) {
    throw partition.historyIsLost(`it ends at ${base + end}, but had reached ${knownEnd}`)
  }
  partition.noteEnds(base + start, base + end)
}
