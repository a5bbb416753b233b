/** Each step of a move is on disk before the next relies on it. README.md has the steps. */
import { expect, test } from 'vitest'
import { unflushed, unflushedBefore } from '../../../foundation/simulated/disk/unflushed.fixture.ts'
import { T0, withScene } from './moving.fixture.ts'
import type { Scene } from './moving.fixture.ts'

/** The names of the partition's directories. */
const DIRECTORIES = /^name \/.\/t-0[^/]*$/

test(
  'a move begins with both directories on disk, and copies flushed records',
  withScene(async (scene, _, volume) => {
    const source = unflushedBefore(volume, 'makeDirectory', /future$/, DIRECTORIES)
    const records = unflushedBefore(volume, 'open', /future\/.*log$/, /\/a\/.*log$/)
    await scene.manager.moves.request(T0, '/b')
    expect([source(), unflushed(volume, /future/)]).toEqual([[], []])
    await scene.moveEnd()
    expect(records()).toEqual([])
  }),
)

test(
  'a move flushes the copy, then the commit, then the new name',
  withScene(async (scene, _, volume) => {
    const copy = unflushedBefore(volume, 'rename', /^\/a\/t-0$/, /future/)
    const commit = unflushedBefore(volume, 'rename', /future$/, DIRECTORIES)
    await scene.move('/b')
    expect([copy(), commit(), unflushed(volume, DIRECTORIES)]).toEqual([[], [], []])
  }),
)

/** Kills the process between that rename and its flush. */
async function killAfterRename(scene: Scene, path: RegExp): Promise<void> {
  const { volume, world } = scene.machine
  volume.inject({ operations: ['rename'], path, effect: { kind: 'kill', when: 'after' } })
  await scene.manager.moves.request(T0, '/b')
  await new Promise<void>((resolve) => void world.schedule(1000, 'test', resolve))
  expect(unflushed(volume, DIRECTORIES)).not.toEqual([])
}

test(
  "a start flushes a killed process's commit, and then the new name",
  withScene(async (scene, _, volume) => {
    await killAfterRename(scene, /^\/a\/t-0$/)
    const commit = unflushedBefore(volume, 'rename', /future$/, DIRECTORIES)
    await scene.start()
    expect([commit(), unflushed(volume, DIRECTORIES)]).toEqual([[], []])
  }),
)

test(
  'the marker of a move goes only when the new name is on disk, and then for good',
  withScene(async (scene, _, volume) => {
    await killAfterRename(scene, /future$/)
    const name = unflushedBefore(volume, 'rename', /delete$/, DIRECTORIES)
    await (await scene.start()).moves.confirm(T0, null)
    expect([name(), unflushed(volume, DIRECTORIES)]).toEqual([[], []])
  }),
)

test.for(['cancel', 'stop'])('a %s removes the copy for good', (end) =>
  withScene(async (scene, _, volume) => {
    const { disk, manager } = scene
    scene.bytesPerSecond = 100
    await manager.moves.request(T0, '/b')
    const future = `/b/${disk.list('/b').find(({ name }) => name.endsWith('future'))?.name}`
    await scene.until(() => disk.list(future).length > 1)
    for (const path of ['/b', future]) await disk.syncDirectory(path)
    await (end === 'stop' ? manager.close() : manager.moves.request(T0, '/a'))
    expect([disk.exists(future), unflushed(volume, /future/)]).toEqual([end === 'stop', []])
  })(),
)
