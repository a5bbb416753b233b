import { expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import { LogManager } from '../log-manager.ts'
import { batch, EPOCH, SMALL, writerOn } from '../logs.fixture.ts'
import { Trash } from './trash.ts'

test('the trash removes each file after its own delay, whatever was deleted before it', async () => {
  const world = new World({ seed: 1 })
  const { disk, clock, telemetry } = world.machine('a').process('a').io
  for (const name of ['/late', '/soon', '/now']) disk.writeFile(name, Buffer.from('x'))
  const trash = new Trash({ disk, clock, telemetry, writer: writerOn(disk, { clock }) })
  trash.scheduleRemoval(['/late'], 7 * 24 * 60 * 60 * 1000)
  trash.scheduleRemoval(['/soon'], 60_000)
  trash.scheduleRemoval(['/now'], 0)
  const left = (): string[] => ['/late', '/soon', '/now'].filter((name) => disk.exists(name))
  await world.run({ forMs: 1_000 })
  expect(left()).toEqual(['/late', '/soon'])
  await world.run({ forMs: 60_000 })
  expect(left()).toEqual(['/late'])
})

test('a deleted partition is not reported as lost if the disk fails before its checkpoint entries are removed', async () => {
  const world = new World({ seed: 1 })
  const machine = world.machine('a')
  const config = { ...SMALL, fileDeleteDelayMs: 0 }
  const options = { dirs: ['/d'], clusterId: 'c', nodeId: 1, format: true, configOf: () => config }
  const first = machine.process('first')
  const manager = await world.settle(LogManager.open(first.io, options))
  const log = await world.settle(manager.openOrCreate('t', 0, 'AAAAAAAAAAAAAAAAAAAAAg', config))
  log.append(batch(), EPOCH)
  await world.run({ forMs: 120_000 })
  const effect = { kind: 'fail', code: 'IO' } as const
  machine.volume.inject({ operations: ['write'], path: /recovery-point/, effect })
  await expect(world.settle(manager.delete('t', 0))).rejects.toThrow('has failed')
  await world.run({ forMs: 1_000 })
  first.kill()
  // The next start fails at the same step.
  machine.volume.inject({ operations: ['write'], path: /recovery-point/, effect })
  const second = machine.process('second')
  await world.settle(Promise.allSettled([LogManager.open(second.io, options)]))
  await world.run({ forMs: 1_000 })
  second.kill()
  const next = await world.settle(LogManager.open(machine.process('next').io, options))
  expect(next.missing()).toEqual([])
})

test.each(['crashes', 'gets room again'] as const)(
  'a partition that is deleted on a full disk frees its space, and is not reported as lost if the node %s',
  async (event) => {
    const world = new World({ seed: 1 })
    const machine = world.machine('a')
    const config = { ...SMALL, fileDeleteDelayMs: 0 }
    const configOf = () => config
    const options = { dirs: ['/d'], clusterId: 'c', nodeId: 1, format: true, configOf }
    const first = machine.process('first')
    const manager = await world.settle(LogManager.open(first.io, options))
    const log = await world.settle(manager.openOrCreate('t', 0, 'AAAAAAAAAAAAAAAAAAAAAg', config))
    log.append(batch(), EPOCH)
    await world.run({ forMs: 120_000 })
    const { disk } = first.io
    const remains = () => disk.list('/d').filter(({ name }) => name.startsWith('t-0'))
    const effect = { kind: 'fail', code: 'NO_SPACE' } as const
    const makeRoom = machine.volume.inject({
      operations: ['write'],
      path: /recovery-point/,
      times: 1000,
      effect,
    })
    await expect(world.settle(manager.delete('t', 0))).rejects.toMatchObject({ code: 'NO_SPACE' })
    await world.run({ forMs: 30_000 })
    expect(remains().flatMap(({ name }) => disk.list(`/d/${name}`))).toEqual([])
    makeRoom()
    if (event === 'gets room again') {
      await world.run({ forMs: 30_000 })
      expect(remains()).toEqual([])
    }
    first.kill()
    const next = await world.settle(LogManager.open(machine.process('next').io, options))
    expect(next.missing()).toEqual([])
  },
)
