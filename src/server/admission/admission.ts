/** What all connections of a node compete for. README.md has the rules. */
import { Turns } from '../../io/index.ts'
import type { Clock } from '../../io/index.ts'
import { MemoryBudget } from './memory-budget.ts'
import { ReadAheadPermits } from './read-ahead.ts'
import { Saturation } from './saturation.ts'

/**
 * - `cluster`: connections to a controller's listener, with votes and heartbeats
 * - `replication`: followers, whose fetches free the memory of Produce requests
 * - `light`: clients that have one small request at a time
 * - `tailing`: the same if that is a Fetch, as from consumers that follow the end of a log
 * - `heavy`: all other clients
 */
export type TrafficClass = 'cluster' | 'replication' | 'light' | 'tailing' | 'heavy'

/**
 * Who has sent a request.
 *
 * - `node`: says that it is a node, and has CLUSTER_ACTION if there is an authorizer. Without one,
 *   anybody can say so. It is exempt from quotas, as in Kafka, but waits like a client.
 * - `follower`: a node that also names the epoch of its registration. No client is told that.
 */
export type Caller = 'client' | 'node' | 'follower'

export class Admission {
  readonly budget: MemoryBudget
  readonly saturation: Saturation
  readonly readAhead: ReadAheadPermits
  /** Each class has its own time in every turn of the event loop, so none queues behind another. */
  readonly turns: Readonly<Record<TrafficClass, Turns>>

  constructor(clock: Clock, memoryBytesMax: number) {
    this.budget = new MemoryBudget(memoryBytesMax)
    this.saturation = new Saturation(clock, this.budget)
    this.readAhead = new ReadAheadPermits(this.budget)
    const turns = (): Turns => new Turns(clock, 'requests')
    const tailing = new Turns(clock, 'tailing')
    this.turns = { cluster: turns(), replication: turns(), light: turns(), tailing, heavy: turns() }
  }
}
