/** Says what a node has been short of in the last minute. */
import type { Clock } from '../../io/index.ts'
import type { MemoryBudget, PoolName } from './memory-budget.ts'

const WINDOW_SECONDS = 60

/** The event loop, room for new connections, or a pool of memory. */
export type Resource = 'cpu' | 'connections' | `memory-${PoolName}`

export class Saturation {
  readonly #clock: Clock
  /** The last seconds in which somebody lacked each resource, oldest first. */
  readonly #seconds: ReadonlyMap<Resource, number[]>

  constructor(clock: Clock, budget: MemoryBudget) {
    this.#clock = clock
    const pools = budget.pools.map(({ name }) => `memory-${name}` as const)
    this.#seconds = new Map((['cpu', 'connections', ...pools] as const).map((one) => [one, []]))
  }

  /** A request waits for the resource now, or a connection is refused for lack of it. */
  note(resource: Resource): void {
    const seconds = this.#seconds.get(resource) as number[]
    const second = this.#second
    if (seconds.at(-1) !== second && seconds.push(second) > WINDOW_SECONDS) seconds.shift()
  }

  /** For each resource, the part of the last minute's seconds in which somebody lacked it. */
  ratios(): Array<{ resource: Resource; ratio: number }> {
    const first = this.#second - WINDOW_SECONDS + 1
    return Array.from(this.#seconds, ([resource, seconds]) => ({
      resource,
      ratio: seconds.filter((second) => second >= first).length / WINDOW_SECONDS,
    }))
  }

  get #second(): number {
    return Math.floor(this.#clock.monotonicMs() / 1000)
  }
}
