/**
 * Bounds the series whose labels clients choose: group ids, users and client ids. Their metrics
 * walk a shortlist. That has everything while it fits, and otherwise what matters most. All metrics
 * of one list show the same items, each with all its series, so that sums and joins stay right.
 */
import { MinHeap } from '../../base/index.ts'
import type { Metrics, Samples } from '../../io/index.ts'
import type { NodeServices } from '../services.ts'
import { CachedScan } from './readings.ts'

/** Each list's part of `http.metrics.max.series`. A flood in one takes nothing from another. */
const PARTS = {
  offsets: 0.5,
  members: 0.1,
  backlogs: 0.1,
  share_partitions: 0.2,
  quotas: 0.1,
} as const

/** A series counts once more for every so many bytes of its names. */
const NAME_BYTES = 128

export interface Subjects<Item> {
  /** In the same order each time. The caller may yield to the event loop between two. */
  all(): Iterable<Item>
  /** An item from an earlier scrape as it is now; undefined if this node no longer reports it. */
  again(item: Item): Item | undefined
  /** How many series it has at most, in all metrics together. */
  seriesOf(item: Item): number
  /** The text that is in the labels of each of them. */
  namesOf(item: Item): string
  /** Higher ones matter more. The second number decides between equal first ones. */
  rankOf(item: Item): readonly [number, number]
}

interface Choice<Item> {
  readonly items: readonly Item[]
  readonly omittedSeries: number
}

interface Candidate<Item> {
  readonly item: Item
  readonly rank: readonly [number, number]
  /** Among equals the earlier one stays, so that their series do not come and go. */
  readonly index: number
  readonly series: number
  readonly cost: number
}

type Node = Pick<NodeServices, 'io' | 'brokerSettings'>

export class Shortlist<Item> {
  readonly name: keyof typeof PARTS
  readonly #node: Node
  readonly #subjects: Subjects<Item>
  readonly #choice: CachedScan<Choice<Item>>

  constructor(node: Node, name: keyof typeof PARTS, subjects: Subjects<Item>) {
    this.name = name
    this.#node = node
    this.#subjects = subjects
    this.#choice = new CachedScan(
      node.io.clock,
      () => this.#choose(),
      ({ omittedSeries }) => omittedSeries > 0,
    )
    listsOf(node.io.telemetry.metrics).push(this)
  }

  /** The results for each item on the list, and null for each step of work in between. */
  *flatMap<T>(resultsOf: (item: Item) => Iterable<T | null>): Generator<T | null> {
    const { items, omittedSeries } = yield* this.#choice.result()
    for (const chosen of items) {
      const item = omittedSeries > 0 ? this.#subjects.again(chosen) : chosen
      if (item === undefined) yield null
      else yield* resultsOf(item)
    }
  }

  *omitted(): Samples {
    const { omittedSeries } = yield* this.#choice.result()
    yield { labels: { list: this.name }, value: omittedSeries }
  }

  *#choose(): Generator<null, Choice<Item>> {
    const room = PARTS[this.name] * this.#node.brokerSettings().get('http.metrics.max.series')
    const items: Item[] = []
    let used = 0
    for (const item of this.#subjects.all()) {
      used += this.#costOf(item)
      if (used > room) return yield* this.#rank(room)
      items.push(item)
      yield null
    }
    return { items, omittedSeries: 0 }
  }

  *#rank(room: number): Generator<null, Choice<Item>> {
    const subjects = this.#subjects
    const best = new MinHeap<Candidate<Item>>(byRank)
    let [index, used, omittedSeries] = [0, 0, 0]
    for (const item of subjects.all()) {
      const [series, cost] = [subjects.seriesOf(item), this.#costOf(item)]
      if (cost > room) omittedSeries += series
      else {
        best.push({ item, rank: subjects.rankOf(item), index: index++, series, cost })
        used += cost
      }
      while (used > room) {
        const least = best.pop() as Candidate<Item>
        used -= least.cost
        omittedSeries += least.series
      }
      yield null
    }
    const items: Item[] = []
    for (let least = best.pop(); least !== undefined; least = best.pop()) {
      items.push(least.item)
      yield null
    }
    return { items, omittedSeries }
  }

  #costOf(item: Item): number {
    const nameBytes = Buffer.byteLength(this.#subjects.namesOf(item))
    return this.#subjects.seriesOf(item) * (1 + Math.floor(nameBytes / NAME_BYTES))
  }
}

function byRank<Item>(a: Candidate<Item>, b: Candidate<Item>): number {
  return a.rank[0] - b.rank[0] || a.rank[1] - b.rank[1] || b.index - a.index
}

type Lists = Array<{ omitted(): Samples }>

const listsByRegistry = new WeakMap<Metrics, Lists>()

/** Lists are made in several parts of a node. One metric tells of them all. */
function listsOf(metrics: Metrics): Lists {
  const known = listsByRegistry.get(metrics)
  if (known !== undefined) return known
  const lists: Lists = []
  listsByRegistry.set(metrics, lists)
  metrics.register({
    name: 'highwater_metrics_omitted_series',
    help: 'Series that this scrape leaves out, because there are more than http.metrics.max.series',
    kind: 'gauge',
    labels: ['list'],
    *collect() {
      for (const list of lists) yield* list.omitted()
    },
  })
  return lists
}
