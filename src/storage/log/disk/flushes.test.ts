import { expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import { unflushed } from '../../../foundation/simulated/disk/unflushed.fixture.ts'
import { diskWithReserve } from './disk-with-reserve.ts'

test.for(['sync', 'syncNow'] as const)(
  'a disk with a reserve passes on %s and syncDirectory',
  async (call) => {
    const machine = new World({ seed: 1 }).machine('a')
    const reserve = { releaseSpace: () => false, releaseSpaceAsync: async () => false }
    const disk = diskWithReserve(machine.process('program').io.disk, reserve)
    const file = disk.open('/file', 'create')
    file.write([Buffer.from('bytes')], 0)
    await machine.world.settle(Promise.resolve(file[call]()))
    await machine.world.settle(disk.syncDirectory('/'))
    expect(unflushed(machine.volume)).toEqual([])
  },
)
