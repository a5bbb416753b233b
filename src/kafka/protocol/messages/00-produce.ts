/**
 * Request and response schemas of Produce, which appends record batches to partitions that this
 * broker leads, at most one batch per partition.
 *
 * - Version 3 is the oldest served. It has a transactional id, and only batches of format 2.
 *   Versions 0 to 2 are advertised too: see ProduceApi.
 * - Version 5 adds the log start offset to the response.
 * - Version 7 allows zstd.
 * - Version 8 reports which records were refused, and why.
 * - Version 9 switches to the flexible encoding.
 * - Version 10 names the leader and its endpoint with NOT_LEADER_OR_FOLLOWER (KIP-951).
 * - Version 11 may return TRANSACTION_ABORTABLE (KIP-890).
 * - Version 12 also adds the partition to the producer's transaction (KIP-890).
 * - Version 13 identifies topics by id instead of name (KIP-516).
 */
import {
  array,
  field,
  int16,
  int32,
  int64,
  message,
  nullable,
  records,
  string,
  struct,
  text,
  uuid,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

export const ProduceRequest = message(
  { name: 'ProduceRequest', key: 0, versions: [3, 13], flexibleSince: 9 },
  {
    transactionalId: field(nullable(string), { default: null }),
    /** -1: all in-sync replicas; 0: no answer at all; 1: the leader alone. */
    acks: int16,
    timeoutMs: int32,
    topicData: array({
      name: field(string, { until: 12 }),
      topicId: field(uuid, { since: 13 }),
      partitionData: array({
        index: int32,
        /** One batch; null from clients whose batch failed before it was sent. */
        records,
      }),
    }),
  },
)

export const ProduceResponse = message(
  { name: 'ProduceResponse', key: 0, versions: [3, 13], flexibleSince: 9 },
  {
    responses: array({
      name: field(string, { until: 12 }),
      topicId: field(uuid, { since: 13 }),
      partitionResponses: array({
        index: int32,
        errorCode: int16,
        /** Offset of the first record of the batch. */
        baseOffset: int64,
        /** -1 unless the topic uses LogAppendTime. */
        logAppendTimeMs: field(int64, { default: -1 }),
        logStartOffset: field(int64, { since: 5, default: -1 }),
        recordErrors: field(
          array({
            /** Index of the record in its batch. */
            batchIndex: int32,
            batchIndexErrorMessage: field(nullable(text), { default: null }),
          }),
          { since: 8 },
        ),
        errorMessage: field(nullable(text), { since: 8, default: null }),
        currentLeader: field(
          struct({
            leaderId: field(int32, { default: -1 }),
            leaderEpoch: field(int32, { default: -1 }),
          }),
          { since: 10, tag: 0 },
        ),
      }),
    }),
    throttleTimeMs: field(int32),
    nodeEndpoints: field(
      array({
        nodeId: int32,
        host: string,
        port: int32,
        rack: field(nullable(string), { default: null }),
      }),
      { since: 10, tag: 0 },
    ),
  },
)

export const ProduceApi = defineApi(ProduceRequest, ProduceResponse, {
  // librdkafka before 2.11 compresses only when version 0 is advertised (KAFKA-18659); 0 to 2 are
  // refused all the same.
  advertised: [0, 13],
  refuse: ({ topicData }, errorCode, errorMessage) => ({
    responses: topicData.map(({ name, topicId, partitionData }) => ({
      name,
      topicId,
      partitionResponses: partitionData.map(({ index }) => ({
        index,
        errorCode,
        errorMessage,
        baseOffset: -1,
      })),
    })),
  }),
})
