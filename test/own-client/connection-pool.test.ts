/** What the logs of one process cost, and that none holds up another. */
import { expect, it, onTestFinished, vi } from 'vitest'
import { present } from '#foundation/base'
import { NodeConnection } from '#kafka/rpc'
import { deleteTopics } from '#client/admin'
import { ReplicatedLog } from '#libraries/replicated-log'
import { ConnectionPool } from '../../src/client/connection-pool.ts'
import { ClientWorld } from './client-world.fixture.ts'

async function openMany(world: ClientWorld, count: number, pool = new ConnectionPool()) {
  const names = Array.from({ length: count }, (_, index) => `log${index}`)
  return Promise.all(names.map((name) => world.openList(world.client([1], pool), name)))
}

function socketCount({ world, clientMachine }: ClientWorld): number {
  return [...world.network.links].filter(
    ({ client }) => client.process.machine === clientMachine && !client.isClosed,
  ).length
}

async function msOf({ world }: ClientWorld, work: Promise<unknown>): Promise<number> {
  const startMs = world.nowMs
  await work
  return world.nowMs - startMs
}

for (const [count, options] of [
  [30, {}],
  [1_000, { tags: 'long', timeout: 600_000 }],
] as const) {
  it(
    `${count} machines hold at most 20 sockets, and an idle one is in no request`,
    options,
    ClientWorld.with(async (world) => {
      await world.startAlone(1)
      const sends = vi.spyOn(NodeConnection.prototype, 'send')
      onTestFinished(() => sends.mockRestore())
      const machines = await openMany(world, count)
      // Each has two topics, and a connection serves one creation at a time.
      const creations = sends.mock.calls.filter(([{ name }]) => name === 'CreateTopicsRequest')
      expect(creations.length).toBeLessThan(count)
      await Promise.all(machines.map((it) => it.commit('first')))
      await Promise.all(machines.flatMap((it) => [it.sync(), it.snapshot()]))
      expect(socketCount(world)).toBeLessThanOrEqual(20)
      await world.sleep(30_000)
      sends.mockClear()
      await world.sleep(60_000)
      const requests = sends.mock.calls.filter(([{ name }]) => !name.startsWith('Broker'))
      expect(requests.length).toBeLessThan(10)
      for (const [, , request] of requests) expect(request).toMatchObject({ topics: [] })

      await world.startAlone(1)
      const other = await world.openList(world.client([1]), 'log7')
      await other.commit('second')
      await other.close()
      await machines[7]?.waitFor(({ items }) => items.length === 2)
      await Promise.all(machines.map((it) => it.close()))
      await world.sleep(100)
      expect(socketCount(world)).toBe(0)
    }),
  )
}

it(
  'readers that stall, close or come late delay no other, and each gets every record',
  ClientWorld.with(async (world) => {
    await world.startAlone(1)
    const pool = new ConnectionPool()
    const machines = await openMany(world, 6, pool)
    const last = present(machines.pop(), 'There are six')
    const log = await ReplicatedLog.open(world.client([1], pool), 'log5')
    const [stalled, slow] = [log.tail(0), log.tail(0)]
    const first = stalled.next()
    await world.sleep(10_000)
    for (const [offset, machine] of machines.entries()) {
      const late = await world.openList(world.client([1], pool), `late${offset}`)
      const next = slow.next()
      await world.sleep(10)
      const calls = [machine.close(), last.commit('item'), late.commit('item'), next]
      expect(await msOf(world, Promise.all(calls))).toBeLessThan(100)
      expect((await next).value?.value?.fill(0).length).toBe(6)
    }
    expect(String((await first).value?.value)).toBe('"item"')
    for (const offset of [1, 2, 3, 4]) expect((await stalled.next()).value?.offset).toBe(offset)
  }),
)

it(
  'commits that share a connection do not wait for each other to be replicated',
  { tags: 'ci' },
  ClientWorld.with(async (world) => {
    await world.startMembers(1, 2, 3)
    const pool = new ConnectionPool()
    const logs = await Promise.all(
      Array.from({ length: 30 }, () => ReplicatedLog.open(world.client([1], pool), 'log')),
    )
    await Promise.all(logs.map((it) => it.commit('first')))
    const { leaderId = 0 } = (await world.client().topic('log')).partitions[0] ?? {}
    world.node((leaderId % 3) + 1).process.freeze()
    for (const log of logs) void log.commit('second')
    await world.sleep(200)
    const stored = Buffer.concat([...world.node(leaderId).files('/data/log-0').values()])
    expect(stored.toString('latin1').match(/second/g)).toHaveLength(30)
  }),
)

it.each(['deleted, as by the reset of a test cluster', 'on a broker that was wiped'])(
  'a machine says at once that its topics are %s',
  (how) =>
    ClientWorld.with(async (world) => {
      await world.startAlone(1)
      const machine = await world.openList(world.client([1]))
      await machine.commit('item')
      if (how.endsWith('wiped')) await world.startAlone(1, '/empty')
      else await deleteTopics(world.client([1]), [{ name: 'log' }, { name: 'log.meta' }])
      const failing = expect(machine.commit('item')).rejects.toThrow(/its topic was deleted/)
      expect(await msOf(world, failing)).toBeLessThan(1_000)
    })(),
)

it(
  'a lone writer needs one request for a commit, and still applies what another commits in between',
  ClientWorld.with(async (world) => {
    await world.startAlone(1)
    const machine = await world.openList(world.client([1]))
    const other = await ReplicatedLog.open(world.client([1]), 'log')
    const commitMany = async (): Promise<void> => {
      for (let count = 0; count < 20; count++) await machine.commit(`own ${count}`)
    }
    await commitMany()
    const sends = vi.spyOn(NodeConnection.prototype, 'send')
    onTestFinished(() => sends.mockRestore())
    await commitMany()
    expect(sends.mock.calls.filter(([{ name }]) => name === 'FetchRequest')).toEqual([])
    await Promise.all([commitMany(), other.commit('"between"')])
    await other.commit('"after"')
    expect(
      await msOf(
        world,
        machine.waitFor(({ items }) => items.length === 62),
      ),
    ).toBeLessThan(10)
    expect(machine.state.items).toEqual((await world.openList(world.client([1]))).state.items)
  }),
)

it(
  'idle queues send their requests at the same moments',
  { tags: 'ci' },
  ClientWorld.with(async (world) => {
    await world.startAlone(1)
    const pool = new ConnectionPool()
    for (const name of 'abcd') {
      ;(await world.openQueue(world.client([1], pool, 30_000), name)).work(() => {})
      await world.sleep(1_700)
    }
    await world.sleep(30_000)
    const sends = vi.spyOn(NodeConnection.prototype, 'send')
    onTestFinished(() => sends.mockRestore())
    let busyCount = 0
    for (let second = 0; second < 45; second++) {
      sends.mockClear()
      await world.sleep(1_000)
      if (sends.mock.calls.some(([{ name }]) => /GroupHeartbeat|ShareFetch/.test(name))) busyCount++
    }
    // Five rounds of heartbeats, and three of polls.
    expect(busyCount).toBeLessThanOrEqual(8)
  }),
)
