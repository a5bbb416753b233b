import { expect, test } from 'vitest'
import { DiskHealth } from './disk-health.ts'
import type { DiskReport, DiskSample } from './disk-health.ts'

const QUICK = { oldestWaitMs: 0, probeWaitMs: 0, probeMs: 2, timeoutMultiplier: 1 }
const SOUND: DiskReport = { flushMs: 2, longestWaitMs: 5, recentProbeMs: -1, isDegraded: false }
const SLOW = { probeMs: 300 }
const HANGING = { oldestWaitMs: 2_500, probeWaitMs: 2_000 }
const STUCK = { oldestWaitMs: 5_000, probeWaitMs: 4_500 }
const HAS_HUNG = { flushMs: 1_500, longestWaitMs: 20_000, recentProbeMs: 2_000 }

function disk() {
  const health = new DiskHealth(2_150)
  let atMs = 0
  /** Returns the cause of the verdict after that time. */
  const run = (
    seconds: number,
    sample: Partial<DiskSample> = {},
    peer: Partial<DiskReport> = {},
  ) => {
    for (let tick = 0; tick < 2 * seconds; tick++)
      health.observe({ ...QUICK, ...sample, atMs: (atMs += 500) }, [{ ...SOUND, ...peer }])
    return health.verdict?.cause ?? null
  }
  const rest = (seconds: number): void => void (atMs += 1000 * seconds)
  return { run, rest, report: () => health.report({ ...QUICK, atMs }) }
}

test.for([
  ['is slow for 8 s', 'slow', 8, SLOW, {}],
  ['is slow for 7 s', null, 7, SLOW, {}],
  ['is slow by too little to matter', null, 60, { probeMs: 90 }, {}],
  ['is four times as slow as its peer', null, 60, SLOW, { flushMs: 75 }],
  ['is slow beside an unmeasured peer', null, 60, SLOW, { flushMs: -1 }],
  ['is slow beside an overloaded peer', null, 60, SLOW, { longestWaitMs: 1_500 }],
  ['seems slow to a busy node', null, 60, { ...SLOW, timeoutMultiplier: 4 }, {}],
  ['seems slow because of long turns', null, 60, { ...SLOW, loopMs: 250 }, {}],
  ['is slow beside short turns', 'slow', 8, { ...SLOW, loopMs: 50 }, {}],
  ['hangs', 'hanging', 1, HANGING, {}],
  ['hangs together with its peer', null, 1, HANGING, { flushMs: 1_000 }],
  ['stalls as its peer did lately', null, 1, HANGING, { longestWaitMs: 2_000 }],
  ['hangs for long beside a peer that has hung, and answers', 'hanging', 1, STUCK, HAS_HUNG],
  ['stalls briefly beside that peer', null, 1, { ...STUCK, probeWaitMs: 4_000 }, HAS_HUNG],
  [
    'hangs beside a peer that has just recovered',
    null,
    1,
    STUCK,
    { ...HAS_HUNG, recentProbeMs: 20_000 },
  ],
  [
    'hangs for long, and its peer for 5 s',
    null,
    1,
    { oldestWaitMs: 20_000, probeWaitMs: 20_000 },
    { ...HAS_HUNG, recentProbeMs: 5_000 },
  ],
  [
    'hangs beside a peer without recent probes that has hung',
    null,
    1,
    STUCK,
    { ...HAS_HUNG, recentProbeMs: -1 },
  ],
  ['works on one large flush', null, 60, { oldestWaitMs: 20_000 }, {}],
  ['never ends one operation', 'hanging', 1, { oldestWaitMs: 70_000 }, {}],
] as const)('a disk that %s gets the verdict %s', ([, cause, seconds, sample, peer]) => {
  expect(disk().run(seconds, sample, peer)).toBe(cause)
})

test('each relapse doubles the time for which a disk must be well, until it is forgiven', () => {
  const { run } = disk()
  for (const [pause, seconds] of [
    [0, 30],
    [10, 60],
    [10, 120],
    [1_800, 30],
  ] as const) {
    run(pause)
    expect([run(1, HANGING), run(seconds - 1), run(1)]).toEqual(['hanging', 'hanging', null])
  }
})

test('a disk that has hung and stays slow counts as slow after a while', () => {
  const { run } = disk()
  expect([run(1, HANGING), run(29, SLOW), run(60, SLOW)]).toEqual(['hanging', 'hanging', 'slow'])
})

test('disks that an overload slows in turns are no better than each other', () => {
  const peer = disk()
  peer.run(10, SLOW, { flushMs: -1 })
  peer.run(10)
  expect(disk().run(10, SLOW, peer.report())).toBeNull()
})

test('a disk reports its longest probe of the last seconds, if it was probed throughout', () => {
  const { run, rest, report } = disk()
  const after = (seconds: number, sample = {}): number => {
    run(seconds, sample)
    return report().recentProbeMs
  }
  expect([after(2), after(3), after(1, STUCK), after(2, SLOW), after(2, SLOW)]).toEqual([
    -1, 2, 4_500, 4_500, 300,
  ])
  rest(5)
  expect(after(1)).toBe(-1)
})

test('a slow disk takes replicas from one that hangs, but is no reason for an election', () => {
  const health = new DiskHealth(2_150)
  health.observe({ ...QUICK, ...STUCK, atMs: 0 }, [])
  const slow = { ...SOUND, ...HAS_HUNG }
  expect([health.isWorseThan(slow), health.isWorseThanVoter(slow)]).toEqual([true, false])
  expect(health.isWorseThanVoter({ ...slow, recentProbeMs: 5 })).toBe(true)
})

test('a disk is not slow just because one of two peers is quick', () => {
  const health = new DiskHealth(2_150)
  for (let atMs = 0; atMs < 20_000; atMs += 500)
    health.observe({ ...QUICK, ...SLOW, atMs }, [SOUND, { ...SOUND, flushMs: 200 }])
  expect([health.symptom, health.verdict]).toEqual(['slow', null])
})
