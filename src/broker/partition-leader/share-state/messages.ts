/**
 * Packs calls to the share coordinator into one request for each group, and matches the results to
 * the calls. All five share-state APIs have the same shape.
 */
import type { Uuid } from '#foundation/base'
import { shareKeyOf } from '#kafka/coordinator-records/share-state'
import type { SharePartitionKey } from '#kafka/coordinator-records/share-state'
import type { NodeConnection } from '#kafka/rpc'
import type { BatchedApi } from '../peer-calls.ts'

type ByTopic<Item> = ReadonlyArray<{ readonly topicId: Uuid; readonly partitions: readonly Item[] }>

/** Sends the request of one group. Rejects with RpcError. */
export type SendState<Call, Result> = (
  connection: NodeConnection,
  request: { readonly groupId: string; readonly topics: ByTopic<Call> },
) => Promise<{ readonly results: ByTopic<Result & { readonly partition: number }> }>

export function stateApi<Call extends SharePartitionKey, Result>(
  send: SendState<Call, Result>,
): BatchedApi<Call, string, Result> {
  return {
    gathers: true,
    keyOf: shareKeyOf,
    async send(connection, calls) {
      const byKey = new Map<string, Result>()
      const byGroup = Map.groupBy(calls, ({ groupId }) => groupId)
      const sent = Array.from(byGroup, async ([groupId, own]) => {
        const byTopic = Map.groupBy(own, ({ topicId }) => topicId)
        const topics = Array.from(byTopic, ([topicId, partitions]) => ({ topicId, partitions }))
        const { results } = await send(connection, { groupId, topics })
        for (const { topicId, partitions } of results) {
          for (const one of partitions) {
            byKey.set(shareKeyOf({ groupId, topicId, partition: one.partition }), one)
          }
        }
      })
      await Promise.all(sent)
      return byKey
    },
  }
}
