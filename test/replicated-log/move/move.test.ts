/** Moves of a log between a directory and a cluster, in simulated time. */
import { afterEach, expect, test, vi } from 'vitest'
import { describeTopics } from '#client/admin'
import { END, listOffsets } from '#client/offsets'
import { openLog, openStateMachine } from '#libraries/embedded-log'
import type { LogRecord } from '#libraries/embedded-log'
import {
  cancelMoveToCluster,
  cancelMoveToDirectory,
  moveToCluster,
  moveToDirectory,
} from '../../../src/libraries/replicated-log/move/move.ts'
import type { MoveOptions } from '../../../src/libraries/replicated-log/move/move.ts'
import { byDepth } from '../../harness/depth.ts'
import { actAsApacheKafka, codeOf, failureOf, LIST, LogWorld } from '../log-world.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

const ITEMS = ['a', 'b', 'c', 'd', 'e', 'f']

/** A new process on the machine that has the directories. */
function processFor(world: LogWorld, path: string, name = 'log'): MoveOptions {
  return { client: world.client('host'), name, io: world.machine('host').process('move').io, path }
}

/** A state machine whose log has the offsets 2 to 5, and snapshots at 2 and 4. */
async function fill({ io, path }: MoveOptions): Promise<void> {
  const list = await openStateMachine(path, { ...LIST, io })
  for (const item of ITEMS) {
    if (list.appliedEnd === 2 || list.appliedEnd === 4) await list.snapshot()
    await list.commit(item)
  }
  await list.close()
}

/** The items of each place that opens. */
async function liveCopies(world: LogWorld, { io, path, name, client }: MoveOptions) {
  const meta = (await describeTopics(client, null)).find((it) => it.name === `${name}.meta`)
  const ends = await listOffsets(client, meta?.partitions ?? [], END)
  const hasHeader = (ends.get(`${name}.meta-0`) ?? 0) > 0
  const opening = {
    // Opening would create an empty log.
    directory: () => (io.disk.exists(path) ? openStateMachine(path, { ...LIST, io }) : null),
    cluster: () => (hasHeader ? world.openList({}, world.client(), name) : null),
  }
  const found: Record<string, readonly string[]> = {}
  for (const [place, open] of Object.entries(opening)) {
    const list = await open()?.catch((error: { code: string }) => {
      expect(['UNREADABLE', 'UNSUITABLE']).toContain(error.code)
      return null
    })
    if (list && list.appliedEnd > 0) found[place] = list.state.items
    await list?.close()
  }
  return found
}

async function all(records: AsyncIterable<LogRecord>): Promise<LogRecord[]> {
  const found: LogRecord[] = []
  for await (const record of records) found.push(record)
  return found
}

test.each(['Highwater', 'Apache Kafka'])(
  'a state machine moves to %s and back with its offsets and snapshots, and opens in one place only',
  (broker) =>
    LogWorld.with(1, async (world) => {
      if (broker === 'Apache Kafka') actAsApacheKafka()
      const [there, back] = [processFor(world, '/old'), processFor(world, '/new')]
      await fill(there)
      expect(await moveToCluster(there)).toEqual({ start: 2, end: 6, snapshotOffsets: [2, 4] })
      expect(await liveCopies(world, there)).toEqual({ cluster: ITEMS })
      const running = await world.openList()
      expect(await running.commit('g')).toBe(7)

      expect(await moveToDirectory(back)).toEqual({ start: 2, end: 7, snapshotOffsets: [2, 4] })
      expect((await failureOf(running.commit('too late'))).mayBeStored).toBe(false)
      expect(await liveCopies(world, back)).toEqual({ directory: [...ITEMS, 'g'] })
      expect(await liveCopies(world, there)).toEqual({})
      await running.close()
    })(),
)

test(
  'a trimmed log without snapshots keeps keys, headers and timestamps, and gains no snapshot',
  LogWorld.with(1, async (world) => {
    const [there, back] = [processFor(world, '/old'), processFor(world, '/new')]
    const old = await openLog('/old', { io: there.io })
    const headers = [{ key: 'h', value: null }]
    const large = Array.from({ length: 3 }, (_, n) => Buffer.alloc(300_000, n))
    await old.commitAll(['gone', { key: 'k', value: null, headers, timestampMs: 5 }, '', ...large])
    await old.truncateBefore(1)
    const records = await all(old.iterate())
    await old.close()
    await moveToCluster(there)
    await moveToDirectory(back)
    const log = await openLog('/new', { io: back.io })
    expect(JSON.stringify(await all(log.iterate())) === JSON.stringify(records)).toBe(true)
    expect(() => log.loadSnapshot()).toThrow('no valid snapshot')
    await log.close()
  }),
)

test(
  'a move refuses a log that is open, a name or a directory that is taken, and a second destination',
  LogWorld.with(1, async (world) => {
    const at = (path: string, name?: string) => processFor(world, path, name)
    const why = async (move: Promise<unknown>) => (await failureOf(move)).message
    expect(await why(moveToCluster(at('/a')))).toContain('has no log')
    expect(await why(moveToDirectory(at('/a')))).toContain('no log of that name')
    for (const path of ['/a', '/b']) await fill(at(path))
    const open = await openStateMachine('/a', { ...LIST, io: at('/a').io })
    expect(await codeOf(moveToCluster(at('/a')))).toBe('LOCKED')
    await open.close()

    await moveToCluster(at('/a'))
    expect(await moveToCluster(at('/a'))).toBeNull()
    expect(await why(moveToCluster(at('/a', 'other')))).toContain('has moved to a cluster')
    expect(await why(cancelMoveToCluster(at('/a')))).toContain('has moved to a cluster')
    expect(await why(moveToCluster(at('/b')))).toContain('exists already')
    expect(await why(moveToDirectory(at('/b')))).toContain('has a log already')
    expect(await liveCopies(world, at('/b'))).toEqual({ directory: ITEMS, cluster: ITEMS })

    await moveToDirectory(at('/c'))
    expect(await why(moveToDirectory(at('/d')))).toContain('to the directory /c')
    expect(await why(cancelMoveToDirectory(at('/d')))).toContain('to the directory /c')
    expect(await why(cancelMoveToDirectory(at('/c')))).toContain('may be in use')
    at('/c').io.disk.removeTree('/c')
    await cancelMoveToDirectory(at('/c'))
    const list = await world.openList()
    expect(await list.commit('g')).toBe(7)
    await list.close()
  }),
)

const DIRECTIONS = [
  { from: 'directory', to: 'cluster', move: moveToCluster, cancel: cancelMoveToCluster },
  { from: 'cluster', to: 'directory', move: moveToDirectory, cancel: cancelMoveToDirectory },
]

test.each(DIRECTIONS)(
  'a power cut during a move to the $to leaves at most one whole copy that opens, and the move can be finished or cancelled',
  { tags: 'ci' },
  ({ from, to, move, cancel }) =>
    LogWorld.with(1, async (world) => {
      const host = world.machine('host')
      const prepare = async (name: string): Promise<() => MoveOptions> => {
        await fill(processFor(world, `/${name}`, name))
        if (from === 'directory') return () => processFor(world, `/${name}`, name)
        await moveToCluster(processFor(world, `/${name}`, name))
        return () => processFor(world, `/${name}-back`, name)
      }
      const whole = await prepare('whole')
      const startMs = host.monotonicMs
      await move(whole())
      const durationMs = host.monotonicMs - startMs
      const cutCount = byDepth(16, 16, 80)
      let halfMovedCount = 0
      for (let cut = 0; cut < cutCount; cut++) {
        const options = await prepare(`log-${cut}`)
        move(options()).catch(() => {})
        await world.sleep((durationMs * (cut + 1)) / cutCount)
        host.powerCut()
        host.powerOn()
        // Requests that were under way arrive, and every broker hears of new topics.
        await world.sleep(1000)
        const before = await liveCopies(world, options())
        expect([{}, { [from]: ITEMS }, { [to]: ITEMS }]).toContainEqual(before)
        if (Object.keys(before).length === 0) halfMovedCount++
        const isCancelled = cut % 2 === 1 && !(to in before)
        if (isCancelled) await cancel(options())
        else if (!(to in before)) await move(options())
        expect(await liveCopies(world, options())).toEqual({ [isCancelled ? from : to]: ITEMS })
      }
      expect(halfMovedCount).toBeGreaterThan(3)
    })(),
)
