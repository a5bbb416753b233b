/** Builds the Kafka client from the options of `openQueue`, with the real clock and network. */
import { nodeClientIo } from '#foundation/io'
import { JOB_QUEUE_CLIENT_ID } from '#client'
import type { ClusterClient } from '#client'
import { sharedClient, TEST_CLOCK } from '#client/options'
import type { WithTestClock } from '#client/options'
import type { QueueOptions } from '../api.ts'
import { invalidArgumentError, QUEUE_OPTIONS } from '../arguments.ts'
import { describeFailure } from '../worker/failure.ts'

/** The default of Apache Kafka's `request.timeout.ms`. */
const REQUEST_TIMEOUT_MS = 30_000

type ClientOptions = Pick<QueueOptions, 'brokers' | 'tls' | 'sasl' | 'properties' | 'now'>

/** Creates a client, which does not connect until its first request. Throws QueueError. */
export function clientFor(options: ClientOptions & WithTestClock): ClusterClient {
  const { brokers, now } = options
  if (brokers === undefined) {
    throw invalidArgumentError(
      `Cannot open a queue without brokers: wanted ${QUEUE_OPTIONS.brokers.expected}`,
    )
  }
  const io = nodeClientIo()
  const baseClock = options[TEST_CLOCK] ?? io.clock
  const clock = now === undefined ? baseClock : { ...baseClock, wallMs: () => readCustomClock(now) }
  // Call `now` once, so that a broken one fails here and not at the first job.
  clock.wallMs()
  try {
    return sharedClient('open a queue', options, {
      io: { ...io, clock },
      clientId: JOB_QUEUE_CLIENT_ID,
      timeoutMs: REQUEST_TIMEOUT_MS,
    })
  } catch (error) {
    throw invalidArgumentError((error as Error).message, error)
  }
}

/**
 * Calls the application's `now`. Throws QueueError for an invalid time, with which a job might
 * never run.
 */
function readCustomClock(now: () => number): number {
  let nowMs: number
  try {
    nowMs = Math.floor(now())
  } catch (error) {
    throw invalidArgumentError(
      `Cannot read the time: now() has thrown ${describeFailure(error).error}`,
      error,
    )
  }
  if (Number.isSafeInteger(nowMs) && nowMs >= 0) return nowMs
  throw invalidArgumentError(
    `Cannot read the time: now() has returned ${nowMs}, expected milliseconds since 1970`,
  )
}
