import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { partitionName } from '#foundation/base'
import { copyBytesOf, planEvacuation, planMoves, targetsOf } from './planner.ts'
import type { Move, Placement, Sizes } from './planner.ts'

interface Cluster {
  readonly placements: readonly Placement[]
  readonly brokers: readonly { readonly id: number; readonly rack: string | null }[]
}

function brokers(...ids: number[]): { id: number; rack: null }[] {
  return ids.map((id) => ({ id, rack: null }))
}

function topic(name: string, ...replicas: number[][]): Placement[] {
  return replicas.map((ids, partition) => ({ topic: name, partition, replicas: ids }))
}

/** What is there when the plan is done. */
function after(placements: readonly Placement[], moves: readonly Move[]): Placement[] {
  const byName = new Map(moves.map((move) => [partitionName(move), move]))
  return placements.map((it) => byName.get(partitionName(it)) ?? it)
}

function sizesOf(placements: readonly Placement[], sizeAt: (index: number) => number): Sizes {
  return new Map(placements.map((it, index) => [partitionName(it), sizeAt(index)]))
}

function bytes(placements: readonly Placement[], sizes: Sizes, ids: readonly number[]): number[] {
  return ids.map((id) =>
    placements
      .filter(({ replicas }) => replicas.includes(id))
      .reduce((sum, it) => sum + (sizes.get(partitionName(it)) ?? 0), 0),
  )
}

function gapOf(loads: readonly number[]): number {
  return Math.max(...loads) - Math.min(...loads)
}

/** Replicas that are copied: the cost of a plan. */
function copies(moves: readonly Move[]): number {
  return moves.flatMap(({ from, replicas }) => replicas.filter((id) => !from.includes(id))).length
}

function counts(placements: readonly Placement[], ids: readonly number[]): number[] {
  const all = placements.flatMap(({ replicas }) => replicas)
  return ids.map((id) => all.filter((it) => it === id).length)
}

describe('planMoves', () => {
  it('does not change a balanced assignment', () => {
    const placements = topic('t', [1, 2], [2, 3], [3, 1])
    expect(planMoves(placements, brokers(1, 2, 3))).toEqual([])
  })

  it('gives a new broker its share, and moves no more than that', () => {
    const placements = topic('t', [1, 2, 3], [2, 3, 1], [3, 1, 2], [1, 3, 2])
    const moves = planMoves(placements, brokers(1, 2, 3, 4))
    expect(copies(moves)).toBe(3)
    expect(counts(after(placements, moves), [1, 2, 3, 4])).toEqual([3, 3, 3, 3])
  })

  it('moves all replicas off a removed broker, and keeps their positions', () => {
    const placements = topic('t', [1, 2], [2, 3], [3, 4])
    const moves = planMoves(placements, brokers(1, 2, 4))
    expect(moves).toEqual([
      { topic: 't', partition: 1, from: [2, 3], replicas: [2, expect.anything()] },
      { topic: 't', partition: 2, from: [3, 4], replicas: expect.anything() },
    ])
    expect(after(placements, moves).flatMap(({ replicas }) => replicas)).not.toContain(3)
  })

  it('raises and lowers the number of replicas', () => {
    const grown = planMoves(topic('t', [1], [2], [3]), brokers(1, 2, 3), 3)
    expect(grown.map(({ replicas }) => replicas[0])).toEqual([1, 2, 3])
    expect(grown.every(({ replicas }) => replicas.length === 3)).toBe(true)
    const shrunk = planMoves(topic('t', [1, 2, 3], [2, 3, 1]), brokers(1, 2, 3), 1)
    expect(shrunk.map(({ replicas }) => replicas)).toEqual([[1], [2]])
  })

  it('drops the replica that shares its rack', () => {
    const racks = [
      { id: 1, rack: 'a' },
      { id: 2, rack: 'a' },
      { id: 3, rack: 'b' },
    ]
    expect(planMoves(topic('t', [1, 3, 2]), racks, 2)[0]?.replicas).toEqual([1, 3])
  })

  it('refuses more replicas than brokers', () => {
    expect(() => planMoves(topic('t', [1, 2, 3]), brokers(1, 2))).toThrow('there are 2 brokers')
  })

  it('gives a new broker its share of each topic', () => {
    const placements = ['a', 'b', 'c', 'd'].flatMap((name) => topic(name, [1], [2], [3]))
    const moved = planMoves(placements, brokers(1, 2, 3, 4)).map((move) => move.topic)
    expect(new Set(moved).size).toBe(3)
  })

  it('makes new brokers preferred leaders, too', () => {
    const placements = topic('t', [1, 2], [1, 2], [1, 2], [1, 2], [2, 1], [2, 1], [2, 1], [2, 1])
    const moves = planMoves(placements, brokers(1, 2, 3, 4))
    const leaders = after(placements, moves).map(({ replicas }) => replicas[0])
    expect([3, 4].map((id) => leaders.filter((it) => it === id).length)).toEqual([2, 2])
  })
})

describe('planMoves by bytes', () => {
  it('parts large partitions that counts would leave together', () => {
    const placements = topic('t', [1], [1], [2], [2])
    const sizes = sizesOf(placements, (index) => (index < 2 ? 1000 : 100))
    expect(planMoves(placements, brokers(1, 2))).toEqual([])
    const done = after(placements, planMoves(placements, brokers(1, 2), null, sizes))
    expect(bytes(done, sizes, [1, 2])).toEqual([1100, 1100])
  })

  it('does not copy a large partition for a small gain', () => {
    const placements = topic('t', [1], [1], [2])
    const sizes = sizesOf(placements, (index) => (index < 2 ? 1000 : 900))
    expect(planMoves(placements, brokers(1, 2), null, sizes)).toEqual([])
  })

  it('spreads empty partitions by count', () => {
    const placements = topic('t', [1], [2], [1], [1], [1], [1])
    const sizes = sizesOf(placements, (index) => (index < 2 ? 1000 : 0))
    const moves = planMoves(placements, brokers(1, 2), null, sizes)
    expect(counts(after(placements, moves), [1, 2])).toEqual([3, 3])
    expect(copyBytesOf(moves, sizes)).toBe(0)
  })

  it('fills a new broker in each rack from 10,000 partitions, and copies little else', () => {
    const placements = Array.from({ length: 10_000 }, (_, index) => ({
      topic: `t${index % 700}`,
      partition: Math.floor(index / 700),
      replicas: [0, 1, 2].map((rack) => 3 * ((index + rack) % 3) + rack),
    }))
    const sizes = sizesOf(placements, (index) => ((index * 7919) % 1000) ** 3)
    const all = Array.from({ length: 12 }, (_, id) => ({ id, rack: `r${id % 3}` }))
    const moves = planMoves(placements, all, null, sizes)
    const loads = bytes(
      after(placements, moves),
      sizes,
      all.map(({ id }) => id),
    )
    const total = loads.reduce((sum, load) => sum + load, 0)
    expect(gapOf(loads)).toBeLessThanOrEqual((0.05 * total) / 12)
    expect(copyBytesOf(moves, sizes)).toBeLessThanOrEqual((1.01 * total) / 4)
  })
})

describe('planMoves, whatever the cluster', () => {
  const cluster = (withRacks: boolean): fc.Arbitrary<Cluster> =>
    fc
      .record({
        old: fc.integer({ min: 1, max: 6 }),
        current: fc.integer({ min: 3, max: 7 }),
        racks: fc.array(fc.constantFrom('a', 'b', 'c'), { minLength: 7, maxLength: 7 }),
        factor: fc.integer({ min: 1, max: 3 }),
        sizes: fc.array(fc.integer({ min: 1, max: 8 }), { minLength: 1, maxLength: 4 }),
        seed: fc.array(fc.nat(), { minLength: 100, maxLength: 100 }),
      })
      .map(({ old, current, racks, factor, sizes, seed }) => {
        let next = 0
        const placements = sizes.flatMap((size, number) =>
          Array.from({ length: size }, (_, partition) => {
            // Any distinct brokers among the old ones.
            const ids = Array.from({ length: old }, (_, index) => index + 2)
            const count = Math.min(factor, old)
            const replicas = Array.from({ length: count }, () => {
              const at = (seed[next++ % seed.length] ?? 0) % ids.length
              return ids.splice(at, 1)[0] ?? 0
            })
            return { topic: `t${number}`, partition, replicas }
          }),
        )
        const brokers = Array.from({ length: current }, (_, index) => ({
          id: index + 1,
          rack: withRacks ? (racks[index] ?? null) : null,
        }))
        return { placements, brokers }
      })

  /** Of very different orders, and often 0. */
  const someSizes = fc.array(
    fc.integer({ min: -30, max: 100 }).map((it) => Math.max(it, 0) ** 3),
    { minLength: 32, maxLength: 32 },
  )

  it('ends with whole partitions on the given brokers, in as many racks as can be, and is done then', async () => {
    await fc.assert(
      fc.property(
        cluster(true),
        fc.option(someSizes, { freq: 2 }),
        ({ placements, brokers }, list) => {
          const sizes = sizesOf(placements, (index) => list?.[index] ?? 0)
          const done = after(placements, planMoves(placements, brokers, null, sizes))
          const racks = new Map(brokers.map(({ id, rack }) => [id, rack]))
          const rackCount = new Set(racks.values()).size
          for (const [index, { replicas }] of done.entries()) {
            expect(replicas).toHaveLength(placements[index]?.replicas.length ?? 0)
            expect(new Set(replicas).size).toBe(replicas.length)
            expect(replicas.every((id) => racks.has(id))).toBe(true)
            const used = new Set(replicas.map((id) => racks.get(id))).size
            expect(used).toBe(Math.min(replicas.length, rackCount))
          }
          expect(planMoves(done, brokers, null, sizes)).toEqual([])
        },
      ),
    )
  })

  it('without racks evens out bytes as far as the largest partition allows, and never widens the gap', async () => {
    await fc.assert(
      fc.property(cluster(false), someSizes, ({ placements, brokers }, list) => {
        const ids = brokers.map(({ id }) => id)
        const sizes = sizesOf(placements, (index) => list[index] ?? 0)
        const loads = bytes(
          after(placements, planMoves(placements, brokers, null, sizes)),
          sizes,
          ids,
        )
        const mean = loads.reduce((sum, load) => sum + load, 0) / ids.length
        // Nearly empty partitions are spread by count, and are up to 1% of all bytes.
        const slack = 0.01 * mean * ids.length
        const limit = Math.max(0.05 * mean, Math.max(...sizes.values()) / 0.75)
        expect(gapOf(loads)).toBeLessThanOrEqual(limit + slack)
        if (placements.every(({ replicas }) => replicas.every((id) => ids.includes(id))))
          expect(gapOf(loads)).toBeLessThanOrEqual(gapOf(bytes(placements, sizes, ids)) + 2 * slack)
      }),
    )
  })

  it('gives a closed broker no replica, and without racks takes none from it', async () => {
    await fc.assert(
      fc.property(cluster(false), fc.option(someSizes), ({ placements, brokers }, list) => {
        const sizes = sizesOf(placements, (index) => list?.[index] ?? 0)
        const all = [...brokers, { id: 8, rack: null }].map((it) => ({
          ...it,
          isClosed: it.id === 2,
        }))
        for (const { from, replicas } of planMoves(placements, all, null, sizes))
          expect(replicas.includes(2)).toBe(from.includes(2))
      }),
    )
  })

  it('evacuates a broker with one copy for each of its replicas, and loses no rack that it could keep', async () => {
    await fc.assert(
      fc.property(cluster(true), ({ placements, brokers }) => {
        const others = [1, 3, 4, 5, 6, 7].map((id) => ({ id, rack: brokers[id - 1]?.rack ?? 'a' }))
        const racksOf = (ids: readonly number[]): number =>
          new Set(others.filter(({ id }) => ids.includes(id)).map(({ rack }) => rack)).size
        const moves = planEvacuation(placements, 2, others)
        const held = placements.filter(({ replicas }) => replicas.includes(2))
        expect(moves.map(partitionName)).toEqual(held.map(partitionName))
        for (const move of moves) {
          expect(move.from.filter((id) => !move.replicas.includes(id))).toEqual([2])
          expect(targetsOf(move)).toHaveLength(1)
          const possible = Math.min(racksOf(move.from) + 1, racksOf(others.map(({ id }) => id)))
          expect(racksOf(move.replicas)).toBe(possible)
        }
      }),
    )
  })

  it('without racks balances the brokers with the fewest possible moves', async () => {
    await fc.assert(
      fc.property(cluster(false), ({ placements, brokers }) => {
        const ids = brokers.map(({ id }) => id)
        const moves = planMoves(placements, brokers)
        const spread = counts(after(placements, moves), ids)
        const [least, most] = [Math.min(...spread), Math.max(...spread)]
        expect(most - least).toBeLessThanOrEqual(1)
        const before = counts(placements, ids)
        const total = spread.reduce((sum, count) => sum + count, 0)
        const [low, high] = [Math.floor(total / ids.length), Math.ceil(total / ids.length)]
        const gone = total - before.reduce((sum, count) => sum + count, 0)
        const excess = before.reduce((sum, count) => sum + Math.max(count - high, 0), gone)
        const deficit = before.reduce((sum, count) => sum + Math.max(low - count, 0), 0)
        // With few brokers those that lack a replica of a partition may not be those that are
        // emptiest.
        expect(copies(moves)).toBeLessThanOrEqual(Math.max(excess, deficit) + placements.length)
        if (gone === 0) expect(copies(moves)).toBe(Math.max(excess, deficit))
      }),
    )
  })
})
