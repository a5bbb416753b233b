/**
 * AppendAtEnd: compare-and-swap on a partition, for a state machine that runs on several nodes.
 * The sender says how far it has read. The leader appends its batch only if the log ends there,
 * and answers with the committed records from there on. So the sender learns who has won by reading.
 *
 * The answer covers all that was committed before the request arrived: the leader confirms that it
 * has not been replaced.
 *
 * Version 1 lets a writer fence earlier ones. The leader keeps the highest `writerEpoch` only in
 * memory, so each leadership has a new `fenceId`. A writer must look up elsewhere that its epoch is
 * still the highest before it uses a new id (`src/libraries/replicated-log/README.md`).
 *
 * It also has `logStartMax`, which makes the retries of an idempotent producer safe in a log that is
 * being trimmed. A replica knows producers from their batches, so it may not know one that has only
 * written below its log start.
 */
import {
  bool,
  field,
  int16,
  int32,
  int64,
  message,
  nullable,
  records,
  text,
  uuid,
} from '#kafka/codec'
import { defineApi } from '../api.ts'

export const AppendAtEndRequest = message(
  { name: 'AppendAtEndRequest', key: 32_006, versions: [0, 1], flexibleSince: 0 },
  {
    topicId: uuid,
    partitionIndex: int32,
    /** The sender has read all before this offset. -1: it has read nothing. */
    offset: int64,
    /** The leader epoch of the last batch that it has read, or -1. */
    lastEpoch: int32,
    /** Null only reads. */
    batch: records,
    /** The sender's node id if it has lost several times, or -1. If it loses again, others wait for its next try. */
    reservingId: int32,
    /** False for a sender that fetches. `lastEpoch` is then ignored, and `offset` may be any. */
    wantsRecords: field(bool, { since: 1, default: true }),
    /** From now on the leader refuses lower epochs, with PRODUCER_FENCED. -1: no fencing. */
    writerEpoch: field(int64, { since: 1, default: -1 }),
    /** With a `writerEpoch`, the batch is appended only if this is the leader's id. */
    fenceId: field(uuid, { since: 1 }),
    /** Replaces the condition of `offset`: appends at any end, unless the log starts later. -1: none. */
    logStartMax: field(int64, { since: 1, default: -1 }),
  },
)

export const AppendAtEndResponse = message(
  { name: 'AppendAtEndResponse', key: 32_006, versions: [0, 1], flexibleSince: 0 },
  {
    /** OFFSET_OUT_OF_RANGE: what the sender has read is not, or no longer, this log's history. */
    errorCode: int16,
    errorMessage: nullable(text),
    highWatermark: int64,
    /** They may end before the high watermark. */
    records,
    /** Where the batch is committed, be it as an earlier copy. -1 if the condition has failed. */
    baseOffset: field(int64, { since: 1, default: -1 }),
    logStart: field(int64, { since: 1, default: -1 }),
    /** Only for a request with a `writerEpoch`. */
    fenceId: field(uuid, { since: 1 }),
    /** Of the batch, if this very request has appended it. Its sender then need not fetch it. */
    leaderEpoch: field(int32, { since: 1, tag: 0, default: -1 }),
  },
)

export const AppendAtEndApi = defineApi(AppendAtEndRequest, AppendAtEndResponse, {
  refuse: (_request, errorCode, errorMessage) => ({
    errorCode,
    errorMessage,
    highWatermark: -1,
    records: null,
  }),
})
