/**
 * Finds the end of a partition, linearizably: it covers all that was confirmed before the call, even
 * if the broker that we take for the leader has been replaced and does not know it.
 */
import { isSameList } from '#foundation/base'
import type { Decoded, Draft } from '#kafka/codec'
import { errorCodes } from '#kafka/protocol'
import { AppendAtEndRequest, AppendAtEndResponse } from '#kafka/protocol/extensions'
import { offsetTimestamps, sendListOffsets } from '#kafka/rpc'
import type { NodeConnection } from '#kafka/rpc'
import { checkError, KafkaError } from '#client'
import type { Leadership, Partition } from './partition.ts'

/** Updates the partition's `start` and `end`. Rejects with LogError. */
export function sync(partition: Partition): Promise<void> {
  return partition.retry('find the end of', () => syncOnce(partition))
}

/** As {@link sync}, without retries. Also rejects with the client's errors. */
export function syncOnce(partition: Partition): Promise<void> {
  return partition.atLeader(async (node, leadership) => {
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
 * Apache Kafka has no such proof, so the client collects two from the replicas' metadata.
 *
 * - A later leader confirms a record only when `min.insync.replicas` replicas know its epoch. So it
 *   has confirmed none if fewer than that many can know of one. But that setting may have been
 *   lowered, or the partition reassigned.
 * - Only an in-sync replica can take over, so none has if they all know no later epoch. But the leader
 *   may not have heard that a replica has joined them.
 *
 * The leader of our epoch reports no end before it covers that of its predecessor (KIP-207).
 */
async function readFromQuorum(
  partition: Partition,
  leader: NodeConnection,
  leadership: Leadership,
): Promise<void> {
  const { topic, index, end: knownEnd } = partition
  const { leaderId, leaderEpoch } = leadership
  const partitions = [{ topic: topic.name, partition: index, leaderEpoch }]
  const offsetAt = async (timestamp: number): Promise<number> => {
    const [answer] = await sendListOffsets(leader, { partitions, timestamp })
    checkError(answer?.errorCode ?? -1, 'ask its leader')
    return answer?.offset ?? -1
  }
  const [start, end] = await Promise.all([
    offsetAt(offsetTimestamps.EARLIEST),
    offsetAt(offsetTimestamps.LATEST),
    checkNotReplaced(partition, leaderId, leaderEpoch),
  ])
  noteProvenEnds(partition, knownEnd, start, end)
}

async function checkNotReplaced(
  partition: Partition,
  leaderId: number,
  leaderEpoch: number,
): Promise<void> {
  const { minInsyncReplicas } = partition.topic
  const detail = 'too few of the replicas confirm it'
  const doubt = () => new KafkaError(errorCodes.NOT_LEADER_OR_FOLLOWER, 'trust its leader', detail)
  const own = await partition.leadershipAt(leaderId)
  if (own?.leaderEpoch !== leaderEpoch) throw doubt()
  const { replicaNodes, isrNodes } = own
  // Below min.insync.replicas, replicas outside the ISR may be elected too (KIP-966).
  const eligible = isrNodes.length < minInsyncReplicas ? replicaNodes : isrNodes
  const unheard = new Set(replicaNodes)
  await new Promise<void>((resolve, reject) => {
    const votes = replicaNodes.map(async (id) => {
      const seen = id === leaderId ? own : await partition.leadershipAt(id)
      if (seen === null || seen.leaderEpoch > leaderEpoch) return reject(doubt())
      if (!isSameList(seen.replicaNodes, replicaNodes)) return reject(doubt())
      unheard.delete(id)
      if (unheard.size < minInsyncReplicas && !eligible.some((it) => unheard.has(it))) resolve()
    })
    void Promise.allSettled(votes).then(() => unheard.size > 0 && reject(doubt()))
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
