import { expect, test } from 'vitest'
import { sleep } from '#foundation/io'
import { World } from '#foundation/simulated'
import { openLog } from './index.ts'

test('an embedded log tells its program of a hanging and a slow disk, and its commits wait', () => {
  const world = new World({ seed: 1 })
  const machine = world.machine('m', { disk: { mayStopLoops: true } })
  const { io } = machine.process('program')
  const lines: string[] = []
  const program = async (): Promise<void> => {
    const log = await openLog('/wal', {
      io,
      onEvent: (it) => void lines.push(`${it.level}: ${it.message}`),
    })
    machine.volume.stall(10_000)
    await log.commit('waits')
    await sleep(io.clock, 20_000)
    machine.volume.extraSyncMs = 300
    for (let count = 0; count < 30; count++) await log.commit('slow')
    await log.close()
    expect(lines).toEqual([
      expect.stringMatching(/^warn: The disk of \/wal hangs: its oldest operation has waited [56]/),
      'info: The disk of /wal works again',
      expect.stringMatching(/^info: The disk of \/wal is slow: flushes take 3\d\d ms/),
    ])
  }
  return world.settle(program(), { forMs: 600_000 })
})
