import { expect, test } from 'vitest'
import { World } from '../../../sim/index.ts'
import { seeds } from '../../../test/harness/depth.ts'
import { openLog } from './index.ts'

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
