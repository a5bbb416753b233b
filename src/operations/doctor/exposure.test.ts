import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import type { ReplicaDurability } from '#kafka/http-reports'
import type { NodeReplicas } from '#client/http'
import { EVERYTHING, exposureOf, NO_RACK, sumOf } from './exposure.ts'

const RACKS = new Map([
  [1, 'a'],
  [2, 'b'],
  [3, 'b'],
])

interface Sketch {
  readonly durableEnd: number
  readonly isr?: readonly number[]
  readonly leaderEpoch?: number
}

function node(nodeId: number, { durableEnd, isr, leaderEpoch = 5 }: Sketch): NodeReplicas {
  const replica: ReplicaDurability = {
    topic: 't',
    partition: 0,
    logDir: '/d',
    leaderEpoch,
    logStart: 10,
    highWatermark: 100,
    logEnd: 120,
    durableEnd,
    dirtyBytes: 0,
    flushedAtMs: null,
    flushBeforeAck: false,
    leader: isr === undefined ? null : { isr, minIsr: 2, hasOpenTransaction: false },
  }
  return { nodeId, replicas: [replica] }
}

function exposed(nodes: readonly NodeReplicas[], disks: number | null = null) {
  const [found] = exposureOf(nodes, nodes, RACKS, disks)
  return found
}

describe('exposureOf', () => {
  it('counts committed records that are on no disk, or on too few', () => {
    const nodes = [
      node(1, { durableEnd: 60, isr: [1, 2, 3] }),
      node(2, { durableEnd: 90 }),
      node(3, { durableEnd: 40 }),
    ]
    expect(exposed(nodes)).toMatchObject({ onNoDisk: 10, onFewerDisks: 40, disks: 2, leader: 1 })
    expect(exposed(nodes, 3)).toMatchObject({ onFewerDisks: 60, disks: 3 })
    expect(exposed(nodes)?.lostWith).toEqual(
      new Map([
        ['a', { records: 0, atWorst: 0 }],
        ['b', { records: 0, atWorst: 0 }],
        [EVERYTHING, { records: 10, atWorst: 60 }],
      ]),
    )
  })

  it('counts exactly where some or all in-sync replicas have flushed everything', () => {
    const leader = node(1, { durableEnd: 100, isr: [1, 2] })
    const some = exposed([leader, node(2, { durableEnd: 99 })])
    expect(some).toMatchObject({ onNoDisk: 0, onFewerDisks: 1 })
    expect(some?.lostWith.get(EVERYTHING)).toEqual({ records: 0, atWorst: 1 })
    const all = [leader, node(2, { durableEnd: 100 })]
    expect([2, 3].map((disks) => exposed(all, disks)?.onFewerDisks)).toEqual([0, 90])
  })

  it("counts what a rack's loss takes if it has the whole ISR, and ignores replicas outside the ISR", () => {
    const nodes = [
      node(1, { durableEnd: 100 }),
      node(2, { durableEnd: 70, isr: [2, 3] }),
      node(3, { durableEnd: 50 }),
    ]
    expect(exposed(nodes)?.lostWith.get('b')).toEqual({ records: 30, atWorst: 50 })
    expect(exposed(nodes)?.lostWith.get('a')).toEqual({ records: 0, atWorst: 0 })
  })

  it('knows what a node that is down has flushed, if acknowledgements wait for the flush', () => {
    const { replicas } = node(1, { durableEnd: 100, isr: [1, 2, 3] })
    const atWorst = (flushBeforeAck: boolean, down: number[]) => {
      const nodes = [{ nodeId: 1, replicas: replicas.map((it) => ({ ...it, flushBeforeAck })) }]
      return exposureOf(nodes, nodes, RACKS, null, new Set(down))[0]?.lostWith.get(EVERYTHING)
        ?.atWorst
    }
    expect([atWorst(true, [2, 3]), atWorst(true, [2]), atWorst(false, [2, 3])]).toEqual([0, 90, 90])
  })

  it('assumes that a node has nothing if it does not answer or reports another leader epoch', () => {
    const leader = node(1, { durableEnd: 60, isr: [1, 2] })
    const stale = node(2, { durableEnd: 100, leaderEpoch: 4 })
    for (const nodes of [[leader], [leader, stale]]) {
      expect(exposed(nodes)).toMatchObject({ onNoDisk: 40, onFewerDisks: 90 })
    }
  })

  it('treats brokers without a rack as one failure domain', () => {
    const nodes = [node(1, { durableEnd: 60, isr: [1, 2] }), node(2, { durableEnd: 80 })]
    const [found] = exposureOf(nodes, nodes, new Map([[1, null]]), null)
    expect(found?.lostWith.get(NO_RACK)).toEqual({ records: 20, atWorst: 40 })
  })

  it('adds up, and a larger failure never loses less', async () => {
    const end = fc.integer({ min: 0, max: 120 })
    const set = fc.subarray([1, 2, 3], { minLength: 1 })
    await fc.assert(
      fc.property(end, end, end, set, (a, b, c, isr) => {
        const nodes = [a, b, c].map((durableEnd, index) =>
          node(index + 1, index + 1 === isr[0] ? { durableEnd, isr } : { durableEnd }),
        )
        const found = exposureOf(nodes, nodes, RACKS, null)
        const { lostWith, onNoDisk, onFewerDisks } = sumOf(found)
        const all = lostWith.get(EVERYTHING) ?? { records: -1, atWorst: -1 }
        expect(all.records).toBe(onNoDisk)
        expect(onFewerDisks).toBeGreaterThanOrEqual(onNoDisk)
        for (const { records, atWorst } of lostWith.values()) {
          expect(records).toBeLessThanOrEqual(Math.min(atWorst, all.records))
          expect(atWorst).toBeLessThanOrEqual(all.atWorst)
        }
      }),
    )
  })
})
