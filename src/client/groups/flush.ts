/**
 * Asks the brokers to flush a group's offsets, so that an offset reset survives a power cut of all
 * brokers.
 */
import { FlushGroupRequest, FlushGroupResponse } from '#kafka/protocol/extensions'
import { RpcError } from '#kafka/rpc'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError, KafkaError, UnreachableError } from '../errors.ts'

/** After this long, a broker with a working disk has flushed by itself. */
const TIMEOUT_MS = 10_000

/**
 * Apache Kafka cannot be asked. A broker that fails causes only a warning:
 * the offsets have moved, and a user who repeated a shift would move them twice.
 */
export async function flushGroup(
  client: ClusterClient,
  groupId: string,
  warn: (message: string) => void,
): Promise<void> {
  const flushAt = async (brokerId: number): Promise<void> => {
    const node = await client.node(brokerId)
    if (node.versionOf(FlushGroupRequest) === null) return
    const options = { timeoutMs: Math.min(client.timeoutMs, TIMEOUT_MS) }
    const answer = await node.send(FlushGroupRequest, FlushGroupResponse, { groupId }, options)
    checkError(answer.errorCode, `flush them on broker ${brokerId}`)
  }
  try {
    if ((await client.coordinator(groupId)).versionOf(FlushGroupRequest) === null) return
    const { brokers } = await client.metadata([])
    for (const outcome of await Promise.allSettled(brokers.map(({ nodeId }) => flushAt(nodeId))))
      if (outcome.status === 'rejected') throw outcome.reason
  } catch (error) {
    if (!(
      error instanceof KafkaError ||
      error instanceof UnreachableError ||
      error instanceof RpcError
    ))
      throw error
    warn(
      `A power cut in the next seconds may take back the new offsets of group '${groupId}'. ${error.message}`,
    )
  }
}
