/**
 * The brokers' sessions at the active controller. Apache Kafka has only the first of these rules
 * (BrokerHeartbeatTracker, BrokerHeartbeatManager). A session ends:
 *
 * 1. after `broker.session.timeout.ms` without a heartbeat;
 * 2. when the failure detector finds the broker dead: it neither sends heartbeats nor fetches metadata;
 * 3. when its port refuses a connection after an earlier one to the same process worked, as
 *    `broker/liveness/broker-watch.ts` reports. If a heartbeat still follows, only the path is blocked,
 *    and further refusals are ignored;
 * 4. after an outage of the whole cluster, by a {@link BrokerSessions.startRollCall | roll call}.
 *
 * This state is not in the log: a new controller gives every broker a full session. The caller
 * passes the brokers that the methods return to `PeriodicTasks.fence`. From there `fenceTogether`
 * and `changePartition` write the new leaders, and each broker follows in `Partitions.applyDelta`.
 */
import { INT64_MAX, msUntilNextMultiple } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { Clock } from '#foundation/io'
import type { ClusterImage } from '#kafka/metadata'
import { HEARTBEAT_MS } from '#broker/liveness'
import type { BrokerProcess, FailureDetector, PeerState } from '#broker/liveness'
import type { Returned } from './leaderships.ts'

/** A node that was heard within this time has missed at most one heartbeat or fetch. */
const RECENT_MS = 2 * HEARTBEAT_MS + 100
const SUSPECT_CHECK_MS = 50

export interface SessionsEnv {
  readonly clock: Clock
  readonly detector: FailureDetector
  /** When a node last fetched the metadata log: now for this node, -Infinity if it never has. */
  fetchedMs(nodeId: number): number
}

/** Brokers to fence together, because the order of their deaths is unknown. */
export interface DeadBrokers {
  readonly dead: readonly BrokerProcess[]
  /** For the log, after "fencing broker 1,". */
  readonly why: string
  readonly returned: Returned
}

interface Session {
  readonly epoch: number
  readonly lastContactMs: number
  /** Offset of the last metadata record that the broker has applied; -1 if unknown. */
  metadataOffset: number
  /** Offset of the last record of its controlled shutdown; null if it is not shutting down. */
  shutdownOffset: number | null
}

interface Heartbeat {
  readonly epoch: number
  /** Null while its answer waits for a commit. */
  answeredMs: number | null
  /** The process was alive at this time, because it beats only after the previous answer. */
  readonly aliveMs: number
}

/** The read-only part of {@link BrokerSessions}, for decisions. */
export type SessionsView = Pick<
  BrokerSessions,
  'isInSession' | 'shutdownOffset' | 'lowestActiveOffset'
>

export class BrokerSessions {
  readonly #env: SessionsEnv
  /**
   * By broker id. A broker that is missing here is fenced, or about to be. The reverse does not
   * hold: a fenced broker that sends heartbeats has a session too.
   */
  readonly #sessions = new Map<number, Session>()
  /** Each broker's last heartbeat. It outlasts the session. */
  readonly #heartbeats = new Map<number, Heartbeat>()
  /** Epochs of the processes whose port has refused once, by broker. */
  readonly #refusedEpochs = new Map<number, number>()
  #rollCall: RollCall | null = null
  /** When most brokers were last late at once. No silence before that counts against a broker. */
  #majorityLateMs = -Infinity

  constructor(env: SessionsEnv, cluster: ClusterImage) {
    this.#env = env
    const nowMs = this.#nowMs
    for (const { id, epoch, fenced } of cluster.brokers.values()) {
      if (!fenced) this.#touch({ id, epoch }, -1, nowMs)
    }
  }

  /**
   * Starts a roll call. The first controller after an outage of the whole cluster must do this
   * first, because its metadata still shows all brokers as alive. If it fenced them one by one,
   * partitions would move from one dead broker to the next, and the last would keep them all,
   * whatever data it has lost.
   *
   * The roll call waits until each broker is known to be alive (heartbeat), restarted (a new
   * process registers with its directories) or dead (its port refuses, or its session expires).
   * Then the dead are fenced together.
   *
   * A broker whose port refuses may still restart. The roll call can wait up to one session for
   * that.
   *
   * @param isWorthWaiting true if a partition would benefit from the data of a dead broker that has
   *   not restarted yet
   */
  startRollCall(isWorthWaiting: RollCall['isWorthWaiting']): void {
    const silent = new Map([...this.#sessions].map(([id, { epoch }]) => [id, epoch]))
    if (silent.size > 0)
      this.#rollCall = { silent, dead: new Map(), returned: new Map(), isWorthWaiting }
  }

  get hasRollCall(): boolean {
    return this.#rollCall !== null
  }

  /** True if a running roll call includes this process. */
  isInRollCall({ id, epoch }: BrokerProcess): boolean {
    return this.#rollCall?.silent.get(id) === epoch || this.#rollCall?.dead.get(id) === epoch
  }

  /** Records a heartbeat. It overrides any earlier conclusion that the broker is dead. */
  onHeartbeat(process: BrokerProcess, metadataOffset: number): DeadBrokers | null {
    const { id, epoch } = process
    const { detector } = this.#env
    const last = this.#heartbeats.get(id)
    const aliveMs = (last?.epoch === epoch ? last.answeredMs : null) ?? -Infinity
    this.#heartbeats.set(id, { epoch, answeredMs: null, aliveMs })
    detector.recordPeerDelay(
      process,
      detector.elapsedExcludingPausesMs(aliveMs) - detector.timing.heartbeatMs,
    )
    this.#touch(process, metadataOffset, this.#nowMs)
    if (this.#rollCall === null || !this.isInRollCall(process)) return null
    const { silent, dead, returned } = this.#rollCall
    for (const them of [silent, dead, returned]) them.delete(process.id)
    return this.#endRollCallIfKnown()
  }

  /** The heartbeat that {@link onHeartbeat} has recorded is answered. */
  onHeartbeatAnswered({ id, epoch }: BrokerProcess): void {
    const last = this.#heartbeats.get(id)
    if (last?.epoch === epoch) last.answeredMs = this.#nowMs
  }

  /**
   * The broker's port refuses connections. Called repeatedly until the broker is fenced.
   *
   * @param hasWorked a connection to this process was seen to work before
   */
  onConnectionRefused(process: BrokerProcess, hasWorked: boolean): DeadBrokers | null {
    const { id, epoch } = process
    const isNew = this.#refusedEpochs.get(id) !== epoch
    if (!this.isInSession(id, epoch) || !isNew) return null
    if (this.isInRollCall(process)) {
      this.#refusedEpochs.set(id, epoch)
      return this.#markDead(process)
    }
    if (!hasWorked) return null
    this.#refusedEpochs.set(id, epoch)
    return this.#endSessions([process], 'whose process is gone')
  }

  /**
   * A new process has the broker's log dirs.
   *
   * @param hasEnded false if they may be copies, and the old process may still answer
   */
  onRestarted(
    process: BrokerProcess,
    logDirs: readonly Uuid[],
    hasEnded = true,
  ): DeadBrokers | null {
    if (this.#rollCall === null || !this.isInRollCall(process)) return null
    this.#rollCall.returned.set(process.id, logDirs)
    return hasEnded ? this.#markDead(process) : this.#endRollCallIfKnown()
  }

  /** Ends the sessions of silent brokers (rules 1 and 2), and says when to call it again. */
  expire(): { readonly deaths: DeadBrokers | null; readonly againInMs: number } {
    const { timing } = this.#env.detector
    const all = [...this.#sessions].map(([id, { epoch }]) => ({ id, epoch }))
    const expired = all.filter(({ id }) => this.#isExpired(id))
    const tickMs = timing.fencesEarly ? msUntilNextMultiple(this.#nowMs, HEARTBEAT_MS) : Infinity
    const againInMs = Math.min(tickMs, timing.sessionMs / 8)
    // All sessions in a roll call began together, so they expire together.
    if (expired.some((process) => this.isInRollCall(process))) {
      return { deaths: this.#endRollCall(expired), againInMs }
    }
    if (expired.length > 0 || !timing.fencesEarly || this.#rollCall !== null) {
      return { deaths: this.#endSessions(expired, 'whose session has ended'), againInMs }
    }
    const late = all.filter(({ id }) => this.#stateOf(id) !== 'alive')
    // If most brokers are late, the fault is probably here. Their silence counts anew.
    if (2 * late.length > all.length) this.#majorityLateMs = this.#nowMs
    const dead = late.filter(({ id }) => this.#stateOf(id) === 'dead')
    const deaths = this.#endSessions(dead, 'which is silent')
    return { deaths, againInMs: late.length > 0 ? SUSPECT_CHECK_MS : againInMs }
  }

  /**
   * True if the broker's process has proved that it was alive a moment ago. A fetch is no proof: it
   * may come from a new process that has lost records.
   */
  isAlive(brokerId: number): boolean {
    const recentMs = RECENT_MS * Math.max(1, this.#env.detector.timing.heartbeatMs / HEARTBEAT_MS)
    return this.#nowMs - (this.#heartbeats.get(brokerId)?.aliveMs ?? -Infinity) <= recentMs
  }

  /** True if this process has sent a heartbeat, and has missed at most two since. */
  isBeating({ id, epoch }: BrokerProcess): boolean {
    const { detector } = this.#env
    const last = this.#heartbeats.get(id)
    if (last?.epoch !== epoch) return false
    const silenceMs = detector.elapsedExcludingPausesMs(last.answeredMs ?? this.#nowMs)
    return silenceMs < 3 * detector.timing.heartbeatMs
  }

  /** False if so few voters have fetched lately that they may have elected another controller. */
  hearsMajority(voterIds: readonly number[]): boolean {
    const heard = voterIds.filter((id) => this.#nowMs - this.#env.fetchedMs(id) <= RECENT_MS)
    return 2 * heard.length > voterIds.length
  }

  /** Ends the broker's session. */
  end(brokerId: number): void {
    this.#sessions.delete(brokerId)
  }

  /**
   * Records that the broker's handover ends at `offset`. It may stop once all active brokers have
   * applied that offset. Only the first call counts.
   */
  beginShutdown(brokerId: number, brokerEpoch: number, offset: number): void {
    const session = this.#of(brokerId, brokerEpoch)
    if (session !== undefined) session.shutdownOffset ??= offset
  }

  isInSession(brokerId: number, brokerEpoch: number): boolean {
    return this.#of(brokerId, brokerEpoch) !== undefined
  }

  shutdownOffset(brokerId: number): number | null {
    return this.#sessions.get(brokerId)?.shutdownOffset ?? null
  }

  /** The metadata offset in the broker's last heartbeat; -1 if unknown. */
  metadataOffset(brokerId: number): number {
    return this.#sessions.get(brokerId)?.metadataOffset ?? -1
  }

  /** The lowest offset that an active broker has applied, `INT64_MAX` where there is none. */
  lowestActiveOffset(cluster: ClusterImage): number {
    let lowest = INT64_MAX
    for (const [id, { metadataOffset, shutdownOffset }] of this.#sessions) {
      if (shutdownOffset === null && cluster.isActive(id)) lowest = Math.min(lowest, metadataOffset)
    }
    return lowest
  }

  get #nowMs(): number {
    return this.#env.clock.monotonicMs()
  }

  #isExpired(brokerId: number): boolean {
    const { detector } = this.#env
    const { sessionMs, timeoutMs, fencesEarly } = detector.timing
    const silenceMs = detector.elapsedExcludingPausesMs(
      this.#sessions.get(brokerId)?.lastContactMs ?? -Infinity,
    )
    return silenceMs > Math.max(sessionMs, fencesEarly ? timeoutMs * detector.timeoutMultiplier : 0)
  }

  #stateOf(brokerId: number): PeerState {
    const { answeredMs = -Infinity } = this.#heartbeats.get(brokerId) ?? {}
    const heardMs = Math.max(answeredMs ?? this.#nowMs, this.#env.fetchedMs(brokerId))
    // A broker that was never heard may still be looking for this controller.
    if (heardMs === -Infinity) return 'alive'
    return this.#env.detector.stateOf(
      brokerId,
      Math.max(heardMs, this.#majorityLateMs),
      'confirmed',
    )
  }

  #endSessions(
    dead: BrokerProcess[],
    why: string,
    returned: Returned = new Map(),
  ): DeadBrokers | null {
    for (const { id } of dead) this.end(id)
    return dead.length === 0 ? null : { dead, why, returned }
  }

  #touch({ id, epoch }: BrokerProcess, metadataOffset: number, nowMs: number): void {
    const shutdownOffset = this.#of(id, epoch)?.shutdownOffset ?? null
    this.#sessions.set(id, { epoch, lastContactMs: nowMs, metadataOffset, shutdownOffset })
  }

  #of(brokerId: number, brokerEpoch: number): Session | undefined {
    const session = this.#sessions.get(brokerId)
    return session?.epoch === brokerEpoch ? session : undefined
  }

  /** Marks a broker as dead in the roll call. Its session stays, as the roll call's time limit. */
  #markDead({ id, epoch }: BrokerProcess): DeadBrokers | null {
    this.#rollCall?.silent.delete(id)
    this.#rollCall?.dead.set(id, epoch)
    return this.#endRollCallIfKnown()
  }

  #endRollCallIfKnown(): DeadBrokers | null {
    if (this.#rollCall === null) return null
    const { silent, dead, returned, isWorthWaiting } = this.#rollCall
    if (silent.size > 0 || isWorthWaiting(new Set(dead.keys()), returned)) return null
    return this.#endRollCall([])
  }

  /** @param expired brokers whose session has expired; they count as dead too */
  #endRollCall(expired: readonly BrokerProcess[]): DeadBrokers | null {
    const { dead: known = new Map<number, number>(), returned = new Map() } = this.#rollCall ?? {}
    this.#rollCall = null
    const all = new Map([...known, ...expired.map(({ id, epoch }) => [id, epoch] as const)])
    const dead = [...all].map(([id, epoch]) => ({ id, epoch }))
    return this.#endSessions(dead, 'dead when this controller came up', returned)
  }
}

/** State of a roll call. `silent` and `dead` map broker ids to broker epochs. */
interface RollCall {
  readonly silent: Map<number, number>
  readonly dead: Map<number, number>
  /** Log dirs of the dead brokers that have restarted. */
  readonly returned: Map<number, readonly Uuid[]>
  readonly isWorthWaiting: (dead: ReadonlySet<number>, returned: Returned) => boolean
}
