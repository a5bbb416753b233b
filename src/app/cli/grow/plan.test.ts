import { expect, it } from 'vitest'
import type { QuorumReplica, Setting } from '#client/admin'
import type { TopicFacts } from '#operations/doctor'
import type { RunningBroker, ClusterState } from './cluster-state.ts'
import { outlookOf, pauseWarning } from './outlook.ts'
import { planGrowth } from './plan.ts'

/** A value, or a value and its origin. */
type Given = string | readonly [string, string]

function setting(key: string, given: Given): Setting {
  const [value, origin] = typeof given === 'string' ? [given, 'default'] : given
  return { key, value, origin }
}

function broker(id: number, own: Record<string, Given> = {}): RunningBroker {
  const all: Record<string, Given> = {
    'process.roles': 'broker,controller',
    'controller.listener.names': 'CONTROLLER',
    listeners: 'PLAINTEXT://:9092,CONTROLLER://:9093',
    'default.replication.factor': '1',
    'min.insync.replicas': '1',
    'log.flush.before.ack': 'auto',
    ...own,
  }
  const settings = new Map(Object.entries(all).map(([key, it]) => [key, setting(key, it)]))
  const address = { host: `m${id}`, port: 9092 }
  return { id, ...address, rack: null, isFenced: false, settings, readOnlyKeys: new Set() }
}

/** Apache Kafka does not know our own keys, and reads the replication factors only at its start. */
function apacheBroker(id: number, own: Record<string, Given> = {}): RunningBroker {
  const ours = broker(id, own)
  const settings = new Map([...ours.settings].filter(([key]) => key !== 'log.flush.before.ack'))
  return { ...ours, settings, readOnlyKeys: new Set(['default.replication.factor']) }
}

function replica(id: number, changes: Partial<QuorumReplica> = {}): QuorumReplica {
  const times = { lagMs: 0, silentMs: 0, lastFetchTimestamp: 0, lastCaughtUpTimestamp: 0 }
  return { id, directoryId: `dir-${id}`, logEnd: 9, lag: 0, endpoints: [], ...times, ...changes }
}

function topic(name: string, replicas: number[], minimum: Given, inSync = replicas): TopicFacts {
  return {
    topic: name,
    isInternal: false,
    partitions: [{ partition: 0, leader: inSync[0] ?? -1, replicas, inSync }],
    minInsyncReplicas: setting('min.insync.replicas', minimum),
    uncleanElection: setting('unclean.leader.election.enable', 'false'),
    flushBeforeAck: setting('flush.before.ack', 'auto'),
    flushMessages: setting('flush.messages', '1000'),
    flushMs: setting('flush.ms', '1000'),
    cleanupPolicy: setting('cleanup.policy', 'delete'),
    retentionMs: setting('retention.ms', '-1'),
  }
}

function quorumOf(voters: QuorumReplica[], observers: QuorumReplica[] = []) {
  const leader = { leaderId: 1, leaderEpoch: 1, highWatermark: 9, hasTimes: true }
  return { quorum: { ...leader, voters, observers } }
}

function dirsOf(usableBytes: number, ...topics: string[]): Pick<ClusterState, 'logDirs'> {
  const replicas = topics.map((it) => ({ topic: it, partition: 0 }))
  const dirs = [{ error: null, isCordoned: false, usableBytes, replicas }]
  return { logDirs: new Map([1, 2, 3].map((id) => [id, dirs as never])) }
}

const JOINED: ClusterState = {
  running: [broker(1), broker(2), broker(3)],
  down: [],
  ...quorumOf([replica(1)], [replica(2), replica(3)]),
  topics: [topic('orders', [1], '1'), topic('_schemas', [1], ['1', 'topic'])],
  reassignments: [],
  ...dirsOf(1000),
  sizes: new Map([['orders-0', 500]]),
}

const GROWN: ClusterState = {
  ...JOINED,
  running: [1, 2, 3].map((id) =>
    broker(id, {
      'default.replication.factor': '3',
      'min.insync.replicas': ['2', 'all brokers, dynamic'],
    }),
  ),
  ...quorumOf([replica(1), replica(2), replica(3)]),
  topics: [topic('orders', [1, 2, 3], '2')],
}

it('three machines that have joined get two more votes, and two more replicas of everything', () => {
  const { defaults, voters, moves, minimums } = planGrowth(JOINED)
  expect(defaults).toMatchObject([
    { name: 'log.flush.before.ack', value: 'true' },
    { name: 'default.replication.factor', value: '3' },
  ])
  expect(voters).toMatchObject([
    { id: 2, directoryId: 'dir-2', endpoints: [{ host: 'm2', port: 9093 }], replaces: null },
    { id: 3 },
  ])
  expect(moves.map((it) => it.replicas.toSorted((a, b) => a - b).join())).toEqual([
    '1,2,3',
    '1,2,3',
  ])
  expect(minimums.map((it) => `${it.target.name}=${it.value}`)).toEqual(['=2', '_schemas=2'])
})

it('a cluster that has grown leaves nothing to do', () => {
  expect(Object.values(planGrowth(GROWN)).flat()).toEqual([])
})

it("no setting is lowered, and a user's choice about flushing stays", () => {
  const running = [
    broker(1, { 'default.replication.factor': '5', 'log.flush.before.ack': ['false', 'file'] }),
    broker(2, { 'default.replication.factor': ['2', 'broker, dynamic'] }),
    broker(3),
  ]
  const { defaults } = planGrowth({ ...JOINED, running })
  expect(defaults.map((it) => `${it.target.name}=${it.value}`)).toEqual(['=5', '2=3'])
})

it('it refuses to raise a setting that a broker reads only at its start', () => {
  expect(() => planGrowth({ ...JOINED, running: [broker(1), broker(2), apacheBroker(3)] })).toThrow(
    'node 3 cannot change default.replication.factor while it runs',
  )
})

it('single copies go on flushing beside a broker that does not know that setting', () => {
  const apache = (id: number) => apacheBroker(id, { 'default.replication.factor': '3' })
  const defaultsOf = (...running: RunningBroker[]) =>
    planGrowth({ ...JOINED, running }).defaults.map(({ name }) => name)
  expect(defaultsOf(broker(1), broker(2), apache(3))).toContain('log.flush.before.ack')
  expect(defaultsOf(apache(1), apache(2), apache(3))).toEqual([])
})

it("a node with a new disk takes the vote of its lost one, but never a running voter's", () => {
  const observers = [replica(3, { directoryId: 'new' })]
  const votersWith = (silentMs: number) => [replica(1), replica(2), replica(3, { silentMs })]
  expect(planGrowth({ ...GROWN, ...quorumOf(votersWith(60_000), observers) }).voters).toMatchObject(
    [{ id: 3, directoryId: 'new', replaces: 'dir-3' }],
  )
  const undecided = { ...GROWN, ...quorumOf(votersWith(0), observers) }
  expect(planGrowth(undecided)).toMatchObject({ voters: [], catchingUp: ['__cluster_metadata-0'] })
  expect(outlookOf(undecided).survivesNodeLoss).toBe(false)
})

it.each<[string, Partial<ClusterState>]>([
  ['has node 1, 2; down is node 3', { running: [broker(1), broker(2)], down: [broker(3)] }],
  ['node 1 runs alone', { running: [{ ...broker(1), settings: new Map() }] }],
  ['kraft.version=1', quorumOf([replica(1, { directoryId: null })])],
  ['only 2 nodes can vote', quorumOf([replica(1)], [replica(2)])],
  ['no leader to copy from for orders-0', { topics: [topic('orders', [1], '1', [])] }],
  ['broker 2 would get 500 B', dirsOf(100)],
])('it refuses with "%s"', (message, changes) => {
  expect(() => planGrowth({ ...JOINED, ...changes })).toThrow(message)
})

it('it warns of a topic whose writes will wait for the copy', () => {
  expect(pauseWarning(JOINED)).toEqual([])
  expect(pauseWarning({ ...JOINED, topics: [topic('a', [1], '2')] }).join()).toContain('a-0')
})

it('a grown cluster survives the loss of a machine, and is told about racks and flushing', () => {
  const { survivesMachineLoss, warnings, bootstrap } = outlookOf(GROWN)
  expect([survivesMachineLoss, bootstrap]).toEqual([true, 'm1:9092,m2:9092,m3:9092'])
  expect(warnings).toEqual([expect.stringContaining('broker.rack')])
  const running = GROWN.running.map((it) => ({ ...it, rack: `rack-${it.id}` }))
  expect(outlookOf({ ...GROWN, running }).warnings).toEqual([
    expect.stringContaining('flush.before.ack'),
  ])
})

it.each<[string, Partial<ClusterState>]>([
  ['2 of 3 voters', quorumOf([replica(1), replica(2), replica(3, { silentMs: null })])],
  ['can lose records of a-0', { topics: [topic('a', [1, 2, 3], '1')] }],
  ['stops writes to a-0', { topics: [topic('a', [1, 2, 3], '3')] }],
  ['stops writes to b-0', { topics: [topic('b', [1, 2, 3], '2', [1, 2])] }],
  ['also hold secret', dirsOf(1000, 'orders', 'secret')],
  ['all run on m1', { running: GROWN.running.map((it) => ({ ...it, host: 'm1' })) }],
])('a cluster does not survive the loss of a machine if the outlook says "%s"', (text, changes) => {
  const { survivesMachineLoss, missing } = outlookOf({ ...GROWN, ...changes })
  expect([survivesMachineLoss, missing]).toEqual([false, [expect.stringContaining(text)]])
})
