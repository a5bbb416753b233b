/**
 * The assignor `uniform`. It spreads the partitions over the members as evenly as their
 * subscriptions allow. Among equally even assignments, it chooses one that moves the fewest
 * partitions.
 */
import { assert } from '#foundation/base'
import type { Assignor } from './assignment.ts'
import { IndexedGroup } from './indexed-group.ts'
import type { IndexedMember, Topic } from './indexed-group.ts'
import { addEdge, Vertex, solveFlow } from './min-cost-flow.ts'
import type { Edge } from './min-cost-flow.ts'

export const assignUniform: Assignor = (subscribers, topicOf) => {
  const indexed = new IndexedGroup(subscribers, topicOf)
  const pools = new Pools(indexed)
  const vertices = indexed.members.map((member) => pools.enter(member))
  solveFlow(pools.all, vertices)
  // The edges of a member lead to pools.
  const linksOf = (index: number) => vertices[index]?.edges as Array<Edge<Pool>>
  indexed.members.forEach((member, index) => pools.takeBack(member, linksOf(index)))
  pools.listSpares()
  indexed.members.forEach(({ slots }, index) => {
    for (const { pool, held, count } of linksOf(index)) {
      for (let has = held; has < count; has++) slots.push(pool.spares.pop() as number)
    }
  })
  assert(
    pools.all.every(({ spares }) => spares.length === 0),
    'Cannot assign partitions: some are left without a member',
  )
  return indexed.targets()
}

/** Topics with the same subscribers. With equal subscriptions there is only one pool. */
class Pool extends Vertex {
  readonly topics: readonly Topic[]
  /** The slots that no member keeps, descending. */
  readonly spares: number[] = []
  /** How many subscriptions name it. */
  demand = 0
  /** The edge of the member that is being worked on. */
  current: Edge | null = null

  constructor(topics: readonly Topic[]) {
    super(topics.reduce((size, { slots }) => size + slots.length, 0))
    this.topics = topics
  }
}

class Pools {
  readonly all: readonly Pool[]
  readonly #indexed: IndexedGroup
  readonly #ofTopic: Pool[]
  readonly #ofSubscription = new Map<readonly Topic[], Pool[]>()
  /** By slot: 1 if a member keeps it. */
  readonly #isKept: Uint8Array

  constructor(indexed: IndexedGroup) {
    this.#indexed = indexed
    this.#isKept = new Uint8Array(indexed.slotCount)
    const subscriptions = new Set(indexed.members.map(({ topics }) => topics))
    this.all = bySubscribers(indexed.topics, subscriptions).map((topics) => new Pool(topics))
    this.#ofTopic = indexed.topics.map(() => this.all[0] as Pool)
    for (const pool of this.all) for (const { index } of pool.topics) this.#ofTopic[index] = pool
    for (const topics of subscriptions) {
      const pools: Pool[] = []
      for (const topic of topics) {
        const pool = this.#ofTopic[topic.index] as Pool
        if (pool.topics[0] !== topic) continue
        pools.push(pool)
        pool.demand += 1
      }
      this.#ofSubscription.set(topics, pools)
    }
    // With many partitions to hand out, the search is much shorter if members begin with the pools
    // that few others can take from.
    const heldCount = indexed.members.reduce((count, { held }) => count + held.length, 0)
    if (heldCount > 0.9 * indexed.slotCount) return
    for (const pools of this.#ofSubscription.values()) pools.sort((a, b) => a.demand - b.demand)
  }

  /** Links the member to its pools, and lets it keep what it holds for now. */
  enter({ topics, held, slots }: IndexedMember): Vertex {
    const vertex = new Vertex()
    for (const pool of this.#ofSubscription.get(topics) ?? []) pool.current = addEdge(vertex, pool)
    for (const slot of held) {
      // Two members hold one partition if a classic leader said so, or a target was half written.
      if (this.#isKept[slot] === 1) continue
      this.#isKept[slot] = 1
      this.#edgeAt(slot).held += 1
      slots.push(slot)
    }
    return vertex
  }

  /** Frees the last of the member's slots in each pool of which it holds too many. */
  takeBack({ slots }: IndexedMember, edges: ReadonlyArray<Edge<Pool>>): void {
    if (edges.every(({ held, count }) => held <= count)) return
    for (const edge of edges) edge.pool.current = edge
    for (const slot of slots.splice(0).toReversed()) {
      const edge = this.#edgeAt(slot)
      if (edge.held <= edge.count) slots.push(slot)
      else {
        edge.held -= 1
        this.#isKept[slot] = 0
      }
    }
    slots.reverse()
  }

  listSpares(): void {
    for (const { index, slots } of this.#indexed.topics.toReversed()) {
      const { spares } = this.#ofTopic[index] as Pool
      for (let at = slots.length - 1; at >= 0; at--) {
        const slot = slots[at] as number
        if (this.#isKept[slot] === 0) spares.push(slot)
      }
    }
  }

  #edgeAt(slot: number): Edge {
    return this.#ofTopic[this.#indexed.topicAt(slot).index]?.current as Edge
  }
}

/** Each subscription splits every set of topics into those that it names and the others. */
function bySubscribers(
  topics: readonly Topic[],
  subscriptions: Iterable<readonly Topic[]>,
): Topic[][] {
  const sets = new Int32Array(topics.length)
  /** By set: the set into which its topics last went. */
  const successors = [0]
  for (const subscription of subscriptions) {
    const firstNew = successors.length
    for (const { index } of subscription) {
      const set = sets[index] as number
      if ((successors[set] as number) < firstNew) successors[set] = successors.push(0) - 1
      sets[index] = successors[set] as number
    }
  }
  return [...Map.groupBy(topics, ({ index }) => sets[index]).values()]
}
