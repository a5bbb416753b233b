import { expect, test } from 'vitest'
import { MetricRegistry, samplesOf } from '#foundation/io'
import type { Io } from '#foundation/io'
import { BrokerSettings } from '#kafka/metadata'
import { FakeClock } from '../../coordinators/runtime/fakes.fixture.ts'
import { CardinalityLimiter } from './cardinality-limiter.ts'

/** A list with room for ten series. Each name has two, and its rank. */
function setUp(ranks: Map<string, number>) {
  const clock = new FakeClock()
  const metrics = new MetricRegistry()
  const settings = new BrokerSettings(new Map([['http.metrics.max.series', '20']]))
  const io = { clock, telemetry: { metrics } } as unknown as Io
  const list = new CardinalityLimiter<string>({ io, brokerSettings: () => settings }, 'offsets', {
    all: () => ranks.keys(),
    refresh: (name) => (ranks.has(name) ? name : undefined),
    seriesCountOf: () => 2,
    labelTextOf: (name) => name,
    rankOf: (name) => [ranks.get(name) ?? 0, 0],
  })
  const steps = () => Array.from(list.flatMap((name) => [name]))
  const listed = () =>
    steps()
      .filter((name) => name !== null)
      .sort()
  const omitted = () => samplesOf(metrics, 'highwater_metrics_omitted_series')[0]?.value
  return { clock, steps, listed, omitted }
}

test('a shortlist that has room lists a new item at once', () => {
  const ranks = new Map([['a', 0]])
  const { listed, omitted } = setUp(ranks)
  expect(listed()).toEqual(['a'])
  for (const name of 'bcde') ranks.set(name, 0)
  expect([listed().join(''), omitted()]).toEqual(['abcde', 0])
})

test('a full shortlist has the highest ranks, then the earliest, and is chosen once a minute', async () => {
  const ranks = new Map(Array.from({ length: 1_000 }, (_, index) => [String(index), 0]))
  const { clock, steps, listed, omitted } = setUp(ranks.set('700', 1))
  expect([listed(), omitted()]).toEqual([['0', '1', '2', '3', '700'], 2 * 995])
  ranks.set('800', 1).delete('0')
  expect([listed(), steps().length]).toEqual([['1', '2', '3', '700'], 5])
  await clock.advance(60_000)
  expect(listed()).toEqual(['1', '2', '3', '700', '800'])
})

test('long names take more room in a shortlist, and one that can never fit takes none', () => {
  const [long, tooLong] = ['l'.repeat(400), 't'.repeat(1_000)]
  const { listed, omitted } = setUp(
    new Map(Object.entries({ a: 1, b: 0, [long]: 2, [tooLong]: 3 })),
  )
  expect([listed(), omitted()]).toEqual([['a', long], 4])
})
