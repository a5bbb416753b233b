/**
 * The last hour of whole nodes, on a simulated clock, read as the console reads it.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import type { NodeConnection } from '#kafka/rpc'
import { ClusterClient } from '#client'
import { askCoordinator } from '#client/admin'
import { readLagHistory, readTrafficHistory } from '#client/http'
import type { HttpNode, HttpNodes } from '#client/http'
import { commitOffsets, outsider } from '#client/offsets'
import { cluster, standalone } from '../storage/nodes.fixture.ts'
import type { TestNode } from '../storage/nodes.fixture.ts'

const STEP_MS = 15_000
const SETTINGS = {
  'http.listener': '127.0.0.1:9644',
  'log.flush.journal.bytes': '0',
  'log.dir.reserve.bytes': '0',
  'offsets.topic.num.partitions': '1',
}

/** Modules load in real time, so the simulated clock must stand still meanwhile. */
async function loadHistory(...nodes: TestNode[]): Promise<void> {
  for (const node of nodes) await node.get('/console/node/history/traffic')
}

/** Lets time pass until a second after so many more samples. */
function passSamples(node: TestNode, count: number): Promise<void> {
  return node.pass(count * STEP_MS - (node.io.clock.wallMs() % STEP_MS) + 1_000)
}

async function withCoordinator<T>(
  node: TestNode,
  ask: (coordinator: NodeConnection) => Promise<T>,
): Promise<T> {
  const client = new ClusterClient(
    { ...node.io, fetchJson: () => Promise.reject(new Error('No HTTP')) },
    [{ host: `m${node.id}`, port: 9092 }],
    10_000,
    'test',
  )
  const answer = await node.machine.world.settle(askCoordinator(client, 'g', ask))
  await node.machine.world.settle(client.close())
  return answer
}

async function commit(node: TestNode, partition: number, offset: number): Promise<void> {
  const places = [{ topic: 't', partition, offset }]
  const answers = await withCoordinator(node, (it) => commitOffsets(it, outsider('g'), places))
  expect(answers).toMatchObject([{ errorCode: 0 }])
}

async function read(up: [TestNode, ...TestNode[]], down: TestNode[] = []) {
  const [{ io, machine }] = up
  const nodes: HttpNodes = {
    found: new Map(up.map(({ id }) => [id, { address: { host: 'm', port: id } } as HttpNode])),
    missing: new Map(down.map(({ id }) => [id, 'it is down'])),
  }
  const fetchJson = async (url: string): Promise<unknown> => {
    const { port, pathname, search } = new URL(url)
    return (await up.find(({ id }) => id === Number(port))?.get(pathname + search))?.json()
  }
  const client = { io: { ...io, fetchJson }, timeoutMs: 1_000 }
  const traffic = await machine.world.settle(readTrafficHistory(client, nodes, 't', null))
  const { lag, gaps } = await machine.world.settle(readLagHistory(client, nodes, 'g'))
  return {
    traffic,
    records: traffic.recordsIn.map(({ value }) => value && Math.round((value * STEP_MS) / 1_000)),
    lag: lag.map(({ value }) => value),
    reasons: gaps.map(({ reason }) => reason).join('; '),
  }
}

test('a node remembers one hour, and the lag of a group that stands still', async () => {
  const node = standalone(SETTINGS)
  await node.start()
  await loadHistory(node)
  await passSamples(node, 1)
  await node.create('t', [1], [1])
  for (const partition of [0, 0, 0, 1]) await node.produce('t', partition)
  // Partition 1 has no commit, so it is no part of the lag.
  await commit(node, 0, 1)
  await passSamples(node, 2)
  await node.produce('t', 0)
  await passSamples(node, 1)
  await commit(node, 1, 0)
  await passSamples(node, 1)
  expect(await read([node])).toMatchObject({ records: [0, 4, 0, 1, 0], lag: [null, 2, 2, 3, 4] })

  await passSamples(node, 237)
  const { records, lag, reasons } = await read([node])
  expect(records).toEqual([0, 1, ...Array.from({ length: 238 }, () => 0)])
  expect(lag).toEqual([2, 3, ...Array.from({ length: 238 }, () => 4)])
  expect(reasons).toBe('')

  await passSamples(node, 4)
  const later = await read([node])
  expect([new Set(later.records), new Set(later.lag)]).toEqual([new Set([0]), new Set([4])])
})

test('a closed log counts for the lag and stays closed, and its opening leaves no gap', async () => {
  const node = standalone(SETTINGS)
  await node.start()
  await node.create('t', [1])
  for (let count = 0; count < 3; count++) await node.produce('t')
  await commit(node, 0, 1)
  await node.stop()
  await node.start()
  await loadHistory(node)
  await passSamples(node, 2)
  expect((await read([node])).lag).toEqual([2, 2])
  expect(node.running.parts.logs.get('t', 0)?.openedLog).toBeNull()
  await node.produce('t')
  await passSamples(node, 1)
  expect((await read([node])).lag).toEqual([2, 2, 3])
})

test('a new leader and coordinator give no spike, and a lost history is a gap with its reason', async () => {
  const role = 'broker,controller'
  const nodes = await cluster([role, role, role], SETTINGS)
  await nodes[0].start({}, nodes.slice(1))
  await loadHistory(...nodes)
  await withCoordinator(nodes[0], () => Promise.resolve())
  const offsets = nodes[0].running.metadata.image.topics.byName('__consumer_offsets')
  const isCoordinator = ({ id }: TestNode): boolean => id === offsets?.partitions[0]?.leader
  const victim = nodes.find(isCoordinator) as TestNode
  const [heir, other] = nodes.filter((it) => it !== victim) as [TestNode, TestNode]
  await passSamples(heir, 1)
  await heir.create('t', [victim.id, heir.id, other.id], [other.id, heir.id, victim.id])
  for (let count = 0; count < 5; count++) await victim.produce('t', 0)
  await other.produce('t', 1)
  await commit(heir, 0, 2)
  await commit(heir, 1, 0)
  await passSamples(heir, 1)
  const before = await read([victim, heir, other])
  expect([before.records.at(-1), before.lag.at(-1)]).toEqual([6, 4])

  await victim.stop()
  await heir.produce('t', 0)
  await passSamples(heir, 2)
  const without = await read([heir, other], [victim])
  expect(without.lag.slice(-3)).toEqual([null, 5, 5])
  expect(without.records.slice(-3)).toEqual([1, 1, null])
  expect(without.traffic.recordsIn.at(-2)?.isPartial).toBe(true)
  expect(without.reasons).toContain(`The history of node ${victim.id} is missing: it is down`)

  await victim.start()
  await loadHistory(victim)
  await passSamples(heir, 1)
  const again = await read([victim, heir, other])
  expect(again.lag.slice(-4)).toEqual([null, 5, 5, 5])
  expect(again.records.slice(-4)).toEqual([1, 1, null, 0])
  expect(again.reasons).toContain(`Node ${victim.id} has a history only since`)
})

test.each([{ 'console.access': 'off' }, { 'http.listener': '' }])(
  'with %o a node keeps no history',
  async (settings) => {
    const node = standalone({ ...SETTINGS, ...settings })
    await node.start()
    expect(node.running.parts.membership.history).toBeNull()
  },
)
