import { expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import { openLog } from './index.ts'

test('on a full disk, an opening frees the space of a trim that a crash has interrupted', () => {
  const world = new World({ seed: 1 })
  const machine = world.machine('a', { disk: { mayStopLoops: true } })
  const run = async (): Promise<void> => {
    const process = machine.process('first')
    const options = { segmentBytes: 100_000, journalBytes: 0, onEvent() {} }
    const log = await openLog('/d', { ...options, io: process.io })
    for (let count = 0; count < 100; count++) await log.commit(Buffer.alloc(90_000))
    process.io.disk.writeFile('/d/log-start-offset-checkpoint', Buffer.from('0\n1\nlog 0 99\n'))
    machine.volume.capacityBytes = machine.volume.usedBytes
    process.kill()
    const { io } = machine.process('second')
    await openLog('/d', { ...options, io })
    expect(io.disk.list('/d/log-0').filter(({ name }) => name.endsWith('.deleted'))).toEqual([])
    expect(machine.volume.usedBytes).toBeLessThan(1_000_000)
  }
  return world.settle(run())
})
