/**
 * Highwater 0.1 has no APIs of its own. It hides each such request in one of Kafka's, the carrier.
 * This file translates in both directions, so no handler and no sender knows these forms:
 * `server/handlers/legacy-encodings.ts` applies it to what arrives, and `rpc/node-connection.ts` to
 * what goes to a node that does not list the API. Apache Kafka takes each form without harm.
 */
import { ZERO_UUID } from '../../base/index.ts'
import { int16, int64, message, nullable, Reader, string, WireError } from '../../wire/index.ts'
import type { Decoded, Draft } from '../../wire/index.ts'
import type { Api } from '../api.ts'
import { errorCodes } from '../error-codes.ts'
import { encodeResponse } from '../frame.ts'
import { RequestHeader } from '../headers.ts'
import * as kafka from '../messages/index.ts'
import { HttpCallApi, HttpCallResponse } from './32001-http-call.ts'
import * as act from './32002-act-as-user.ts'
import * as restore from './32003-restore-append.ts'
import * as hold from './32004-hold-transactions.ts'
import * as load from './32005-load-share-partitions.ts'

/** How version 0 of one of our APIs travels to and from Highwater 0.1. */
export interface LegacyEncoding {
  readonly api: Api
  /** `api` itself if older nodes serve it without listing it. */
  readonly carrierApi: Api
  /** The first version of the carrier that can take it. */
  readonly carrierSince: number
  /** For a node: our request in a carrier's. Null if that means what it means in Kafka. */
  unpackRequest(carried: unknown, clientId: string): unknown
  /** For a node: the carrier's response. */
  packResponse(response: unknown, carried: unknown): unknown
  /** For a sender. */
  packRequest(request: unknown): unknown
  /** For a sender. */
  unpackResponse(carried: unknown, request: unknown): unknown
}

const httpCallUnlisted: LegacyEncoding = {
  api: HttpCallApi,
  carrierApi: HttpCallApi,
  carrierSince: 0,
  unpackRequest: () => null,
  packResponse: (response) => response,
  packRequest: (request) => request,
  unpackResponse: (response) => response,
}

// ActAsUser is one more SaslAuthenticate, whose bytes begin with a mark.

const USER_MARK = 32_000
const MarkedUser = message(
  { name: 'ConsoleUser', versions: [0, 0] },
  { mark: int16, principal: string, clientHost: string, secret: string },
)

function hasUserMark(data: Buffer): boolean {
  return data.length >= 2 && data.readInt16BE(0) === USER_MARK
}

export const actAsUserInSasl = {
  api: act.ActAsUserApi,
  carrierApi: kafka.SaslAuthenticateApi,
  carrierSince: 0,
  /** Throws WireError. */
  unpackRequest: ({ authBytes }: Decoded<typeof kafka.SaslAuthenticateRequest>) =>
    hasUserMark(authBytes) ? MarkedUser.decode(new Reader(authBytes), 0) : null,
  packResponse: ({ errorCode }: Draft<typeof act.ActAsUserResponse>) =>
    ({ errorCode, errorMessage: null, authBytes: Buffer.alloc(0) }) satisfies Draft<
      typeof kafka.SaslAuthenticateResponse
    >,
  packRequest: (user: Draft<typeof act.ActAsUserRequest>) => ({
    authBytes: MarkedUser.toBuffer(0, { ...user, mark: USER_MARK }),
  }),
  unpackResponse: ({ errorCode }: Decoded<typeof kafka.SaslAuthenticateResponse>) => ({
    errorCode,
  }),
}

/**
 * A still earlier console puts its marked user in front of every frame. It is not served, but its
 * HttpCall gets an error that its page shows. Returns null for any other frame. Throws WireError.
 */
export function refusePrefixedFrame(frame: Buffer): Buffer[] | null {
  if (!hasUserMark(frame)) return null
  const reader = new Reader(frame)
  MarkedUser.decode(reader, 0)
  const { requestApiKey, correlationId } = RequestHeader.decode(reader, 1)
  const error = 'this broker runs a later version of Highwater than the console; use its console'
  if (requestApiKey !== HttpCallApi.key) throw new WireError(`Cannot serve a console: ${error}`)
  const body = Buffer.from(JSON.stringify({ error }))
  return encodeResponse(HttpCallResponse, 0, correlationId, { status: 426, body })
}

// RestoreAppend is a Produce with a value of `acks` that other brokers refuse. A partition's
// `records` are a header and the batches. One partition of no topic stands for no partitions.

const RESTORE_ACKS = -32_000
const StepHeader = message(
  { name: 'RestoreStep', versions: [0, 0], flexibleSince: 0 },
  { after: int64, ending: nullable(restore.restoreEnding) },
)

type Produce = Decoded<typeof kafka.ProduceRequest>
type RestoreAppend = Decoded<typeof restore.RestoreAppendRequest>

const restoreInProduce: LegacyEncoding = {
  api: restore.RestoreAppendApi,
  carrierApi: kafka.ProduceApi,
  carrierSince: 13,
  unpackRequest({ acks, timeoutMs, topicData }: Produce): RestoreAppend | null {
    const topic = acks === RESTORE_ACKS && topicData.length === 1 ? topicData[0] : undefined
    if (topic === undefined) return null
    const { topicId, partitionData } = topic
    if (topicId === ZERO_UUID) return { timeoutMs, topicId, partitions: [] }
    try {
      return { timeoutMs, topicId, partitions: partitionData.map(unpackStep) }
    } catch (error) {
      if (error instanceof WireError) return null
      throw error
    }
  },
  packResponse(
    { errorCode, partitions }: Draft<typeof restore.RestoreAppendResponse>,
    { topicData }: Produce,
  ): Draft<typeof kafka.ProduceResponse> {
    const responses = topicData.map(({ topicId, partitionData }) => ({
      topicId,
      partitionResponses: partitionData.map(({ index }, at) => ({
        index,
        errorCode: partitions[at]?.errorCode ?? errorCode,
        errorMessage: partitions[at]?.errorMessage ?? null,
        baseOffset: partitions[at]?.logEnd ?? -1,
      })),
    }))
    return { responses }
  },
  packRequest({
    timeoutMs,
    topicId,
    partitions,
  }: RestoreAppend): Draft<typeof kafka.ProduceRequest> {
    const partitionData = partitions.map((step) => ({
      index: step.partitionIndex,
      records: [StepHeader.toBuffer(0, step), step.batches],
    }))
    const noTopic = { topicId: ZERO_UUID, partitionData: [{ index: 0, records: [] }] }
    const topic = partitions.length === 0 ? noTopic : { topicId, partitionData }
    return { acks: RESTORE_ACKS, timeoutMs, topicData: [topic] }
  },
  unpackResponse(
    { throttleTimeMs, responses }: Decoded<typeof kafka.ProduceResponse>,
    request: RestoreAppend,
  ): Decoded<typeof restore.RestoreAppendResponse> {
    const partitions = (responses[0]?.partitionResponses ?? []).map((result) => ({
      partitionIndex: result.index,
      errorCode: result.errorCode,
      errorMessage: result.errorMessage,
      logEnd: result.baseOffset,
    }))
    if (request.partitions.length > 0) return { throttleTimeMs, errorCode: 0, partitions }
    const errorCode = partitions[0]?.errorCode ?? errorCodes.UNKNOWN_SERVER_ERROR
    return { throttleTimeMs, errorCode, partitions: [] }
  },
}

function unpackStep({ index, records }: Produce['topicData'][number]['partitionData'][number]) {
  const reader = new Reader(records ?? Buffer.alloc(0))
  const header = StepHeader.decode(reader, 0)
  return { partitionIndex: index, ...header, batches: reader.buffer.subarray(reader.position) }
}

// HoldTransactions is the archiver's ListOffsets for the ends of `__transaction_state`, with
// `holdMs` as its timeout. Other brokers just answer it.

export const ARCHIVER_CLIENT_ID = /^broker-\d+-backup$/
const TRANSACTIONS_TOPIC = '__transaction_state'
const LATEST = -1

type HoldTransactions = Decoded<typeof hold.HoldTransactionsRequest>

const holdInListOffsets: LegacyEncoding = {
  api: hold.HoldTransactionsApi,
  carrierApi: kafka.ListOffsetsApi,
  carrierSince: 1,
  unpackRequest(
    { topics, timeoutMs }: Decoded<typeof kafka.ListOffsetsRequest>,
    clientId: string,
  ): HoldTransactions | null {
    const topic = topics.length === 1 ? topics[0] : undefined
    if (topic?.name !== TRANSACTIONS_TOPIC || !ARCHIVER_CLIENT_ID.test(clientId)) return null
    const { partitions } = topic
    const asksForEnds = partitions.every(({ timestamp }) => timestamp === LATEST)
    return asksForEnds ? { holdMs: timeoutMs, partitions } : null
  },
  packResponse({
    partitions,
  }: Draft<typeof hold.HoldTransactionsResponse>): Draft<typeof kafka.ListOffsetsResponse> {
    return { topics: [{ name: TRANSACTIONS_TOPIC, partitions }] }
  },
  packRequest({ holdMs, partitions }: HoldTransactions): Draft<typeof kafka.ListOffsetsRequest> {
    const ends = partitions.map((partition) => ({ ...partition, timestamp: LATEST }))
    const topics = [{ name: TRANSACTIONS_TOPIC, partitions: ends }]
    return { replicaId: -1, isolationLevel: 0, timeoutMs: holdMs, topics }
  },
  unpackResponse({
    topics,
  }: Decoded<typeof kafka.ListOffsetsResponse>): Decoded<typeof hold.HoldTransactionsResponse> {
    return { partitions: topics[0]?.partitions ?? [] }
  },
}

// LoadSharePartitions is a ShareFetch that closes a session which cannot exist.

const NO_SESSION = { memberId: 'highwater-reminder-AAA', shareSessionEpoch: -1 }

type LoadSharePartitions = Decoded<typeof load.LoadSharePartitionsRequest>

const loadInShareFetch: LegacyEncoding = {
  api: load.LoadSharePartitionsApi,
  carrierApi: kafka.ShareFetchApi,
  carrierSince: 1,
  unpackRequest(request: Decoded<typeof kafka.ShareFetchRequest>): LoadSharePartitions | null {
    const { groupId, memberId, shareSessionEpoch } = request
    if (memberId !== NO_SESSION.memberId || shareSessionEpoch !== NO_SESSION.shareSessionEpoch) {
      return null
    }
    const topics = request.topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map(({ partitionIndex }) => partitionIndex),
    }))
    return { groupId: groupId ?? '', topics }
  },
  packResponse(
    { errorCode }: Draft<typeof load.LoadSharePartitionsResponse>,
    carried: Decoded<typeof kafka.ShareFetchRequest>,
  ) {
    return kafka.ShareFetchApi.refuse(carried, errorCode)
  },
  packRequest({ groupId, topics }: LoadSharePartitions): Draft<typeof kafka.ShareFetchRequest> {
    const named = topics.map(({ topicId, partitions }) => ({
      topicId,
      partitions: partitions.map((partitionIndex) => ({
        partitionIndex,
        acknowledgementBatches: [],
      })),
    }))
    const nothing = { maxWaitMs: 0, minBytes: 0, maxRecords: 0, batchSize: 0 }
    return { groupId, ...NO_SESSION, ...nothing, topics: named, forgottenTopicsData: [] }
  },
  unpackResponse({ errorCode }: Decoded<typeof kafka.ShareFetchResponse>) {
    return { errorCode }
  },
}

export const legacyEncodings: readonly LegacyEncoding[] = [
  httpCallUnlisted,
  actAsUserInSasl,
  restoreInProduce,
  holdInListOffsets,
  loadInShareFetch,
]
