/**
 * Produce (0): validates each batch, appends it, and responds when `acks` is satisfied.
 *
 * Compressed batches may first be decompressed and scanned on worker threads, which return a
 * summary of each batch for validation. For each partition, `findWritable` then checks
 * authorization and leadership, and `#validateAndAppend` runs the other checks. The append goes
 * through `appendInOrder` and `Partition.append` to `broker/replication/leader/append.ts`, and the request
 * then waits in `PendingAcks`, the equivalent of Kafka's produce purgatory.
 *
 * acks=0 gets no response. acks=1 waits for the leader's write, and with `flush.before.ack` for its
 * fsync. acks=all waits for the high watermark.
 */
import { Yielder } from '#foundation/io'
import { WireError } from '#kafka/codec'
import type { Decoded, Draft } from '#kafka/codec'
import { errorCodes, errorMessage, ProduceApi } from '#kafka/protocol'
import type { ProduceRequest, ProduceResponse } from '#kafka/protocol'
import {
  BATCH_HEADER_SIZE,
  checkProduced,
  isCompressedBatch,
  isTransactional,
  readBatchHeader,
} from '#kafka/records'
import type { BatchValidationConfig, BatchRefusal, BatchSummary } from '#kafka/records'
import { authorizeTopicRef, findTopic, findWritable } from '#broker/partition-leader'
import type { PartitionOrError, TopicRef } from '#broker/partition-leader'
import { AbandonedAppends, PendingAcks } from '#broker/replication'
import type { Acks, Partition, PendingAck } from '#broker/replication'
import { topicAuthorizerFor } from '../authorization.ts'
import { LeadershipUnconfirmedError } from '../connections/leadership-unconfirmed.ts'
import { defineHandler } from '../handler.ts'
import type { HandlerResult, RequestContext } from '../handler.ts'
import { needsLeaderHint, LeaderHints } from '../leader-hints.ts'
import { verifyProduce, rejectTransactionalBatch } from '../produce-verification.ts'
import type { Broker } from '../services.ts'
import { summarizeInThreads } from '../summaries/summarizer.ts'
import type { BatchSummaries } from '../summaries/summarizer.ts'
import { isInternalTopic } from '../topic-names.ts'

type Request = Decoded<typeof ProduceRequest>
type Response = Draft<typeof ProduceResponse>
type TopicData = Request['topicData'][number]
type PartitionData = TopicData['partitionData'][number]

/** The response for one partition, filled in as the append proceeds. */
interface PartitionResult {
  readonly index: number
  errorCode: number
  baseOffset: number
  logAppendTimeMs: number
  logStartOffset: number
  recordErrors: ReadonlyArray<{ batchIndex: number; batchIndexErrorMessage: string | null }>
  errorMessage: string | null
  currentLeader?: { readonly leaderId: number; readonly leaderEpoch: number } | undefined
}

interface TopicResult {
  readonly name: string
  readonly topicId: string
  readonly partitionResponses: PartitionResult[]
}

/** An append that waits for its fsync or for replication, and so may still fail. */
interface UnackedAppend extends PendingAck {
  readonly produceCall: ProduceCall
  readonly topic: TopicData
  readonly data: PartitionData
  readonly result: PartitionResult
}

const NO_RECORD_ERRORS: PartitionResult['recordErrors'] = []

/**
 * One mutable copy of each topic's validation rules. Each request overwrites the request-specific
 * fields, which saves an allocation per batch.
 */
const reusedRules = new WeakMap<
  object,
  { -readonly [Key in keyof BatchValidationConfig]: BatchValidationConfig[Key] }
>()

/** zstd is refused below this version (KIP-110). */
const ZSTD_SINCE = 7
/** The first version that identifies topics by id. */
const TOPIC_IDS_SINCE = 13
/** The one client that may write internal topics, as in Kafka. */
const ADMIN_CLIENT_ID = '__admin_client'

const errorCodeByRejection: Readonly<Record<BatchRefusal['kind'], number>> = {
  corrupt: errorCodes.CORRUPT_MESSAGE,
  invalidRecord: errorCodes.INVALID_RECORD,
  invalidTimestamp: errorCodes.INVALID_TIMESTAMP,
  messageTooLarge: errorCodes.MESSAGE_TOO_LARGE,
  recordListTooLarge: errorCodes.RECORD_LIST_TOO_LARGE,
  unsupportedCompression: errorCodes.UNSUPPORTED_COMPRESSION_TYPE,
  unsupportedFormat: errorCodes.INVALID_RECORD,
}

/** The errors that Kafka does not count as failed produce requests. */
const EXPECTED_ERRORS: ReadonlySet<number> = new Set([
  errorCodes.NOT_LEADER_OR_FOLLOWER,
  errorCodes.MESSAGE_TOO_LARGE,
  errorCodes.RECORD_LIST_TOO_LARGE,
  errorCodes.CORRUPT_MESSAGE,
  errorCodes.KAFKA_STORAGE_ERROR,
])

/** After this time the producer had better look for another leader. */
const CONFIRMATION_WAIT_MS_MAX = 5_000

/**
 * A request yields to the event loop after decompressing this many bytes, even if its time slice is
 * not used up, because lz4 frees its memory only between event loop iterations.
 */
const DECOMPRESSED_BYTES_PER_YIELD = 16 * 1024 * 1024

/**
 * A request looks at its time slice again after this much work, which takes about 50 µs. Reading the
 * clock for each small batch would add a twentieth.
 */
const BYTES_PER_LOOK = 16 * 1024
/** Each partition costs as much as checking this many bytes. */
const PARTITION_COST_BYTES = 2 * 1024

export const produce = defineHandler(ProduceApi, {
  canRecycleFrame: true,
  authorize(request, authContext) {
    const { access, runHandler } = authContext
    const id = request.transactionalId
    const needsTransactionalIdAcl = id !== null && hasTransactionalBatch(request)
    const errorCode = needsTransactionalIdAcl ? access.check('WRITE', 'TRANSACTIONAL_ID', id) : 0
    return runHandler(request, {
      authorizeTopic: errorCode === 0 ? topicAuthorizerFor(authContext, 'WRITE') : () => errorCode,
    })
  },
  handle: (broker, request, context) => new ProduceCall(broker, request, context).start(),
})

/**
 * One Produce request in flight. Its partitions are appended in order, over several event loop
 * iterations if their validation is expensive.
 */
class ProduceCall {
  readonly #broker: Broker
  readonly #request: Request
  readonly #context: RequestContext
  readonly #responses: TopicResult[]
  readonly #yielder: Yielder
  #summaries: BatchSummaries | null = null
  #pendingAcks: PendingAcks | null = null
  /** The waits of {@link #confirmLeadership}. */
  #confirmations: Promise<unknown> | null = null
  #topicIndex = 0
  #decompressedSinceYield = 0
  /** The work since the last look at the time slice. */
  #bytesSinceLook = BYTES_PER_LOOK
  /** True if the response must tell the client the current leader of some partition. */
  #needsLeaderHints = false
  /**
   * True if an acks=all append timed out while the partition's leader lease was expired, so that
   * another broker may be the leader by now. The connection is then closed without a response,
   * which makes the client refresh its metadata.
   */
  #hasTimedOutWithExpiredLease = false
  /**
   * Verifies that a transactional batch belongs to an ongoing transaction (KIP-890). The default is
   * for a request without a transactional id, and rejects every transactional batch.
   */
  #checkTransaction = rejectTransactionalBatch
  /** The wall-clock time, read again whenever the request resumes. */
  #nowMs = 0

  constructor(broker: Broker, request: Request, context: RequestContext) {
    this.#broker = broker
    this.#request = request
    this.#context = context
    this.#yielder = new Yielder(context.scheduler)
    this.#responses = request.topicData.map(emptyTopicResult)
  }

  /**
   * Fast path: a typical request is appended synchronously, and needs a promise only to wait for
   * its acks.
   */
  start(): HandlerResult<Response> {
    const summarizing = summarizeInThreads(this.#broker, this.#request, this.#context)
    if (summarizing !== null || !this.#context.order.isHeadOfLine)
      return this.#waitThenAppend(summarizing)
    return this.#append()
  }

  /**
   * Waits for the worker threads, then for the connection's earlier requests, and then for a time
   * slice of the event loop.
   */
  async #waitThenAppend(summarizing: Promise<BatchSummaries> | null): Promise<Response | null> {
    const { order, scheduler, chargeTime } = this.#context
    if (summarizing !== null) this.#summaries = await summarizing
    if (!order.isHeadOfLine) await order.waitUntilHeadOfLine()
    while (!scheduler.hasTimeLeft()) await this.#yielder.yield()
    const response = this.#hasClientDisconnected ? null : this.#append()
    chargeTime?.(this.#summaries?.spentMs ?? 0)
    return response
  }

  #append(): HandlerResult<Response> {
    const { transactionalId, topicData } = this.#request
    if (transactionalId === null)
      return this.#appendRemaining()?.then(() => this.#respond()) ?? this.#respond()
    return verifyProduce(this.#broker, transactionalId, topicData, this.#context, async (check) => {
      this.#checkTransaction = check
      await this.#appendRemaining()
    }).then(() => this.#respond())
  }

  /**
   * Appends the partitions that have no result yet. Returns a promise if it has to yield or wait,
   * otherwise null.
   */
  #appendRemaining(): Promise<void> | null {
    this.#decompressedSinceYield = 0
    this.#nowMs = this.#broker.io.clock.wallMs()
    for (; this.#topicIndex < this.#responses.length; this.#topicIndex++) {
      const topic = this.#request.topicData[this.#topicIndex] as TopicData
      const results = (this.#responses[this.#topicIndex] as TopicResult).partitionResponses
      const ref = this.#topicRefOf(topic)
      const image = findTopic(this.#broker, ref)
      while (results.length < topic.partitionData.length) {
        if (this.#mustYield()) return this.#resumeLater(null)
        const data = topic.partitionData[results.length] as PartitionData
        const partitionOrError = isValidAcks(this.#request.acks)
          ? findWritable(this.#broker, ref, data.index, this.#context.authorizeTopic, image)
          : errorCodes.INVALID_REQUIRED_ACKS
        if (partitionOrError instanceof Promise) return this.#resumeLater(partitionOrError)
        results.push(this.#appendAndRecordStats(topic, data, partitionOrError))
      }
    }
    return null
  }

  #mustYield(): boolean {
    if (this.#decompressedSinceYield >= DECOMPRESSED_BYTES_PER_YIELD) return true
    if (this.#bytesSinceLook < BYTES_PER_LOOK) return false
    if (!this.#yielder.hasTimeLeft()) return true
    this.#bytesSinceLook = 0
    return false
  }

  /**
   * Yields to the event loop or waits for the next partition, and then continues to append.
   *
   * @param pendingPartition resolves to the next partition, whose log is being opened or moved
   *   between log dirs. Null if the request only has to yield to the event loop.
   */
  async #resumeLater(pendingPartition: Promise<PartitionOrError> | null): Promise<void> {
    const partitionOrError = await (pendingPartition ?? this.#yielder.yield())
    if (partitionOrError !== undefined) {
      const topic = this.#request.topicData[this.#topicIndex] as TopicData
      const results = (this.#responses[this.#topicIndex] as TopicResult).partitionResponses
      this.#nowMs = this.#broker.io.clock.wallMs()
      results.push(
        this.#appendAndRecordStats(
          topic,
          topic.partitionData[results.length] as PartitionData,
          partitionOrError,
        ),
      )
    }
    if (!this.#hasClientDisconnected) await this.#appendRemaining()
  }

  /**
   * True if the remaining batches must be dropped. A producer that has disconnected may already
   * have resent them, and later ones, on a new connection, so appending now could duplicate or
   * reorder records.
   */
  get #hasClientDisconnected(): boolean {
    return this.#context.memory.isConnectionClosed && this.#request.acks !== 0
  }

  #respond(): HandlerResult<Response> {
    const context = this.#context
    const pending = this.#pendingAcks
    if (this.#request.acks === 0) disconnectOnError(this.#request, this.#responses, context)
    // The appends are done, so the connection's next request may run while this one waits for acks.
    context.order.allowNextRequest()
    if (this.#request.acks === 0) return null
    if (pending === null) return this.#buildConfirmedResponse()
    context.memory.whenClosed(() => pending.cancel())
    return pending.waitForAll(this.#broker.io.clock, this.#request.timeoutMs).then(() => {
      if (this.#hasTimedOutWithExpiredLease) throw new LeadershipUnconfirmedError()
      return this.#buildConfirmedResponse()
    })
  }

  #buildConfirmedResponse(): Response | Promise<Response> {
    return this.#confirmations?.then(() => this.#buildResponse()) ?? this.#buildResponse()
  }

  /** Fails the result, unless the in-sync replicas confirm that this node still leads. */
  #confirmLeadership({ leader }: Partition, result: PartitionResult): void {
    const waitMs = Math.min(Math.max(this.#request.timeoutMs, 0), CONFIRMATION_WAIT_MS_MAX)
    const isConfirmed = leader?.lease.confirmLeadership(waitMs) ?? false
    if (isConfirmed === true) return
    const confirmation = Promise.resolve(isConfirmed).then((isLeader) => {
      if (!isLeader) this.#setError(result, errorCodes.NOT_LEADER_OR_FOLLOWER)
    })
    this.#confirmations = Promise.all([this.#confirmations, confirmation])
  }

  /**
   * Builds the response, with the current leader (KIP-951) of each partition that this node does
   * not lead.
   */
  #buildResponse(): Response {
    const responses = this.#responses
    if (!this.#needsLeaderHints) return { responses }
    const hints = new LeaderHints(this.#broker, this.#context.session.listenerName)
    for (const { name, topicId, partitionResponses } of responses) {
      const ref = this.#topicRefOf({ name, topicId })
      for (const result of partitionResponses) {
        if (needsLeaderHint(result.errorCode))
          result.currentLeader = hints.leaderOf(ref, result.index)
      }
    }
    return { responses, nodeEndpoints: hints.endpoints() }
  }

  #topicRefOf({ name, topicId }: { name: string; topicId: string }): TopicRef {
    return this.#context.apiVersion >= TOPIC_IDS_SINCE ? { topicId } : { name }
  }

  /** Returns a shared object, which the next call overwrites, even from another request. */
  #validationRulesOf({ validationConfig }: Partition): BatchValidationConfig {
    let rules = reusedRules.get(validationConfig)
    if (rules === undefined) {
      reusedRules.set(
        validationConfig,
        (rules = { ...validationConfig, nowMs: 0, zstdAllowed: false }),
      )
    }
    rules.nowMs = this.#nowMs
    rules.zstdAllowed = this.#context.apiVersion >= ZSTD_SINCE
    return rules
  }

  #setError(result: PartitionResult, errorCode: number, message?: string): PartitionResult {
    if (needsLeaderHint(errorCode)) this.#needsLeaderHints = true
    result.errorCode = errorCode
    result.errorMessage = message ?? errorMessage(errorCode)
    result.baseOffset = result.logAppendTimeMs = -1
    return result
  }

  #logUnsupportedFormat({ kind, message }: BatchRefusal): void {
    const { unsupportedRequestLog, session, apiVersion, clientId } = this.#context
    const lacksZstd = kind === 'unsupportedCompression' && apiVersion < ZSTD_SINCE
    if (kind !== 'unsupportedFormat' && !lacksZstd) return
    unsupportedRequestLog.warn(session, { apiKey: ProduceApi.key, apiVersion, clientId }, message)
  }

  /**
   * Remembers a rejected batch, so that the producer's later batches cannot be appended ahead of
   * its retry.
   */
  #rememberRejectedBatch(
    { name, topicId }: TopicData,
    { index, records }: PartitionData,
    errorCode: number,
  ): void {
    if (records === null || records.length < BATCH_HEADER_SIZE) return
    // A remembered batch blocks later batches of its producer id, so only a client with WRITE on
    // the topic may cause one.
    if (
      authorizeTopicRef(
        this.#broker,
        this.#topicRefOf({ name, topicId }),
        this.#context.authorizeTopic,
      ) !== 0
    )
      return
    const topic = this.#context.apiVersion >= TOPIC_IDS_SINCE ? topicId : name
    this.#broker.producerOrderGuard.recordRefusal(
      topic,
      index,
      readBatchHeader(records, 0),
      errorCode,
    )
  }

  #appendAndRecordStats(
    topic: TopicData,
    data: PartitionData,
    partitionOrError: PartitionOrError,
  ): PartitionResult {
    const result = this.#validateAndAppend(topic, data, partitionOrError)
    const isPlain = result.errorCode === 0 && !isCompressedBatch(data.records as Buffer)
    this.#bytesSinceLook += isPlain
      ? PARTITION_COST_BYTES + (data.records as Buffer).length
      : BYTES_PER_LOOK
    if (result.errorCode !== 0) this.#rememberRejectedBatch(topic, data, result.errorCode)
    if (typeof partitionOrError !== 'number') {
      // Errors need it too: after UNKNOWN_PRODUCER_ID with -1, Java's producer retries until its
      // timeout instead of aborting.
      const { log } = partitionOrError
      if (log.isUsable) result.logStartOffset = log.logStart
      partitionOrError.traffic.produces += 1
      if (result.errorCode !== 0 && !EXPECTED_ERRORS.has(result.errorCode))
        partitionOrError.traffic.failedProduces += 1
    }
    return result
  }

  #validateAndAppend(
    topic: TopicData,
    data: PartitionData,
    partitionOrError: PartitionOrError,
  ): PartitionResult {
    const acks = this.#request.acks as Acks
    const result: PartitionResult = {
      index: data.index,
      errorCode: 0,
      baseOffset: -1,
      logAppendTimeMs: -1,
      logStartOffset: -1,
      recordErrors: NO_RECORD_ERRORS,
      errorMessage: null,
    }
    if (typeof partitionOrError === 'number') return this.#setError(result, partitionOrError)
    if (isInternalTopic(partitionOrError.topic) && this.#context.clientId !== ADMIN_CLIENT_ID) {
      return this.#setError(result, errorCodes.INVALID_TOPIC_EXCEPTION)
    }
    const { replica } = partitionOrError
    // Backpressure: an append is "abandoned" when its acks=all request times out. Its records then
    // no longer count against the request memory limit, so limit how many of them may be
    // unreplicated.
    if (acks === -1 && replica.abandonedAppends?.isOverLimit(replica.highWatermark) === true) {
      const message = `Cannot append to ${replica.name}: too much data from timed-out acks=all requests is still unreplicated`
      return this.#setError(result, errorCodes.NOT_ENOUGH_REPLICAS, message)
    }
    const summary = this.#summaries?.byRecords.get(data.records)
    const checked = checkProduced(data.records, this.#validationRulesOf(partitionOrError), summary)
    this.#decompressedSinceYield += checked.decompressedBytes
    this.#context.memory.decompressedBytes += decompressedSizeOf(checked, summary)
    if (!checked.ok) {
      const { kind, message, recordErrors } = checked.refusal
      result.recordErrors = recordErrors.map((error) => ({
        batchIndex: error.index,
        batchIndexErrorMessage: error.message,
      }))
      this.#logUnsupportedFormat(checked.refusal)
      return this.#setError(result, errorCodeByRejection[kind], message)
    }
    const { header } = checked.batch
    const txnError = isTransactional(header)
      ? this.#checkTransaction(partitionOrError, header)
      : null
    if (txnError !== null) return this.#setError(result, txnError.errorCode, txnError.message)
    // Rejects the batch instead if it would overtake an earlier, rejected batch of its producer.
    const appended = this.#broker.producerOrderGuard.appendInOrder(
      partitionOrError,
      checked.batch,
      acks,
    )
    if (!appended.ok) return this.#setError(result, appended.errorCode, appended.message)
    result.baseOffset = appended.baseOffset
    result.logAppendTimeMs = appended.logAppendTimeMs
    if (appended.needsConfirmedLeadership === true)
      this.#confirmLeadership(partitionOrError, result)
    if (appended.isAcked) return result
    const unacked: UnackedAppend = {
      partition: partitionOrError,
      acks,
      offsetEnd: appended.offsetEnd,
      done: onAck,
      produceCall: this,
      topic,
      data,
      result,
    }
    this.#pendingAcks ??= new PendingAcks()
    this.#pendingAcks.add(unacked)
    return result
  }

  onAckFailed(append: UnackedAppend, errorCode: number): void {
    const { partition, acks, offsetEnd, topic, data, result } = append
    if (acks === -1 && errorCode === errorCodes.REQUEST_TIMED_OUT) {
      this.#hasTimedOutWithExpiredLease ||= partition.isLeaseExpired
      const { replica } = partition
      replica.abandonedAppends ??= new AbandonedAppends()
      replica.abandonedAppends.add(offsetEnd, data.records?.length ?? 0, replica.highWatermark)
    }
    this.#setError(result, errorCode)
    this.#rememberRejectedBatch(topic, data, errorCode)
  }
}

/** All appends share it, because a closure would double the memory of each. */
function onAck(this: UnackedAppend, errorCode: number): void {
  if (errorCode !== 0) this.produceCall.onAckFailed(this, errorCode)
}

/**
 * Estimates the decompressed size of a batch, whether this thread or a worker thread decompressed
 * it.
 */
function decompressedSizeOf(
  checked: ReturnType<typeof checkProduced>,
  summary?: BatchSummary,
): number {
  if (!checked.ok)
    return checked.refusal.kind === 'messageTooLarge' ? Infinity : checked.decompressedBytes
  if (summary === undefined) return checked.decompressedBytes
  const [, , largestRecordBytes] = summary
  return largestRecordBytes * checked.batch.header.recordCount
}

function emptyTopicResult({ name, topicId }: TopicData): TopicResult {
  return { name, topicId, partitionResponses: [] }
}

/**
 * Throws if any partition has failed, which closes the connection. With acks=0 there is no
 * response, so that is the only way to report an error to the client.
 */
function disconnectOnError(
  request: Request,
  responses: TopicResult[],
  context: RequestContext,
): void {
  for (const { name, partitionResponses } of responses) {
    for (const { errorCode, errorMessage: message } of partitionResponses) {
      if (errorCode === 0) continue
      // Record the errors for diagnostics, as the dispatcher does for an error response.
      context.refusedWriteTracker.recordErrors(context, ProduceApi, request, { responses })
      throw new WireError(`Cannot produce to ${name} with acks=0: ${message}`)
    }
  }
}

function isValidAcks(acks: number): acks is Acks {
  return acks === -1 || acks === 0 || acks === 1
}

function hasTransactionalBatch({ topicData }: Request): boolean {
  return topicData.some(({ partitionData }) =>
    partitionData.some(
      ({ records }) =>
        records !== null &&
        records.length >= BATCH_HEADER_SIZE &&
        isTransactional(readBatchHeader(records, 0)),
    ),
  )
}
