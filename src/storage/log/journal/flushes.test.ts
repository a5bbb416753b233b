/** A journal file is on disk before it counts, and goes only when its records are elsewhere. */
import { describe, expect, test } from 'vitest'
import { unflushed, unflushedBefore } from '../../../foundation/simulated/disk/unflushed.fixture.ts'
import type { StoredLog } from '../dirs/stored-log.ts'
import { ignoreLogError } from '../errors.ts'
import { Lives } from '../flush/processes.fixture.ts'
import type { LogManager } from '../log-manager.ts'
import { TOPIC_ID, withScene } from '../moves/moving.fixture.ts'
import { journalPath, writeEmptyJournal } from './file.ts'

test(
  'a new journal is on disk in its whole length',
  withScene(async ({ disk }, _, volume) => {
    await writeEmptyJournal(disk, '/b/new', { id: TOPIC_ID, ringBytes: 8192 })
    expect(volume.durableBytes('/b/new')).toHaveLength(4096 + 8192)
  }),
)

async function withJournal(seed = 1): Promise<Lives> {
  const lives = new Lives(seed, { hasJournal: true })
  await lives.commit(await lives.open(), 30)
  expect(unflushed(lives.machine.volume, /\.log$/)).not.toEqual([])
  return lives
}

test('a replay flushes the segments before it removes the journal, and then the removal', async () => {
  const lives = await withJournal()
  const { volume } = lives.machine
  const segments = unflushedBefore(volume, 'remove', /journal$/, /\.log$/)
  const removal = unflushedBefore(volume, 'readFile', /recovery-point/, /journal$/)
  expect((await lives.reopenAfter('kill')).logEnd).toBe(30)
  expect([segments(), removal()]).toEqual([[], []])
})

test("a start flushes a killed process's removal of the journal", async () => {
  const lives = await withJournal()
  lives.machine.process('killed').io.disk.removeFile(journalPath('/d/log'))
  const removal = unflushedBefore(lives.machine.volume, 'readFile', /recovery-point/, /journal$/)
  await lives.reopenAfter('kill')
  expect(removal()).toEqual([])
})

test('a segment is flushed before it is deleted, since a power cut can bring it back', async () => {
  const lives = new Lives(1, { hasJournal: true })
  const log = await lives.open()
  await lives.commit(log, 30)
  const { volume } = lives.machine
  const first = /0{20}\.log$/
  expect(unflushed(volume, first)).not.toEqual([])
  const segment = unflushedBefore(volume, 'rename', first, first)
  log.highWatermark = 30
  log.roll()
  await lives.world.settle(log.deleteRecordsBefore(30))
  expect(segment()).toEqual([])
})

test("a log's journaled bytes are flushed before it is deleted", async () => {
  const lives = await withJournal()
  const segments = unflushedBefore(lives.machine.volume, 'rename', /t-0$/, /\.log$/)
  await lives.world.settle(lives.manager.delete('t', 0))
  expect(segments()).toEqual([])
})

test.for([1, 3, 5, 7])(
  'a stray keeps its committed records, although the journal reuses their space, seed %i',
  async (seed) => {
    const lives = await withJournal(seed)
    const { manager, world } = lives
    const [other = expect.unreachable()] = await lives.addLogs(1)
    await world.settle(manager.markStray(storedLogOf(manager)))
    await lives.commit(other, 200)
    expect(await lives.survivors()).toEqual({ batches: 30, damage: [] })
  },
)

describe.for([
  ['is set aside', ({ manager }: Lives) => manager.markStray(storedLogOf(manager))],
  ['is deleted', ({ manager }: Lives) => manager.delete('t', 0)],
] as const)('if the process has no free file descriptor while a log %s', ([, remove]) => {
  function withoutDescriptors({ machine, manager }: Lives): () => void {
    storedLogOf(manager).parentDir.writer.files.closeUnused()
    const effect = { kind: 'fail', code: 'TOO_MANY_FILES' } as const
    return machine.volume.inject({ operations: ['open'], path: /\.log$/, times: Infinity, effect })
  }

  test('the log waits for a descriptor, and flushes its journaled bytes', async () => {
    const lives = await withJournal()
    const { world, machine, manager } = lives
    const freeDescriptors = withoutDescriptors(lives)
    const removal = remove(lives)
    await world.run({ forMs: 500 })
    expect(unflushed(machine.volume, /t-0\/.*\.log$/)).not.toEqual([])
    freeDescriptors()
    await world.settle(removal)
    expect(unflushed(machine.volume, /t-0.*\.log$/)).toEqual([])
    expect(manager.dirs.map(({ failure }) => failure)).toEqual([null])
  })

  test('and none comes back, the log dir goes offline, and its journal keeps the records', async () => {
    const lives = await withJournal()
    const freeDescriptors = withoutDescriptors(lives)
    await expect(lives.world.settle(remove(lives))).rejects.toMatchObject({ code: 'FAILED' })
    freeDescriptors()
    await lives.stop().catch(ignoreLogError)
    expect(await lives.survivors()).toEqual({ batches: 30, damage: [] })
  })
})

function storedLogOf(manager: LogManager): StoredLog {
  return manager.get('t', 0) ?? expect.unreachable()
}
