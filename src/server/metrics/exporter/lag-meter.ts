/**
 * The lag of the groups that this node coordinates. A coordinator knows their offsets, but not the
 * ends of partitions that other brokers lead. It asks those in rounds, while somebody scrapes.
 *
 * A round keeps the lag, not the end: an old end minus a new offset would hide the lag of a busy
 * consumer, or be negative. For the same reason it reads the offsets before it asks.
 *
 * Most rounds measure only the groups that a scrape shows. One a minute measures all, so that one
 * which falls behind gets onto the list.
 */
import { partitionName } from '../../../base/index.ts'
import { Budget, NetworkError } from '../../../io/index.ts'
import type { Timer } from '../../../io/index.ts'
import type { ConnectTo } from '../../../leading/index.ts'
import type { PartitionImage } from '../../../metadata/index.ts'
import { ConnectionCache, offsetTimestamps, RpcError, sendListOffsets } from '../../../rpc/index.ts'
import type { Broker } from '../../services.ts'
import { FULL_SCAN_INTERVAL_MS } from '../readings.ts'
import { ledOffsets } from './led-offsets.ts'
import { allPositions } from './positions.ts'
import type { Position } from './positions.ts'

const ROUND_INTERVAL_MS = 5_000
/** A measurement outlasts one round that fails, and no more. */
const AGE_MS_MAX = 12_000
/** How often the meter looks whether it has taken over groups. */
const TICK_MS = 250
/** After a takeover each tick is a round for this long, because leaders may be changing too. */
const TAKEOVER_MS = 2_000
/** Prometheus itself marks a series as stale after five minutes. */
const UNSCRAPED_MS_MAX = 5 * 60_000
/** A response is decoded in one turn of the event loop. */
const REQUEST_PARTITIONS_MAX = 1_000

interface Measurement {
  readonly lag: number
  readonly atMs: number
}

/** A partition whose end a round needs, and the groups that it is needed for. */
interface Question {
  readonly topic: string
  readonly partition: number
  readonly leaderEpoch: number
  readonly positions: Position[]
}

export class LagMeter {
  readonly #broker: Broker
  readonly #connectTo: ConnectTo
  readonly #listed: () => Iterable<Position | null>
  readonly #connections = new ConnectionCache()
  /** The leaders that have not answered yet. Rounds go on without them. */
  readonly #awaited = new Set<number>()
  /** By partition. They go when the group's offsets go, or its coordinator changes. */
  #measured = new WeakMap<Position['source'], Map<number, Measurement>>()
  /** The states of the coordinators' shards that a tick has seen. */
  #known = new WeakSet<object>()
  /** Null while the meter is idle. */
  #timer: Timer | null = null
  #scrapedMs = -Infinity
  #roundMs = -Infinity
  #fullRoundMs = -Infinity
  #takeoverMs = -Infinity
  #isClosed = false

  constructor(broker: Broker, connectTo: ConnectTo, listed: () => Iterable<Position | null>) {
    this.#broker = broker
    this.#connectTo = connectTo
    this.#listed = listed
  }

  /** Call it at each scrape. */
  keepRunning(): void {
    this.#scrapedMs = this.#nowMs
    if (this.#timer === null) this.#tickLater()
  }

  /** Exact where this node leads, otherwise from a recent round. Null if neither knows it. */
  lagOf(position: Position, ageMsMax = AGE_MS_MAX): number | null {
    const { source, topic, partition, committed } = position
    if (partition.leader < 0) return null
    const led = ledOffsets(this.#broker, topic, partition)
    if (led !== null) return led.highWatermark - committed
    const last = this.#measured.get(source)?.get(partition.index)
    return last !== undefined && this.#nowMs - last.atMs <= ageMsMax ? last.lag : null
  }

  /** For the choice of the groups that a scrape shows. 0 if it is not known. */
  roughLagOf(position: Position): number {
    return this.lagOf(position, 2 * FULL_SCAN_INTERVAL_MS) ?? 0
  }

  close(): void {
    this.#isClosed = true
    this.#rest()
  }

  get #nowMs(): number {
    return this.#broker.io.clock.monotonicMs()
  }

  #tickLater(): void {
    if (!this.#isClosed) this.#timer = this.#broker.io.clock.after(TICK_MS, () => void this.#tick())
  }

  async #tick(): Promise<void> {
    const nowMs = this.#nowMs
    if (nowMs - this.#scrapedMs > UNSCRAPED_MS_MAX) return this.#rest()
    const { groups, shareCoordinator } = this.#broker
    for (const state of [...groups.statesBeyondDoubt(), ...shareCoordinator.statesBeyondDoubt()]) {
      if (!this.#known.has(state)) this.#takeoverMs = nowMs
      this.#known.add(state)
    }
    if (nowMs - this.#roundMs >= ROUND_INTERVAL_MS || nowMs - this.#takeoverMs <= TAKEOVER_MS) {
      this.#roundMs = nowMs
      for (const [leader, questions] of await this.#gather(nowMs)) {
        if (!this.#awaited.has(leader)) void this.#ask(leader, [...questions.values()], nowMs)
      }
    }
    this.#tickLater()
  }

  #rest(): void {
    this.#timer?.cancel()
    this.#timer = null
    this.#measured = new WeakMap()
    this.#known = new WeakSet()
    void this.#connections.dropAll()
  }

  /**
   * Returns the questions by leader. Notes the lag in this node's own partitions too, which bridges
   * the time until the next round if another broker takes them over.
   */
  async #gather(atMs: number): Promise<Map<number, Map<PartitionImage, Question>>> {
    const broker = this.#broker
    const budget = new Budget(broker.io.clock, 'background')
    const byLeader = new Map<number, Map<PartitionImage, Question>>()
    const isFull = atMs - this.#fullRoundMs >= FULL_SCAN_INTERVAL_MS
    if (isFull) this.#fullRoundMs = atMs
    for (const position of isFull ? allPositions(broker) : this.#listed()) {
      if (budget.isSpent()) await budget.yield()
      if (position === null) continue
      const { topic, partition } = position
      const { leader, leaderEpoch, index } = partition
      const led = ledOffsets(broker, topic, partition)
      if (led !== null) this.#note(position, led.highWatermark, atMs)
      if (leader >= 0 && leader !== broker.nodeId) {
        const questions = byLeader.get(leader) ?? new Map<PartitionImage, Question>()
        const question: Question = questions.get(partition) ?? {
          topic: topic.name,
          partition: index,
          leaderEpoch,
          positions: [],
        }
        question.positions.push(position)
        byLeader.set(leader, questions.set(partition, question))
      }
    }
    return byLeader
  }

  async #ask(leader: number, questions: readonly Question[], atMs: number): Promise<void> {
    this.#awaited.add(leader)
    try {
      for (
        let at = 0;
        at < questions.length && this.#timer !== null;
        at += REQUEST_PARTITIONS_MAX
      ) {
        const some = questions.slice(at, at + REQUEST_PARTITIONS_MAX)
        await this.#noteAll(some, await this.#endsOf(leader, some), atMs)
      }
    } catch (error) {
      if (!(error instanceof RpcError || error instanceof NetworkError)) throw error
      // The next round tries again. Replication reports a broker that cannot be reached.
      void this.#connections.drop(String(leader))
    } finally {
      this.#awaited.delete(leader)
    }
  }

  /** The high watermarks that the leader is sure of, by partition name. */
  async #endsOf(leader: number, questions: readonly Question[]): Promise<Map<string, number>> {
    const node = await this.#connections.get(String(leader), () => this.#connectTo(leader))
    const query = { partitions: questions, timestamp: offsetTimestamps.LATEST }
    const answers = await sendListOffsets(node, query, { timeoutMs: ROUND_INTERVAL_MS })
    const known = answers.filter(({ errorCode, offset }) => errorCode === 0 && offset >= 0)
    return new Map(known.map((answer) => [partitionName(answer), answer.offset]))
  }

  async #noteAll(
    questions: readonly Question[],
    ends: ReadonlyMap<string, number>,
    atMs: number,
  ): Promise<void> {
    const budget = new Budget(this.#broker.io.clock, 'background')
    for (const question of questions) {
      const end = ends.get(partitionName(question))
      if (end === undefined) continue
      for (const position of question.positions) {
        if (budget.isSpent()) await budget.yield()
        this.#note(position, end, atMs)
      }
    }
  }

  #note({ source, partition, committed }: Position, end: number, atMs: number): void {
    const ofTopic = this.#measured.get(source) ?? new Map<number, Measurement>()
    ofTopic.set(partition.index, { lag: end - committed, atMs })
    this.#measured.set(source, ofTopic)
  }
}
