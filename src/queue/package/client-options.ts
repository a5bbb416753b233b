/** Builds the Kafka client from the options of `openQueue`, with the real clock and network. */
import {
  ClusterClient,
  ConnectionPool,
  JOB_QUEUE_CLIENT_ID,
  parseBootstrap,
} from '../../client/index.ts'
import { securityOf, TEST_CLOCK } from '../../client/options/index.ts'
import type { WithTestClock } from '../../client/options/index.ts'
import { nodeClientIo } from '../../io/index.ts'
import type { QueueOptions } from '../api.ts'
import { invalid, QUEUE_OPTIONS } from '../arguments.ts'
import { describeFailure } from '../worker/failure.ts'

/** The default of Apache Kafka's `request.timeout.ms`. */
const TIMEOUT_MS = 30_000

type ClientOptions = Pick<QueueOptions, 'brokers' | 'tls' | 'sasl' | 'properties' | 'now'>

/** The queues of a process share their connections, if they name the same brokers and login. */
const pools = new Map<string, ConnectionPool>()

/** Does not connect yet. Throws QueueError. */
export function clientFor(options: ClientOptions & WithTestClock): ClusterClient {
  const { brokers, now } = options
  if (brokers === undefined) {
    throw invalid(`Cannot open a queue without brokers: wanted ${QUEUE_OPTIONS.brokers.wanted}`)
  }
  const io = nodeClientIo()
  const base = options[TEST_CLOCK] ?? io.clock
  const clock = now === undefined ? base : { ...base, wallMs: () => readCustomClock(now) }
  // Call `now` once, so that a broken one fails here and not at the first job.
  clock.wallMs()
  try {
    const addresses = parseBootstrap([brokers].flat().join(','))
    const security = securityOf('open a queue', options, io)
    return new ClusterClient(
      { ...io, clock },
      addresses,
      TIMEOUT_MS,
      JOB_QUEUE_CLIENT_ID,
      security,
      poolFor(options),
    )
  } catch (error) {
    throw invalid((error as Error).message, error)
  }
}

function poolFor(options: ClientOptions & WithTestClock): ConnectionPool {
  const { brokers, tls, sasl, properties } = options
  // Field by field, because a getter or a `toJSON` could make two logins look the same.
  const pems = typeof tls === 'object' ? [tls.ca, tls.cert, tls.key] : tls
  const login = [sasl?.mechanism, sasl?.username, sasl?.password, Object.entries(properties ?? {})]
  const key = JSON.stringify([[brokers].flat(), pems, login, TEST_CLOCK in options])
  const pool = pools.get(key) ?? new ConnectionPool(() => pools.delete(key))
  pools.set(key, pool)
  return pool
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
    throw invalid(`Cannot read the time: now() has thrown ${describeFailure(error).error}`, error)
  }
  if (Number.isSafeInteger(nowMs) && nowMs >= 0) return nowMs
  throw invalid(`Cannot read the time: now() has returned ${nowMs}, wanted milliseconds since 1970`)
}
