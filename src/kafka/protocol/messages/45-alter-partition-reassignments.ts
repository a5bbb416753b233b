/**
 * Request and response schemas of AlterPartitionReassignments, which starts and cancels partition
 * reassignments (KIP-455).
 *
 * Version 1 can forbid a change of the replication factor.
 */
import { array, bool, field, int16, int32, message, nullable, string, text } from '#kafka/codec'
import { defineApi, mapPartitions } from '../api.ts'

export const AlterPartitionReassignmentsRequest = message(
  { name: 'AlterPartitionReassignmentsRequest', key: 45, versions: [0, 1], flexibleSince: 0 },
  {
    timeoutMs: field(int32, { default: 60000 }),
    allowReplicationFactorChange: field(bool, { since: 1, default: true }),
    topics: array({
      name: string,
      partitions: array({
        partitionIndex: int32,
        /** Null: cancel. */
        replicas: field(nullable(array(int32)), { default: null }),
      }),
    }),
  },
)

export const AlterPartitionReassignmentsResponse = message(
  { name: 'AlterPartitionReassignmentsResponse', key: 45, versions: [0, 1], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    allowReplicationFactorChange: field(bool, { since: 1, default: true }),
    errorCode: int16,
    errorMessage: nullable(text),
    responses: array({
      name: string,
      partitions: array({
        partitionIndex: int32,
        errorCode: int16,
        errorMessage: nullable(text),
      }),
    }),
  },
)

export const AlterPartitionReassignmentsApi = defineApi(
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
  {
    listeners: ['broker', 'controller'],
    refuse: ({ topics }, errorCode, errorMessage) => ({
      errorCode,
      errorMessage,
      responses: mapPartitions(topics, ({ partitionIndex }) => ({
        partitionIndex,
        errorCode,
        errorMessage,
      })),
    }),
  },
)
