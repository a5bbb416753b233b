/** Makes all brokers remove from their disks what some topics have deleted. */
import { partitionName } from '#foundation/base'
import type { Draft } from '#kafka/codec'
import { errorCodes } from '#kafka/protocol'
import { EraseRecordsRequest, EraseRecordsResponse } from '#kafka/protocol/extensions'
import type { NodeConnection } from '#kafka/rpc'
import { retry, withRetries } from '../backoff.ts'
import type { ClusterClient, ClusterMetadata } from '../cluster-client.ts'
import { checkError, KafkaError } from '../errors.ts'
import { listStartAndEndOffsets, partitionsOf } from '../offsets/resolve.ts'

/** A broker may have to copy a segment of each partition, or compact it. */
const REQUEST_TIMEOUT_MS = 10 * 60_000

/**
 * Resolves with the ids of the brokers, once none of them has the records that were deleted before
 * the call. If one fails, the others still erase theirs. Throws the client's errors.
 */
export async function eraseTopics(
  client: ClusterClient,
  names: readonly string[],
): Promise<number[]> {
  const unique = [...new Set(names)]
  const offsets = await withRetries(client, async () =>
    listStartAndEndOffsets(client, await partitionsOf(client, unique, null)),
  )
  const metadata = await client.metadata(unique)
  const topics = metadata.topics.map(({ name, errorCode, partitions }) => {
    checkError(errorCode, `erase topic '${name}'`)
    return {
      name: name ?? '',
      partitions: partitions.map(({ partitionIndex }) => {
        const { start = 0, end = 0 } = offsets.get(partitionName(name ?? '', partitionIndex)) ?? {}
        return { partitionIndex, start, end }
      }),
    }
  })
  const ids = brokersToAsk(metadata)
  const outcomes = await Promise.allSettled(
    ids.map((id) => retry(client, () => eraseAt(client, id, { topics }))),
  )
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason
  return ids.sort((a, b) => a - b)
}

/** Changes nothing. Returns an error for each broker that cannot erase now. */
export async function erasureObstacles(
  client: ClusterClient,
  names: readonly string[],
): Promise<Error[]> {
  const ids = brokersToAsk(await client.metadata([...new Set(names)]))
  const outcomes = await Promise.allSettled(ids.map((id) => erasingBroker(client, id)))
  return outcomes.flatMap((it) => (it.status === 'rejected' ? [it.reason as Error] : []))
}

function brokersToAsk({ brokers, topics }: ClusterMetadata): number[] {
  const replicaIds = topics.flatMap((it) => it.partitions.flatMap((one) => one.replicaNodes))
  return [...new Set([...brokers.map(({ nodeId }) => nodeId), ...replicaIds])]
}

function actionAt(brokerId: number): string {
  return `erase deleted records on broker ${brokerId}`
}

async function erasingBroker(client: ClusterClient, brokerId: number): Promise<NodeConnection> {
  const action = actionAt(brokerId)
  const { brokers } = await client.metadata([])
  if (!brokers.some(({ nodeId }) => nodeId === brokerId))
    throw new KafkaError(errorCodes.REPLICA_NOT_AVAILABLE, action, 'it is offline')
  const node = await client.node(brokerId, 'erase')
  if (node.versionOf(EraseRecordsRequest) === null) {
    const reason = 'it is Apache Kafka, which removes only whole segments'
    throw new KafkaError(errorCodes.UNSUPPORTED_VERSION, action, reason)
  }
  return node
}

async function eraseAt(
  client: ClusterClient,
  brokerId: number,
  request: Draft<typeof EraseRecordsRequest>,
): Promise<void> {
  const node = await erasingBroker(client, brokerId)
  const options = { timeoutMs: Math.max(client.timeoutMs, REQUEST_TIMEOUT_MS) }
  const answer = await node.send(EraseRecordsRequest, EraseRecordsResponse, request, options)
  checkError(answer.errorCode, actionAt(brokerId), answer.errorMessage)
}
