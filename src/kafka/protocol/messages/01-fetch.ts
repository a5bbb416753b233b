/**
 * Request and response schemas of Fetch, which reads record batches from partitions. Consumers,
 * followers and observers of the metadata log all send it.
 *
 * - Version 4 is the oldest served. It has batches of format 2, the isolation level and aborted
 *   transactions.
 * - Version 5 adds the log start offset to the request and the response.
 * - Version 7 adds incremental fetch sessions (KIP-227).
 * - Version 9 adds the leader epoch that the sender knows (KIP-320).
 * - Version 10 may return zstd batches.
 * - Version 11 lets consumers fetch from the nearest replica, by rack (KIP-392).
 * - Version 12 switches to the flexible encoding, and detects diverging logs by the epoch of the
 *   last fetched batch. The response may name the leader, and a snapshot to load (KIP-595).
 * - Version 13 identifies topics by id instead of name (KIP-516).
 * - Version 14 may return OFFSET_MOVED_TO_TIERED_STORAGE (KIP-405).
 * - Version 15 adds the follower's broker epoch (KIP-903).
 * - Version 16 adds the leader's endpoint to the response (KIP-951).
 * - Version 17 adds the sender's directory id (KIP-853).
 * - Version 18 adds the high watermark that the sender knows (KIP-1166).
 */
import { INT32_MAX, INT64_MAX } from '#foundation/base'
import {
  array,
  field,
  int16,
  int32,
  int64,
  int8,
  message,
  nullable,
  records,
  string,
  struct,
  uuid,
} from '#kafka/codec'
import { defineApi, mapPartitions } from '../api.ts'

export const FetchRequest = message(
  { name: 'FetchRequest', key: 1, versions: [4, 18], flexibleSince: 12 },
  {
    clusterId: field(nullable(string), { since: 12, tag: 0, default: null }),
    /** -1: a consumer. */
    replicaId: field(int32, { until: 14, default: -1 }),
    replicaState: field(
      struct({
        replicaId: field(int32, { default: -1 }),
        replicaEpoch: field(int64, { default: -1 }),
      }),
      { since: 15, tag: 1 },
    ),
    maxWaitMs: int32,
    minBytes: int32,
    maxBytes: field(int32, { default: INT32_MAX }),
    /** 0: read uncommitted, 1: read committed. */
    isolationLevel: field(int8),
    /** 0: no session, or a new one. */
    sessionId: field(int32, { since: 7 }),
    /** -1: the last fetch of a session, or none is wanted; 0: the first one. */
    sessionEpoch: field(int32, { since: 7, default: -1 }),
    topics: array({
      topic: field(string, { until: 12 }),
      topicId: field(uuid, { since: 13 }),
      partitions: array({
        partition: int32,
        currentLeaderEpoch: field(int32, { since: 9, default: -1 }),
        fetchOffset: int64,
        lastFetchedEpoch: field(int32, { since: 12, default: -1 }),
        /** The follower's log start; -1 from consumers. */
        logStartOffset: field(int64, { since: 5, default: -1 }),
        partitionMaxBytes: int32,
        replicaDirectoryId: field(uuid, { since: 17, tag: 0 }),
        highWatermark: field(int64, { since: 18, tag: 1, default: INT64_MAX }),
      }),
    }),
    /** Partitions that leave the session. */
    forgottenTopicsData: field(
      array({
        topic: field(string, { until: 12 }),
        topicId: field(uuid, { since: 13 }),
        partitions: array(int32),
      }),
      { since: 7 },
    ),
    rackId: field(string, { since: 11 }),
  },
)

export const FetchResponse = message(
  { name: 'FetchResponse', key: 1, versions: [4, 18], flexibleSince: 12 },
  {
    throttleTimeMs: field(int32),
    errorCode: field(int16, { since: 7 }),
    sessionId: field(int32, { since: 7 }),
    responses: array({
      topic: field(string, { until: 12 }),
      topicId: field(uuid, { since: 13 }),
      partitions: array({
        partitionIndex: int32,
        errorCode: int16,
        highWatermark: int64,
        lastStableOffset: field(int64, { default: -1 }),
        logStartOffset: field(int64, { since: 5, default: -1 }),
        /** Set when the sender's log diverges from the leader's: truncate to here. */
        divergingEpoch: field(
          struct({
            epoch: field(int32, { default: -1 }),
            endOffset: field(int64, { default: -1 }),
          }),
          { since: 12, tag: 0 },
        ),
        currentLeader: field(
          struct({
            leaderId: field(int32, { default: -1 }),
            leaderEpoch: field(int32, { default: -1 }),
          }),
          { since: 12, tag: 1 },
        ),
        /** Set when the offset is gone: fetch this snapshot first. */
        snapshotId: field(
          struct({
            endOffset: field(int64, { default: -1 }),
            epoch: field(int32, { default: -1 }),
          }),
          { since: 12, tag: 2 },
        ),
        /** Null for read uncommitted. */
        abortedTransactions: nullable(array({ producerId: int64, firstOffset: int64 })),
        /** The replica that the consumer should fetch from next; -1 for this one. */
        preferredReadReplica: field(int32, { since: 11, default: -1 }),
        /** Whole batches; empty, not null, when there is nothing. */
        records,
      }),
    }),
    nodeEndpoints: field(
      array({
        nodeId: int32,
        host: string,
        port: int32,
        rack: field(nullable(string), { default: null }),
      }),
      { since: 16, tag: 0 },
    ),
  },
)

export const FetchApi = defineApi(FetchRequest, FetchResponse, {
  listeners: ['broker', 'controller'],
  refuse: ({ topics }, errorCode) => ({
    errorCode,
    responses: mapPartitions(topics, ({ partition }) => ({
      partitionIndex: partition,
      errorCode,
      highWatermark: -1,
      abortedTransactions: [],
      records: Buffer.alloc(0),
    })),
  }),
})
