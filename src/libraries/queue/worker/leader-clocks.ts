/**
 * Measures the skew between a worker's clock and those of the partition leaders, which stamp each
 * delayed job with LogAppendTime. So a delay is measured on one clock, even if the producer's or
 * the worker's clock is wrong.
 *
 * Kafka's protocol reveals a broker's time only in a Produce response. So this writes a probe
 * record to the lowest partition of `NAME.delayed` that the broker leads. The consumer of that
 * topic (delay-mover.ts) discards the probe.
 */
import { errorCodes } from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { checkError } from '#client'
import { sendBatches } from '#client/producer'
import { CLOCK_PROBE, encodeJob } from '../storage/job-record.ts'
import type { JobStore } from '../storage/job-store.ts'

/** How long a measured skew is cached: a leader's clock may jump. It is refreshed on demand. */
const SKEW_TTL_MS = { min: 125, max: 10_000 }
/** How far the clocks may drift from a cached skew. Each delay level adds this error to a job. */
const DRIFT_MS_MAX = 5
/** A slower response makes the measurement too imprecise, so the probe is repeated once. */
const SLOW_RESPONSE_MS = 250
/** A larger shift of the wall clock against the monotonic clock counts as a clock jump. */
const JUMP_MS = 100

interface CachedSkew {
  readonly aheadMs: number | null
  readonly measuredAtMs: number
  readonly ttlMs: number
}

export class LeaderClocks {
  readonly #store: JobStore
  readonly #initialMonotonicOriginMs: number
  /** By leader id: how far its clock is ahead, and when that was measured. */
  readonly #cachedSkews = new Map<number, CachedSkew>()

  constructor(store: JobStore) {
    this.#store = store
    this.#initialMonotonicOriginMs = this.#monotonicOriginMs()
  }

  /**
   * True if this machine's clock was set, or the machine was suspended. All cached skews are
   * then wrong.
   */
  get hasLocalClockJumped(): boolean {
    return Math.abs(this.#monotonicOriginMs() - this.#initialMonotonicOriginMs) > JUMP_MS
  }

  /**
   * A lower bound for how far the leader's clock is ahead of this machine's, so that a measurement
   * error makes jobs late and never early. Null if the topic does not use LogAppendTime. Throws the
   * client's errors.
   */
  async measureSkewMs(leaderId: number): Promise<number | null> {
    const { client } = this.#store
    const startMs = client.nowMs()
    const cached = this.#cachedSkews.get(leaderId)
    if (cached !== undefined && startMs - cached.measuredAtMs < cached.ttlMs) return cached.aheadMs
    let aheadMs = await this.#probe(leaderId)
    if (client.nowMs() - startMs > SLOW_RESPONSE_MS) aheadMs = await this.#probe(leaderId)
    const measuredAtMs = client.nowMs()
    const ttlMs = ttlMsOf(aheadMs, measuredAtMs, cached)
    this.#cachedSkews.set(leaderId, { aheadMs, measuredAtMs, ttlMs })
    return aheadMs
  }

  async #probe(leaderId: number): Promise<number | null> {
    const { client, layout } = this.#store
    const action = `read the clock of node ${leaderId} with a write to '${layout.delayed}'`
    const topic = await client.topic(layout.delayed)
    const ledPartitions = topic.partitions.filter((it) => it.leaderId === leaderId)
    if (ledPartitions.length === 0) checkError(errorCodes.NOT_LEADER_OR_FOLLOWER, action)
    const partition = Math.min(...ledPartitions.map(({ partitionIndex }) => partitionIndex))
    const batch = buildBatch([encodeJob(CLOCK_PROBE)], { timestampMs: client.io.clock.wallMs() })
    const node = await client.node(leaderId)
    const [result] = await sendBatches(node, topic, [{ partition, batch }], 1, client.timeoutMs)
    const { errorCode = -1, logAppendTimeMs = -1, message } = result ?? {}
    checkError(errorCode, action, message)
    // A millisecond less, because both clocks are rounded down.
    return logAppendTimeMs < 0 ? null : logAppendTimeMs - client.io.clock.wallMs() - 1
  }

  /** The wall time at which the monotonic clock was 0. It changes when the wall clock jumps. */
  #monotonicOriginMs(): number {
    const { clock } = this.#store.client.io
    return clock.wallMs() - clock.monotonicMs()
  }
}

/** How long a new measurement holds, if the clocks drift as they have since the previous one. */
function ttlMsOf(aheadMs: number | null, nowMs: number, previous: CachedSkew | undefined): number {
  const { min, max } = SKEW_TTL_MS
  if (aheadMs === null) return max
  if (previous === undefined || previous.aheadMs === null) return min
  // Rounding may hide a millisecond.
  const driftMs = Math.max(1, Math.abs(aheadMs - previous.aheadMs))
  const holdsMs = ((nowMs - previous.measuredAtMs) * DRIFT_MS_MAX) / driftMs
  // It grows in steps, because varying response times can make two measurements agree by chance.
  return Math.max(min, Math.min(holdsMs, 2 * previous.ttlMs, max))
}
