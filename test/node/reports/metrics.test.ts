/**
 * What whole nodes report at /metrics, read the way a dashboard reads it: summed over the nodes.
 *
 * @module-tag ci
 */
import { text as textOf } from 'node:stream/consumers'
import { describe, expect, test, vi } from 'vitest'
import { present } from '#foundation/base'
import type { Sample } from '#foundation/io'
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
  FetchRequest,
  FetchResponse,
} from '#kafka/protocol'
import { NodeConnection } from '#kafka/rpc'
import { LogError } from '#storage/log'
import { scrape } from '../../../src/broker/http/metrics-text.ts'
import { cluster, standalone } from '../storage/nodes.fixture.ts'
import type { TestNode } from '../storage/nodes.fixture.ts'

const HTTP = {
  'http.listener': '127.0.0.1:9644',
  'log.flush.journal.bytes': '0',
  'log.dir.reserve.bytes': '0',
}
const COMBINED = ['broker,controller', 'broker,controller', 'broker,controller'] as const
const CONTROLLER = 'kafka_controller_kafkacontroller_'
const REPLICAS = 'kafka_server_replicamanager_'
const TOPICS = 'kafka_server_brokertopicmetrics_'
const UNCLEAN = 'kafka_controller_controllerstats_uncleanleaderelections_total'

/** The values by series, such as `name{label="value"}`. */
type Series = ReadonlyMap<string, number>

async function seriesOf(node: TestNode): Promise<Series> {
  const text = await textOf(scrape(node.metrics, node.io.clock))
  const series = new Map<string, number>()
  for (const [, key = '', value] of text.matchAll(/^([a-z].*) (\S+)$/gm)) {
    if (series.has(key)) throw new Error(`Prometheus would refuse the second ${key}`)
    series.set(key, Number(value))
  }
  return series
}

function scraped(node: TestNode): Promise<Series> {
  return node.machine.world.settle(seriesOf(node))
}

function ask<T>(
  node: TestNode,
  send: (connection: NodeConnection) => Promise<T>,
  clientId = 'test',
): Promise<T> {
  const to = { host: `m${node.id}`, port: 9092, clientId, timeoutMs: 10_000 }
  return node.machine.world.settle(NodeConnection.connect({ ...node.io, ...to }).then(send))
}

/** Scrapes the nodes. The result adds up a name or a whole series; undefined if no node has it. */
async function summed(...nodes: TestNode[]): Promise<(query: string) => number | undefined> {
  const all: Array<[string, number]> = []
  for (const node of nodes) all.push(...(await scraped(node)))
  return (query) => {
    const found = all.filter(([key]) => key === query || key.startsWith(`${query}{`))
    return found.length === 0 ? undefined : found.reduce((sum, [, value]) => sum + value, 0)
  }
}

test('a dedicated controller counts the cluster, and its brokers do not', async () => {
  const [controller, two, three] = await cluster(['controller', 'broker', 'broker'], HTTP)
  await controller.start({}, [two, three])
  await two.create('t', [2], [3])
  await two.create('u', [3, 2])
  await three.stop()
  await two.pass(1_000)

  const sum = await summed(controller, two)
  const counts = ['activecontroller', 'globaltopic', 'globalpartition', 'offlinepartitions']
  expect(counts.map((name) => sum(`${CONTROLLER}${name}count`))).toEqual([1, 2, 3, 1])
  expect(sum(`${CONTROLLER}activebrokercount`)).toBe(1)
  expect(sum(`${CONTROLLER}fencedbrokercount`)).toBe(1)
  expect(sum(`${CONTROLLER}preferredreplicaimbalancecount`)).toBe(2)
  expect(sum('kafka_server_raftmetrics_current_state{current_state="leader"}')).toBe(1)
  expect(sum('kafka_server_raftmetrics_current_state{current_state="observer"}')).toBe(1)

  const own = await summed(controller)
  expect(own(`${CONTROLLER}activecontrollercount`)).toBe(1)
  expect(own('process_open_fds')).toBeGreaterThan(0)
  expect(own('highwater_log_dir_total_bytes{logdirectory="/a"}')).toBeDefined()
  // Strimzi counts the series of this metric as "brokers online".
  expect(own(`${REPLICAS}leadercount`)).toBeUndefined()

  // The usual alert needs a sample to fire on.
  controller.kill()
  expect((await summed(two))(`${CONTROLLER}activecontrollercount`)).toBe(0)
})

describe('three nodes', () => {
  test('count each partition and each record once', async () => {
    const nodes = await cluster(COMBINED, { ...HTTP, 'min.insync.replicas': '2' })
    const [one, two, three] = nodes
    await one.start({}, [two, three])
    await one.create('t', [1, 2, 3])
    await one.create('u', [1, 3])
    await one.create('v', [3])
    await one.produce('t')

    let sum = await summed(...nodes)
    expect(sum(`${CONTROLLER}activecontrollercount`)).toBe(1)
    expect(sum(`${CONTROLLER}globalpartitioncount`)).toBe(3)
    expect(sum(`${REPLICAS}leadercount`)).toBe(3)
    expect(sum(`${REPLICAS}partitioncount`)).toBe(6)
    expect(sum('kafka_cluster_partition_replicascount')).toBe(6)
    expect(sum('kafka_cluster_partition_atminisr')).toBe(2)
    expect(sum(`${TOPICS}messagesin_total`)).toBe(1)
    expect(sum(`${TOPICS}bytesout_total`)).toBe(0)
    expect(sum('kafka_log_log_size')).toBe(3 * present(sum(`${TOPICS}bytesin_total`), 'Bytes'))
    expect(sum('highwater_quorum_voter_lag')).toBe(0)
    expect(sum('kafka_server_raftmetrics_append_records_rate')).toBeGreaterThan(0)
    expect(sum('kafka_server_raftmetrics_fetch_records_rate')).toBeGreaterThan(0)
    expect(sum('kafka_server_raftchannelmetrics_incoming_byte_total')).toBeGreaterThan(0)

    three.kill()
    await one.pass(10_000)
    expect(await one.produce('u')).toBe('NOT_ENOUGH_REPLICAS')
    sum = await summed(one, two)
    expect(sum(`${CONTROLLER}activecontrollercount`)).toBe(1)
    expect(sum(`${CONTROLLER}offlinepartitionscount`)).toBe(1)
    expect(sum(`${REPLICAS}underreplicatedpartitions`)).toBe(2)
    expect(sum('kafka_cluster_partition_underminisr')).toBe(1)
    expect(sum('highwater_quorum_voter_lag{voter="3"}')).toBeGreaterThan(0)
    expect(sum(`${TOPICS}totalproducerequests_total`)).toBe(2)
    expect(sum(`${TOPICS}failedproducerequests_total`)).toBe(1)
    const errors = 'kafka_network_requestmetrics_errors_total{request="Produce",error='
    expect([sum(`${errors}"NONE"}`), sum(`${errors}"NOT_ENOUGH_REPLICAS"}`)]).toEqual([1, 1])
    expect(sum('highwater_request_seconds_bucket{request="Produce",le="+Inf"}')).toBe(2)
    expect(sum(UNCLEAN)).toBe(0)
  })

  test('count an unclean election once, and no clean one', async () => {
    const [controller, two, three] = await cluster(['controller', 'broker', 'broker'], HTTP)
    await controller.start({}, [two, three])
    await two.create('t', [3, 2])
    await three.stop()
    await two.produce('t')
    await two.stop()
    await three.start()
    expect((await summed(controller, three))(UNCLEAN)).toBe(0)
    await three.electUnclean('t')
    expect((await summed(controller, three))(UNCLEAN)).toBe(1)
  })
})

describe('idle partitions', () => {
  const ofLogs = (series: Series) => [...series].filter(([key]) => key.startsWith('kafka_log_log_'))

  test('keep their offsets and sizes after a restart, and their logs stay closed', async () => {
    const node = standalone(HTTP)
    await node.start()
    await node.create('t', [1], [1])
    await node.produce('t')
    await node.produce('t')
    const before = await scraped(node)
    expect(before.get('kafka_log_log_logendoffset{topic="t",partition="0"}')).toBe(2)
    expect(before.get('kafka_log_log_size{topic="t",partition="1"}')).toBe(0)

    await node.stop()
    await node.start()
    const after = await scraped(node)
    expect(ofLogs(after)).toEqual(ofLogs(before))
    expect(after.get(`${REPLICAS}leadercount`)).toBe(2)
    expect([...node.running.logs.opened()]).toEqual([])

    // The first check of retention opens the logs, but puts no partition into use.
    await node.pass(40_000)
    expect(ofLogs(await scraped(node))).toEqual(ofLogs(before))
  })

  test('report no stale end after a crash', async () => {
    const end = 'kafka_log_log_logendoffset{topic="t",partition="0"}'
    const node = standalone(HTTP)
    await node.start()
    await node.create('t', [1])
    await node.produce('t')
    await node.stop()
    await node.start()
    await node.produce('t')
    node.kill()
    await node.start()
    expect([undefined, 2]).toContain((await scraped(node)).get(end))
    await node.pass(5_000)
    expect((await scraped(node)).get(end)).toBe(2)
  })

  test('count as offline when their log dir fails', async () => {
    const node = standalone({ ...HTTP, 'log.dirs': '/a,/b' })
    await node.start()
    await node.create('t', [1], [1], [1], [1])
    for (const index of [0, 1, 2, 3]) await node.produce('t', index)
    await node.stop()
    await node.start()
    const { logs } = node.running.parts
    const count = [...logs.list()].filter(({ logDir }) => logDir === '/b').length
    logs.failDir('/b', new LogError('FAILED', 'The test says so'))
    await node.pass(5_000)

    const series = await scraped(node)
    expect(count).toBeGreaterThan(0)
    expect(series.get(`${REPLICAS}offlinereplicacount`)).toBe(count)
    expect(ofLogs(series)).toHaveLength(3 * (4 - count))
    expect(series.has('highwater_log_dir_free_bytes{logdirectory="/b"}')).toBe(false)
  })
})

test('a fetch that waits for more records counts its bytes once', async () => {
  const node = standalone(HTTP)
  await node.start()
  await node.create('t', [1])
  await node.produce('t')
  const topicId = present(node.running.metadata.image.topics.byName('t'), 'It exists').id
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 10_000 }]
  const request = { maxWaitMs: 100, minBytes: 5_000, topics: [{ topicId, partitions }] }
  await ask(node, (connection) => connection.send(FetchRequest, FetchResponse, request))
  const sum = await summed(node)
  expect(sum(`${TOPICS}bytesout_total`)).toBe(sum(`${TOPICS}bytesin_total`))
  expect(sum(`${TOPICS}totalfetchrequests_total`)).toBe(1)
})

test("bytes out leave out the cluster's own readers, which have a counter of their own", async () => {
  const node = standalone(HTTP)
  await node.start()
  await node.create('t', [1])
  await node.produce('t')
  const topicId = present(node.running.metadata.image.topics.byName('t'), 'It exists').id
  const partitions = [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 10_000 }]
  const request = { maxWaitMs: 0, minBytes: 0, topics: [{ topicId, partitions }] }
  for (const clientId of ['broker-2-backup', 'broker-2-fetcher', 'highwater-console', 'broker-app'])
    await ask(node, (it) => it.send(FetchRequest, FetchResponse, request), clientId)
  const sum = await summed(node)
  const sizeBytes = present(sum(`${TOPICS}bytesin_total`), 'Bytes')
  expect(sum(`${TOPICS}bytesout_total`)).toBe(sizeBytes)
  expect(sum('highwater_topic_internal_bytes_out_total')).toBe(3 * sizeBytes)
})

test("a topic's counters do not fall when one of its replicas moves away", async () => {
  const [one, two] = await cluster(['broker,controller', 'broker'], HTTP)
  await one.start({}, [two])
  await one.create('t', [1], [1])
  for (const index of [0, 1]) await one.produce('t', index)
  const topics = [{ name: 't', partitions: [{ partitionIndex: 1, replicas: [2] }] }]
  await ask(one, (connection) =>
    connection.send(AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse, {
      timeoutMs: 10_000,
      topics,
    }),
  )
  await one.pass(5_000)
  const sum = await summed(one)
  expect(sum(`${REPLICAS}partitioncount`)).toBe(1)
  expect(sum(`${TOPICS}messagesin_total`)).toBe(2)
})

test('a process that stood still shows as a delay of the event loop', async () => {
  const node = standalone(HTTP)
  await node.start()
  const lateCount = async (): Promise<number> => {
    const sum = await summed(node)
    const upTo = (le: string) => sum(`highwater_event_loop_delay_seconds_bucket{le="${le}"}`) ?? NaN
    return upTo('+Inf') - upTo('1')
  }
  expect(await lateCount()).toBe(0)
  node.process.freeze()
  await node.pass(5_000)
  node.process.thaw()
  await node.pass(100)
  expect(await lateCount()).toBeGreaterThan(0)
})

describe('a scrape', () => {
  test('reports the last known space of a disk that hangs, and asks it only once', async () => {
    const node = standalone(HTTP, { capacityBytes: 2 ** 32 })
    await node.start()
    const free = 'highwater_log_dir_free_bytes{logdirectory="/a"}'
    const { freeBytes } = node.disk.space('/a')
    expect((await scraped(node)).get(free)).toBe(freeBytes)
    const hanging = vi.spyOn(node.process.io.disk, 'spaceAsync')
    hanging.mockReturnValue(new Promise(() => {}))
    for (const _ of [1, 2]) expect((await scraped(node)).get(free)).toBe(freeBytes)
    expect(hanging).toHaveBeenCalledOnce()
  })

  test('has a place to yield at each partition, also where it only counts them', async () => {
    const node = standalone(HTTP)
    await node.start()
    await node.create('t', ...Array.from({ length: 300 }, () => [1]))
    const stepsOf = (name: string): number =>
      [...([...node.metrics.all()].find((one) => one.name === name)?.collect() ?? [])].length
    for (const name of [
      `${CONTROLLER}offlinepartitionscount`,
      `${REPLICAS}underminisrpartitioncount`,
      'kafka_server_replicafetchermanager_maxlag',
      'highwater_exposure_rack_records',
      'highwater_log_damaged_ranges',
    ]) {
      expect(stepsOf(name), name).toBeGreaterThanOrEqual(300)
    }
  })

  test('names no partition twice if its topic is created anew between two steps', async () => {
    const node = standalone(HTTP)
    await node.start()
    const fill = async (): Promise<void> => {
      await node.create('t', [1], [1])
      for (const index of [0, 1]) await node.produce('t', index)
    }
    await fill()
    const begun = Array.from(node.metrics.all(), (metric) => {
      const rest = metric.collect()[Symbol.iterator]()
      return { name: metric.name, first: rest.next().value as Sample | null | undefined, rest }
    })
    await node.delete('t')
    await fill()
    // Another scrape runs meanwhile.
    expect((await scraped(node)).get(`${REPLICAS}leadercount`)).toBe(2)
    for (const { name, first, rest } of begun) {
      const samples = [first, ...{ [Symbol.iterator]: () => rest }]
      const keys = samples.flatMap((it) => (it ? JSON.stringify([it.labels, it.suffix]) : []))
      expect(keys, name).toEqual([...new Set(keys)])
    }
  })
})
