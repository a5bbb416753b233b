import { describe, expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import type { DirectFile, Disk, DiskFile } from '../disk.ts'
import { ForwardingDisk } from '../forwarding-disk.ts'
import { DirLock } from './dir-lock.ts'
import type { LockChecks } from './dir-lock.ts'

const BYTES = Buffer.from('late')

/** Counts the checks on the event loop. */
class CountingDisk extends ForwardingDisk {
  checkCount = 0

  override lock(path: string): ReturnType<Disk['lock']> {
    const lock = super.lock(path)
    const { isHeld } = lock
    return Object.assign(lock, { isHeld: () => (this.checkCount++, isHeld?.() ?? true) })
  }
}

async function locked(checks: LockChecks) {
  const world = new World({ seed: 1 })
  const host = world.machine('a', { disk: { mayStopLoops: true, hasDirectWrites: true } })
  host.volume.hasFileLocks = false
  const raw = new CountingDisk(host.process('first').io.disk)
  const lock = new DirLock(raw, '/d', checks)
  await world.settle(lock.acquire())
  const file = lock.disk.open('/d/file', 'create')
  file.write([Buffer.alloc(4096)], 0)
  await world.settle(file.sync())
  const direct = (await world.settle(Promise.resolve(file.openDirect?.()))) as DirectFile
  const second = new DirLock(host.process('second').io.disk, '/d', checks)
  return { world, volume: host.volume, raw, lock, disk: lock.disk, file, direct, second }
}

type Call = (on: { disk: Disk; file: DiskFile; direct: DirectFile }) => unknown

const CHANGES: Record<string, Call> = {
  open: ({ disk }) => disk.open('/d/new', 'create'),
  openAsync: ({ disk }) => disk.openAsync('/d/new', 'create'),
  writeFile: ({ disk }) => disk.writeFile('/d/new', BYTES),
  makeDirectory: ({ disk }) => disk.makeDirectory('/d/new'),
  makeDirectoryAsync: ({ disk }) => disk.makeDirectoryAsync('/d/new'),
  rename: ({ disk }) => disk.rename('/d/file', '/d/new'),
  renameAsync: ({ disk }) => disk.renameAsync('/d/file', '/d/new'),
  setModifiedAsync: ({ disk }) => disk.setModifiedAsync?.('/d/file', 0),
  removeFile: ({ disk }) => disk.removeFile('/d/file'),
  removeTree: ({ disk }) => disk.removeTree('/d/file'),
  removeAsync: ({ disk }) => disk.removeAsync('/d/file'),
  write: ({ file }) => file.write([BYTES], 0),
  writeAsync: ({ file }) => file.writeAsync([BYTES], 0),
  truncate: ({ file }) => file.truncate(0),
  truncateAsync: ({ file }) => file.truncateAsync(0),
  syncNow: ({ file }) => file.syncNow(),
  'a blocking direct write': ({ direct }) => direct.write(Buffer.alloc(1), 0),
}

const FLUSHES: Record<string, Call> = {
  sync: ({ file }) => file.sync(),
  syncDirectory: ({ disk }) => disk.syncDirectory('/d'),
  'a direct write': ({ direct }) => direct.writeAsync(BYTES, 0),
}

describe.each(['blocking', 'background'] as const)('with %s checks', (checks) => {
  const changes = Object.entries(CHANGES).filter(
    ([name]) => checks === 'blocking' || name.endsWith('Async'),
  )

  test.each(changes)('%s is refused once another holder may read', async (_, change) => {
    const scene = await locked(checks)
    const { world, raw, second } = scene
    await world.settle(second.acquire())
    await expect(world.settle((async () => change(scene))())).rejects.toThrow('highwater.holder')
    expect([raw.exists('/d/new'), raw.readFile('/d/file').equals(Buffer.alloc(4096))]).toEqual([
      false,
      true,
    ])
  })

  test.each(Object.entries(FLUSHES))('%s fails if it outlasts the lock', async (_, flush) => {
    const scene = await locked(checks)
    scene.volume.extraSyncMs = 5_000
    const both = Promise.all([flush(scene), scene.second.acquire()])
    await expect(scene.world.settle(both)).rejects.toThrow('highwater.holder')
  })

  test('the loser leaves the stamp of the winner', async () => {
    const { world, lock, second } = await locked(checks)
    await world.settle(second.acquire().then(() => lock.release()))
    expect(await world.settle(second.check())).toBe(true)
  })
})

test('writes to an open file share a blocking check, and a change by path has its own', async () => {
  const { world, raw, disk, file } = await locked('blocking')
  await world.run({ forMs: 10 })
  raw.checkCount = 0
  for (let count = 0; count < 100; count++) file.write([BYTES], 0)
  expect(raw.checkCount).toBe(1)
  raw.removeTree('/d')
  raw.makeDirectory('/d')
  expect(() => disk.writeFile('/d/new', BYTES)).toThrow('.lock was removed')
})

test('steady writes never wait for a background check, even with turns of 300 ms', async () => {
  const { world, volume, lock } = await locked('background')
  volume.lockCheckMs = 600
  for (let count = 0; count < 40; count++) {
    expect(lock.hasLease()).toBe(true)
    await world.run({ forMs: 300 })
  }
})

test('a background check that hangs holds up a write, and not the event loop', async () => {
  const { world, volume, raw, file } = await locked('background')
  await world.run({ forMs: 5_000 })
  volume.lockCheckMs = 60_000
  const writing = file.writeAsync([BYTES], 4096)
  file.close()
  await world.run({ forMs: 59_000 })
  expect(raw.stat('/d/file')?.sizeBytes).toBe(4096)
  expect(await world.settle(writing)).toBe(BYTES.length)
  expect(raw.checkCount).toBe(0)
  expect(() => file.size()).toThrow('closed')
})
