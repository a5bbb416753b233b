/** What an embedded log has on disk when a call resolves, and before the steps that rely on it. */
import { expect, test } from 'vitest'
import { writeDurably } from '#foundation/io'
import { World } from '#foundation/simulated'
import type { Machine, VolumeOptions } from '#foundation/simulated'
import { dataOf } from '#libraries/state-machine'
import { unflushed, unflushedBefore } from '../../foundation/simulated/disk/unflushed.fixture.ts'
import { Lives } from '../../storage/log/flush/processes.fixture.ts'
import { writeMoveMarker } from './directory/move-marker.ts'
import { openLog } from './index.ts'
import type { Log, OpenLogOptions } from './index.ts'
import { checkBeforeRecovery } from './losses/opening.ts'
import { Shop } from './losses/shop.fixture.ts'
import { encodeSnapshot } from './snapshot-file.ts'
import { finishSnapshotInstall, SnapshotStore } from './snapshot-store.ts'

const SEGMENTS = /\.log$/
const SNAPSHOTS = /snapshot-/
const data = Buffer.from('state')

/** `open` kills the process that has the log, and opens it in a new one. */
function onMachine(
  scenario: (open: (options?: OpenLogOptions) => Promise<Log>, machine: Machine) => Promise<void>,
  disk: VolumeOptions = {},
): () => Promise<void> {
  return () => {
    const machine = new World({ seed: 1 }).machine('a', { disk: { mayStopLoops: true, ...disk } })
    const open = (options: OpenLogOptions = {}): Promise<Log> => {
      for (const process of machine.processes) process.kill()
      return openLog('/d', { io: machine.process('program').io, journalBytes: 0, ...options })
    }
    return machine.world.settle(scenario(open, machine), { forMs: 60_000 })
  }
}

test(
  'blocking commits survive a power cut on a disk like that of Windows',
  onMachine(
    async (open, machine) => {
      const log = await open({ blockingFlush: true, journalBytes: 256 * 1024 })
      for (let count = 0; count < 40; count++) await log.commit('a')
      expect(unflushed(machine.volume, /\.log$|journal$|log-0$/)).toEqual([
        expect.stringMatching(/^content .*log$/),
      ])
      machine.powerCut(0)
      machine.powerOn()
      expect((await open()).end).toBe(40)
    },
    { hasDirectWrites: false, holdsFiles: { scanChance: 0 } },
  ),
)

test(
  'an opening flushes all segments of a killed process',
  onMachine(async (open, { volume }) => {
    const log = await open({ segmentBytes: 4096 })
    for (let count = 0; count < 3; count++) log.append(Buffer.alloc(3000))
    expect([(await open()).end, unflushed(volume, SEGMENTS)]).toEqual([3, []])
  }),
)

test(
  'a tail yields a record only when it is on disk',
  onMachine(async (open, { volume }) => {
    const log = await open()
    log.append('a')
    await log.tail(0).next()
    expect(unflushed(volume, SEGMENTS)).toEqual([])
  }),
)

test(
  'a truncation inside a batch flushes its copy before that replaces the segment',
  onMachine(async (open, { volume }) => {
    const log = await open()
    await Promise.all(['a', 'b', 'c'].map((value) => log.commit(value)))
    const early = unflushedBefore(volume, 'rename', /cleaned$/, /^content .*cleaned$/)
    await log.truncateFrom(2)
    expect(early()).toEqual([])
  }),
)

test(
  'a snapshot is on disk when it is saved, and gone from there when it is erased',
  onMachine(async (open, { volume }) => {
    const log = await open()
    for (const value of 'ab') await log.commit(value)
    await log.saveSnapshot({ offset: 1, data }, { truncate: false })
    expect(unflushed(volume, SNAPSHOTS)).toEqual([])
    await log.truncateBefore(2)
    await log.erase()
    expect(unflushed(volume, SNAPSHOTS)).toEqual([])
  }),
)

test(
  'a snapshot beyond the end is installed after a flush of the records, and durably',
  onMachine(async (open, { volume }) => {
    const log = await open()
    log.append('a')
    const early = unflushedBefore(volume, 'rename', SNAPSHOTS, SEGMENTS)
    await log.saveSnapshot({ offset: 9, data }, { truncate: true })
    expect([log.start, early(), unflushed(volume, SNAPSHOTS)]).toEqual([9, [], []])
  }),
)

test(
  'the marker of a move is removed durably',
  onMachine(async (open, machine) => {
    await open()
    const { disk } = machine.process('mover').io
    await writeDurably(disk, '/d', 'highwater.move', '{}')
    await writeMoveMarker(disk, '/d', null)
    expect(unflushed(machine.volume, /move$/)).toEqual([])
  }),
)

test("a killed process's pending snapshot has its name on disk before the log is emptied", async () => {
  const lives = new Lives(1)
  const log = await lives.open()
  await lives.commit(log, 1)
  const { disk } = lives.machine.process('program').io
  disk.writeFile('/d/snapshot-00000000000000000009.pending', encodeSnapshot({ offset: 9, data }))
  const snapshots = new SnapshotStore(disk, '/d')
  snapshots.open()
  const early = unflushedBefore(lives.machine.volume, 'open', /9\.log$/, /^name .*pending$/)
  await lives.world.settle(finishSnapshotInstall(log, snapshots))
  expect(early()).toEqual([])
})

function inShop(scenario: (shop: Shop) => Promise<void>): () => Promise<void> {
  return () => {
    const shop = new Shop()
    return shop.world.settle(shop.open({ segmentBytes: 1024 }).then(() => scenario(shop)))
  }
}

test(
  'a conflict with a change whose flush fails is reported as that failure',
  inShop(async ({ list, host }) => {
    host.volume.inject({ operations: ['sync'], effect: { kind: 'fail', code: 'IO' } })
    const commits = [0, 1].map((id) =>
      list.commit(id, { ifEnd: 0 }).catch(({ message }: Error) => message),
    )
    expect(await Promise.all(commits)).toEqual([
      expect.stringContaining('Cannot sync'),
      expect.stringContaining('Cannot sync'),
    ])
  }),
)

test(
  'a new reader is on disk when it has opened',
  inShop(async ({ list, host }) => {
    await list.openReader('mail')
    expect([host.volume.has('/d/readers'), unflushed(host.volume, /readers/)]).toEqual([true, []])
  }),
)

test.for(['/d/log-0', '/d/log-0/00000000000000000000.log'])(
  'what stands in for the lost %s is on disk before recovery',
  (path) =>
    inShop(async (shop) => {
      const { disk, host } = shop
      await shop.commit(30)
      await shop.list.close()
      for (const file of shop.files()) if (SNAPSHOTS.test(file)) disk.removeFile(file)
      await disk.removeAsync(path)
      await checkBeforeRecovery(
        disk,
        '/d',
        { acceptLossFrom: 0, onEvent() {} },
        { isMachine: true, ignoresLoss: !path.endsWith('.log') },
      )
      expect([disk.exists(path), unflushed(host.volume, new RegExp(`^name ${path}$`))]).toEqual([
        true,
        [],
      ])
    })(),
)

test(
  'a truncation durably removes the old highwater.flushed first',
  onMachine(async (open, { volume }) => {
    const log = await open()
    for (const value of 'abc') await log.commit(value)
    // That writes a checkpoint, whose fsync of the directory makes the file's name durable.
    await log.truncateBefore(1)
    for (const value of 'def') await log.commit(value)
    const early = unflushedBefore(volume, 'rename', /flushed\.tmp$/, /flushed$|content.*flushed/)
    await log.truncateFrom(4)
    expect(early()).toEqual([])
  }),
)

test(
  'a large snapshot is flushed while it is written, so that no commit waits behind all of it',
  onMachine(async (open, { volume }) => {
    const log = await open()
    const { faults } = volume
    const match = faults.match.bind(faults)
    const calls: string[] = []
    faults.match = (operation, path) => {
      if (SNAPSHOTS.test(path) && /^(write|sync)$/.test(operation)) calls.push(operation)
      return match(operation, path)
    }
    await log.saveSnapshot({ offset: 0, data: Buffer.alloc(6 * 1024 * 1024) })
    expect(calls.join(' ')).toBe('write write write write sync write write write sync')
  }),
)

test(
  'a snapshot checks the one before it without reading that at once',
  onMachine(async (open, { volume }) => {
    const log = await open()
    const failure = { kind: 'fail', code: 'OTHER' } as const
    volume.inject({ operations: ['readFile'], path: SNAPSHOTS, effect: failure })
    for (const offset of [1, 2]) {
      log.append('a')
      await log.saveSnapshot({ offset, data }, { truncate: 'toPrevious' })
    }
    expect(log.start).toBe(1)
  }),
)

test(
  "a full disk gives up the older snapshot only when a killed process's newer one has its name on disk",
  onMachine(async (_, machine) => {
    const { disk } = machine.process('program').io
    disk.makeDirectory('/d')
    const snapshots = new SnapshotStore(disk, '/d')
    await snapshots.write(1, dataOf(data))
    disk.writeFile('/d/snapshot-00000000000000000002', encodeSnapshot({ offset: 2, data }))
    snapshots.open()
    const early = unflushedBefore(machine.volume, 'remove', SNAPSHOTS, /^name .*snapshot-/)
    expect([await snapshots.keepOnlyLatest(), snapshots.offsets, early()]).toEqual([2, [2], []])
  }),
)
