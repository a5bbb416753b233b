/** Replicas, leaderships and coordinators that move: reassignment with a throttle, elections, a node that goes and comes back. */
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'vitest'

import { expect, expectEqual } from '../../clients/records.ts'
import { temporaryFolder } from '../../harness/processes.ts'
import { eventually } from '../../harness/eventually.ts'
import { step } from '../step.ts'
import { nodeOf, restart, type Cluster } from './nodes.ts'
import { describePartitions, sorted } from './admin.ts'
import { columns, lines, type Tools } from '../tools/tools.ts'

const MOVED = 'moved'
/** Larger than what a follower gets in one answer, so that a throttle can hold the rest back. */
const MOVED_RECORDS = 8000
const SLOW_BYTES_PER_S = '10000'
const QUICK_BYTES_PER_S = '50000000'
const REPLICATED = ['--topic', 'replicated']
const GROUP = ['--group', 'wandering']

/** Declares the tests. They need the topic `replicated`. */
export function movingTests(cluster: Cluster, tools: Tools): void {
  test('ReassignPartitionsCommand: generate, execute, cancel, verify', () => reassign(tools))
  test('the node that coordinates a group stops and comes back', async () => {
    const id = await step('ConsumerGroupCommand: a group whose coordinator moved', () =>
      stopCoordinator(cluster, tools),
    )
    await step('TopicCommand and LeaderElectionCommand while a node is away', () =>
      whileAway(id, tools),
    )
    await restart(nodeOf(cluster, id))
    await step('LeaderElectionCommand: preferred leaders lead again', () => electPreferred(tools))
  })
}

async function reassign(tools: Tools): Promise<void> {
  const folder = temporaryFolder('reassignment')
  const file = (name: string, content: object): string => {
    const path = join(folder, name)
    writeFileSync(path, JSON.stringify({ version: 1, ...content }))
    return path
  }
  const placement = async (): Promise<string[]> =>
    (await describePartitions(tools, ['--topic', MOVED])).map(({ replicas }) => sorted(replicas))
  await tools.run('topics', ['--create', '--topic', MOVED, '--replica-assignment', '1:2,2:1'])
  const numbers = ['--num-records', String(MOVED_RECORDS), '--record-size', '1000']
  await tools.run('producerPerformance', ['--topic', MOVED, ...numbers, '--throughput', '-1'])
  const topics = file('topics.json', { topics: [{ topic: MOVED }] })
  const which = ['--topics-to-move-json-file', topics, '--broker-list', '2,3', '--generate']
  const generated = await tools.run('reassignments', which)
  const proposed = JSON.parse(lines(generated).at(-1) ?? '{}') as {
    partitions: Array<{ replicas: number[] }>
  }
  const targets = proposed.partitions.map(({ replicas }) => sorted(replicas))
  expectEqual('proposed', targets, ['2,3', '2,3'])
  const plan = ['--reassignment-json-file', file('plan.json', proposed)]

  await tools.run('reassignments', [...plan, '--execute', '--throttle', SLOW_BYTES_PER_S])
  const slow = await tools.run('reassignments', [...plan, '--verify'])
  expect('held back by the throttle', slow.includes('still in progress'), slow)
  const listed = await tools.run('reassignments', ['--list'])
  expect('listed', listed.includes(`${MOVED}-0: replicas:`), listed)
  const broker = ['--describe', '--entity-type', 'brokers', '--entity-name', '3']
  const rate = `follower.replication.throttled.rate=${SLOW_BYTES_PER_S}`
  await eventually(
    'its throttle',
    async () => (await tools.run('configs', broker)).includes(rate) || undefined,
  )
  // A broker learns of a change later than the controller that has answered.
  const restsOn = (replicas: string) =>
    eventually(`replicas on ${replicas} without a throttle`, async () => {
      expectEqual('replicas', await placement(), [replicas, replicas])
      const configs = await tools.run('configs', broker)
      expect('the throttle is gone', !configs.includes('throttled'), configs)
      return true
    })
  await tools.run('reassignments', [...plan, '--cancel'])
  await restsOn('1,2')

  await tools.run('reassignments', [...plan, '--execute', '--throttle', QUICK_BYTES_PER_S])
  await eventually('the end of the reassignment', async () => {
    const text = await tools.run('reassignments', [...plan, '--verify'])
    return lines(text).filter((line) => line.endsWith('is completed.')).length === 2
      ? text
      : undefined
  })
  await restsOn('2,3')
  const none = await tools.run('reassignments', ['--list'])
  expect('nothing moves', none.includes('No partition reassignments found'), none)
  const ends = lines(await tools.run('offsets', ['--topic', MOVED]))
  const sum = ends.reduce((total, line) => total + Number(line.split(':')[2]), 0)
  expectEqual('records', sum, MOVED_RECORDS)
}

/** Returns the id of the node that it has stopped. */
async function stopCoordinator(cluster: Cluster, tools: Tools): Promise<number> {
  const read = [...REPLICATED, ...GROUP, '--from-beginning', '--max-messages', '1000']
  await tools.run('consoleConsumer', read)
  const before = await committed(tools)
  const id = await coordinator(cluster, tools)
  await nodeOf(cluster, id).stop()
  await eventually('another coordinator', async () => {
    const found = await coordinator(cluster, tools)
    return found === id ? undefined : found
  })
  expectEqual('the same offsets', await committed(tools), before)
  // The first consumer commits nothing for a partition whose leader had not answered it yet.
  const rest = [...REPLICATED, ...GROUP, '--from-beginning', '--max-messages', '2000']
  await tools.run('consoleConsumer', rest)
  const lags = (await committed(tools)).map((row) => row.split(' ').at(-1))
  expectEqual('all read', lags, Array(6).fill('0'))
  return id
}

async function whileAway(id: number, tools: Tools): Promise<void> {
  const degraded = await eventually('six under-replicated partitions', async () => {
    const found = await describePartitions(tools, ['--under-replicated-partitions', ...REPLICATED])
    return found.length === 6 ? found : undefined
  })
  for (const { isr, leader } of degraded) {
    expectEqual('in-sync replicas', sorted(isr), sorted([1, 2, 3].filter((it) => it !== id)))
    expect('another leads', leader !== id && leader > 0, leader)
  }
  const atMin = await describePartitions(tools, ['--at-min-isr-partitions', ...REPLICATED])
  expectEqual('at min ISR', atMin.length, 6)
  const none = await tools.run('topics', ['--describe', '--unavailable-partitions'])
  expectEqual('unavailable', none, '')
  const orphan = degraded.find(({ replicas }) => replicas[0] === id)?.partition ?? -1
  const one = [...REPLICATED, '--partition', String(orphan)]
  const preferred = await tools.attempt('elections', ['--election-type', 'preferred', ...one])
  const said = `${preferred.stdout}${preferred.stderr}`
  expect('its leader is away', said.includes('PreferredLeaderNotAvailable'), said)
  const unclean = await tools.run('elections', ['--election-type', 'unclean', ...one])
  expect('unclean while one leads', unclean.includes('Valid replica already elected'), unclean)
}

async function electPreferred(tools: Tools): Promise<void> {
  await wellReplicated(tools)
  const all = ['--election-type', 'preferred', '--all-topic-partitions']
  const done = await tools.run('elections', all)
  expect('elected', done.includes('Successfully completed leader election (PREFERRED)'), done)
  await eventually('preferred leaders', async () => {
    const found = await describePartitions(tools, REPLICATED)
    return found.every(({ leader, replicas }) => leader === replicas[0]) ? true : undefined
  })
  const one = [...REPLICATED, '--partition', '0']
  const again = await tools.run('elections', ['--election-type', 'preferred', ...one])
  expect('nothing to do', again.includes('Valid replica already elected'), again)
}

/** Waits until no partition lacks a replica. */
export async function wellReplicated(tools: Tools): Promise<void> {
  await eventually(
    'no under-replicated partition',
    async () => {
      const text = await tools.run('topics', ['--describe', '--under-replicated-partitions'])
      if (text.trim() === '') return true
      throw new Error(text)
    },
    120_000,
  )
}

/** Lines `partition offset end lag`, sorted. */
async function committed(tools: Tools): Promise<string[]> {
  const text = await tools.run('consumerGroups', ['--describe', ...GROUP, '--offsets'])
  const rows = lines(text).filter((line) => line.startsWith('wandering'))
  return rows.map((line) => line.trim().split(/\s+/).slice(2, 6).join(' ')).toSorted()
}

async function coordinator(cluster: Cluster, tools: Tools): Promise<number> {
  const text = await tools.run('consumerGroups', ['--describe', ...GROUP, '--state'])
  const address = columns(text, /^wandering/)[1] ?? ''
  const index = cluster.bootstrap.split(',').indexOf(address)
  if (index < 0) throw new Error(`the coordinator ${address} is not of ${cluster.bootstrap}`)
  return cluster.nodes[index]?.id ?? -1
}
