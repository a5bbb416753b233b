/** The seeds that a test run checks: no checker may complain, and the seeds must reach the rare things. */
import { expect, test } from 'vitest'
import { byDepth, firstSeed } from '../test/harness/depth.ts'
import { runSeeds } from './seeds.ts'
import { loadSimulation } from './simulations.ts'
import type { ProfileName } from './simulations.ts'

const COUNTS: Record<ProfileName, readonly [quick: number, ci: number, long: number]> = {
  storage: [2, 4, 400],
  cluster: [2, 3, 200],
  transactions: [0, 2, 30],
  disks: [0, 2, 20],
  cuts: [0, 1, 100],
  'transaction-cuts': [0, 3, 100],
  groups: [0, 8, 80],
  queue: [0, 4, 100],
  registry: [0, 2, 100],
  replicated: [0, 4, 100],
  join: [0, 3, 60],
  degraded: [0, 1, 60],
  slow: [0, 2, 30],
  overload: [0, 1, 80],
  outage: [0, 2, 100],
  security: [0, 2, 20],
  requests: [0, 2, 20],
  backup: [0, 3, 50],
  compaction: [2, 4, 60],
  quorum: [10, 50, 2_000],
  embedded: [4, 10, 200],
  'embedded-store': [2, 10, 800],
  'replicated-store': [0, 2, 300],
  'store-on-kafka': [0, 2, 100],
}

const COMMON = 'new epochs, revocations, commits, accepts, releases, rejects, redeliveries'
const RARE =
  'upgrades, downgrades, static returns, regexes, members fenced, leaves, late commits refused, ' +
  'commits in transactions, added partitions, renews, redeliveries after a failover, ' +
  'aborted records, dead letters, last power cuts, lost tails, ' +
  'standby tasks, promoted standbys, demoted tasks, missing internal topics, delayed assignments'
const BACKUP_COMMON = 'exact points, new runs, restores'
const BACKUP_RARE =
  'inexact points, gaps, takeovers, cleaned points, cleaned packs, deleted topics, ' +
  'restores to another size, interrupted restores, restores during the faults, revived topics, ' +
  'wipes, rollbacks, clones, restarts, new lines, damaged objects, ' +
  'restores around damage, retentions after a restore'
const QUEUE_COMMON = 'jobs, delayed jobs, failed attempts, dead letters'
const QUEUE_RARE =
  'records of a topic, time limits, lost locks, repeats, letters of crashing jobs, ' +
  'retried letters, trimmed records, closes with running jobs, duplicates, due times, ' +
  'cancelled jobs, emptied jobs, pauses, concurrent retries, restarts with unwritable topics, working backups, ' +
  'jobs that ran early, backlogs on disk, cuts after a retry or a delay'
const REGISTRY =
  'registrations, incompatible schemas, soft deletions, permanent deletions, reads by id'
const MACHINE = 'read-only states, fixed states, ways back from a full disk'
const REPLICATED_COMMON = 'commits, syncs, openings of a trimmed log'
const REPLICATED_RARE =
  'conditional commits, CONFLICT errors, FENCED errors, UNAVAILABLE errors, ABORTED errors, ' +
  'changes stored after an error, upgrades and snapshots that a running copy took, ' +
  'deposed leaders'
const STORE_COMMON =
  'transactions, refusals, repeats, deliveries, projections that went on, handled messages'
const STORE_RARE =
  'repeated refusals, functions that failed, ID_REUSED errors, ANSWER_ERASED errors, ' +
  'STORE_FULL errors, ABORTED errors, ids used again after their expiry, jumps of a clock, ' +
  'reported handlers, erasures, full disks, openings of a trimmed log, ' +
  'runs of done that were stored, discards, discards that came too late, ' +
  'handlers that ended after their signal, log.outbox.failed events, ' +
  'log.outbox.unfinished events, log.outbox.orphaned events, log.outbox.aborted events'
const TIMERS = 'finished messages, finished timers, cancelled timers'
const TOPICS = 'applied records, published messages'
const TOPICS_RARE =
  'seeks back, faults in the middle of publishing, log.inbox.rewound events, stories of lose, ' +
  'stories of recreate, stories of trim, stories of skip, stories of poison, stories of fill, ' +
  'stories of refuse'
const TAKEOVERS =
  'stories of kill, stories of pause, stories of close, stories of fail, handlers beside a paused holder'
const REQUESTS =
  'passes through all APIs and versions, appends, classic assignments, consumer assignments, ' +
  'share deliveries, ended transactions'
const JOIN =
  'wipes, rollbacks, rollbacks to one voter, unnoticed rollbacks to one voter, ' +
  'cloned clusters, cloned nodes, moved clusters, moved nodes'
const CUTS =
  'moves to other brokers, moves that add, moves that remove, moves of offsets, cancelled moves, ' +
  'leaders that go during a move, recreated topics, trimmed topics, cuts during an operation, ' +
  'cuts after an operation, offsets that had to survive, unflushed records that were lost'
/** What the report of a profile must have counted. */
const REACH: Partial<Record<string, readonly string[]>> = {
  cluster: ['records that had to survive'],
  cuts: byDepth([], [], [CUTS]),
  'transaction-cuts': ['commits, cuts after another fault'],
  groups: byDepth([], [COMMON], [COMMON, RARE]),
  queue: byDepth([], [QUEUE_COMMON], [QUEUE_COMMON, QUEUE_RARE]),
  registry: byDepth([], [REGISTRY], [REGISTRY, 'unanswered requests']),
  replicated: byDepth([], [REPLICATED_COMMON], [REPLICATED_COMMON, REPLICATED_RARE, MACHINE]),
  embedded: byDepth([], [], [MACHINE]),
  'embedded-store': byDepth(
    [STORE_COMMON, TIMERS],
    [STORE_COMMON, TIMERS],
    [STORE_COMMON, STORE_RARE, TIMERS, 'stories of forget'],
  ),
  'replicated-store': byDepth(
    [],
    [STORE_COMMON, TOPICS],
    [STORE_COMMON, STORE_RARE, TAKEOVERS, 'functions that ran again'],
  ),
  'store-on-kafka': byDepth([], [TOPICS], [TIMERS, TOPICS, TOPICS_RARE]),
  join: byDepth([], ['commits'], [JOIN]),
  requests: byDepth([], [REQUESTS], [REQUESTS, 'streams assignments']),
  backup: byDepth([], [BACKUP_COMMON], [BACKUP_COMMON, BACKUP_RARE]),
}

test('CI plays a seed of every profile', () => {
  expect(Object.entries(COUNTS).filter(([, [, ci]]) => ci === 0)).toEqual([])
})

const profiles = Object.entries(COUNTS).filter(([, counts]) => byDepth(...counts) > 0)

test.for(profiles)('the seeds of %s hold', async ([name, counts], { signal }) => {
  const lines: string[] = []
  const count = byDepth(...counts)
  const report = await runSeeds(await loadSimulation(name), {
    from: firstSeed,
    count,
    secondsMax: Infinity,
    bounds: {},
    linesMax: 40,
    mutant: null,
    print: (line) => lines.push(line),
    signal,
  })
  expect(report.failures, lines.join('\n')).toEqual([])
  expect(report.seeds).toBe(count)
  const wanted = (REACH[name] ?? []).flatMap((list) => list.split(', '))
  const missed = wanted.filter((what) => (report.counts.get(what) ?? 0) === 0)
  expect(missed, 'what no seed has reached').toEqual([])
})
