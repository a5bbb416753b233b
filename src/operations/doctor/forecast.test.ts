import { expect, it } from 'vitest'
import { forecast } from './forecast.ts'
import type { ClusterNow, Outcome } from './forecast.ts'
import type { FailureKind } from './survival.ts'
import { exposureSketch, topicOf } from './facts.fixture.ts'

const ALL = [1, 2, 3]
const NOW: ClusterNow = {
  topics: [topicOf({ on: ALL, min: 2 })],
  racks: new Map(ALL.map((id) => [id, `r${id}`])),
  exposure: [exposureSketch()],
  down: new Set(),
  silent: new Set(),
  voters: ALL,
}
const NOTHING = { records: 0, atWorst: 0, offline: 0, readOnly: 0, uncounted: 0 }
const lagging = (unclean: boolean): Partial<ClusterNow> => ({
  topics: [topicOf({ on: ALL, inSync: [1], unclean })],
})

it.each<[string, FailureKind, number[], Partial<ClusterNow>, Partial<Outcome>, string]>([
  ['one node', 'power', [1], {}, {}, 'no cure needed'],
  ['all power', 'power', ALL, {}, { records: 10, atWorst: 60, offline: 1 }, 'flush.before.ack'],
  ['all processes', 'process', ALL, {}, { offline: 1 }, 'Add nodes'],
  ['all disks', 'disk', ALL, {}, { records: 90, atWorst: 90, offline: 1 }, 'Add nodes'],
  ['the leader and the quorum', 'power', [1, 2], {}, { offline: 1 }, 'Add controllers'],
  ['both followers and the quorum', 'power', [2, 3], {}, { readOnly: 1 }, 'Add controllers'],
  [
    'two, with controllers elsewhere',
    'power',
    [1, 2],
    { voters: [9] },
    { readOnly: 1 },
    'Add replicas',
  ],
  [
    'one, while another is down',
    'power',
    [1],
    { down: new Set([2]) },
    { offline: 1 },
    'Start node 2',
  ],
  ['the only disk in sync', 'disk', [1], lagging(false), { atWorst: 90, offline: 1 }, 'a replica'],
  ['an unclean election', 'process', [1], lagging(true), { uncounted: 1 }, 'unclean'],
  [
    'a silent leader',
    'power',
    ALL,
    { exposure: [], silent: new Set([1]) },
    { uncounted: 1, offline: 1 },
    'flush',
  ],
  ['an unopened log', 'power', ALL, { exposure: [] }, { offline: 1 }, 'flush'],
])('forecasts %s', (_name, kind, nodes, change, outcome, advice) => {
  const { total, cure } = forecast({ ...NOW, ...change }, kind, new Set(nodes))
  expect(total).toEqual({ ...NOTHING, ...outcome })
  expect(cure?.text ?? 'no cure needed').toContain(advice)
})

it('counts of lost disks only what a restore would lack, and no restore after a power cut', () => {
  const lacking = new Map(NOW.topics.map(({ topic }) => [topic, [7]]))
  expect(forecast(NOW, 'disk', new Set(ALL), lacking).total).toMatchObject({
    records: 7,
    atWorst: 7,
  })
  expect(forecast(NOW, 'power', new Set(ALL), lacking).total.atWorst).toBe(60)
})
