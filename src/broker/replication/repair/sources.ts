/** Chooses the replicas from which to repair a corrupt range of a log, and fetches from them. */
import type { Uuid } from '#foundation/base'
import type { PartitionImage } from '#kafka/metadata'
import { errorName, FetchRequest, FetchResponse } from '#kafka/protocol'
import { RpcError } from '#kafka/rpc'
import type { NodeConnection } from '#kafka/rpc'

/** The first Fetch version with topic ids. Followers serve it too (KIP-392). */
const FETCH_VERSION_MIN = 13

/**
 * Lists the other live replicas in order of preference: the leader, the ISR, then the rest. An
 * out-of-sync replica may still have old records. Fetching from it is safe, because the log
 * validates the batches regardless of their source.
 */
export function repairSources(
  { replicas, isr, leader }: Pick<PartitionImage, 'replicas' | 'isr' | 'leader'>,
  nodeId: number,
  isAlive: (brokerId: number) => boolean,
): number[] {
  const rankOf = (id: number): number => (id === leader ? 0 : isr.includes(id) ? 1 : 2)
  return replicas
    .filter((id) => id !== nodeId && isAlive(id))
    .toSorted((a, b) => rankOf(a) - rankOf(b))
}

export interface RepairFetchRange {
  readonly topicId: Uuid
  readonly partition: number
  readonly offset: number
  readonly maxBytes: number
}

/**
 * Fetches committed batches from another replica, starting with the one that contains `offset`.
 * Fetches as a consumer, so that a follower can answer and a leader does not count the request as
 * an acknowledgement. Returns an empty buffer if the replica has none. Rejects with RpcError, also
 * for an error code in the response.
 */
export async function fetchCommitted(
  connection: NodeConnection,
  { topicId, partition, offset, maxBytes }: RepairFetchRange,
  timeoutMs: number,
): Promise<Buffer> {
  if ((connection.versionOf(FetchRequest) ?? 0) < FETCH_VERSION_MIN) {
    throw new RpcError('UNSUPPORTED_VERSION', 'it does not support Fetch with topic ids')
  }
  const fetchPartition = { partition, fetchOffset: offset, partitionMaxBytes: maxBytes }
  const response = await connection.send(
    FetchRequest,
    FetchResponse,
    {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes,
      topics: [{ topicId, partitions: [fetchPartition] }],
      forgottenTopicsData: [],
    },
    { timeoutMs },
  )
  const partitionResponse = response.responses[0]?.partitions[0]
  const errorCode = response.errorCode === 0 ? partitionResponse?.errorCode : response.errorCode
  if (errorCode !== 0) {
    const name = errorCode === undefined ? 'no partition data' : errorName(errorCode)
    throw new RpcError('BAD_RESPONSE', `it returned ${name} for offset ${offset}`)
  }
  return partitionResponse?.records ?? Buffer.alloc(0)
}
