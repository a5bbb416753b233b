/**
 * Handles one client request and its response: records both, applies the rules of `answer()`, and
 * accounts for skipped time.
 */
import { WireError } from '#kafka/codec'
import type { Decoded } from '#kafka/codec'
import {
  decodeRequest,
  decodeResponse,
  encodeResponse,
  errorName,
  openResponse,
} from '#kafka/protocol'
import type {
  MetadataResponse,
  ProduceRequest,
  ProduceResponse,
  RequestFrame,
} from '#kafka/protocol'
import { readBatchHeader, shiftTimestamps, verifyBatch } from '#kafka/records'
import { JOB_QUEUE_CLIENT_ID } from '#client'
import type { Stage } from '../stage/stage.ts'
import type { AnswerRule, Answers } from './answers.ts'
import { forEachField } from './request-log.ts'
import type { LoggedRequest, RequestLog } from './request-log.ts'
import type { Survivors } from './survivors.ts'

/** A batch whose timestamp is this close to the real time was stamped by its client's clock. */
const RECENT_MS = 300_000

export interface ExchangeContext {
  readonly stage: Stage
  readonly requests: RequestLog
  readonly answers: Answers
  readonly survivors: Survivors
}

export class Exchange {
  readonly request: LoggedRequest
  readonly rule: AnswerRule | null
  readonly #context: ExchangeContext
  readonly #connection: object
  readonly #frame: RequestFrame
  /** The code for a request about a topic that `reset()` has replaced, or null. */
  readonly #codeAfterReset: number | null
  readonly #errors = new Set<string>()

  /** May change the record batches in `bytes`. Returns null if the request cannot be decoded. */
  static begin(
    context: ExchangeContext,
    connection: object,
    broker: number,
    bytes: Buffer,
  ): Exchange | null {
    const frame = decodeRequest(bytes)
    try {
      return frame.ok ? new Exchange(context, connection, broker, frame) : null
    } catch (error) {
      if (error instanceof WireError) return null
      throw error
    }
  }

  private constructor(
    context: ExchangeContext,
    connection: object,
    broker: number,
    frame: RequestFrame,
  ) {
    const { api, version, header } = frame
    const body = api.request.decode(frame.body, version) as Record<string, unknown>
    const timestampMs = context.stage.time.nowMs()
    this.#context = context
    this.#connection = connection
    this.#frame = frame
    this.request = context.requests.add({
      api: api.name,
      version,
      clientId: header.clientId,
      broker,
      timestampMs,
      body,
    })
    this.#codeAfterReset = context.survivors.answerTo(this.request, connection)
    this.rule = this.#codeAfterReset === null ? context.answers.take(this.request) : null
    if (api.name === 'Produce') this.#prepareBatches(body as Decoded<typeof ProduceRequest>)
    // The request log must not keep the records in memory.
    if (api.name === 'AppendAtEnd') body['batch'] = null
  }

  get expectsResponse(): boolean {
    return this.request.api !== 'Produce' || this.request.body['acks'] !== 0
  }

  /** True if the client has not yet noticed a reset. */
  get isOutdated(): boolean {
    return this.#codeAfterReset !== null || this.#context.survivors.isOldFetch(this.request)
  }

  /** The response, if the broker must not see this request. */
  refusal(): Buffer | null {
    const { api, body } = this.request
    const errorCode = this.#codeAfterReset ?? (this.#errorCode || null)
    if (errorCode === null || api === 'Produce' || api === 'Metadata') return null
    if (errorCode !== 0) this.#errors.add(errorName(errorCode))
    const response = this.#frame.api.refuse(body, errorCode) as object
    // Clients take an error at the top of a Fetch for one of the session. It stays there only if
    // the request lists no partitions, which a session allows (KIP-227).
    const isInPartitions = api === 'Fetch' && (body['topics'] as unknown[]).length > 0
    return this.#encode(isInPartitions ? { ...response, errorCode: 0 } : response)
  }

  /** Turns the broker's response into the bytes for the client. */
  respond(bytes: Buffer): Buffer {
    const { api, version } = this.#frame
    const response = decodeResponse(api.response, version, openResponse(bytes))
    if (this.#errorCode !== 0) this.#insertError(response)
    const hidesTime =
      this.request.api === 'Produce' && this.request.clientId === JOB_QUEUE_CLIENT_ID
    if (hidesTime) hideAppendTimes(response as Decoded<typeof ProduceResponse>)
    const isAmended =
      this.#context.survivors.amend(this.request, this.#connection, response) || hidesTime
    forEachField(response, (name, value) => {
      if (value !== 0 && /errorCode$/i.test(name)) this.#errors.add(errorName(value as number))
    })
    return this.#errorCode === 0 && !isAmended ? framed(bytes) : this.#encode(response)
  }

  delivered(): void {
    this.request.errors = [...this.#errors]
  }

  get #errorCode(): number {
    return this.rule?.errorCode ?? 0
  }

  #isRefused(topic: object): boolean {
    const only = this.rule?.filter.topic
    return (
      this.#errorCode !== 0 && (only === undefined || only === this.#context.requests.nameOf(topic))
    )
  }

  #prepareBatches({ topicData }: Decoded<typeof ProduceRequest>): void {
    for (const topic of topicData) {
      for (const partition of topic.partitionData) {
        const batch = partition.records
        // The request log must not keep the records in memory.
        partition.records = null
        if (batch === null || batch.length === 0) continue
        // A wrong checksum makes the broker itself refuse the batch. It then keeps the producer's
        // later batches from overtaking this one, as after any real error.
        if (this.#isRefused(topic))
          batch.writeInt8(~batch.readInt8(batch.length - 1), batch.length - 1)
        else this.#addSkippedTime(batch)
      }
    }
  }

  /** A real client's clock has not skipped. Its new records would look old, and retention would delete them. */
  #addSkippedTime(batch: Buffer): void {
    const { time, isSimulation } = this.#context.stage
    if (isSimulation || time.skippedMs === 0 || verifyBatch(batch, 0, batch.length) !== null) return
    const aheadMs = readBatchHeader(batch, 0).maxTimestamp - (time.nowMs() - time.skippedMs)
    if (Math.abs(aheadMs) < RECENT_MS && aheadMs < time.skippedMs / 2)
      shiftTimestamps(batch, time.skippedMs)
  }

  /** For the two APIs that reach the broker although they get an error. */
  #insertError(response: unknown): void {
    const errorCode = this.#errorCode
    if (this.request.api === 'Metadata') {
      for (const topic of (response as Decoded<typeof MetadataResponse>).topics) {
        if (this.#isRefused(topic)) Object.assign(topic, { errorCode, partitions: [] })
      }
      return
    }
    for (const topic of (response as Decoded<typeof ProduceResponse>).responses) {
      if (!this.#isRefused(topic)) continue
      for (const partition of topic.partitionResponses) {
        Object.assign(partition, { errorCode, errorMessage: null, recordErrors: [] })
      }
    }
  }

  #encode(response: unknown): Buffer {
    const { api, version, header } = this.#frame
    return Buffer.concat(encodeResponse(api.response, version, header.correlationId, response))
  }
}

/**
 * A job queue that cannot read the brokers' clock goes by its own. So a skip moves the delays only
 * of a queue that has been given the cluster's clock, as `settingsFor` does.
 */
function hideAppendTimes({ responses }: Decoded<typeof ProduceResponse>): void {
  for (const topic of responses) {
    for (const partition of topic.partitionResponses) partition.logAppendTimeMs = -1
  }
}

/** Puts the length in front of a frame. */
export function framed(frame: Buffer): Buffer {
  const bytes = Buffer.allocUnsafe(4 + frame.length)
  frame.copy(bytes, bytes.writeInt32BE(frame.length))
  return bytes
}
