/** A real Prometheus watches three nodes, and sees real faults. */
import assert from 'node:assert/strict'
import { readFileSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { afterAll, beforeAll, describe, test } from 'vitest'

import { checkError } from '#client'
import { askCoordinator } from '#client/admin'
import type { PartitionLag } from '#client/admin'
import { commitOffsets, outsider } from '#client/offsets'
import { FolderArchive } from '../../harness/archive.ts'
import { highwater } from '../../harness/cli.ts'
import { fetchValues, produce, TestClient } from '../../harness/client.ts'
import { HighwaterCluster } from '../../harness/cluster.ts'
import { eventually } from '../../harness/eventually.ts'
import { freePorts, temporaryFolder } from '../../harness/processes.ts'
import { issue, makeCa, storeFiles } from '../../harness/tls/pki.ts'
import { Prometheus, SHIPPED } from './prometheus.ts'

const GROUP = 'billing "EU"\\ü'
const PATIENCE_MS = 180_000
/** These depend on the machine that runs the test. */
const OF_THE_MACHINE = /Disk|EventLoop/
/** The names in Strimzi's dashboard for kafka_exporter, its variables included. */
const EXPORTER_NAMES = [
  'kafka_broker_info',
  'kafka_cluster_partition_atminisr',
  'kafka_cluster_partition_underminisr',
  'kafka_consumergroup_current_offset',
  'kafka_consumergroup_lag',
  'kafka_topic_partition_current_offset',
  'kafka_topic_partition_in_sync_replica',
  'kafka_topic_partition_leader_is_preferred',
  'kafka_topic_partition_oldest_offset',
  'kafka_topic_partition_replicas',
  'kafka_topic_partition_under_replicated_partition',
  'kafka_topic_partitions',
]

let cluster: HighwaterCluster
let client: TestClient
let prometheus: Prometheus
/** The HTTP ports, in the order of the nodes. */
let targets: readonly URL[]
/** The folder of the backup. */
let archive: string

beforeAll(async () => {
  const ca = makeCa('ca')
  const ports = await freePorts(3)
  // Node 3 has a certificate that expires soon.
  targets = ports.map((port, at) => new URL(`http${at === 2 ? 's' : ''}://127.0.0.1:${port}`))
  archive = temporaryFolder('archive')
  const backup = { 'backup.url': pathToFileURL(archive).href, 'backup.interval.ms': '1000' }
  cluster = await HighwaterCluster.create({
    settingsOf: (id) => ({
      'http.listener': id === 3 ? `https://127.0.0.1:${ports[2]}` : `127.0.0.1:${ports[id - 1]}`,
      ...(id === 3 && storeFiles(issue(ca, 'CN=node-3', { days: 5 }), ca)),
      ...(id !== 3 && backup),
      // A node that waits for a busy machine must stay in sync.
      'broker.session.timeout.ms': '9000',
    }),
  })
  client = new TestClient(cluster.bootstrap)
  prometheus = await Prometheus.start(targets, ca.certificate)
  await cluster.start()
  await prepare()
})

afterAll(async () => {
  await client.close()
  await prometheus.stop()
  await Promise.all(cluster.nodes.map((node) => node.kill()))
})

test('monitoring: all queries of the dashboard have data', async () => {
  for (const query of dashboardQueries()) {
    await until(query, async () => {
      await client.mustWrite('orders', 'traffic')
      await client.read('strict')
      const series = await prometheus.query(query)
      assert.ok(series.some(({ value }) => Number.isFinite(value)))
    })
  }
})

test("monitoring: kafka_exporter's series come once each", async () => {
  for (const name of EXPORTER_NAMES) {
    await until(name, async () => {
      const copies = await prometheus.query(`count without (instance) (${name})`)
      assert.ok(copies.length > 0)
      // These two are Kafka's own, and 0 on followers.
      if (!name.startsWith('kafka_cluster')) assert.ok(copies.every(({ value }) => value === 1))
    })
  }
})

test('monitoring: the lag is that of `group describe`', () => compareLag(1))

test('monitoring: a healthy cluster only warns of its certificate', () =>
  until('quiet alerts', async () => {
    const rules = await prometheus.rules()
    const active = rules.filter(({ alerts }) => alerts.length > 0).map(({ name }) => name)
    assert.ok(rules.every(({ health }) => health === 'ok'))
    assert.deepEqual(
      active.filter((name) => !OF_THE_MACHINE.test(name)),
      ['HighwaterCertificateExpiring'],
    )
  }))

test('monitoring: HighwaterCertificateExpiring fires', () =>
  fires('HighwaterCertificateExpiring', 'CN=node-3'))

describe("without the backup's folder", () => {
  beforeAll(async () => {
    await new FolderArchive(archive).awaitEnd('single', 1)
    renameSync(archive, join(temporaryFolder('unmounted'), 'archive'))
  })

  // The backup grows old meanwhile.
  test('monitoring: HighwaterLagGrowing fires', () =>
    fires('HighwaterLagGrowing', GROUP, () => write(1, 100)))

  test('monitoring: HighwaterBackupOld fires', () => fires('HighwaterBackupOld', 'The backup is'))
})

test('monitoring: HighwaterDamagedLog fires', async () => {
  const segment = join(cluster.node(1).logDir, 'single-0', '00000000000000000000.log')
  writeFileSync(segment, readFileSync(segment, 'latin1').replace('precious', 'prec1ous'), 'latin1')
  const single = await client.state('single')
  await fires('HighwaterDamagedLog', 'single-0', async () => {
    const node = await client.node(1)
    return Promise.allSettled([fetchValues(node, single)])
  })
})

describe('without node 1', () => {
  beforeAll(() => cluster.node(1).kill())

  test('monitoring: HighwaterNodeDown fires', () =>
    fires('HighwaterNodeDown', targets[0]?.host ?? ''))

  test.for([
    ['HighwaterOfflinePartitions', '1 partitions'],
    ['HighwaterTooFewInSyncReplicas', '1 partitions'],
    ['HighwaterUnderReplicatedPartitions', '5 partitions'],
  ] as const)('monitoring: %s fires', ([name, summary]) => fires(name, summary))

  test('monitoring: the lag is that of `group describe` at the next coordinator', async () => {
    await until('the next coordinator', async () => {
      assert.equal((await client.state('__consumer_offsets')).leader, 2)
    })
    await compareLag(2)
  })

  describe('and without node 2', () => {
    beforeAll(() => cluster.node(2).kill())

    test.for([
      ['HighwaterNoActiveController', 'has 0 active'],
      ['HighwaterBackupNoArchiver', 'no broker archives'],
    ] as const)('monitoring: %s fires', ([name, summary]) => fires(name, summary))
  })
})

/** Node 1 coordinates the group, and has the only replica of `single`. */
async function prepare(): Promise<void> {
  const rotated = [0, 1, 2].map((first) => [0, 1, 2].map((at) => 1 + ((first + at) % 3)))
  await client.createTopic('__consumer_offsets', { assignments: [[1, 2, 3]] })
  await client.createTopic('orders', { assignments: rotated })
  const configs = { 'min.insync.replicas': '3' }
  await client.createTopic('strict', { assignments: [[2, 3, 1]], configs })
  await client.createTopic('single', {
    assignments: [[1]],
    configs: { 'min.insync.replicas': '1' },
  })
  await client.mustWrite('single', 'precious')
  for (const partition of [0, 1, 2]) await write(partition, 10 * (partition + 1))
  const commits = [0, 1, 2].map((partition) => ({ topic: 'orders', partition, offset: 4 }))
  await askCoordinator(client, GROUP, async (node) => {
    const results = await commitOffsets(node, outsider(GROUP), commits)
    for (const { errorCode } of results) checkError(errorCode, 'commit')
  })
}

/** The queries of all panels, as Grafana would send them. */
function dashboardQueries(): string[] {
  type Dashboard = { panels: Array<{ targets?: Array<{ expr: string }> }> }
  const { panels } = JSON.parse(readFileSync(join(SHIPPED, 'dashboard.json'), 'utf8')) as Dashboard
  const targets = panels.flatMap((panel) => panel.targets ?? [])
  return targets.map(({ expr }) => expr.replaceAll('$__rate_interval', '1m'))
}

/** Waits until the alert fires with this text in its summary. */
function fires(name: string, summary: string, meanwhile?: () => Promise<unknown>): Promise<void> {
  return until(name, async () => {
    await meanwhile?.()
    const rule = (await prometheus.rules()).find((one) => one.name === name)
    const firing = rule?.alerts.filter(({ state }) => state === 'firing') ?? []
    const summaries = firing.map(({ annotations }) => annotations['summary']).join('\n')
    assert.ok(summaries.includes(summary), `found '${summaries}', wanted '${summary}'`)
  })
}

async function compareLag(nodeId: number): Promise<void> {
  const command = ['group', 'describe', GROUP, '--format', 'json']
  const env = { HIGHWATER_BOOTSTRAP: `127.0.0.1:${cluster.node(3).port}` }
  const { code, stdout, stderr } = await highwater(command, { env })
  assert.equal(code, 0, stderr)
  const { groups } = JSON.parse(stdout) as { groups: Array<{ partitions: PartitionLag[] }> }
  const instance = targets[nodeId - 1]?.host
  const described = groups[0]?.partitions.map(({ partition, lag }) =>
    [instance, GROUP, partition, lag].join(),
  )
  assert.equal(described?.length, 3)
  await until('the same lag', async () => {
    const scraped = (await prometheus.query('kafka_consumergroup_lag')).map(({ labels, value }) =>
      [labels['instance'], labels['consumergroup'], labels['partition'], value].join(),
    )
    assert.deepEqual(scraped.toSorted(), described)
  })
}

async function write(partition: number, count: number): Promise<void> {
  await until('acknowledgements', async () => {
    const { topicId, partitions } = await client.topic('orders')
    const leader = await client.node(partitions[partition]?.leaderId ?? -1)
    const writes = Array.from({ length: count }, () =>
      produce(leader, { name: 'orders', topicId }, 'order', { partition }),
    )
    for (const errorCode of await Promise.all(writes)) checkError(errorCode, 'write')
  })
}

/** Repeats `check` until it does not throw. */
async function until(what: string, check: () => Promise<void>): Promise<void> {
  await eventually(what, () => check().then(() => true), PATIENCE_MS)
}
