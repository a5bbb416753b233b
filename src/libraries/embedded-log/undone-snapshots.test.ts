import { expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import { seeds } from '../../../test/harness/depth.ts'
import { openLog } from './index.ts'

test.each([
  ['are not loaded once the log has grown past them', null],
  ['do not displace a new snapshot with a lower offset', 2],
])('snapshots that lie beyond the log end %s', async (_, offset) => {
  const world = new World({ seed: 1 })
  const { io } = world.machine('a').process('one')
  const run = async (): Promise<number | null> => {
    const log = await openLog('/d', { io })
    for (let i = 0; i < 5; i++) await log.commit('old')
    for (const at of [4, 5]) await log.saveSnapshot({ offset: at, data: Buffer.from('old') })
    const files = io.disk
      .list('/d')
      .filter(({ name }) => name.includes('snapshot-'))
      .map(({ name }) => [`/d/${name}`, io.disk.readFile(`/d/${name}`)] as const)
    expect(files).toHaveLength(2)
    await log.truncateFrom(1)
    await log.close()
    for (const [path, bytes] of files) io.disk.writeFile(path, bytes)

    await expect(openLog('/d', { io })).rejects.toThrow('acceptLossFrom: 1.')
    const next = await openLog('/d', { io, acceptLossFrom: 1, onEvent() {} })
    for (let i = 0; i < 5; i++) await next.commit('new')
    if (offset !== null) await next.saveSnapshot({ offset, data: Buffer.from('new') })
    return next.loadSnapshot()?.offset ?? null
  }
  expect(await world.settle(run())).toBe(offset)
})

test.each(['saveSnapshot', 'truncateFrom'] as const)(
  'no snapshot of truncated records is loaded after the directory sync of %s has failed',
  async (failing) => {
    for (const seed of seeds(4, 20, 60)) {
      const world = new World({ seed })
      const machine = world.machine('a')
      const log = await world.settle(openLog('/d', { io: machine.process('one').io }))
      const commit = async (value: string): Promise<void> => {
        for (let i = 0; i < 3; i++) await world.settle(log.commit({ value }))
      }
      const calls = {
        saveSnapshot: () => world.settle(log.saveSnapshot({ offset: 3, data: Buffer.from('old') })),
        truncateFrom: () => world.settle(log.truncateFrom(1)),
      }
      await commit('old')
      if (failing === 'truncateFrom') await calls.saveSnapshot()
      // A new log also syncs its directory in the background, and that sync must not get the fault.
      await world.run({ forMs: 1000 })
      const effect = { kind: 'fail', code: 'NO_SPACE' } as const
      machine.volume.inject({ operations: ['syncDirectory'], path: /^\/d$/, effect })
      await expect(calls[failing]()).rejects.toMatchObject({ code: 'NO_SPACE' })

      await calls.truncateFrom()
      await commit('new')
      machine.powerCut()
      machine.powerOn()
      const next = await world.settle(openLog('/d', { io: machine.process('two').io }))
      expect(next.loadSnapshot(), `seed ${seed}`).toBeNull()
    }
  },
)
