/**
 * Request and response schemas of AlterPartition, which a partition's leader sends to ask the
 * controller to change the ISR (KIP-497).
 *
 * - Version 2 is the oldest served. It has topic ids, and new errors for replicas that may not join
 *   the ISR (KIP-841).
 * - Version 3 adds the broker epoch of each member of the new ISR (KIP-903).
 */
import { array, field, int16, int32, int64, int8, message, uuid } from '#kafka/codec'
import { defineApi } from '../api.ts'

export const AlterPartitionRequest = message(
  { name: 'AlterPartitionRequest', key: 56, versions: [2, 3], flexibleSince: 0 },
  {
    brokerId: int32,
    brokerEpoch: field(int64, { default: -1 }),
    topics: array({
      topicId: uuid,
      partitions: array({
        partitionIndex: int32,
        leaderEpoch: int32,
        newIsr: field(array(int32), { until: 2 }),
        newIsrWithEpochs: field(
          array({ brokerId: int32, brokerEpoch: field(int64, { default: -1 }) }),
          { since: 3 },
        ),
        /** 0: recovered, 1: recovering from an unclean election. */
        leaderRecoveryState: field(int8),
        partitionEpoch: int32,
      }),
    }),
  },
)

export const AlterPartitionResponse = message(
  { name: 'AlterPartitionResponse', key: 56, versions: [2, 3], flexibleSince: 0 },
  {
    throttleTimeMs: field(int32),
    errorCode: int16,
    topics: array({
      topicId: uuid,
      partitions: array({
        partitionIndex: int32,
        errorCode: int16,
        leaderId: int32,
        leaderEpoch: int32,
        isr: array(int32),
        leaderRecoveryState: field(int8),
        partitionEpoch: int32,
      }),
    }),
  },
)

export const AlterPartitionApi = defineApi(AlterPartitionRequest, AlterPartitionResponse, {
  listeners: ['controller'],
  refuse: (_request, errorCode) => ({ errorCode, topics: [] }),
})
