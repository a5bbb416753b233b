/**
 * Takes the steps of docs/operations/troubleshooting.md on a cluster, with the permissions that it names and no others.
 *
 * @module-tag ci
 */
import { readFileSync } from 'node:fs'
import { afterEach, expect, test, vi } from 'vitest'
import { alterConfigs, deleteRecords, deleteTopics } from '#client/admin'
import { openLog, openStateMachine } from '#libraries/embedded-log'
import type { LogEvent } from '#libraries/embedded-log'
import { ReplicatedLog, ReplicatedMachine } from '#libraries/replicated-log'
import { checkMachine } from '../../src/libraries/replicated-log/check.ts'
import {
  cancelMoveToCluster,
  cancelMoveToDirectory,
  moveToCluster,
  moveToDirectory,
} from '../../src/libraries/replicated-log/move/move.ts'
import { openStorage } from '../../src/libraries/replicated-log/storage/open.ts'
import { LIST, valuesOf } from './log-world.fixture.ts'
import { MISTAKE_STORIES } from './mistakes-suite.fixture.ts'
import {
  onTopics,
  programPermissions,
  restorePermissions,
  PermissionsWorld,
} from './permissions-world.fixture.ts'
import {
  expectRefusal,
  ROLLING_STORIES,
  run,
  V1,
  V2,
  VERSION_STORIES,
} from './versions-suite.fixture.ts'
import type { VersionsSetup } from './versions-suite.fixture.ts'

const WITH_ALTER_CONFIGS = [...programPermissions(), ...onTopics('ALTER_CONFIGS', 'log')]
const page = readFileSync(
  new URL('../../docs/operations/troubleshooting.md', import.meta.url),
  'utf8',
)

afterEach(() => void vi.restoreAllMocks())

function placeOf(world: PermissionsWorld): VersionsSetup {
  const events: LogEvent[] = []
  const settings = (options: object) => ({
    ...(options as typeof V1),
    onEvent: (event: LogEvent) => events.push(event),
  })
  return {
    events,
    open: (options) => ReplicatedMachine.open(world.client('alice'), 'log', settings(options)),
    check: (options) => checkMachine<object>(world.client('alice'), 'log', settings(options)),
  }
}

async function configure(world: PermissionsWorld, name: string, value: string): Promise<void> {
  await alterConfigs(
    world.client('alice'),
    { kind: 'topic', name: 'log' },
    [{ name, value }],
    false,
    { force: true },
  )
  await world.sleep(100)
}

const citedTitles = Array.from(page.matchAll(/<!-- \S+: (.+?) -->/g), ([, title = '']) => title)
for (const [title, story] of Object.entries({
  ...VERSION_STORIES,
  ...ROLLING_STORIES,
  ...MISTAKE_STORIES,
})) {
  if (!citedTitles.some((it) => title.startsWith(it))) continue
  test(
    `with a program's permissions, a machine ${title}`,
    PermissionsWorld.with((world) => story(placeOf(world), world)),
  )
}

test(
  'the old rules come back as a new version',
  PermissionsWorld.with(async (world) => {
    const place = placeOf(world)
    await run(place, V2, 400)
    await expectRefusal(place.open(V1), 'OUTDATED', /deploy them as version 3/)
    expect(await run(place, { ...V1, version: 3, previous: V2 }, 400, 50)).toMatchObject({
      paid: [400, 50],
    })
  }),
)

test(
  'a program whose permissions were taken away goes on when it has them again',
  PermissionsWorld.with(async (world) => {
    const list = await world.openList()
    await list.commit('a')
    await world.allowOnly([])
    await expectRefusal(list.commit('refused'), 'NOT_ALLOWED', /READ, WRITE, DELETE/)
    await world.sleep(15_000)
    await world.allowOnly(programPermissions())
    await list.close()
    expect(await world.commit('b')).toEqual(['a', 'b'])
  }),
)

test(
  'a log opens again when its setting is put back',
  PermissionsWorld.with(async (world) => {
    await world.commit('a')
    await world.allowOnly(WITH_ALTER_CONFIGS)
    await configure(world, 'retention.ms', '604800000')
    await expectRefusal(world.openList(), 'UNSUITABLE', /retention.ms=-1.*ALTER_CONFIGS/)
    await configure(world, 'retention.ms', '-1')
    expect(await world.commit('b')).toEqual(['a', 'b'])
  }),
)

test(
  'a fenced writer goes on when it opens the log again, and a conflicting one after a sync',
  PermissionsWorld.with(async (world) => {
    const open = (exclusive: boolean) =>
      ReplicatedLog.open(world.client('alice'), 'log', { exclusive })
    const [old, other] = [await open(true), await open(false)]
    await open(true)
    await expectRefusal(old.commit('refused'), 'FENCED', /another writer/)
    await (await open(true)).commit('a')
    await expectRefusal(other.commit('refused', { ifEnd: other.end }), 'CONFLICT', /it ends at 1/)
    await other.sync()
    await other.commit('b', { ifEnd: other.end })
    expect(await valuesOf(other.iterate())).toEqual(['a', 'b'])
  }),
)

test(
  'a reader whose changes are deleted, or lie beyond the log, goes on with the option after',
  PermissionsWorld.with(async (world) => {
    const list = await world.openList()
    await (await list.openReader('mail')).close()
    await list.commit('a')
    await expectRefusal(
      list.openReader('mail', { after: { offset: 5 } }),
      'OUT_OF_RANGE',
      /rebuild/,
    )
    await (await list.openReader('mail', { after: null })).close()
    await expectRefusal(list.erase({ waitMs: 0 }), 'BUSY', /force: true/)
    await list.erase({ force: true, waitMs: 0 })
    await list.commit('b')
    await expectRefusal(list.openReader('mail'), 'OUT_OF_RANGE', /after: \{ offset: 0 \}/)
    const reader = await list.openReader('mail', { after: { offset: 0 } })
    expect((await reader.changes().next()).value).toMatchObject({ change: 'b' })
  }),
)

test(
  'a commit that is too large fits when the option and the topic allow it',
  PermissionsWorld.with(async (world) => {
    const commit = async (batchBytesMax: number) =>
      (await world.openList({ batchBytesMax })).commit('x'.repeat(5_000))
    await expectRefusal(commit(2_000), 'TOO_LARGE', /batchBytesMax/)
    await expectRefusal(commit(9_000), 'TOO_LARGE', /max.message.bytes/)
    await world.allowOnly(WITH_ALTER_CONFIGS)
    await configure(world, 'max.message.bytes', '9000')
    expect(await commit(9_000)).toBe(1)
  }),
)

test.for([
  { harm: 'deleted', topic: 'log', code: 'UNSUITABLE', text: /highwater log delete log/ },
  { harm: 'deleted', topic: 'log.meta', code: 'UNSUITABLE', text: /belongs to no log/ },
  { harm: 'trimmed', topic: 'log', code: 'CORRUPT', text: /no whole snapshot/ },
  { harm: 'trimmed', topic: 'log.meta', code: 'UNSUITABLE', text: /restore a backup/ },
])(
  'a log is deleted and restored after another tool has $harm its topic $topic',
  ({ harm, topic, code, text }) =>
    PermissionsWorld.with(
      async (world) => {
        const running = await world.openList()
        await running.commit('a')
        const timeMs = await world.backedUpMs()
        await (harm === 'deleted'
          ? deleteTopics(world.client(), [{ name: topic }])
          : deleteRecords(world.client(), [{ topic, partition: 0, newStart: 1 }]))
        await world.sleep(100)
        await expectRefusal(world.openList(), code, text)
        // Without `log.meta`, nothing shows that the other topic is a log's.
        if (harm === 'deleted' && topic === 'log.meta')
          await deleteTopics(world.client('alice'), [{ name: 'log' }])
        else await world.deleteLog()
        await world.allowOnly(restorePermissions())
        await world.restoreLog(timeMs)
        await world.allowOnly(programPermissions())
        await expectRefusal(running.commit('refused'), 'FAILED', /Open the log again/)
        expect(await world.commit('b')).toEqual(['a', 'b'])
      },
      { hasBackup: true },
    )(),
)

test(
  "a move back that has begun with only a program's permissions is cancelled with those",
  PermissionsWorld.with(async (world) => {
    await world.commit('a')
    await expect(moveToDirectory(world.moveOptions('/back'))).rejects.toThrow(
      /lacks ALTER_CONFIGS on topic 'log'/,
    )
    const { header, records } = await openStorage(world.client('alice'), 'log', {})
    await header.change({
      state: 'left',
      id: 'move',
      path: '/back',
      batchBytesMax: records.topic.batchBytesMax,
    })
    await expectRefusal(world.openList(), 'UNSUITABLE', /--cancel/)
    await cancelMoveToDirectory(world.moveOptions('/back'))
    expect(await world.commit('b')).toEqual(['a', 'b'])
  }),
)

test(
  'an interrupted move is cancelled or repeated, in both directions',
  PermissionsWorld.with(async (world) => {
    const [there, back] = [world.moveOptions('/old'), world.moveOptions('/new')]
    const interrupt = async (move: () => Promise<unknown>): Promise<void> => {
      vi.spyOn(ReplicatedLog.prototype, 'read').mockImplementationOnce(() =>
        expect.unreachable('Interrupted'),
      )
      await expect(move()).rejects.toThrow('Interrupted')
    }
    const commit = async (path: string, item: string): Promise<number> => {
      const log = await openLog(path, { io: there.io, journalBytes: 0 })
      try {
        return await log.commit(JSON.stringify(item))
      } finally {
        await log.close()
      }
    }
    await commit('/old', 'a')
    await interrupt(() => moveToCluster(there))
    await expectRefusal(commit('/old', 'refused'), 'UNREADABLE', /again, or with --cancel/)
    await cancelMoveToCluster(there)
    await commit('/old', 'b')
    await expectRefusal(world.openList(), 'UNSUITABLE', /highwater log delete log/)
    await world.deleteLog()
    await interrupt(() => moveToCluster(there))
    await moveToCluster(there)

    await world.allowOnly(WITH_ALTER_CONFIGS)
    await interrupt(() => moveToDirectory(back))
    await world.allowOnly(programPermissions())
    await expectRefusal(cancelMoveToDirectory(back), 'NOT_ALLOWED', /lacks ALTER_CONFIGS/)
    await world.allowOnly(WITH_ALTER_CONFIGS)
    await cancelMoveToDirectory(back)
    expect(await world.commit('c')).toEqual(['a', 'b', 'c'])
    await expectRefusal(commit('/new', 'refused'), 'UNREADABLE', /delete this directory/)
    back.io.disk.removeTree('/new')
    await interrupt(() => moveToDirectory(back))
    await moveToDirectory(back)
    const list = await openStateMachine('/new', { ...LIST, io: back.io, journalBytes: 0 })
    await list.commit('d')
    expect(list.state.items).toEqual(['a', 'b', 'c', 'd'])
    await list.close()
  }),
)

test(
  'a machine opens again when apply is corrected',
  PermissionsWorld.with(async (world) => {
    const open = () => world.openList({ apply: () => expect.unreachable('a bug') })
    await expectRefusal((await open()).commit('a'), 'FAILED', /Correct the program/)
    await expectRefusal(open(), 'FAILED', /Correct the program/)
    expect(await world.commit('b')).toEqual(['a', 'b'])
  }),
)

test(
  'a reader that another program has removed is opened again',
  PermissionsWorld.with(async (world) => {
    const [list, other] = [await world.openList(), await world.openList()]
    const reader = await list.openReader('mail')
    await list.commit('a')
    const changes = reader.changes({ follow: true })
    await changes.next()
    await other.removeReader('mail')
    reader.ack(0)
    await expectRefusal(changes.next(), 'CONFLICT', /was removed/)
    await reader.close()
    const again = await list.openReader('mail')
    expect((await again.changes().next()).value).toMatchObject({ change: 'a' })
  }),
)

test(
  'an instance whose migrate fails at a stored upgrade opens with that of the upgrading program',
  PermissionsWorld.with(async (world) => {
    const place = placeOf(world)
    const other = await place.open({
      ...V2,
      autoUpgrade: false,
      migrate: () => expect.unreachable('a bug'),
    })
    await other.commit(50)
    await run(place, V2)
    await expectRefusal(other.snapshot(), 'FAILED', /run the migrate of that program/)
    expect(await run(place, V2, 400)).toEqual({ paid: [50, 400], points: 1 })
  }),
)
