/** The log frees a large snapshot in steps, and nobody who still needs its bytes loses them. */
import {
  closeSync,
  fstatSync,
  linkSync,
  openSync,
  readdirSync,
  readFileSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { expect, test } from 'vitest'
import { World } from '../../sim/index.ts'
import { LogSource } from '../archive/embedded/log-source.ts'
import { offsetFileName } from '../log/index.ts'
import { unflushedBefore } from '../world/disk/unflushed.fixture.ts'
import { LOG_INTERNALS } from './directory/internals.ts'
import type { LogInternals } from './directory/internals.ts'
import { log, open, path, withLogs } from './embedded-logs.fixture.ts'
import { openLog } from './index.ts'
import type { Log } from './index.ts'
import { decodeSnapshot, FREED_BYTES_MAX } from './snapshot-file.ts'

const LARGE = Buffer.alloc(2.5 * FREED_BYTES_MAX, 'large')
const nameOf = (offset: number): string => `snapshot-${offsetFileName(offset, '')}`
const snapshotNames = () => readdirSync(path).filter((name) => name.startsWith('snapshot-'))

withLogs()

async function save(to: Log, data = Buffer.from('small')): Promise<void> {
  await to.commit('a')
  await to.saveSnapshot({ offset: to.end, data })
}

/** The first snapshot is large, and the next call of `save` removes it. */
async function prepare(to: Log): Promise<void> {
  await save(to, LARGE)
  await save(to)
}

test('an obsolete snapshot shrinks before it goes', async () => {
  await prepare(await open())
  const fd = openSync(`${path}/${nameOf(1)}`, 'r')
  await save(log)
  expect(fstatSync(fd).size).toBeLessThanOrEqual(FREED_BYTES_MAX)
  closeSync(fd)
  expect(snapshotNames()).toEqual([nameOf(2), nameOf(3)])
})

test('a hard link keeps all its bytes', async () => {
  await prepare(await open())
  linkSync(`${path}/${nameOf(1)}`, `${path}/kept`)
  await save(log)
  expect(LARGE.equals(decodeSnapshot(readFileSync(`${path}/kept`), 1)!.data)).toBe(true)
  expect(snapshotNames()).toEqual([nameOf(2), nameOf(3)])
})

test('the target of a symbolic link keeps all its bytes', async () => {
  await prepare(await open())
  renameSync(`${path}/${nameOf(1)}`, `${path}/kept`)
  symlinkSync('kept', `${path}/${nameOf(1)}`)
  await save(log)
  expect(LARGE.equals(decodeSnapshot(readFileSync(`${path}/kept`), 1)!.data)).toBe(true)
  expect(snapshotNames()).toEqual([nameOf(2), nameOf(3)])
})

test('an upload that has begun gets all its bytes', async () => {
  await prepare(await open())
  const internals = (log as unknown as Record<symbol, LogInternals>)[LOG_INTERNALS]!
  const { files } = await new LogSource(path, internals, {} as never).read()
  const chunks: Buffer[] = []
  for await (const chunk of files.get(nameOf(1))!.read() as AsyncIterable<Buffer>)
    if (chunks.push(chunk) === 2) await save(log)
  expect(LARGE.equals(decodeSnapshot(Buffer.concat(chunks), 1)!.data)).toBe(true)
  expect(snapshotNames()).toEqual([nameOf(2), nameOf(3)])
  expect(internals.uploads).toEqual({ count: 0 })
})

test('erase removes a file that a failed removal has left', async () => {
  await prepare(await open())
  writeFileSync(`${path}/${nameOf(0)}.tmp`, 'secret')
  await log.erase()
  expect(snapshotNames()).not.toContain(`${nameOf(0)}.tmp`)
})

test('a power cut cannot bring a shortened file back as a snapshot', async () => {
  const world = new World({ seed: 1 })
  const machine = world.machine('a', { disk: { mayStopLoops: true } })
  const simulated = await world.settle(openLog('/d', { io: machine.process('program').io }))
  await world.settle(prepare(simulated))
  const early = unflushedBefore(machine.volume, 'truncate', /01\.tmp$/, /^name .*snapshot-/)
  await world.settle(save(simulated))
  expect(early()).toEqual([])
})
