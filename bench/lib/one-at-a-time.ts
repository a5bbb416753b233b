/** Single requests to a partition's leader, and how long they take. All throw at an error code. */
import { FetchRequest, FetchResponse, ProduceRequest, ProduceResponse } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { median } from './figures.ts'
import { fetchRequest } from './frames.ts'

/** The last version of Produce and of Fetch that has topic names instead of ids. */
const BY_NAME = { versionMax: 12 }

export interface LedPartition {
  readonly topic: string
  readonly partition: number
  /** Of its leader. */
  readonly port: number
}

export async function ledPartitions(client: ClusterClient, topic: string): Promise<LedPartition[]> {
  const found: LedPartition[] = []
  for (const { partitionIndex, leaderId } of (await client.topic(topic)).partitions) {
    found.push({ topic, partition: partitionIndex, port: (await client.node(leaderId)).port })
  }
  return found
}

/** With acks=all. Returns the offset of the batch. */
export async function produceTo(
  node: NodeConnection,
  { topic, partition }: LedPartition,
  batch: Buffer,
): Promise<number> {
  const topicData = [{ name: topic, partitionData: [{ index: partition, records: batch }] }]
  const request = { acks: -1, timeoutMs: 30_000, topicData }
  const { responses } = await node.send(ProduceRequest, ProduceResponse, request, BY_NAME)
  const { errorCode = -1, baseOffset = -1 } = responses[0]?.partitionResponses[0] ?? {}
  checkError(errorCode, `produce to ${topic}-${partition}`)
  return baseOffset
}

/** Returns false if no record came while the {@link fetchRequest} waited. */
export async function fetchFrom(
  node: NodeConnection,
  { topic, partition }: LedPartition,
  fetchOffset: number,
): Promise<boolean> {
  const request = fetchRequest(topic, partition, fetchOffset)
  const { responses } = await node.send(FetchRequest, FetchResponse, request, BY_NAME)
  const { errorCode = -1, records } = responses[0]?.partitions[0] ?? {}
  checkError(errorCode, `fetch from ${topic}-${partition}`)
  return Buffer.isBuffer(records) && records.length > 0
}

/** Repeats `step` for `durationMs`, and returns the median of its times. */
export async function medianMs(durationMs: number, step: () => Promise<unknown>): Promise<number> {
  const timesMs: number[] = []
  const endMs = performance.now() + durationMs
  do {
    const startMs = performance.now()
    await step()
    timesMs.push(performance.now() - startMs)
  } while (performance.now() < endMs)
  return median(timesMs)
}
