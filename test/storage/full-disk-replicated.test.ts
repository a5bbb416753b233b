/**
 * A replicated state machine's ways back from full nodes, in the simulated world.
 *
 * @module-tag ci
 */
import { expect, test } from 'vitest'
import { alterConfigs } from '#client/admin'
import { ReplicatedMachine } from '#libraries/replicated-log'
import { describeLog, findLog, operateLog, planTopicTrim } from '#libraries/replicated-log/inspect'
import { dataOf, keepNothing } from '#libraries/state-machine'
import { planLogTrim } from '#libraries/state-machine/description'
import type { OperatedLog } from '#libraries/state-machine/description'
import { openStorage } from '../../src/libraries/replicated-log/storage/open.ts'
import { codeOf, LogWorld } from '../replicated-log/log-world.fixture.ts'
import { onTopics, PermissionsWorld } from '../replicated-log/permissions-world.fixture.ts'
import { RULES, SALE } from './full-disk.fixture.ts'

function open(world: LogWorld, keepChangesMs?: number, timeoutMs = 8_000) {
  const options = { ...RULES, keepChangesMs, timeoutMs, onEvent() {} }
  return ReplicatedMachine.open(world.client(), 'log', options)
}

type Shop = Awaited<ReturnType<typeof open>>

/** The first two free what a reader holds, and the others the kept history. */
const WAYS: Record<string, (world: LogWorld, shop: Shop) => Promise<unknown>> = {
  removeReader: (_world, shop) => shop.removeReader('forgotten'),
  'log remove-reader': (world) =>
    operateLog(world.client(), 'log', (log) => log.removeReader('forgotten')),
  'a lower keepChangesMs': (world) => open(world, 0, 30_000),
  async 'erase with force'(_world, shop) {
    expect(await codeOf(shop.erase())).toBe('BUSY')
    expect(shop.log.start).toBe(0)
    await shop.erase({ force: true })
  },
}

function story(brokerCount: 1 | 3) {
  return ([name, takeWay]: [string, (typeof WAYS)[string]]) =>
    LogWorld.with(brokerCount, async (world) => {
      const ids = [1, 2, 3].slice(0, brokerCount)
      await Promise.all(ids.map((id) => world.start(id, { 'log.dir.reserve.bytes': '262144' })))
      const hasReader = name.includes('eader')
      const shop = await open(world, hasReader ? 0 : Infinity)
      if (hasReader) await shop.openReader('forgotten')
      await world.configure('log', 'segment.bytes', '1048576')
      for (let count = 0; count < 45; count++) await shop.commit(SALE)
      await world.sleep(1_000)
      for (const { volume } of ids.map((id) => world.node(id).machine))
        volume.capacityBytes = volume.usedBytes
      await expect(shop.commit(SALE)).rejects.toThrow('highwater log describe')
      expect(shop.log.start).toBe(0)
      await takeWay(world, shop)
      expect(await shop.commit(SALE)).toBe(46)
      expect((await open(world)).state.sold).toBe(46)
    })()
}

test.for(Object.entries(WAYS))('a full node takes commits again after %s', story(1))
test.for(Object.entries(WAYS))(
  'three full nodes take commits again after %s',
  { tags: 'long' },
  story(3),
)

const REMOVED_BEFORE = 'a reader was removed, and no snapshot has followed'

/** Node 3 leads both topics and has room, so no answer names a disk. */
function withFullFollowers([name, takeWay]: [string, (typeof WAYS)[string]]) {
  return LogWorld.with(3, async (world) => {
    const hasReader = name.includes('eader')
    const shop = await open(world, hasReader ? 0 : Infinity, 30_000)
    if (hasReader) await shop.openReader('forgotten')
    for (const id of [1, 2]) await world.node(id).running.stop()
    await Promise.all([1, 2].map((id) => world.start(id, { 'log.dir.reserve.bytes': '262144' })))
    await world.sleep(2_000)
    expect([world.leaderOf('log'), world.leaderOf('log.meta')]).toEqual([3, 3])
    await world.configure('log', 'segment.bytes', '1048576')
    for (let count = 0; count < 45; count++) await shop.commit(SALE)
    await world.sleep(1_000)
    if (name === REMOVED_BEFORE) await shop.removeReader('forgotten')
    await world.sleep(1_000)
    for (const { volume } of [1, 2].map((id) => world.node(id).machine))
      volume.capacityBytes = volume.usedBytes
    await expect(shop.commit(SALE)).rejects.toThrow('highwater cluster health')
    expect(shop.log.start).toBe(0)
    await takeWay(world, shop)
    // The leader had appended the commit that failed.
    expect(await shop.commit(SALE)).toBe(47)
  })()
}

test.for(Object.entries({ ...WAYS, [REMOVED_BEFORE]: async () => {} }))(
  'full followers take commits again after %s',
  { tags: 'ci' },
  withFullFollowers,
)

test(
  'a topic may be trimmed up to the older snapshot of its log, unless there is none or a dispute',
  LogWorld.with(1, async (world) => {
    const client = world.client()
    const refusalAt = async (newStart: number) =>
      (await planTopicTrim(client, 'log', [{ partition: 0, newStart }]))?.refusal
    const list = await world.openList({ keepChangesMs: Infinity })
    for (const item of 'ab') {
      await list.commit(item)
      expect(await refusalAt(1)).toContain('no older snapshot')
      await list.snapshot()
    }
    expect(await refusalAt(1)).toBeNull()
    expect(await refusalAt(2)).toContain('only the offsets before 1')
    await (await openStorage(world.client(), 'log', {})).retention.holdForDispute()
    expect(await refusalAt(1)).toContain('different states')
    const { growth } = await describeLog(client, await findLog(client, 'log'), {
      from: 0,
      count: 0,
    })
    expect(growth.map(({ kind }) => kind)).toEqual(['dispute', 'history'])
    await operateLog(client, 'log', (log) => log.removeReader('highwater.diverged'))
    expect(await refusalAt(1)).toBeNull()
  }),
)

test(
  'a reader is reported when it holds back 64 MiB, and at each doubling',
  LogWorld.with(1, async (world) => {
    const list = await world.openList()
    await list.openReader('forgotten')
    const { snapshots } = await openStorage(world.client(), 'log', {
      onEvent: (it) => world.events.push(it),
    })
    for (const mib of [60, 70, 130, 150]) {
      const offset = await list.commit('a')
      await snapshots.save(
        { offset, lastEpoch: -1, appliedBytes: mib << 20, data: dataOf(Buffer.of()) },
        keepNothing,
      )
      await snapshots.trimTo(offset, 'records too')
    }
    const sizes = world.events.map(({ message }) => /'forgotten' .* about (\d+)/.exec(message)?.[1])
    expect(sizes).toEqual(['70', '150'])
  }),
)

const trim = async (log: OperatedLog) => log.trim((await planLogTrim(log, null)).newStart)
const remove = (log: OperatedLog) => log.removeReader('forgotten')
const [DELETE, WRITE] = ['DELETE TOPIC log', 'WRITE TOPIC log.meta']

test.for([
  { command: 'log trim', work: trim, permissions: [DELETE], isFull: true },
  { command: 'log remove-reader', work: remove, permissions: [WRITE], isFull: false },
  { command: 'log remove-reader', work: remove, permissions: [WRITE, DELETE], isFull: true },
])(
  '$command needs the permissions that the manual names (a full node: $isFull)',
  { tags: 'ci' },
  ({ work, permissions, isFull }) =>
    PermissionsWorld.with(async (world) => {
      world.node(1).kill()
      await world.start(1, { 'log.dir.reserve.bytes': '262144' })
      const shop = await ReplicatedMachine.open(world.client(), 'log', {
        ...RULES,
        timeoutMs: 8_000,
        onEvent() {},
      })
      await shop.openReader('forgotten')
      await alterConfigs(
        world.client(),
        { kind: 'topic', name: 'log' },
        [{ name: 'segment.bytes', value: '1048576' }],
        false,
      )
      for (let count = 0; count < 45; count++) await shop.commit(SALE)
      const toLook = onTopics('READ', 'log', 'log.meta')
      const operate = async (): Promise<unknown> => {
        await findLog(world.client('alice'), 'log')
        return operateLog(world.client('alice'), 'log', work)
      }
      await world.allowOnly(toLook)
      expect(await codeOf(operate())).toBe('NOT_ALLOWED')
      await world.allowOnly([...toLook, ...permissions])
      if (isFull) {
        const { volume } = world.node(1).machine
        volume.capacityBytes = volume.usedBytes
        await expect(shop.commit(SALE)).rejects.toThrow('remove other files or enlarge the disk')
      }
      await operate()
      expect(await shop.commit(SALE)).toBe(46)
      expect(await shop.readers()).toMatchObject(work === trim ? [{ isLost: true }] : [])
    })(),
)
