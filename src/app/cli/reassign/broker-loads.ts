/** Tracks each broker's rack, its planned bytes, and its number of replicas in total and per topic. */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'

export interface PlanBroker {
  readonly id: number
  /** A broker without a rack counts as its own rack. */
  readonly rack: string | null
  /** It keeps its replicas and gets no others, because it is cordoned or down. */
  readonly isClosed?: boolean
}

/** A partition's current and planned replicas. */
export interface Draft extends TopicPartition {
  readonly from: readonly number[]
  to: number[]
  /** How many replicas it should have. */
  readonly wanted: number
  /** The size of one replica, or 0 if the partition is spread by count. */
  readonly weightBytes: number
}

export class BrokerLoads {
  /** The brokers that take replicas. */
  readonly open: readonly number[]
  readonly #racks: ReadonlyMap<number, string>
  readonly #counts = new Map<number, number>()
  readonly #bytes = new Map<number, number>()
  readonly #topicCounts = new Map<string, Map<number, number>>()

  constructor(brokers: readonly PlanBroker[]) {
    // The leading newline keeps a made-up rack name apart from real ones.
    this.#racks = new Map(brokers.map(({ id, rack }) => [id, rack ?? `\n${id}`]))
    this.open = brokers.filter(({ isClosed }) => !isClosed).map(({ id }) => id)
  }

  has(id: number): boolean {
    return this.#racks.has(id)
  }

  rackOf(id: number): string {
    return this.#racks.get(id) ?? ''
  }

  count(id: number): number {
    return this.#counts.get(id) ?? 0
  }

  bytes(id: number): number {
    return this.#bytes.get(id) ?? 0
  }

  topicCount(topic: string, id: number): number {
    return this.#topicCounts.get(topic)?.get(id) ?? 0
  }

  /** Positive if `a` is the more loaded broker, by the measure that spreads this partition. */
  compare({ weightBytes }: Draft, a: number, b: number): number {
    return (weightBytes > 0 ? this.bytes(a) - this.bytes(b) : 0) || this.count(a) - this.count(b)
  }

  add(draft: Draft, id: number): void {
    this.#change(draft, id, 1)
  }

  /** Moves the partition's replica from broker `from` to broker `to`. */
  move(draft: Draft, from: number, to: number): void {
    draft.to = draft.to.map((id) => (id === from ? to : id))
    this.#change(draft, from, -1)
    this.#change(draft, to, 1)
  }

  /** The racks that could take a replica of the partition and have none; null if there are none. */
  racksWithout({ to }: Draft): ReadonlySet<string> | null {
    const unused = new Set(this.open.map((id) => this.rackOf(id)))
    for (const id of to) unused.delete(this.rackOf(id))
    return unused.size === 0 ? null : unused
  }

  /** The partition's replicas that share a rack with another of its replicas. */
  crowded({ to }: Draft): number[] {
    return to.filter((id) => this.#hasOtherIn(this.rackOf(id), to, id))
  }

  /** Whether the replica on `from` can go to `next`, and the partition then spans as many racks. */
  canMove({ to }: Draft, from: number, next: number): boolean {
    if (!to.includes(from) || to.includes(next)) return false
    return (
      !this.#hasOtherIn(this.rackOf(next), to, from) ||
      this.#hasOtherIn(this.rackOf(from), to, from)
    )
  }

  /**
   * Chooses the broker for a new replica: the least loaded one, then the one with the fewest
   * replicas of this topic.
   *
   * @param racks the allowed racks, or null for any
   */
  leastLoaded(draft: Draft, racks: ReadonlySet<string> | null): number {
    const candidates = this.open.filter(
      (id) => !draft.to.includes(id) && (racks === null || racks.has(this.rackOf(id))),
    )
    if (candidates.length === 0) {
      const why = 'every other broker has a replica of it, is cordoned or is down'
      throw new RangeError(`Cannot place ${partitionName(draft)}: ${why}`)
    }
    const compare = (a: number, b: number): number =>
      this.compare(draft, a, b) ||
      this.topicCount(draft.topic, a) - this.topicCount(draft.topic, b) ||
      a - b
    return candidates.reduce((best, id) => (compare(id, best) < 0 ? id : best))
  }

  #hasOtherIn(rack: string, replicas: readonly number[], id: number): boolean {
    return replicas.some((other) => other !== id && this.rackOf(other) === rack)
  }

  #change({ topic, weightBytes }: Draft, id: number, by: number): void {
    this.#counts.set(id, this.count(id) + by)
    this.#bytes.set(id, this.bytes(id) + by * weightBytes)
    const counts = this.#topicCounts.getOrInsertComputed(topic, () => new Map<number, number>())
    counts.set(id, (counts.get(id) ?? 0) + by)
  }
}
