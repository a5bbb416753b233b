/**
 * Admission control: the memory budget and the event loop time that all connections of a node
 * share. README.md describes the policy.
 */
import { TimeSliceScheduler } from '#foundation/io'
import type { Clock } from '#foundation/io'
import { BulkReadPermits } from './bulk-reads.ts'
import { MemoryBudget } from './memory-budget.ts'
import type { PoolName } from './memory-budget.ts'
import { RequestCoalescer } from './shared-responses.ts'

/**
 * The size of the cache through which identical requests share a response, as a fraction of the
 * memory budget. This memory comes on top of the budget.
 */
const SHARED_RESPONSES_FRACTION = 1 / 16

/**
 * The scheduling class of a connection.
 *
 * - `cluster`: connections to a controller listener, which carry votes and heartbeats
 * - `replication`: followers, whose fetches complete pending Produce requests and so free memory
 * - `light`: clients with one small request in flight at a time
 * - `medium`: like `light`, but the request is large enough to hold dozens of partitions, or
 *   records that decompress to a megabyte
 * - `tailing`: like `light` or `medium`, but the request is a Fetch, as from a caught-up consumer
 * - `heavy`: all other clients
 */
export type TrafficClass = 'cluster' | 'replication' | 'light' | 'medium' | 'tailing' | 'heavy'

/**
 * The kind of sender of a request.
 *
 * - `node`: claims to be a broker or controller, and has the CLUSTER_ACTION permission if there is
 *   an authorizer. Without an authorizer any client can make that claim. A `node` is exempt from
 *   quotas, as in Kafka, but is scheduled like a client.
 * - `follower`: a node that also sends its current broker epoch, which is never disclosed to
 *   clients.
 */
export type CallerKind = 'client' | 'node' | 'follower'

export class Admission {
  readonly budget: MemoryBudget
  readonly saturation: SaturationTracker
  readonly bulkReads: BulkReadPermits
  readonly sharedResponses: RequestCoalescer
  /**
   * One scheduler per traffic class. Each has its own time slice in every event loop iteration, so
   * no class queues behind another.
   */
  readonly scheduler: Readonly<Record<TrafficClass, TimeSliceScheduler>>

  constructor(clock: Clock, memoryBytesMax: number) {
    this.budget = new MemoryBudget(memoryBytesMax)
    this.saturation = new SaturationTracker(clock, this.budget)
    this.bulkReads = new BulkReadPermits(this.budget)
    this.sharedResponses = new RequestCoalescer(memoryBytesMax * SHARED_RESPONSES_FRACTION)
    const newScheduler = (): TimeSliceScheduler => new TimeSliceScheduler(clock, 'requests')
    const tailing = new TimeSliceScheduler(clock, 'tailing')
    this.scheduler = {
      cluster: newScheduler(),
      replication: new TimeSliceScheduler(clock, 'replication'),
      light: newScheduler(),
      medium: newScheduler(),
      tailing,
      heavy: newScheduler(),
    }
  }
}

const WINDOW_SECONDS = 60

/** What can be saturated: the event loop, the connection limit, or a memory pool. */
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

  /**
   * Marks the resource as saturated in the current second. Called when a request waits for the
   * resource, or a connection is rejected for lack of it.
   */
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
