/** Sends one Produce request, and reads its response. */
import { MetadataRequest, MetadataResponse, ProduceRequest, ProduceResponse } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import type { TopicMetadata } from '../cluster-client.ts'

/**
 * Who must have a batch before the response: all in-sync replicas (-1) or the leader (1). With 0
 * there is no response.
 */
export type Acks = -1 | 0 | 1

export interface SentBatch {
  readonly partition: number
  readonly batch: Buffer
}

export interface BatchResult {
  readonly partition: number
  readonly errorCode: number
  /** -1: unknown. */
  readonly baseOffset: number
  /** The leader's time at the append; -1 unless the topic has `LogAppendTime`. */
  readonly logAppendTimeMs: number
  readonly message: string | null
}

/** Sends one batch to each of several partitions that `node` leads. */
export async function sendBatches(
  node: NodeConnection,
  topic: TopicMetadata,
  batches: readonly SentBatch[],
  acks: Acks,
  timeoutMs: number,
): Promise<BatchResult[]> {
  const request = {
    acks,
    timeoutMs,
    topicData: [
      {
        name: topic.name ?? '',
        topicId: topic.topicId,
        partitionData: batches.map(({ partition, batch }) => ({
          index: partition,
          records: batch,
        })),
      },
    ],
  }
  if (acks === 0) {
    node.sendUnanswered(ProduceRequest, request)
    await waitUntilRead(node)
    return batches.map(({ partition }) => ({
      partition,
      errorCode: 0,
      baseOffset: -1,
      logAppendTimeMs: -1,
      message: null,
    }))
  }
  // Wait longer than the broker does, so that its timeout error can still arrive.
  const options = { timeoutMs: timeoutMs * 2 }
  const answer = await node.send(ProduceRequest, ProduceResponse, request, options)
  return answer.responses.flatMap(({ partitionResponses }) =>
    partitionResponses.map((it) => ({
      partition: it.index,
      errorCode: it.errorCode,
      baseOffset: it.baseOffset,
      logAppendTimeMs: it.logAppendTimeMs,
      message: it.recordErrors[0]?.batchIndexErrorMessage ?? it.errorMessage,
    })),
  )
}

/**
 * Waits until the node has read all earlier requests, which it reads in order. Otherwise the last
 * acks=0 batches could be lost when the process exits.
 */
async function waitUntilRead(node: NodeConnection): Promise<void> {
  await node.send(MetadataRequest, MetadataResponse, { topics: [] })
}
