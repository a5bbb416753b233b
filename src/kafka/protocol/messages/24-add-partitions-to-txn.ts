/**
 * Request and response schemas of AddPartitionsToTxn, which adds partitions to a transaction, or
 * verifies that they are in it.
 *
 * - Version 2 may return PRODUCER_FENCED.
 * - Version 3 switches to the flexible encoding, and is the last one for clients.
 * - Version 4 is for brokers. It holds several transactions, and can verify without adding
 *   (KIP-890).
 * - Version 5 may return TRANSACTION_ABORTABLE (KIP-890).
 */
import { array, bool, field, int16, int32, int64, message, string } from '#kafka/codec'
import { defineApi } from '../api.ts'

const addPartitionsToTxnTopic = { name: string, partitions: array(int32) }

const addPartitionsToTxnPartitionResult = { partitionIndex: int32, partitionErrorCode: int16 }

const addPartitionsToTxnTopicResult = {
  name: string,
  resultsByPartition: array(addPartitionsToTxnPartitionResult),
}

export const AddPartitionsToTxnRequest = message(
  { name: 'AddPartitionsToTxnRequest', key: 24, versions: [0, 5], flexibleSince: 3 },
  {
    transactions: field(
      array({
        transactionalId: string,
        producerId: int64,
        producerEpoch: int16,
        verifyOnly: field(bool),
        topics: array(addPartitionsToTxnTopic),
      }),
      { since: 4 },
    ),
    v3AndBelowTransactionalId: field(string, { until: 3 }),
    v3AndBelowProducerId: field(int64, { until: 3 }),
    v3AndBelowProducerEpoch: field(int16, { until: 3 }),
    v3AndBelowTopics: field(array(addPartitionsToTxnTopic), { until: 3 }),
  },
)

export const AddPartitionsToTxnResponse = message(
  { name: 'AddPartitionsToTxnResponse', key: 24, versions: [0, 5], flexibleSince: 3 },
  {
    throttleTimeMs: field(int32),
    errorCode: field(int16, { since: 4 }),
    resultsByTransaction: field(
      array({
        transactionalId: string,
        topicResults: array(addPartitionsToTxnTopicResult),
      }),
      { since: 4 },
    ),
    resultsByTopicV3AndBelow: field(array(addPartitionsToTxnTopicResult), { until: 3 }),
  },
)

export const AddPartitionsToTxnApi = defineApi(
  AddPartitionsToTxnRequest,
  AddPartitionsToTxnResponse,
  {
    refuse: ({ v3AndBelowTopics }, errorCode) => ({
      errorCode,
      resultsByTopicV3AndBelow: v3AndBelowTopics.map(({ name, partitions }) => ({
        name,
        resultsByPartition: partitions.map((partitionIndex) => ({
          partitionIndex,
          partitionErrorCode: errorCode,
        })),
      })),
    }),
  },
)
