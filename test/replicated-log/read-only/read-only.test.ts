/** What only `readOnly` on a cluster has. `../interface.test.ts` has what it shares with the embedded log. */
import { expect, test, vi } from 'vitest'
import { ReadOnlyMachine, ReplicatedLog, ReplicatedMachine } from '#libraries/replicated-log'
import { encodeUpgrade } from '#libraries/state-machine'
import { FingerprintTimer } from '#libraries/state-machine'
import { Partition } from '../../../src/libraries/replicated-log/partition/partition.ts'
import { sync } from '../../../src/libraries/replicated-log/partition/sync.ts'
import { openStorage } from '../../../src/libraries/replicated-log/storage/open.ts'
import { ask, grant } from '../../harness/permissions/requests.ts'
import { inWorld } from '../../queue/queue-world.fixture.ts'
import { allOf, fill, lettersOf } from '../history-suite.fixture.ts'
import { codeOf, failureOf, LIST, LogWorld, valuesOf } from '../log-world.fixture.ts'

function read(world: LogWorld, settings: object = {}, client = world.client()) {
  return ReadOnlyMachine.open<object, string>(client, 'log', {
    onEvent: (it) => world.events.push(it),
    ...settings,
  })
}

async function metaEndsOf(world: LogWorld): Promise<number[]> {
  const { client, topic } = (await openStorage(world.client(), 'log', { readOnly: true })).records
  const meta = { ...topic, name: 'log.meta', metadata: await client.topic('log.meta', true) }
  const partitions = [0, 1, 2, 3].map((index) => new Partition(client, meta, index, 1_000))
  await Promise.all(partitions.map(sync))
  return partitions.map(({ end }) => end)
}

test(
  'a read-only instance stores nothing, whatever its rules and options are',
  LogWorld.with(1, async (world) => {
    expect(await codeOf(read(world))).toBe('NOT_FOUND')
    expect(await codeOf(ReplicatedLog.open(world.client(), 'log', { readOnly: true }))).toBe(
      'NOT_FOUND',
    )
    expect((await world.client().metadata(['log.meta'])).topics[0]?.partitions).toEqual([])
    const list = await world.openList({ exclusive: true, keepChangesMs: Infinity })
    // So the writer leaves no fingerprint meanwhile.
    vi.spyOn(FingerprintTimer.prototype, 'applied').mockReturnValue()
    await fill(list, 'a')
    const before = await metaEndsOf(world)
    const log = await ReplicatedLog.open(world.client(), 'log', { readOnly: true, exclusive: true })
    for (const call of ['commit', 'commitAll', 'truncateBefore', 'erase', 'saveSnapshot'])
      expect(Reflect.get(log, call)).toThrow(/opened with readOnly/)
    const others = await Promise.all(
      [
        { initial: () => ({}), apply() {}, snapshotBytes: 1 },
        { ...LIST, version: 2, previous: LIST },
        { ...LIST, version: 1, exclusive: true, keepChangesMs: 0, readerLagMax: 1, skip: [1] },
        { ...LIST, apply: () => JSON.parse('a bug') as number },
        {},
      ].map((settings) => read(world, settings)),
    )
    await list.commit('b')
    await world.sleep(35_000)
    await Promise.all([log, ...others].map((it) => it.close()))
    expect(await metaEndsOf(world)).toEqual(before)
    expect(await list.commit('c', { ifEnd: 2 })).toBe(3)
    expect(world.events.map(({ event }) => event)).toEqual(['log.machine.stopped'])
  }),
)

test(
  'a reader without rules gets exactly the changes that count, through upgrades',
  LogWorld.with(1, async (world) => {
    await (await world.openList({ keepChangesMs: Infinity })).commit('a')
    const early = await read(world)
    const followed = allOf((await early.openReader('early')).changes({ follow: true }))
    const list = await world.openList({ version: 2, previous: LIST })
    const log = await world.openLog()
    await log.commit('"too late for version 1"')
    await log.commit(encodeUpgrade({ version: 3, at: 0, pauseMs: 0 }))
    await fill(list, 'b')
    await list.commit('c')
    const changes = await allOf(list.changes())
    expect(changes.map(({ change, version }) => change + version)).toEqual(['a1', 'b2', 'c2'])
    expect(await allOf((await read(world)).changes())).toEqual(changes)
    await early.close()
    expect(await followed).toEqual(changes)
  }),
)

test(
  'a reader without rules needs the format for the changes, and the rules for a state',
  LogWorld.with(1, async (world) => {
    const changeFormat = { encode: String, decode: String }
    const list = await world.openList({ changeFormat })
    for (const letter of 'abc') await list.commit(letter)
    const bare = await read(world)
    expect((await failureOf(allOf(bare.changes()))).message).toContain(
      `Pass the writer's changeFormat`,
    )
    expect(await lettersOf((await read(world, { changeFormat, skip: [1] })).changes())).toBe('ac')
    expect(() => bare.state).toThrow('without initial and apply')
    expect(await codeOf(read(world, { apply: LIST.apply }))).toBe('INVALID')
    expect((await read(world, { ...LIST, changeFormat })).state).toEqual(list.state)
  }),
)

test(
  'a read-only instance needs only the permissions that the error names',
  inWorld(async (world) => {
    const list = await ReplicatedMachine.open(world.client(), 'log', LIST)
    await fill(list, 'ab')
    const allow = async (resourceName: string, ...permissions: string[]) => {
      const creations = permissions.map((permission) =>
        grant('alice', `${permission} TOPIC`, { resourceName }),
      )
      await ask(await world.admin(), 'CreateAcls', { creations })
      await world.sleep(1_000)
    }
    const open = () => ReadOnlyMachine.open(world.client('alice'), 'log', LIST)
    expect((await failureOf(open())).message).toContain('only READ and DESCRIBE_CONFIGS')
    await allow('log', 'READ', 'DESCRIBE_CONFIGS')
    const report = await open()
    expect(report.state).toEqual(list.state)
    const log = await ReplicatedLog.open(world.client('alice'), 'log', { readOnly: true })
    expect([await valuesOf(log.iterate()), (await log.loadSnapshot())?.offset]).toEqual([
      ['"b"'],
      2,
    ])
    expect((await failureOf(report.openReader('db'))).message).toContain('WRITE on NAME.meta')
    await allow('log.meta', 'WRITE')
    const reader = await report.openReader('db')
    await fill(list, 'cde')
    expect(await lettersOf(reader.changes())).toBe('bcde')
    reader.ack(3)
    await report.close()
    expect(await list.readers()).toMatchObject([{ name: 'db', offset: 4 }])
  }),
)

test(
  'a reader that is ahead of a restored log opens with readOnly once a writer has opened',
  LogWorld.with(1, async (world) => {
    await (await world.openList()).commit('a')
    await (await openStorage(world.client(), 'log', {})).retention.register('db', () => 5)
    const report = await read(world)
    expect(await codeOf(report.openReader('db'))).toBe('OUT_OF_RANGE')
    await world.openList()
    expect((await report.openReader('db')).offset).toBe(1)
  }),
)
