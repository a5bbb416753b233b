import { describe, expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import { seeds } from '../../../../../test/harness/depth.ts'
import { checkTopology } from './topology-check.ts'
import { configureTopology, topicsOfTopology } from './topology.ts'
import type { Subtopology, Topology } from './topology.ts'

const info = (name: string, partitions = 0) => ({
  name,
  partitions,
  replicationFactor: 0,
  topicConfigs: [],
})
const joined = (sourceTopics: number[], repartitionSourceTopics: number[] = []) => [
  { sourceTopics, repartitionSourceTopics, sourceTopicRegex: [] },
]

function topologyOf(...parts: Partial<Subtopology>[]): Topology {
  const subtopologies = parts.map((part, index) => ({
    subtopologyId: String(index),
    sourceTopics: [],
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
    ...part,
  }))
  return { epoch: 0, subtopologies }
}

const configure = (topology: Topology, topics: Record<string, number>) =>
  configureTopology(topology, (name) => topics[name])
const missing = (topology: Topology, topics: Record<string, number>) =>
  Object.fromEntries(
    configure(topology, topics).missingTopics.map((it) => [it.name, it.partitions]),
  )

const counting = topologyOf(
  { sourceTopics: ['a', 'b'], repartitionSinkTopics: ['r'] },
  { repartitionSourceTopics: [info('r')], stateChangelogTopics: [info('log')] },
)

describe('a topology', () => {
  it('needs its source topics, then its internal topics, and is then ready', () => {
    expect(topicsOfTopology(counting)).toEqual(['a', 'b', 'r', 'log'])
    expect(configure(counting, { a: 2 })).toEqual({
      status: { statusCode: 1, statusDetail: 'Source topics b are missing.' },
      subtopologies: null,
      missingTopics: [],
    })
    expect(configure(counting, { a: 2, b: 3 }).status?.statusCode).toBe(3)
    expect(missing(counting, { a: 2, b: 3 })).toEqual({ r: 3, log: 3 })
    const { status, subtopologies } = configure(counting, { a: 2, b: 3, r: 3, log: 3 })
    expect(status).toBeNull()
    expect([...(subtopologies?.values() ?? [])]).toMatchObject([
      { taskCount: 3, isStateful: false },
      { taskCount: 3, isStateful: true, stateChangelogTopics: [info('log', 3)] },
    ])
  })

  it('stops when a source topic has outgrown an internal topic', () => {
    expect(configure(counting, { a: 4, b: 3, r: 3, log: 3 }).status).toEqual({
      statusCode: 2,
      statusDetail: expect.stringContaining('r has 3 partitions, but the topology needs 4'),
    })
  })

  it.each([
    ['a source topic', [0], [0, 0], { r: 2, s: 2 }],
    ['a fixed count', [], [5, 0], { r: 5, s: 5 }],
    ['the largest', [], [0, 0], { r: 7, s: 7 }],
    ['nothing, if source topics differ', [0, 1], [0, 0], 2],
    ['nothing, if a fixed count differs from a source topic', [0], [5, 0], 2],
    ['nothing, if fixed counts differ', [], [5, 6], 2],
  ])('gives joined repartition topics the count of %s', (_, sources, [r, s], wanted) => {
    const topology = topologyOf(
      { sourceTopics: ['b'], repartitionSinkTopics: ['r'] },
      { sourceTopics: ['c'], repartitionSinkTopics: ['s'] },
      {
        sourceTopics: ['a', 'b'],
        repartitionSourceTopics: [info('r', r), info('s', s)],
        copartitionGroups: joined(sources, [0, 1]),
      },
    )
    const topics = { a: 2, b: 3, c: 7 }
    if (wanted === 2) expect(configure(topology, topics).status?.statusCode).toBe(2)
    else expect(missing(topology, topics)).toEqual(wanted)
  })

  it('gives new joined topics a count that is fixed elsewhere, as Apache Kafka 4.4.0 does', () => {
    const topology = topologyOf(
      { sourceTopics: ['a'], repartitionSinkTopics: ['r', 's', 'fixed'] },
      { repartitionSourceTopics: [info('r'), info('s')], copartitionGroups: joined([], [0, 1]) },
      { repartitionSourceTopics: [info('fixed', 2)] },
    )
    expect(missing(topology, { a: 5 })).toEqual({ r: 2, s: 2, fixed: 2 })
    // The classic protocol creates these.
    expect(configure(topology, { a: 5, r: 5, s: 5, fixed: 2 }).status).toBeNull()
  })

  it('gets the counts that rounds over its subtopologies give, also with loops', () => {
    for (const seed of seeds(300, 3000, 50_000)) {
      const prng = new Prng(seed)
      const count = prng.int(1, 9)
      const topics: Record<string, number> = {}
      const topology = topologyOf(
        ...Array.from({ length: count }, (_, index) => {
          topics[`in${index}`] = prng.int(1, 20)
          return {
            sourceTopics: prng.chance(0.5) ? [`in${index}`] : [],
            repartitionSourceTopics: [0, 1].map(() => info(`r${prng.int(0, count - 1)}`)),
            repartitionSinkTopics: [`r${index}`],
          }
        }),
      )
      const known = { ...topics }
      for (let round = 0; round < count; round++) {
        topology.subtopologies.forEach((it, index) => {
          const inputs = [...it.sourceTopics, ...it.repartitionSourceTopics.map(({ name }) => name)]
          const counts = inputs.flatMap((name) => known[name] ?? [])
          if (counts.length > 0) known[`r${index}`] ??= Math.max(...counts)
        })
      }
      const isDecided = Object.keys(known).length === 2 * count
      expect(checkTopology(topology) === null, `seed ${seed}`).toBe(isDecided)
      const found = missing(topology, topics)
      expect(Object.keys(found).length > 0, `seed ${seed}`).toBe(isDecided)
      expect(known, `seed ${seed}`).toMatchObject(found)
    }
  })

  it('may be a chain of 2,000 subtopologies, but has at most 50,000 tasks', () => {
    const chain = topologyOf(
      ...Array.from({ length: 1999 }, (_, index) => ({
        repartitionSourceTopics: [info(`r${index + 1}`)],
        repartitionSinkTopics: [`r${index}`],
      })),
      { sourceTopics: ['a'], repartitionSinkTopics: ['r1999'] },
    )
    expect(checkTopology(chain)).toBeNull()
    expect(configure(chain, { a: 25 }).status?.statusDetail).toMatch(/and 1994 more$/)
    expect(configure(chain, { a: 26 }).status?.statusDetail).toContain('52000 tasks')
  })

  const reads = { sourceTopics: ['a'] }
  const loop = { repartitionSourceTopics: [info('r')], repartitionSinkTopics: ['r'] }
  it.each<[string, number, Partial<Subtopology>[]]>([
    ['regular expression', 42, [{ sourceTopicRegex: ['a.*'] }]],
    ['the broker decides', 130, [{ ...reads, stateChangelogTopics: [info('log', 2)] }]],
    ['-1 partitions', 130, [{ repartitionSourceTopics: [info('r', -1)] }]],
    ['no subtopology writes it', 130, [{ repartitionSourceTopics: [info('r')] }]],
    ['no source topic leads to it', 130, [loop]],
    ['reads no topic', 130, [{}]],
    ['the same id', 130, [reads, { ...reads, subtopologyId: '0' }]],
    ['does not read', 130, [{ ...reads, copartitionGroups: joined([1], [-1]) }]],
    ['101 characters', 130, [{ ...reads, subtopologyId: 'x'.repeat(101) }]],
    ['2001 subtopologies', 130, Array.from({ length: 2001 }, () => reads)],
    ['50001 topics', 130, [{ sourceTopics: Array.from({ length: 50_001 }, () => 'a') }]],
  ])('is refused with "%s", and does no harm if it was stored', (why, errorCode, parts) => {
    const topology = topologyOf(...parts)
    expect(checkTopology(topology)).toEqual({
      errorCode,
      errorMessage: expect.stringContaining(why),
    })
    expect(() => configure(topology, { a: 1 })).not.toThrow()
  })
})
