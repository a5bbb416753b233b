/**
 * Who of the brokers is alive: all the rules by which the active controller decides that, and nothing else (BrokerHeartbeatTracker and BrokerHeartbeatManager in Apache
 * Kafka, which have the first rule alone).
 *
 * 1. Heartbeats decide. Whoever is not heard of for a session (`broker.session.timeout.ms`) is dead.
 * 2. A port that refuses, after a connection to the same process had worked, belongs to no process any more: the session ends at once. When a heartbeat follows all
 *    the same, only the way from here to that port is closed, and for this process refusals do not count again.
 * 3. After an outage of the whole cluster the roll is called: see {@link Liveness.callRoll}.
 *
 * Soft state: nothing of it is in the log, and a new controller begins with a full session for everybody. Times are those of the monotonic clock, given by the caller,
 * who also fences those whom the answers name.
 */
import { INT64_MAX } from '../../base/index.ts'
import type { Uuid } from '../../base/index.ts'
import type { ClusterImage } from '../../metadata/index.ts'
import type { Returned } from './leaderships.ts'

/** A process of a broker. */
export interface BrokerProcess {
  readonly id: number
  readonly epoch: number
}

/** They are to be fenced together: they died at the same moment, as far as anybody knows. */
export interface Deaths {
  readonly dead: readonly BrokerProcess[]
  /** For the log, after "fencing broker 1,". */
  readonly why: string
  readonly returned: Returned
}

interface Session {
  readonly epoch: number
  lastContactMs: number
  /** The last metadata record that the broker has applied; -1: it has not said. */
  metadataOffset: number
  /** The record after which the others know that it is going; null: it is not going. */
  shutdownOffset: number | null
}

/** What decisions may ask. */
export interface LivenessView {
  isInSession(brokerId: number, brokerEpoch: number): boolean
  /** See {@link Liveness.beginShutdown}. */
  shutdownOffset(brokerId: number): number | null
  /** The lowest offset that an active broker has applied, `INT64_MAX` where there is none. */
  lowestActiveOffset(cluster: ClusterImage): number
}

export class Liveness implements LivenessView {
  /** `broker.session.timeout.ms` */
  readonly timeoutMs: number
  readonly #sessions = new Map<number, Session>()
  /** Epochs of the processes whose port has refused once, by broker. */
  readonly #refused = new Map<number, number>()
  #roll: Roll | null = null
  #lastCheckMs: number

  constructor(timeoutMs: number, cluster: ClusterImage, nowMs: number) {
    this.timeoutMs = timeoutMs
    this.#lastCheckMs = nowMs
    for (const { id, epoch, fenced } of cluster.brokers.values()) {
      if (!fenced) this.#touch({ id, epoch }, -1, nowMs)
    }
  }

  /**
   * To be called by the first controller after an outage of the whole cluster, before anything else. Its metadata says that all brokers are alive, as they were when the power
   * went. Found dead one by one, each would hand its partitions to another that is just as dead, and the last one found would keep them all, whatever it has lost. So it is first
   * asked of every broker whether it is alive (a heartbeat), back (a new process registers with its directories), or dead (its port refuses, or it is silent for a session).
   * Then the dead are fenced together.
   *
   * A port that refuses does not say whether a process will come. The roll waits for it, for a session at most, where that is worth it.
   *
   * @param isWorthWaiting a partition could use what only one of the dead has who is not back
   */
  callRoll(isWorthWaiting: Roll['isWorthWaiting']): void {
    const silent = new Map([...this.#sessions].map(([id, { epoch }]) => [id, epoch]))
    if (silent.size > 0)
      this.#roll = { silent, dead: new Map(), returned: new Map(), isWorthWaiting }
  }

  get isCallingRoll(): boolean {
    return this.#roll !== null
  }

  /** The roll has this process, and is not over. */
  isAsked({ id, epoch }: BrokerProcess): boolean {
    return this.#roll?.silent.get(id) === epoch || this.#roll?.dead.get(id) === epoch
  }

  /** How often {@link check} is to be called. */
  get checkIntervalMs(): number {
    return this.timeoutMs / 8
  }

  /** A heartbeat has come. What the broker was taken for before was wrong. */
  heard(process: BrokerProcess, metadataOffset: number, nowMs: number): Deaths | null {
    this.#touch(process, metadataOffset, nowMs)
    if (this.#roll === null || !this.isAsked(process)) return null
    const { silent, dead, returned } = this.#roll
    for (const them of [silent, dead, returned]) them.delete(process.id)
    return this.#endRollIfKnown()
  }

  /**
   * The broker's port refuses connections. This is told again and again while the metadata has it alive.
   *
   * @param hasWorked a connection to this process was seen to work before
   */
  refused(process: BrokerProcess, hasWorked: boolean): Deaths | null {
    const { id, epoch } = process
    const isNew = this.#refused.get(id) !== epoch
    if (!this.isInSession(id, epoch) || !isNew) return null
    if (this.isAsked(process)) {
      this.#refused.set(id, epoch)
      return this.#isDead(process)
    }
    if (!hasWorked) return null
    this.#refused.set(id, epoch)
    this.end(id)
    return { dead: [process], why: 'whose process is gone', returned: new Map() }
  }

  /** A new process of the broker is there, with these log directories, which only one process at a time can hold. */
  replaced(process: BrokerProcess, logDirs: readonly Uuid[]): Deaths | null {
    if (this.#roll === null || !this.isAsked(process)) return null
    this.#roll.returned.set(process.id, logDirs)
    return this.#isDead(process)
  }

  /**
   * Ends the sessions whose time is over.
   *
   * A controller that did not run for a while (a stopped process, a blocked loop) heard nobody in that time and must not take it for their
   * silence: what it missed is given to all.
   */
  check(nowMs: number): Deaths | null {
    const missedMs = nowMs - this.#lastCheckMs - 2 * this.checkIntervalMs
    this.#lastCheckMs = nowMs
    const dead: BrokerProcess[] = []
    for (const [id, session] of this.#sessions) {
      if (missedMs > 0) session.lastContactMs = Math.min(nowMs, session.lastContactMs + missedMs)
      if (nowMs - session.lastContactMs > this.timeoutMs) dead.push({ id, epoch: session.epoch })
    }
    // All whom the roll asks have been silent for equally long.
    if (dead.some((process) => this.isAsked(process))) return this.#endRoll(dead)
    for (const { id } of dead) this.end(id)
    if (dead.length === 0) return null
    return { dead, why: 'whose session has ended', returned: new Map() }
  }

  /** The broker was told to go. */
  end(brokerId: number): void {
    this.#sessions.delete(brokerId)
  }

  /** Others hand over from the broker up to `offset`: it may go when they all know. Only the first call counts. */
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

  lowestActiveOffset(cluster: ClusterImage): number {
    let lowest = INT64_MAX
    for (const [id, { metadataOffset, shutdownOffset }] of this.#sessions) {
      if (shutdownOffset === null && cluster.isActive(id)) lowest = Math.min(lowest, metadataOffset)
    }
    return lowest
  }

  #touch({ id, epoch }: BrokerProcess, metadataOffset: number, nowMs: number): void {
    const shutdownOffset = this.#of(id, epoch)?.shutdownOffset ?? null
    this.#sessions.set(id, { epoch, lastContactMs: nowMs, metadataOffset, shutdownOffset })
  }

  #of(brokerId: number, brokerEpoch: number): Session | undefined {
    const session = this.#sessions.get(brokerId)
    return session?.epoch === brokerEpoch ? session : undefined
  }

  /** One whom the roll asks. Its session goes on, and with it the time that the roll has. */
  #isDead({ id, epoch }: BrokerProcess): Deaths | null {
    this.#roll?.silent.delete(id)
    this.#roll?.dead.set(id, epoch)
    return this.#endRollIfKnown()
  }

  #endRollIfKnown(): Deaths | null {
    if (this.#roll === null) return null
    const { silent, dead, returned, isWorthWaiting } = this.#roll
    if (silent.size > 0 || isWorthWaiting(new Set(dead.keys()), returned)) return null
    return this.#endRoll([])
  }

  /** @param expired are dead as well */
  #endRoll(expired: readonly BrokerProcess[]): Deaths | null {
    const { dead: known = new Map<number, number>(), returned = new Map() } = this.#roll ?? {}
    this.#roll = null
    const all = new Map([...known, ...expired.map(({ id, epoch }) => [id, epoch] as const)])
    for (const id of all.keys()) this.end(id)
    const dead = [...all].map(([id, epoch]) => ({ id, epoch }))
    return dead.length === 0 ? null : { dead, why: 'dead when this controller came up', returned }
  }
}

/** What is known of the brokers that the metadata had alive: epochs by id. */
interface Roll {
  readonly silent: Map<number, number>
  readonly dead: Map<number, number>
  /** Those of the dead who have a successor. */
  readonly returned: Map<number, readonly Uuid[]>
  readonly isWorthWaiting: (dead: ReadonlySet<number>, returned: Returned) => boolean
}
