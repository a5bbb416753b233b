/** Derives the failure detector's timeouts and the leader's lease from a node's settings. */
import { brokerConfigs } from '#kafka/metadata'
import type { BrokerSettings } from '#kafka/metadata'

/** A healthy node is heard this often: Kafka's wait for a fetch, and our time between heartbeats. */
export const HEARTBEAT_MS = 500
/** A leader's lease ends this long before the controller can fence it. */
const LEASE_MARGIN_MS = 150

const TIMEOUT = 'failure.detector.timeout.ms'
const SESSION = 'broker.session.timeout.ms'
const HEARTBEAT = 'broker.heartbeat.interval.ms'
const LAG = 'replica.lag.time.max.ms'
const FETCH_WAIT = 'replica.fetch.wait.max.ms'
/** All that {@link timingOf} reads. */
export const DETECTOR_KEYS = [TIMEOUT, SESSION, HEARTBEAT, LAG, FETCH_WAIT] as const

export interface Timing {
  /**
   * A node is dead after this much silence, if nothing is slow: `failure.detector.timeout.ms`, or
   * the session's length unless {@link fencesEarly}.
   */
  readonly timeoutMs: number
  readonly sessionMs: number
  readonly heartbeatMs: number
  /** A leader that has heard nobody for this long may have been replaced. It never grows. */
  readonly leaseMs: number
  /** False: only the end of its session fences a silent broker. */
  readonly fencesEarly: boolean
  /** False: leaders follow only Kafka's rules for their in-sync sets. */
  readonly detectsFollowerFailures: boolean
  /** What the settings turn off, one sentence each. */
  readonly notes: readonly string[]
}

/** Whoever sets one of Kafka's timeouts has said how long to wait, so the detector steps back. */
export function timingOf(settings: BrokerSettings): Timing {
  type Key = (typeof DETECTOR_KEYS)[number]
  const isChanged = (key: Key): boolean => settings.get(key) !== brokerConfigs[key].defaultValue
  const show = (keys: Key[]): string => keys.map((key) => `${key}=${settings.get(key)}`).join(', ')
  const sessionMs = settings.get(SESSION)
  // A session of 9 s is Kafka's default, but not ours: who writes it out asks for 9 s.
  const ofSession: Key[] = settings.isSet(SESSION) ? [SESSION] : []
  if (isChanged(HEARTBEAT)) ofSession.push(HEARTBEAT)
  const fencesEarly = settings.isSet(TIMEOUT) || ofSession.length === 0
  const ofFollowers = fencesEarly ? [] : ofSession.filter(isChanged)
  const obeysInterval = ofFollowers.length > 0 || isChanged(HEARTBEAT)
  const heartbeatMs = obeysInterval ? settings.get(HEARTBEAT) : HEARTBEAT_MS
  if (fencesEarly && heartbeatMs > HEARTBEAT_MS) ofFollowers.push(HEARTBEAT)
  if (isChanged(LAG)) ofFollowers.push(LAG)
  if (settings.get(FETCH_WAIT) > HEARTBEAT_MS) ofFollowers.push(FETCH_WAIT)
  const timeoutMs = fencesEarly ? Math.max(settings.get(TIMEOUT), 4 * heartbeatMs) : sessionMs
  const detectsFollowerFailures = ofFollowers.length === 0
  const notes = [
    !fencesEarly &&
      `With ${show(ofSession)}, a silent broker is fenced after ${sessionMs} ms, however slow or quick the cluster is`,
    !detectsFollowerFailures &&
      `With ${show(ofFollowers)}, a leader drops no follower early, and keeps its partitions when its disk is full or its followers cannot reach it`,
  ].filter((note) => note !== false)
  const leaseMs = fencesEarly ? timeoutMs - LEASE_MARGIN_MS : (sessionMs * 2) / 3
  return { timeoutMs, sessionMs, heartbeatMs, leaseMs, fencesEarly, detectsFollowerFailures, notes }
}
