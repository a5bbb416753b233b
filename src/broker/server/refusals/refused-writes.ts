/**
 * Logs why a node rejects a client's writes, and keeps recent rejections for the diagnostic command
 * `highwater doctor`. Many applications ignore their producer's errors, and a producer with acks=0
 * receives none.
 *
 * Only responses with an error are inspected, so a successful write has no overhead.
 */
import { LogLimiter } from '#foundation/io'
import type { Clock } from '#foundation/io'
import type { RefusedWrite } from '#kafka/http-reports'
import { errorCodes, errorMessage, errorName, isRetriable, ProduceApi } from '#kafka/protocol'
import type { Api } from '#kafka/protocol'
import type { Session } from '#kafka/security'
import type { NodeServices } from '../services.ts'
import { writeErrorsOf } from './write-errors.ts'
import type { WriteError } from './write-errors.ts'

/**
 * Client ids and topic names come from clients, so the number of tracked errors and the length of
 * their strings must be bounded.
 */
const ENTRIES_MAX = 200
const TOPICS_PER_RESPONSE_MAX = 20
const TEXT_BYTES_MAX = 256
const RETENTION_MS = 600_000
const LOG_EVERY_MS = 60_000

/**
 * The longest gap between two errors of one streak (see {@link ErrorStreak}), if the error is
 * retriable. Clients retry sooner than this, so a longer gap starts a new streak.
 */
const RETRY_GAP_MS_MAX = 10_000
/**
 * A retriable error is reported only if it has occurred in at least this many different seconds.
 * Two brief failures are thus not reported, however many requests were in flight.
 */
const FAILING_SECONDS_MIN = 3
const SECOND_MS = 1_000
/** Longer than a failover takes, even with Apache Kafka's timeouts. */
const FAILOVER_MS = 30_000
/** Short enough to report the error before kafkajs stops retrying, after about 9 s. */
const BRIEF_OUTAGE_MS = 5_000

/**
 * How long a retriable error must persist before it is reported. Errors that are not listed here
 * are normal during a failover, and get {@link FAILOVER_MS}.
 */
const GRACE_MS_BY_ERROR: ReadonlyMap<number, number> = new Map([
  [errorCodes.CORRUPT_MESSAGE, 0],
  [errorCodes.KAFKA_STORAGE_ERROR, 0],
  [errorCodes.NOT_ENOUGH_REPLICAS, BRIEF_OUTAGE_MS],
  [errorCodes.UNKNOWN_TOPIC_OR_PARTITION, BRIEF_OUTAGE_MS],
  [errorCodes.UNKNOWN_TOPIC_ID, BRIEF_OUTAGE_MS],
])

interface Client {
  readonly session: Session
  readonly clientId: string | null
}

/** Repeated rejections with the same client, API, topic and error code. Times are monotonic. */
interface ErrorStreak {
  readonly firstMs: number
  readonly lastMs: number
  /** The number of different seconds in which the error has occurred. */
  readonly failingSeconds: number
  /** Retries have not helped, or the error is not retriable. Only such a streak is reported. */
  readonly isPersistent: boolean
  readonly refusal: Omit<RefusedWrite, 'lastAgoMs'>
}

export class RefusedWrites {
  readonly #node: Pick<NodeServices, 'image'>
  readonly #clock: Clock
  readonly #logLimiter: LogLimiter
  /** Ordered by their last refusal, oldest first. */
  readonly #streaks = new Map<string, ErrorStreak>()

  constructor(node: Pick<NodeServices, 'io' | 'image'>) {
    const { clock, telemetry } = node.io
    this.#node = node
    this.#clock = clock
    this.#logLimiter = new LogLimiter(telemetry, clock, LOG_EVERY_MS)
  }

  /**
   * Records the write errors in a response of any API, including a response that is not sent
   * because of acks=0.
   */
  recordErrors(
    client: Client,
    api: Pick<Api, 'key' | 'name'>,
    request: unknown,
    response: unknown,
  ): void {
    let topicCount = 0
    for (const error of writeErrorsOf(api.key, request, response, this.#node.image())) {
      const { key, streak } = this.#updateStreak(client, api.name, error)
      if (streak.isPersistent) this.#log(key, streak.refusal)
      if (++topicCount === TOPICS_PER_RESPONSE_MAX) return
    }
  }

  /**
   * Records a Produce with an unsupported version. It is logged elsewhere, as the event
   * `request.unsupported`.
   */
  recordUnsupportedVersion(client: Client, message: string): void {
    const errorCode = errorCodes.UNSUPPORTED_VERSION
    this.#updateStreak(client, ProduceApi.name, { topic: null, errorCode, message })
  }

  /** The persistent errors of the last ten minutes, newest first. */
  recent(): RefusedWrite[] {
    const nowMs = this.#clock.monotonicMs()
    return [...this.#streaks.values()]
      .filter(({ isPersistent, lastMs }) => isPersistent && nowMs - lastMs <= RETENTION_MS)
      .map(({ refusal, lastMs }) => ({ ...refusal, lastAgoMs: Math.round(nowMs - lastMs) }))
      .toReversed()
  }

  #updateStreak(
    client: Client,
    api: string,
    error: WriteError,
  ): { key: string; streak: ErrorStreak } {
    const { errorCode } = error
    const identity = {
      clientId: truncate(client.clientId ?? ''),
      host: client.session.clientHost,
      principal: truncate(client.session.principal),
      api,
      topic: error.topic === null ? null : truncate(error.topic),
      error: errorName(errorCode),
    }
    const key = JSON.stringify(identity)
    const nowMs = this.#clock.monotonicMs()
    const graceMs = isRetriable(errorCode) ? (GRACE_MS_BY_ERROR.get(errorCode) ?? FAILOVER_MS) : 0
    const existing = this.#streaks.get(key)
    const gapMsMax = graceMs === 0 ? RETENTION_MS : RETRY_GAP_MS_MAX
    const ongoing = existing && nowMs - existing.lastMs <= gapMsMax ? existing : undefined
    const firstMs = ongoing?.firstMs ?? nowMs
    const isNewSecond =
      !ongoing || Math.floor(nowMs / SECOND_MS) > Math.floor(ongoing.lastMs / SECOND_MS)
    const failingSeconds = (ongoing?.failingSeconds ?? 0) + Number(isNewSecond)
    const message = truncate(error.message || errorMessage(errorCode))
    const streak = {
      firstMs,
      lastMs: nowMs,
      failingSeconds,
      isPersistent:
        graceMs === 0 || (nowMs - firstMs >= graceMs && failingSeconds >= FAILING_SECONDS_MIN),
      refusal: { ...identity, message, count: (ongoing?.refusal.count ?? 0) + 1 },
    }
    this.#streaks.delete(key)
    this.#streaks.set(key, streak)
    if (this.#streaks.size > ENTRIES_MAX) {
      const [oldest = ''] = this.#streaks.keys()
      this.#streaks.delete(oldest)
    }
    return { key, streak }
  }

  #log(key: string, refusal: ErrorStreak['refusal']): void {
    const { clientId, host, principal, api, topic, error, message, count } = refusal
    // Quote the names, which come from clients, so that a line break in them cannot forge a log
    // line.
    const topicSuffix = topic === null ? '' : ` for topic ${JSON.stringify(topic)}`
    const line = `Refused ${api} of the client ${JSON.stringify(clientId)} at ${host}${topicSuffix} with ${error}: ${message}`
    const fields = { clientId, host, principal, api, topic, error, count }
    this.#logLimiter.log('warn', 'request.write_refused', line, fields, key)
  }
}

/** Copies the string, because a V8 slice would keep the whole text in memory. */
function truncate(text: string): string {
  return Buffer.from(text).toString('utf8', 0, TEXT_BYTES_MAX)
}
