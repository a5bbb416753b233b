/** What all connections of a node compete for. README.md has the rules. */
import { Turns } from '../../io/index.ts'
import type { Clock } from '../../io/index.ts'
import { MemoryBudget } from './memory-budget.ts'
import type { PoolName } from './memory-budget.ts'
import { BulkReadPermits } from './bulk-reads.ts'
import { SharedResponses } from './shared-responses.ts'

/** The memory for shared responses on top of the budget, as a fraction of it. */
const SHARED_RESPONSES_FRACTION = 1 / 16

/**
 * - `cluster`: connections to a controller's listener, with votes and heartbeats
 * - `replication`: followers, whose fetches free the memory of Produce requests
 * - `light`: clients that have one small request at a time
 * - `medium`: the same if that has room for dozens of partitions, or for a compressed megabyte
 * - `tailing`: the same if that is a Fetch, as from consumers that follow the end of a log
 * - `heavy`: all other clients
 */
export type TrafficClass = 'cluster' | 'replication' | 'light' | 'medium' | 'tailing' | 'heavy'

/**
 * Who has sent a request.
 *
 * - `node`: says that it is a node, and has CLUSTER_ACTION if there is an authorizer. Without one,
 *   anybody can say so. It is exempt from quotas, as in Kafka, but waits like a client.
 * - `follower`: a node that also names the epoch of its registration. No client is told that.
 */
export type CallerKind = 'client' | 'node' | 'follower'

export class Admission {
  readonly budget: MemoryBudget
  readonly saturation: SaturationTracker
  readonly bulkReads: BulkReadPermits
  readonly sharedResponses: SharedResponses
  /** Each class has its own time in every turn of the event loop, so none queues behind another. */
  readonly turns: Readonly<Record<TrafficClass, Turns>>

  constructor(clock: Clock, memoryBytesMax: number) {
    this.budget = new MemoryBudget(memoryBytesMax)
    this.saturation = new SaturationTracker(clock, this.budget)
    this.bulkReads = new BulkReadPermits(this.budget)
    this.sharedResponses = new SharedResponses(memoryBytesMax * SHARED_RESPONSES_FRACTION)
    const turns = (): Turns => new Turns(clock, 'requests')
    const tailing = new Turns(clock, 'tailing')
    this.turns = {
      cluster: turns(),
      replication: new Turns(clock, 'replication'),
      light: turns(),
      medium: turns(),
      tailing,
      heavy: turns(),
    }
  }
}

const WINDOW_SECONDS = 60

/** The event loop, room for new connections, or a pool of memory. */
export type SaturableResource = 'cpu' | 'connections' | `memory-${PoolName}`

/** Tracks which resources were saturated in the last minute. */
class SaturationTracker {
  readonly #clock: Clock
  /** For each resource, the latest seconds in which it was saturated, oldest first. */
  readonly #saturatedSeconds: ReadonlyMap<SaturableResource, number[]>

  constructor(clock: Clock, budget: MemoryBudget) {
    this.#clock = clock
    const pools = budget.pools.map(({ name }) => `memory-${name}` as const)
    this.#saturatedSeconds = new Map(
      (['cpu', 'connections', ...pools] as const).map((resource) => [resource, []]),
    )
  }

  /** A request waits for the resource now, or a connection is refused for lack of it. */
  record(resource: SaturableResource): void {
    const seconds = this.#saturatedSeconds.get(resource) as number[]
    const second = this.#currentSecond
    if (seconds.at(-1) !== second && seconds.push(second) > WINDOW_SECONDS) seconds.shift()
  }

  /** For each resource, the fraction of the last 60 seconds in which it was saturated. */
  ratios(): Array<{ resource: SaturableResource; ratio: number }> {
    const windowStart = this.#currentSecond - WINDOW_SECONDS + 1
    return Array.from(this.#saturatedSeconds, ([resource, seconds]) => ({
      resource,
      ratio: seconds.filter((second) => second >= windowStart).length / WINDOW_SECONDS,
    }))
  }

  get #currentSecond(): number {
    return Math.floor(this.#clock.monotonicMs() / 1000)
  }
}
