/** What operators see of a log, and of a state machine that has stopped. */
import { afterEach, expect, test, vi } from 'vitest'
import { encodeStop, MachineStops } from '#foundation/base'
import { deleteTopics } from '#client/admin'
import {
  deleteLog,
  describeLog,
  findLog,
  listLogs,
  statusesOf,
} from '#libraries/replicated-log/inspect'
import { sampleOf } from '../../harness/in-process-node.ts'
import { actAsApacheKafka, codeOf, LIST, LogWorld } from '../log-world.fixture.ts'
import type { List } from '../log-world.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

const FRAGILE = {
  apply(state: List, item: string): number {
    if (item === 'bad') throw new Error('no such item')
    return state.items.push(item)
  },
}
const WITH_METRICS = { 'http.listener': '127.0.0.1:9644' }
const V2 = { version: 2, previous: { ...LIST, version: 1 } }

async function look(world: LogWorld, from: number | null = null, count = 10) {
  const client = world.client()
  return describeLog(client, await findLog(client, 'log'), { from, count })
}

/** A scrape reports what the one before it has read. */
async function metricOf(world: LogWorld): Promise<number | undefined> {
  const labels = { log: 'log', code: 'FAILED' }
  const scrape = () =>
    sampleOf(world.node(1).metrics, 'highwater_state_machine_stopped_offset', labels)
  scrape()
  await world.sleep(1_000)
  return scrape()
}

test.each(['Highwater', 'Apache Kafka'])(
  'on %s a stop is stored before the program hears of it, outlasts restarts, and ends when the machine runs',
  (broker) =>
    LogWorld.with(1, async (world) => {
      await world.start(1, WITH_METRICS)
      if (broker !== 'Highwater') actAsApacheKafka()
      const client = world.client()
      const machine = await world.openList(FRAGILE, client)
      await machine.commit('good')
      expect(await metricOf(world)).toBeUndefined()
      // The program exits at the error.
      await machine.commit('bad').catch(() => client.end())
      const { state, stop, changes } = await look(world)
      expect([state, stop?.offset, stop?.code]).toEqual(['stopped', 1, 'FAILED'])
      expect(stop?.message).toContain('no such item')
      expect(changes.at(-1)).toMatchObject({ offset: 1, value: { text: '"bad"' } })
      expect(await metricOf(world)).toBe(1)

      await world.start(1, WITH_METRICS)
      expect(await metricOf(world)).toBe(1)
      expect(await codeOf(world.openList(FRAGILE))).toBe('FAILED')
      expect((await look(world)).stop).toEqual(stop)

      await world.openList({ ...FRAGILE, skip: [1] })
      expect(await look(world)).toMatchObject({ state: 'ok', stop: null })
      expect(await metricOf(world)).toBeUndefined()
    })(),
)

test(
  'a stop at the opening shows its change, and an instance that runs on clears it',
  LogWorld.with(1, async (world) => {
    const machine = await world.openList()
    for (const item of ['a', 'b', 'bad', 'c']) await machine.commit(item)
    await world.sleep(31_000)
    expect(await codeOf(world.openList(FRAGILE))).toBe('FAILED')
    expect(await look(world, null, 2)).toMatchObject({
      stop: { offset: 2 },
      changes: [{ offset: 1 }, { offset: 2 }],
    })
    await machine.commit('d')
    await world.sleep(31_000)
    expect((await look(world)).state).toBe('ok')
  }),
)

test.each([
  ['runs on', 'ok'],
  ['has closed', 'stopped'],
])('after an upgrade by a program that %s, the log of outdated instances is %s', (_, state) =>
  LogWorld.with(1, async (world) => {
    const old = await world.openList()
    await old.commit('a')
    const next = await world.openList({ ...V2, autoUpgrade: false })
    await next.upgrade()
    if (state === 'stopped') await next.close()
    await world.sleep(31_000)
    expect(await codeOf(world.openList())).toBe('OUTDATED')
    expect(await look(world)).toMatchObject({ state, version: 2 })
  })(),
)

test(
  'a description has the version, snapshots, readers and changes, also of a log that cannot open',
  LogWorld.with(1, async (world) => {
    const machine = await world.openList({ ...V2, autoUpgrade: false, keepChangesMs: 60_000 })
    await machine.commit('a')
    await machine.openReader('mailer', { from: 1 })
    await machine.upgrade()
    await machine.commit('b')
    // Only the snapshot now tells the version.
    await machine.log.commitAll(Array.from({ length: 100 }, () => Buffer.from([0xff])))
    await machine.close()
    await world.configure('log', 'retention.ms', '3600000')
    const described = await look(world, 0, 4)
    expect(described).toMatchObject({
      start: 0,
      end: 103,
      version: 2,
      keepChangesMs: 60_000,
      unknown: [],
      snapshots: [{ offset: 2 }],
      readers: [{ name: 'mailer', offset: 1, lag: 102 }],
      changes: [
        { kind: 'change', version: 1, value: { text: '"a"' } },
        { kind: 'upgrade', version: 2, value: null },
        { kind: 'change', version: 2 },
        { kind: 'ignored', value: { text: 'ff', encoding: 'hex' } },
      ],
    })
    expect(described.sizeBytes).toBeGreaterThan(1_000)
    expect((await look(world, 500)).changes).toEqual([])
  }),
)

test(
  'a deletion spares a log that was created again meanwhile, and removes what an interrupted one has left',
  LogWorld.with(1, async (world) => {
    const client = world.client()
    const states = async () =>
      (await statusesOf(client, await listLogs(client))).map(({ state }) => state)
    const remove = async (confirm = async () => true) =>
      deleteLog(client, await findLog(client, 'log'), confirm)
    await world.openLog()
    const replace = async () => (await remove()) && Boolean(await world.openLog())
    await expect(remove(replace)).rejects.toThrow('UNKNOWN_TOPIC_ID')
    expect(await states()).toEqual(['ok'])
    expect(client.onEnd.size).toBe(0)
    await deleteTopics(client, [{ name: 'log' }])
    expect(await states()).toEqual(['incomplete'])
    await remove()
    expect((await client.metadata(null)).topics).toEqual([])
  }),
)

test('a delayed clearing spares a later stop, a trim ends it, and malformed records count for nothing', () => {
  const stops = new MachineStops()
  const stopAt = (offset: number) => encodeStop({ offset, code: 'FAILED', message: '', atMs: 0 })
  stops.apply(0, stopAt(5))
  const values = [stopAt(9), stops.clearing, '{"stopped":', '{"stopped":null}', '{"resumed":"9"}']
  for (const value of values) stops.apply(stops.end, value)
  expect(stops.newest?.offset).toBe(9)
  stops.seek(2, stops.end)
  expect(stops.newest).toBeNull()
})
