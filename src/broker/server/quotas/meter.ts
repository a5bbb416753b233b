/**
 * Charges one request to its client's quotas, and computes the `throttle_time_ms` of its response.
 */
import { inMicrotask } from '#foundation/io'
import type { Clock, TimeSliceSource } from '#foundation/io'
import type { Draft } from '#kafka/codec'
import type { FetchResponse } from '#kafka/protocol'
import { AppendAtEndRequest } from '#kafka/protocol/extensions'
import type { AppendAtEndResponse } from '#kafka/protocol/extensions'
import type { QuotaBucket, ClientQuotaKey, QuotaManager } from '#kafka/security/quotas'
import type { RequestContext } from '../handler.ts'
import { isProduceOrRestore, isFetch, MUTE_MS_MAX } from './throttle.ts'
import type { Throttle } from './throttle.ts'

/** A `request_percentage` of 1 allows 10 ms in each second. */
const MS_PER_PERCENT = 10

export class QuotaMeter {
  readonly requestTimer: RequestTimer
  readonly #quotas: QuotaManager
  readonly #throttle: Throttle
  readonly #apiKey: number
  readonly #bucketOf: (quota: ClientQuotaKey) => QuotaBucket | null
  #fetchBytesMax = Infinity
  #isSubjectToQuotas = false

  constructor(
    quotas: QuotaManager,
    clock: Clock,
    throttle: Throttle,
    apiKey: number,
    context: RequestContext,
  ) {
    const { session, clientId, scheduler } = context
    throttle.onRequestStart(session)
    this.#quotas = quotas
    this.#throttle = throttle
    this.#apiKey = apiKey
    this.#bucketOf = (quota) =>
      quotas.bucketForClient(quota, session.principal, clientId, clock.monotonicMs())
    this.requestTimer = new RequestTimer(clock, scheduler)
    this.requestTimer.tick()
  }

  /** Runs the handler. A request that does not go through here is exempt from quotas. */
  run<T>(frameBytes: number, context: RequestContext, handle: (context: RequestContext) => T): T {
    this.#isSubjectToQuotas = true
    // Charge before handling: Produce requests are pipelined, so the next one must be throttled
    // before this one completes. RestoreAppend, which restores a backup, counts as a Produce.
    const hasRecords = isProduceOrRestore(this.#apiKey) || this.#apiKey === AppendAtEndRequest.key
    if (hasRecords) this.#chargeBytes('producer_byte_rate', frameBytes)
    if (isFetch(this.#apiKey)) this.#fetchBytesMax = this.#computeFetchBytesMax()
    const chargeTime = (spentMs: number): void => this.requestTimer.add(spentMs)
    const result = handle({
      ...context,
      scheduler: this.requestTimer,
      quotaBytesMax: this.#fetchBytesMax,
      chargeTime,
    })
    this.requestTimer.tick()
    return result
  }

  /**
   * Charges the completed request, mutes the connection if it is throttled, and returns the
   * response with its throttle time.
   */
  finish(response: unknown): unknown {
    if (!this.#isSubjectToQuotas) return response
    const message = response as { readonly throttleTimeMs?: number } | null
    // Only the controller sets this field, for the mutation quota.
    if (message?.throttleTimeMs) this.#throttle.delay(this.#apiKey, message.throttleTimeMs)
    if (this.#apiKey === AppendAtEndRequest.key)
      this.#chargeReturnedRecords(response as Draft<typeof AppendAtEndResponse>)
    const apiDelayMs = isFetch(this.#apiKey)
      ? this.#chargeFetch(response as Draft<typeof FetchResponse>)
      : (this.#throttle.remainingMs(this.#apiKey) ?? 0)
    const throttleTimeMs = Math.max(apiDelayMs, this.#chargeTime()?.throttle(MUTE_MS_MAX) ?? 0)
    if (throttleTimeMs === 0) return response
    this.#throttle.mute(throttleTimeMs)
    return message && { ...message, throttleTimeMs }
  }

  /**
   * Charges the time spent on encoding. The throttle time is already encoded by then, so this
   * charge delays the next request.
   */
  chargeEncoding<T>(encoded: T | Promise<T>): T | Promise<T> {
    if (encoded instanceof Promise) return encoded.finally(() => this.#chargeTime())
    this.#chargeTime()
    return encoded
  }

  /** Charges the time that the request has used since the last call. */
  #chargeTime(): QuotaBucket | null {
    const bucket = this.#isSubjectToQuotas ? this.#bucketOf('request_percentage') : null
    if (bucket === null) return null
    this.requestTimer.tick()
    bucket.recordUsage(this.requestTimer.spentMs / MS_PER_PERCENT)
    this.requestTimer.spentMs = 0
    // Cap the token bucket's debt (its negative balance). The throttle time of this quota is
    // capped, so the debt could otherwise grow without bound.
    const debtMax = bucket.perSecond * this.#quotas.burstSeconds('request_percentage')
    bucket.tokens = Math.max(bucket.tokens, -debtMax)
    return bucket
  }

  #chargeBytes(quota: ClientQuotaKey, sizeBytes: number): void {
    const bucketOf = this.#bucketOf
    const bucket = bucketOf(quota)
    if (bucket === null) return
    bucket.recordUsage(sizeBytes)
    this.#throttle.delay(this.#apiKey, bucket.throttle(), () =>
      Boolean(bucketOf(quota)?.requiredDelayMs),
    )
  }

  /**
   * Charges the records in a response of AppendAtEnd, our private API that both appends and reads.
   * The producer and the consumer quota both apply to it, and the longer delay wins.
   */
  #chargeReturnedRecords({ records }: Draft<typeof AppendAtEndResponse>): void {
    const bucketOf = this.#bucketOf
    const bucket = records?.length ? bucketOf('consumer_byte_rate') : null
    if (bucket === null) return
    bucket.recordUsage(records?.length ?? 0)
    const delayMs = bucket.throttle()
    if (delayMs <= (this.#throttle.remainingMs(this.#apiKey) ?? 0)) return
    this.#throttle.delay(this.#apiKey, delayMs, () =>
      Boolean(bucketOf('consumer_byte_rate')?.requiredDelayMs),
    )
  }

  /**
   * Returns how many bytes this Fetch may read. A connection whose throttle time has elapsed may
   * read, even if other connections have exhausted the shared quota since. Otherwise one consumer
   * could starve the others that share its quota.
   */
  #computeFetchBytesMax(): number {
    const bucket = this.#bucketOf('consumer_byte_rate')
    if (bucket === null) return Infinity
    // A new connection is first throttled for the quota's current excess, so that reconnecting does
    // not evade the quota.
    const isNewConnection = this.#throttle.remainingMs(this.#apiKey) === null
    if (isNewConnection) this.#chargeBytes('consumer_byte_rate', 0)
    if (this.#throttle.remainingMs(this.#apiKey) !== 0) return 0
    return Math.ceil(Math.max(bucket.tokens, bucket.perSecond))
  }

  /**
   * Charges the fetched bytes, and returns the throttle time. Clients send nothing while they are
   * throttled, not even heartbeats, so a long delay is split over several responses.
   */
  #chargeFetch({ responses }: Draft<typeof FetchResponse>): number {
    const wasThrottled = this.#fetchBytesMax === 0
    if (!wasThrottled) {
      let sizeBytes = 0
      for (const { partitions } of responses) {
        for (const { records } of partitions) sizeBytes += records?.length ?? 0
      }
      this.#chargeBytes('consumer_byte_rate', sizeBytes)
    }
    const delayMs = Math.min(this.#throttle.remainingMs(this.#apiKey) ?? 0, MUTE_MS_MAX)
    // The Java client accepts a response without partitions only if it has a throttle time.
    return wasThrottled ? Math.max(delayMs, 1) : delayMs
  }
}

/**
 * Measures the event loop time of one request, for `request_percentage`. Time spent waiting for
 * data, disks or replicas is not counted. A long-running request consults the event loop scheduler
 * between its steps, so this class wraps the scheduler and reads the clock on each call.
 */
class RequestTimer implements TimeSliceSource {
  spentMs = 0
  readonly #clock: Clock
  /**
   * The wrapped event loop scheduler. Each class of traffic, such as clients' or other nodes'
   * requests, has its own, and this is the one for the request's class.
   */
  scheduler: TimeSliceSource
  /** When the request was last seen running; null while it waits. */
  #lastTickMs: number | null = null

  constructor(clock: Clock, scheduler: TimeSliceSource) {
    this.#clock = clock
    this.scheduler = scheduler
  }

  /**
   * Adds the time since the last call to `spentMs`, unless the request has waited in between. A
   * microtask detects the wait: it runs as soon as the current synchronous code has finished.
   */
  tick(): void {
    const nowMs = this.#clock.monotonicMs()
    if (this.#lastTickMs === null) inMicrotask(() => (this.#lastTickMs = null))
    else this.spentMs += nowMs - this.#lastTickMs
    this.#lastTickMs = nowMs
  }

  /** Counts work that another thread has done for the request. */
  add(spentMs: number): void {
    this.tick()
    this.spentMs += spentMs
  }

  hasTimeLeft(): boolean {
    this.tick()
    return this.scheduler.hasTimeLeft()
  }

  /**
   * Queues `resume` for a later time slice.
   *
   * @param isRequeued true if the request was just resumed, but found the time slice used up
   */
  wait(resume: () => void, isRequeued?: boolean): void {
    this.tick()
    this.scheduler.wait(resume, isRequeued)
  }
}
