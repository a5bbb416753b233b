/**
 * Handlers for the APIs with which other brokers initialize, read, write, delete and summarize
 * share-partition state at the share coordinator (KIP-932).
 */
import type { Uuid } from '#foundation/base'
import { Yielder } from '#foundation/io'
import type { SharePartitionKey } from '#kafka/coordinator-records/share-state'
import {
  DeleteShareGroupStateApi,
  InitializeShareGroupStateApi,
  ReadShareGroupStateApi,
  ReadShareGroupStateSummaryApi,
  WriteShareGroupStateApi,
} from '#kafka/protocol'
import { shareStateRequests } from '#broker/coordinators/share-state'
import type { StateRequest, StateResult } from '#broker/coordinators/share-state'
import { requireClusterAcl } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { Handler, RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'

export const shareStateHandlers: readonly Handler[] = [
  defineHandler(InitializeShareGroupStateApi, {
    authorize: requireClusterAcl('CLUSTER_ACTION'),
    handle: (...args) => forEachPartition(shareStateRequests.initialize, ...args),
  }),

  defineHandler(ReadShareGroupStateApi, {
    authorize: requireClusterAcl('CLUSTER_ACTION'),
    handle: (...args) => forEachPartition(shareStateRequests.read, ...args),
  }),

  defineHandler(WriteShareGroupStateApi, {
    authorize: requireClusterAcl('CLUSTER_ACTION'),
    handle(broker, request, context) {
      const response = forEachPartition(shareStateRequests.write, broker, request, context)
      // `allowNextRequest` lets the next pipelined request on this connection start before this one
      // has its response. That avoids head-of-line blocking between groups, and is safe because the
      // writes need no ordering.
      context.order.allowNextRequest()
      return response
    },
  }),

  defineHandler(DeleteShareGroupStateApi, {
    authorize: requireClusterAcl('CLUSTER_ACTION'),
    handle: (...args) => forEachPartition(shareStateRequests.delete, ...args),
  }),

  defineHandler(ReadShareGroupStateSummaryApi, {
    authorize: requireClusterAcl('CLUSTER_ACTION'),
    handle: (...args) => forEachPartition(shareStateRequests.summary, ...args),
  }),
]

interface ShareStateRequestBody<Item> {
  readonly groupId: string
  readonly topics: ReadonlyArray<{ readonly topicId: Uuid; readonly partitions: readonly Item[] }>
}

/**
 * Submits the operation for all partitions before it awaits any result, so that their writes are
 * committed together.
 */
async function forEachPartition<Item extends { partition: number }, Result extends StateResult>(
  operation: StateRequest<NoInfer<Item> & SharePartitionKey, Result>,
  { shareCoordinator }: Broker,
  { groupId, topics }: ShareStateRequestBody<Item>,
  { scheduler }: RequestContext,
) {
  const partitionRequests = topics.flatMap(({ topicId, partitions }) =>
    partitions.map((item) => ({ ...item, groupId, topicId })),
  )
  const partitionResults = await new Yielder(scheduler).all(
    partitionRequests,
    async (partitionRequest) => ({
      ...(await shareCoordinator.submit(operation, partitionRequest)),
      partition: partitionRequest.partition,
    }),
  )
  let end = 0
  return {
    results: topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitionResults.slice(end, (end += partitions.length)),
    })),
  }
}
