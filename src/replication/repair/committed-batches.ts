import type { Uuid } from '../../base/index.ts'
import { errorName, FetchRequest, FetchResponse } from '../../protocol/index.ts'
import { RpcError } from '../../rpc/index.ts'
import type { NodeConnection } from '../../rpc/index.ts'

/** Topic ids alone name topics from here on; followers have answered for longer (KIP-392). */
const FETCH_VERSION_MIN = 13

export interface BatchesWanted {
  readonly topicId: Uuid
  readonly partition: number
  readonly offset: number
  readonly maxBytes: number
}

/**
 * Whole batches from the one with `offset` on that another replica knows to be committed: as a consumer gets them, so that it need not be the leader, and does
 * not take the request for a follower's acknowledgement. Empty where it has none. Rejects with RpcError, also when it refuses.
 */
export async function fetchCommitted(
  connection: NodeConnection,
  { topicId, partition, offset, maxBytes }: BatchesWanted,
  timeoutMs: number,
): Promise<Buffer> {
  if ((connection.versionOf(FetchRequest) ?? 0) < FETCH_VERSION_MIN) {
    throw new RpcError('UNSUPPORTED_VERSION', 'it serves no Fetch with topic ids')
  }
  const wanted = { partition, fetchOffset: offset, partitionMaxBytes: maxBytes }
  const answer = await connection.send(
    FetchRequest,
    FetchResponse,
    {
      maxWaitMs: 0,
      minBytes: 0,
      maxBytes,
      topics: [{ topicId, partitions: [wanted] }],
      forgottenTopicsData: [],
    },
    { timeoutMs },
  )
  const found = answer.responses[0]?.partitions[0]
  const errorCode = answer.errorCode === 0 ? found?.errorCode : answer.errorCode
  if (errorCode !== 0) {
    const name = errorCode === undefined ? 'nothing' : errorName(errorCode)
    throw new RpcError('BAD_RESPONSE', `it answers ${name} at offset ${offset}`)
  }
  return found?.records ?? Buffer.alloc(0)
}
