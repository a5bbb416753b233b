import { describe, expect, it } from 'vitest'
import { healthOf, compareWithLog } from '#client/admin'
import type { HttpNode } from '#client/http'
import { exposureSketch, setting, topicOf } from '../facts.fixture.ts'
import type { BrokerFacts, ClusterFacts } from '../facts/cluster-facts.ts'
import { diagnose } from './diagnose.ts'

const GOOD_TOPIC = topicOf({ on: [1, 2, 3], min: 2 })

function http(nodeId: number, clockAheadMs = 0): HttpNode {
  const flushes = { count: 50, sumMs: 100, lastAtMs: 1 }
  const disk = { state: 'ok', oldestWaitMs: 0, recentFlushMs: null } as const
  const report = {
    clusterId: 'c',
    nodeId,
    version: '1',
    nodeVersion: 'v24',
    nowMs: 0,
    openFilesMax: 100_000,
    logDirs: [{ path: '/d', failure: null, disk, flushes, strays: [] as string[] }],
    advertised: [],
    uncleanable: [],
    unopened: [],
    certificates: [],
    saturation: [],
    refusedWrites: [],
  }
  return { address: { host: 'h', port: 1 }, report, clockAheadMs }
}

function broker(id: number, more: Partial<BrokerFacts> = {}): BrokerFacts {
  const settings = new Map([
    ['default.replication.factor', setting('default.replication.factor', '3')],
    ['auto.create.topics.enable', setting('auto.create.topics.enable', 'true')],
  ])
  const logDirs = [
    { path: '/d', error: null, totalBytes: 100, usableBytes: 50, isCordoned: false, replicas: [] },
  ]
  const known = { settings, logDirs, http: http(id) }
  return { id, host: `h${id}`, port: 9092, rack: `r${id}`, isFenced: false, ...known, ...more }
}

const GOOD: ClusterFacts = {
  health: {
    ...healthOf({
      metadata: { brokers: [], topics: [], controllerId: 1 } as never,
      brokers: [],
      unreachable: [],
      quorum: undefined,
      minIsr: new Map(),
    }),
  },
  stalls: { hangingDisks: [], slowDisks: [], steppedAside: [], stalledPartitions: [] },
  voters: [1, 2, 3],
  brokers: [broker(1), broker(2), broker(3)],
  nodes: { found: new Map(), missing: new Map() },
  topics: [GOOD_TOPIC],
  exposure: [],
  backup: { state: 'off' },
  groups: [],
  hanging: [],
  newestMs: new Map([['t-0', 1_000_000]]),
  nowMs: 1_000_000,
  unknown: [],
}

const [one, two, three] = [broker(1), broker(2), broker(3)]
const nameless = [1, 2, 3].map((id) => broker(id, { rack: null }))
const alone = { brokers: [one], voters: [1] }
const withLogDir = (more: object): Pick<ClusterFacts, 'brokers'> => ({
  brokers: [
    one,
    two,
    broker(3, {
      logDirs: [
        {
          path: '/d',
          error: null,
          totalBytes: 100,
          usableBytes: 50,
          isCordoned: false,
          replicas: [],
          ...more,
        },
      ],
    }),
  ],
})
const withHttp = (node: HttpNode): Pick<ClusterFacts, 'brokers'> => ({
  brokers: [one, two, broker(3, { http: node })],
})
const withReport = (more: object): Pick<ClusterFacts, 'brokers'> =>
  withHttp({ ...http(3), report: { ...http(3).report, ...more } })
const withGroup = (state: string, committed: number): Pick<ClusterFacts, 'groups'> => {
  const ends = { start: 5, end: 10 }
  const place = { topic: 't', partition: 0, clientId: null, host: null }
  const partitions = [{ ...place, ...compareWithLog(committed, ends) }]
  return {
    groups: [
      {
        group: 'g',
        state,
        type: 'classic',
        protocolType: 'consumer',
        kind: 'classic',
        coordinator: 1,
        partitions,
      },
    ],
  }
}
const withNewest = (aheadMs: number): Pick<ClusterFacts, 'newestMs'> => ({
  newestMs: new Map([['t-0', GOOD.nowMs + aheadMs]]),
})
const withOnNoDisk = (onNoDisk: number): Pick<ClusterFacts, 'exposure'> => ({
  exposure: [{ ...exposureSketch(), onNoDisk }],
})
const withHealth = (more: Partial<ClusterFacts['health']>): Pick<ClusterFacts, 'health'> => ({
  health: { ...GOOD.health, ...more },
})

describe('diagnose', () => {
  it('finds nothing in a healthy cluster', () => {
    expect(diagnose(GOOD)).toEqual([])
  })

  it.each<[string, Partial<ClusterFacts>]>([
    ['critical no-controller', withHealth({ hasController: false })],
    ['critical brokers-fenced', withHealth({ fenced: [2] })],
    ['critical brokers-unreachable', withHealth({ unreachable: [2] })],
    ['critical voters-silent', withHealth({ silentVoters: [2] })],
    ['critical offline-partitions', withHealth({ leaderless: ['t-0'] })],
    ['warning under-replicated', withHealth({ underReplicated: ['t-0'] })],
    ['critical under-min-isr', { topics: [topicOf({ on: [1, 2, 3], inSync: [1], min: 2 })] }],
    ['warning one-voter', { voters: [1] }],
    ['warning even-voters', { voters: [1, 2] }],
    ['note even-voters', { voters: [1, 2, 3, 4] }],
    ['note one-replica', { ...alone, topics: [topicOf({ on: [1] })] }],
    ['warning one-replica', { topics: [topicOf({ on: [1] })] }],
    ['warning min-isr-1', { topics: [topicOf({ on: [1, 2, 3] })] }],
    ['note min-isr-all', { topics: [topicOf({ on: [1, 2], min: 2 })] }],
    ['warning unclean-election', { topics: [topicOf({ on: [1, 2, 3], min: 2, unclean: true })] }],
    [
      'warning replicas-in-one-rack',
      {
        brokers: [one, two, broker(3, { rack: 'r1' }), broker(4, { rack: 'r1' })],
        topics: [topicOf({ on: [1, 3, 4], min: 2 })],
      },
    ],
    ['note one-rack', { brokers: [1, 2, 3].map((id) => broker(id, { rack: 'r' })) }],
    [
      'warning page-cache-in-one-domain, note one-replica',
      { ...alone, topics: [topicOf({ on: [1], flush: 'false' })] },
    ],
    ['note racks-unnamed', { brokers: nameless }],
    [
      'warning page-cache-in-one-domain, note racks-unnamed',
      { brokers: nameless, topics: [topicOf({ on: [1, 2, 3], min: 2, flush: 'false' })] },
    ],
    [
      'note flush-ms-ignored',
      {
        topics: [
          {
            ...topicOf({ on: [1, 2, 3], min: 2, flush: null }),
            flushMs: setting('flush.ms', '5'),
          },
        ],
      },
    ],
    [
      'warning brokers-differ',
      {
        brokers: [
          one,
          two,
          broker(3, {
            settings: new Map([
              ...(three.settings ?? []),
              ['min.insync.replicas', setting('min.insync.replicas', '2')],
            ]),
          }),
        ],
      },
    ],
    [
      'note failover-by-timeouts',
      {
        brokers: [1, 2, 3].map((id) =>
          broker(id, {
            settings: new Map(
              [
                setting('failure.detector.timeout.ms', '2150', 'default'),
                setting('broker.session.timeout.ms', '30000', "broker's file"),
              ].map((it) => [it.key, it]),
            ),
          }),
        ),
      },
    ],
    [
      'note new-topics-have-one-replica',
      {
        brokers: [1, 2, 3].map((id) =>
          broker(id, {
            settings: new Map([
              ['default.replication.factor', setting('default.replication.factor', '1')],
              ['auto.create.topics.enable', setting('auto.create.topics.enable', 'true')],
            ]),
          }),
        ),
      },
    ],
    ['critical log-dir-failed', withLogDir({ error: 'KAFKA_STORAGE_ERROR' })],
    ['critical disk-full', withLogDir({ usableBytes: 4 })],
    ['warning disk-nearly-full', withLogDir({ usableBytes: 14 })],
    ['warning clocks-apart', withHttp(http(3, -2500))],
    ['note versions-differ', withReport({ version: '2' })],
    ['warning saturated', withReport({ saturation: [{ resource: 'cpu', ratio: 0.5 }] })],
    ['warning few-open-files', withReport({ openFilesMax: 1024 })],
    [
      'critical log-dir-failed',
      withReport({
        logDirs: [
          {
            path: '/d',
            failure: 'EIO',
            flushes: { count: 0, sumMs: 0, lastAtMs: null },
            strays: [],
          },
        ],
      }),
    ],
    [
      'warning slow-flush',
      withReport({
        logDirs: [
          {
            path: '/d',
            failure: null,
            flushes: { count: 20, sumMs: 9000, lastAtMs: 1 },
            strays: [],
          },
        ],
      }),
    ],
    [
      'note stray-partitions',
      withReport({ logDirs: [{ ...http(3).report.logDirs[0], strays: ['orders-0'] }] }),
    ],
    [
      'warning uncleanable-partitions',
      withReport({ uncleanable: [{ topic: 'orders', partition: 0, problem: 'no room' }] }),
    ],
    [
      'critical partitions-not-stored',
      withReport({ unopened: [{ topic: 'Orders', partition: 0, problem: 'orders-0 is in use' }] }),
    ],
    ['warning group-beyond-end', withGroup('Stable', 11)],
    ['warning group-beyond-end', withGroup('Empty', 11)],
    ['warning group-below-start', withGroup('Stable', 4)],
    ['note group-below-start', withGroup('Empty', 4)],
    ['', withGroup('Stable', 10)],
    ['warning records-from-the-future', withNewest(86_400_000)],
    ['note records-from-the-future', withNewest(1_800_000)],
    ['', withNewest(30_000)],
    ['warning backup-no-archiver', { backup: { state: 'no archiver' } }],
    ['note records-on-no-disk', withOnNoDisk(200)],
    ['', withOnNoDisk(0)],
  ])('%s', (wanted, change) => {
    const found = diagnose({ ...GOOD, ...change })
    expect(found.map(({ check, severity }) => `${severity} ${check}`).join(', ')).toBe(wanted)
    for (const { evidence } of found) expect(evidence).not.toEqual([])
  })

  it('does not report what it could not read', () => {
    const brokers = GOOD.brokers.map((it) => ({ ...it, settings: null, logDirs: null, http: null }))
    expect(diagnose({ ...GOOD, brokers, voters: null })).toEqual([])
  })
})
