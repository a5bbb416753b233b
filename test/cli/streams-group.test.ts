/**
 * `highwater group`, the metrics and `highwater/testing` on a streams group.
 *
 * @module-tag ci
 */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, onTestFinished, test } from 'vitest'
import { listGroups } from '#client/admin'
import { highwater } from '../harness/cli.ts'
import { TestClient } from '../harness/client.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { countingTopology, streamsJoin, StreamThread } from '../harness/streams.ts'
import { metricsOf } from '../harness/test-cluster.ts'
import { cluster, PATIENT } from '../testing/clusters.fixture.ts'

const COORDINATOR = 'kafka_server_group_coordinator_metrics'
const pause = () => sleep(10)

/** The application `totals` reads `orders`, with two partitions, and `refunds`, with one. */
async function setUp() {
  const topics = { orders: { partitions: 2 }, refunds: { partitions: 1 } }
  const kafka = await cluster({ brokers: 1, http: true, topics })
  const run = (line: string) => highwater([...line.split(' '), '--bootstrap', kafka.bootstrap])
  const client = new TestClient(kafka.bootstrap, PATIENT.timeout)
  onTestFinished(() => client.close())
  return {
    kafka,
    client,
    run,
    ok: async (line: string): Promise<string> => {
      const { code, stdout, stderr } = await run(line)
      expect(code, `${line}: ${stderr}`).toBe(0)
      return stdout.replace(/ +/g, ' ')
    },
    thread: (name: string, sources = ['orders', 'refunds']): StreamThread => {
      const first = streamsJoin('totals', name, countingTopology('totals', sources))
      return new StreamThread(client, { ...first, userEndpoint: { host: name, port: 80 } })
    },
  }
}

test('group describe shows tasks, topology and who waits, and the metrics count the group', async () => {
  const { kafka, ok, thread } = await setUp()
  await kafka.topic('orders').seed(['tea', 'jam', 'pie', 'rye'])
  await ok('config set group totals streams.num.standby.replicas=1')
  await ok('group reset-offsets totals --topic orders --to earliest --execute --yes')
  const ann = await thread('ann').work(pause)
  const bob = thread('bob')
  await bob.beat()
  expect(await ok('group describe totals')).toMatch(/\nbob .* orders:1 ann /)
  for (const it of [ann, ann, bob]) await it.beat()

  const text = await ok('group describe totals --members')
  expect(text).toContain('Stable, 2 members, assigned by sticky')
  expect(text).toMatch(/\n0 orders,refunds -\n1 totals-repartition totals-changelog\n/)
  expect(text).toMatch(/process-ann ann:80 0_0,1_0 1_1\n.*process-bob bob:80 0_1,1_1 1_0\n/)
  expect(await ok('group list')).toMatch(/\ntotals Stable .*streams/)
  const members = await kafka.group('totals').stable({ members: 2 })
  expect(members.map(({ partitions }) => partitions.map((it) => it.topic).join())).toEqual([
    'orders,refunds,totals-repartition',
    'orders,totals-repartition',
  ])
  const metrics = await metricsOf(kafka.broker(1))
  expect([
    metrics.value('kafka_consumergroup_members', { consumergroup: 'totals' }),
    metrics.value('kafka_consumergroup_lag_sum', { consumergroup: 'totals', topic: 'orders' }),
    metrics.value(`${COORDINATOR}_group_count`, { protocol: 'streams' }),
    metrics.value(`${COORDINATOR}_streams_group_count`, { state: 'Stable' }),
  ]).toEqual([2, 4, 1, 1])
  expect(metrics.value(`${COORDINATOR}_streams_group_rebalance_count`)).toBeGreaterThan(1)
})

test('an application gets tasks after lowering its replicas, and no source is shown as a changelog', async () => {
  const { client, ok } = await setUp()
  const threadWith = (name: string, replicationFactor: number) => {
    const topology = countingTopology('totals', ['orders'], replicationFactor)
    const source = { name: 'orders', partitions: 0, replicationFactor, topicConfigs: [] }
    const subtopologies = topology.subtopologies.map((it, at) =>
      at === 0 ? { ...it, stateChangelogTopics: [source] } : it,
    )
    return new StreamThread(client, streamsJoin('totals', name, { ...topology, subtopologies }))
  }
  await threadWith('ann', 3).beat()
  await threadWith('ann', 1).work(pause)
  const text = await ok('group describe totals --members')
  expect(text).toMatch(/\n0 orders -\n1 totals-repartition totals-changelog\n/)
})

test('group describe names a source topic that is missing', async () => {
  const { run, thread } = await setUp()
  await thread('ann', ['orders', 'returns']).beat()
  const { stdout, stderr } = await run('group describe totals')
  expect(stdout).toContain('NotReady')
  expect(stdout + stderr).toContain('it lacks the source topics returns.')
})

test('a group is reset and deleted once it is empty, and its offsets outlive a new topology', async () => {
  const { kafka, ok, run, thread } = await setUp()
  await kafka.topic('refunds').seed(['tea'])
  // An empty group without offsets would expire.
  await ok('group reset-offsets totals --topic refunds --to earliest --execute --yes')
  const ann = await thread('ann').work(pause)
  const reset = 'group reset-offsets totals --topic refunds --to latest --execute --yes'
  for (const line of [reset, 'group delete totals --yes'])
    expect((await run(line)).code).not.toBe(0)
  await ann.leave()
  await ok(reset)
  await expect(thread('bob', ['refunds']).beat()).rejects.toThrow('INVALID_REQUEST')

  const file = join(temporaryFolder('offsets'), 'offsets.csv')
  writeFileSync(file, await ok('group export-offsets totals'))
  await ok('group delete totals --yes')
  await ok(`group import-offsets ${file} --group totals --yes`)
  await thread('bob', ['orders']).work(pause)
  expect(await kafka.group('totals').offsets()).toEqual([
    { topic: 'refunds', partition: 0, offset: 1 },
  ])
})

test('a test cluster keeps a connected member through skipped time, and a reset removes it', async () => {
  const { kafka, client, thread } = await setUp()
  const ann = await thread('ann').work(pause)
  await kafka.time.skip('100 s')
  await ann.beat()
  kafka.answer('StreamsGroupHeartbeat', { group: 'totals' }, 'FENCED_MEMBER_EPOCH')
  await expect(ann.beat()).rejects.toThrow('FENCED_MEMBER_EPOCH')
  await kafka.reset()
  expect(await listGroups(client)).toEqual([])
})
