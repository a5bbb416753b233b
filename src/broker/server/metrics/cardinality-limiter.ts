/**
 * Limits the cardinality of metrics whose label values come from clients: group ids, users and
 * client ids. Such metrics iterate over a limiter, which yields all items while they fit the limit,
 * and otherwise the highest-ranked items. All metrics that share a limiter report the same items,
 * each with all its series, so that sums and joins in queries stay correct.
 */
import { MinHeap } from '#foundation/base'
import type { Metrics, Samples } from '#foundation/io'
import type { NodeServices } from '../services.ts'
import { CachedScan } from './stateful-values.ts'

/**
 * Each limiter's fraction of `http.metrics.max.series`. The fractions are fixed, so that a flood of
 * items in one limiter cannot displace those of another. The limiters cover committed offsets,
 * group member counts, share group lag (`backlogs`), share-partitions and client quotas.
 */
const SERIES_FRACTIONS = {
  offsets: 0.5,
  members: 0.1,
  backlogs: 0.1,
  share_partitions: 0.2,
  quotas: 0.1,
} as const

/**
 * Long labels cost more: every this many bytes of a series' label values count as one additional
 * series against the limit.
 */
const LABEL_BYTES_PER_SERIES = 128

export interface ItemSource<Item> {
  /**
   * Returns all items, in a stable order. The caller may yield to the event loop between two items.
   */
  all(): Iterable<Item>
  /**
   * Returns the current state of an item that an earlier scrape selected, or undefined if this node
   * no longer reports the item.
   */
  refresh(item: Item): Item | undefined
  /** The maximum number of series for the item, over all metrics that share the limiter. */
  seriesCountOf(item: Item): number
  /** The concatenated label values that each of the item's series carries. */
  labelTextOf(item: Item): string
  /** The item's priority: higher ranks are kept first. The second number breaks ties. */
  rankOf(item: Item): readonly [number, number]
}

interface Selection<Item> {
  readonly items: readonly Item[]
  readonly omittedSeries: number
}

interface Candidate<Item> {
  readonly item: Item
  readonly rank: readonly [number, number]
  /**
   * The position in the source. On equal ranks the earlier item is kept, so that series do not
   * flap.
   */
  readonly index: number
  readonly series: number
  /** What the item counts against the limit: its series, weighted by the length of their labels. */
  readonly cost: number
}

type LimiterServices = Pick<NodeServices, 'io' | 'brokerSettings'>

export class CardinalityLimiter<Item> {
  readonly name: keyof typeof SERIES_FRACTIONS
  readonly #node: LimiterServices
  readonly #source: ItemSource<Item>
  readonly #selection: CachedScan<Selection<Item>>

  constructor(
    node: LimiterServices,
    name: keyof typeof SERIES_FRACTIONS,
    source: ItemSource<Item>,
  ) {
    this.name = name
    this.#node = node
    this.#source = source
    this.#selection = new CachedScan(
      node.io.clock,
      () => this.#select(),
      ({ omittedSeries }) => omittedSeries > 0,
    )
    limitersOf(node.io.telemetry.metrics).push(this)
  }

  /**
   * Yields the results for each selected item. Null values only let the caller yield to the event
   * loop.
   */
  *flatMap<T>(resultsOf: (item: Item) => Iterable<T | null>): Generator<T | null> {
    const { items, omittedSeries } = yield* this.#selection.result()
    for (const selected of items) {
      const item = omittedSeries > 0 ? this.#source.refresh(selected) : selected
      if (item === undefined) yield null
      else yield* resultsOf(item)
    }
  }

  /**
   * Yields this limiter's sample of `highwater_metrics_omitted_series`. The label `list` holds the
   * limiter's name.
   */
  *omittedSeriesSamples(): Samples {
    const { omittedSeries } = yield* this.#selection.result()
    yield { labels: { list: this.name }, value: omittedSeries }
  }

  *#select(): Generator<null, Selection<Item>> {
    const capacity =
      SERIES_FRACTIONS[this.name] * this.#node.brokerSettings().get('http.metrics.max.series')
    const items: Item[] = []
    let totalCost = 0
    for (const item of this.#source.all()) {
      totalCost += this.#costOf(item)
      if (totalCost > capacity) return yield* this.#selectTopRanked(capacity)
      items.push(item)
      yield null
    }
    return { items, omittedSeries: 0 }
  }

  *#selectTopRanked(capacity: number): Generator<null, Selection<Item>> {
    const source = this.#source
    const topRanked = new MinHeap<Candidate<Item>>(byRank)
    let [index, totalCost, omittedSeries] = [0, 0, 0]
    for (const item of source.all()) {
      const [series, cost] = [source.seriesCountOf(item), this.#costOf(item)]
      if (cost > capacity) omittedSeries += series
      else {
        topRanked.push({ item, rank: source.rankOf(item), index: index++, series, cost })
        totalCost += cost
      }
      while (totalCost > capacity) {
        const lowest = topRanked.pop() as Candidate<Item>
        totalCost -= lowest.cost
        omittedSeries += lowest.series
      }
      yield null
    }
    const items: Item[] = []
    for (let lowest = topRanked.pop(); lowest !== undefined; lowest = topRanked.pop()) {
      items.push(lowest.item)
      yield null
    }
    return { items, omittedSeries }
  }

  #costOf(item: Item): number {
    const labelBytes = Buffer.byteLength(this.#source.labelTextOf(item))
    return this.#source.seriesCountOf(item) * (1 + Math.floor(labelBytes / LABEL_BYTES_PER_SERIES))
  }
}

function byRank<Item>(a: Candidate<Item>, b: Candidate<Item>): number {
  return a.rank[0] - b.rank[0] || a.rank[1] - b.rank[1] || b.index - a.index
}

type Limiters = Array<{ omittedSeriesSamples(): Samples }>

const limitersByRegistry = new WeakMap<Metrics, Limiters>()

/**
 * Returns all limiters of a metrics registry. On first use, registers the one metric that reports
 * their omitted series.
 */
function limitersOf(metrics: Metrics): Limiters {
  const existing = limitersByRegistry.get(metrics)
  if (existing !== undefined) return existing
  const limiters: Limiters = []
  limitersByRegistry.set(metrics, limiters)
  metrics.register({
    name: 'highwater_metrics_omitted_series',
    help: 'Series that this scrape leaves out, because there are more than http.metrics.max.series',
    kind: 'gauge',
    labels: ['list'],
    *collect() {
      for (const limiter of limiters) yield* limiter.omittedSeriesSamples()
    },
  })
  return limiters
}
