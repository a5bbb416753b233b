/** Makes all brokers remove from their disks what some topics have deleted. */
import { partitionName } from '../../base/index.ts'
import { EraseRecordsRequest, EraseRecordsResponse } from '../../protocol/extensions/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { Draft } from '../../wire/index.ts'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError, KafkaError } from '../errors.ts'
import { listStartAndEndOffsets, partitionsOf } from '../offsets/resolve.ts'
import { retry, withRetries } from '../backoff.ts'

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
  const { brokers, topics: described } = await client.metadata(unique)
  const topics = described.map(({ name, errorCode, partitions }) => {
    checkError(errorCode, `erase topic '${name}'`)
    return {
      name: name ?? '',
      partitions: partitions.map(({ partitionIndex }) => {
        const { start = 0, end = 0 } = offsets.get(partitionName(name ?? '', partitionIndex)) ?? {}
        return { partitionIndex, start, end }
      }),
    }
  })
  const replicaIds = described.flatMap((it) => it.partitions.flatMap((one) => one.replicaNodes))
  const ids = [...new Set([...brokers.map(({ nodeId }) => nodeId), ...replicaIds])]
  const outcomes = await Promise.allSettled(
    ids.map((id) => retry(client, () => eraseAt(client, id, { topics }))),
  )
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason
  return ids.sort((a, b) => a - b)
}

async function eraseAt(
  client: ClusterClient,
  brokerId: number,
  request: Draft<typeof EraseRecordsRequest>,
): Promise<void> {
  const action = `erase deleted records on broker ${brokerId}`
  const { brokers } = await client.metadata([])
  if (!brokers.some(({ nodeId }) => nodeId === brokerId))
    throw new KafkaError(errorCodes.REPLICA_NOT_AVAILABLE, action, 'it is offline')
  const node = await client.node(brokerId, 'erase')
  if (node.versionOf(EraseRecordsRequest) === null) {
    const reason = 'it is Apache Kafka or an older Highwater, which removes only whole segments'
    throw new KafkaError(errorCodes.UNSUPPORTED_VERSION, action, reason)
  }
  const options = { timeoutMs: Math.max(client.timeoutMs, REQUEST_TIMEOUT_MS) }
  const answer = await node.send(EraseRecordsRequest, EraseRecordsResponse, request, options)
  checkError(answer.errorCode, action, answer.errorMessage)
}
