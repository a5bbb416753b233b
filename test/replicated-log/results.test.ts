/** Results and the ids of changes, in simulated time. */
import { describe, expect, expectTypeOf, test } from 'vitest'
import { openStateMachine } from '#libraries/embedded-log'
import type { LogEvent } from '#libraries/embedded-log'
import { operateDirectory } from '#libraries/embedded-log/description'
import { snapshotOffsetOf } from '#libraries/embedded-log/directory'
import {
  moveToCluster,
  moveToDirectory,
  ReadOnlyMachine,
  ReplicatedMachine,
} from '#libraries/replicated-log'
import { operateLog } from '#libraries/replicated-log/inspect'
import { planLogTrim } from '#libraries/state-machine/description'
import type { OperatedLog } from '#libraries/state-machine/description'
import { openAsCommand } from '../../src/libraries/embedded-log/embedded-logs.fixture.ts'
import { openStorage } from '../../src/libraries/replicated-log/storage/open.ts'
import { allOf } from './history-suite.fixture.ts'
import { LogWorld } from './log-world.fixture.ts'
import {
  balancesOf,
  charge,
  CREDIT,
  readLedger,
  RESULT_STORIES,
  RESULTS,
} from './results-suite.fixture.ts'
import type { ResultsSetup } from './results-suite.fixture.ts'
import { expectRefusal } from './versions-suite.fixture.ts'

const sorted = (offsets: number[]): number[] => [...new Set(offsets)].sort((a, b) => a - b)

function settingsOf({ events }: LogWorld, options?: object) {
  const onEvent = (event: LogEvent) => event.level === 'info' || events.push(event)
  return { ...CREDIT, onEvent, ...options }
}

function inCluster(world: LogWorld): ResultsSetup {
  return {
    events: world.events,
    open: (options = {}) =>
      'readOnly' in options
        ? (ReadOnlyMachine.open(world.client(), 'log', settingsOf(world, options)) as never)
        : ReplicatedMachine.open(world.client(), 'log', settingsOf(world, options)),
    snapshotOffsets: async () =>
      sorted(await (await openStorage(world.client(), 'log', {})).snapshots.offsets()),
  }
}

function onDisk(world: LogWorld, path = '/log') {
  const { io } = world.machine(`host${path.slice(1)}`).process('program')
  return {
    io,
    path,
    events: world.events,
    open: (options?: object) => openStateMachine(path, { ...settingsOf(world, options), io }),
    snapshotOffsets: async () =>
      sorted(io.disk.list(path).flatMap(({ name }) => snapshotOffsetOf(name) ?? [])),
  }
}

function embedded(story: (place: ReturnType<typeof onDisk>) => Promise<void>): () => Promise<void> {
  return () => {
    const world = new LogWorld()
    return world.run(() => story(onDisk(world)))
  }
}

/** An operator trims up to a reader's position, which lies after its snapshot. */
async function trimToReader(
  place: ResultsSetup,
  operate: (work: (log: OperatedLog) => Promise<void>) => Promise<void>,
): Promise<void> {
  const machine = await place.open()
  await readLedger(machine)
  await charge(machine, 8)
  await readLedger(machine, 3)
  await machine.close()
  await operate(async (log) => {
    expect((await planLogTrim(log, 2)).cutReaders).toEqual([])
    expect((await planLogTrim(log, 3)).cutReaders).toEqual(['ledger'])
    await log.trim(3)
  })
  const trimmed = await place.open()
  await charge(trimmed, 2)
  expect(await trimmed.readers()).toMatchObject([{ offset: 3, isLost: true }])
  expect(await place.snapshotOffsets()).toEqual([4, 6, 8, 10])
}

describe('an embedded state machine', () => {
  for (const [title, story] of Object.entries(RESULT_STORIES)) test(title, embedded(story))

  test(
    "tells an operator that a trim takes a reader's snapshot",
    embedded((place) =>
      trimToReader(place, (work) =>
        operateDirectory(place.path, { io: place.io, onEvent() {}, isDryRun: false }, work),
      ),
    ),
  )

  test(
    'has results again after a new snapshot, if all were lost',
    embedded(async ({ open, io }) => {
      const machine = await open()
      await charge(machine, 4)
      for (const offset of '24') io.disk.removeFile(`/log/snapshot-${offset.padStart(20, '0')}`)
      await expectRefusal(readLedger(machine), 'CORRUPT', /no snapshot is whole/)
      await machine.snapshot()
      await charge(machine, 1)
      expect(await readLedger(machine)).toEqual([95])
    }),
  )

  test(
    'gives a change at a reused offset another id, by a formula that never changes',
    embedded(async ({ open, io, path }) => {
      const ids: string[] = []
      for (const [value, timestampMs] of [
        ['123456789', 36],
        ['123456789', 37],
        ['1', 36],
      ] as const) {
        const log = await openAsCommand(path, { io })
        await log.truncateFrom(0)
        await log.commit({ value, timestampMs })
        await log.close()
        for await (const { id } of (await open({ readOnly: true })).changes()) ids.push(id)
      }
      // The check value of CRC-32C.
      expect(ids[0]).toBe(`0-10-${(0xe3069283).toString(36)}`)
      expect(new Set(ids).size).toBe(3)
    }),
  )

  test(
    'keeps an earlier snapshot for a reader whose own is damaged',
    embedded(async ({ open, io }) => {
      const machine = await open()
      await readLedger(machine)
      await charge(machine, 8)
      await readLedger(machine, 5)
      io.disk.removeFile(`/log/snapshot-${'4'.padStart(20, '0')}`)
      await charge(machine, 2)
      expect(await readLedger(machine)).toEqual([94, 93, 92, 91, 90])
    }),
  )

  test(
    'types a result only for those who ask',
    embedded(async ({ open }) => {
      const machine = await open()
      await machine.commit(1)
      const [plain] = await allOf((await machine.openReader('plain')).changes())
      // @ts-expect-error It has not asked.
      expect(plain?.result).toBeUndefined()
      for await (const { result } of (await machine.openReader('all', { results: true })).changes())
        expectTypeOf(result.account).toEqualTypeOf<{ cents: number }>()
    }),
  )
})

describe('a replicated state machine', { tags: 'ci' }, () => {
  for (const [title, story] of Object.entries(RESULT_STORIES))
    test(
      title,
      LogWorld.with(1, (world) => story(inCluster(world))),
    )

  test(
    "tells an operator that a trim takes a reader's snapshot",
    LogWorld.with(1, (world) =>
      trimToReader(inCluster(world), (work) => operateLog(world.client(), 'log', work)),
    ),
  )

  test(
    'frees the snapshots that an operator has made useless, as it must on a full disk',
    LogWorld.with(1, async (world) => {
      const machine = await inCluster(world).open()
      await readLedger(machine)
      await charge(machine, 8)
      await operateLog(world.client(), 'log', (log) => log.trim(6))
      const { retention, snapshots } = await openStorage(world.client(), 'log', {})
      await retention.makeRoom()
      expect(await snapshots.mayHaveStateBefore(6)).toBe(false)
      expect(await balancesOf(machine.changes(RESULTS))).toEqual([93, 92])
    }),
  )

  test(
    'gives results only to a read-only instance that has the rules',
    LogWorld.with(1, async (world) => {
      const place = inCluster(world)
      const writer = await place.open()
      await charge(writer, 1)
      const history = await ReadOnlyMachine.open(world.client(), 'log', {})
      expect(await allOf(history.changes())).toEqual(await allOf(writer.changes()))
      expect(() => history.changes(RESULTS)).toThrow('without initial and apply')
      await expectRefusal(history.openReader('ledger', RESULTS), 'INVALID', /the writer's rules/)
      const readOnly = await place.open({ readOnly: true })
      await readLedger(readOnly, 1)
      await charge(writer, 6)
      expect(await readLedger(readOnly)).toEqual([98, 97, 96, 95, 94, 93])
    }),
  )

  test(
    'lets a reader go on when another instance opens it with results',
    LogWorld.with(1, async (world) => {
      const place = inCluster(world)
      const [old, next] = [await place.open(), await place.open()]
      const plain = await old.openReader('ledger')
      await readLedger(next)
      await charge(old, 1)
      for await (const { offset } of plain.changes()) plain.ack(offset)
      await plain.close()
      await charge(old, 4)
      expect(await readLedger(next)).toEqual([98, 97, 96, 95])
    }),
  )

  test(
    'keeps ids, and the snapshots of a reader with results, through both moves',
    LogWorld.with(1, async (world) => {
      const [from, to] = [onDisk(world), onDisk(world, '/back')]
      const first = await from.open()
      await readLedger(first)
      await charge(first, 6)
      await readLedger(first, 3)
      await charge(first, 4)
      const before = await allOf(first.changes(RESULTS))
      await first.close()
      await moveToCluster({ ...from, client: world.client(), name: 'log' })
      const moved = await inCluster(world).open()
      await charge(moved, 2)
      await moved.close()
      await moveToDirectory({ ...to, client: world.client(), name: 'log' })
      const back = await to.open()
      await charge(back, 2)
      expect((await allOf(back.changes(RESULTS))).slice(0, 8)).toEqual(before)
      expect(await readLedger(back)).toEqual(
        await balancesOf(back.changes({ ...RESULTS, from: 3 })),
      )
      expect(await to.snapshotOffsets()).toEqual([2, 4, 6, 8, 10, 12, 14])
    }),
  )
})
