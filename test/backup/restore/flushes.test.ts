/** A restore's marker never says more than the disk holds. */
import { expect, test } from 'vitest'
import { RESTORED_MARKER_FILE, RESTORING_MARKER_FILE } from '#storage/log'
import {
  unflushed,
  unflushedBefore,
} from '../../../src/foundation/simulated/disk/unflushed.fixture.ts'
import {
  begin,
  inspect,
  lockDirectory,
  reopen,
} from '../../../src/operations/backup/restore/directories.ts'
import { OldData } from '../../../src/operations/backup/restore/old-data.ts'
import { sourceOf } from '../../harness/test-world.ts'
import { ALONE, OLD_CLUSTER, Scene } from './restoring.fixture.ts'

const ALL_BUT_LOCK = /(?<!\.lock|holder)$/

async function restored() {
  const scene = new Scene()
  const { machine, disk, io } = scene.world.node(1)
  await scene.archive({ orders: { batches: [scene.batch(0)] } })
  await scene.restore(1, ALONE)
  return { scene, world: scene.world, volume: machine.volume, disk, io }
}

test('a restore leaves nothing unflushed, and the first start removes its marker durably', async () => {
  const { scene, volume } = await restored()
  expect(unflushed(volume, ALL_BUT_LOCK)).toEqual([])
  await scene.world.run(() => scene.world.node(1).launch(sourceOf(ALONE)))
  expect(unflushed(volume, new RegExp(RESTORED_MARKER_FILE))).toEqual([])
})

test('a new directory is on disk before a restore writes into it', async () => {
  const { world } = new Scene()
  const { disk, machine } = world.node(1)
  await world.run(() => lockDirectory(disk, '/new/data'))
  expect(unflushed(machine.volume, ALL_BUT_LOCK)).toEqual([])
})

test('a restore of another point durably takes back the marker, and then the records', async () => {
  const { world, volume, disk } = await restored()
  const earlier = inspect(disk, '/data')!
  await world.run(() => reopen(disk, '/data'))
  expect(unflushed(volume, ALL_BUT_LOCK)).toEqual([])
  const early = unflushedBefore(volume, 'rename', new RegExp(RESTORING_MARKER_FILE), /orders/)
  await world.run(() => begin(disk, '/data', earlier, { ...earlier, pointId: 'other' }))
  expect([disk.exists('/data/orders-0'), early()]).toEqual([false, []])
})

test('old data moves aside in flushed steps: its folder, its identity, the rest', async () => {
  const { world, volume, io } = await restored()
  const folder = unflushedBefore(volume, 'rename', /meta\.properties$/, ALL_BUT_LOCK)
  const identity = unflushedBefore(volume, 'rename', /orders-0$/, /meta\.properties$/)
  await world.run(() => new OldData(io, '/data', OLD_CLUSTER).moveAside(() => {}))
  expect([folder(), identity(), unflushed(volume, ALL_BUT_LOCK)]).toEqual([[], [], []])
})
