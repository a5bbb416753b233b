import { describe, expect, test } from 'vitest'
import { World } from '#foundation/simulated'
import type { Machine } from '#foundation/simulated'
import { seeds } from '../../../test/harness/depth.ts'
import { openLog } from './index.ts'

const MIB = 1024 * 1024

describe('an embedded log under simulated power cuts', () => {
  /**
   * Appends, waits for some, snapshots and truncates until the power goes; returns what was
   * promised.
   */
  async function work(machine: Machine, seed: number): Promise<{ durable: number; start: number }> {
    const promised = { durable: 0, start: 0 }
    const prng = machine.world.prng('work')
    const process = machine.process(`writer ${seed}`)
    const writing = (async () => {
      const it = await openLog('/d/log', { io: process.io, segmentBytes: 4096 })
      for (;;) {
        const { end } = it
        const count = prng.int(1, 4)
        const appended = it.appendAll(Array.from({ length: count }, (_, i) => valueOf(end + i)))
        if (prng.chance(0.5)) {
          await appended.durable
          promised.durable = Math.max(promised.durable, appended.offsetEnd)
        }
        if (prng.chance(0.05)) {
          const truncate = prng.chance(0.5)
          await it.saveSnapshot({ offset: end, data: Buffer.from(`state ${end}`) }, { truncate })
          promised.durable = Math.max(promised.durable, end)
          if (truncate) promised.start = end
        }
      }
    })()
    writing.catch(() => undefined)
    await machine.world.run({ forMs: prng.int(1, 400) })
    if (prng.chance(0.5)) {
      machine.powerCut()
      machine.powerOn()
    } else {
      process.kill()
    }
    return promised
  }

  const valueOf = (offset: number): string => `value ${offset} ${'.'.repeat(offset % 97)}`

  test('does not bring back records that a killed process truncated, once it was opened', async () => {
    let cutCount = 0
    // The seeds are fixed, because the test needs what they reach.
    for (let seed = 1; seed <= 30; seed++) {
      const world = new World({ seed })
      const machine = world.machine('a', { disk: { mayStopLoops: true } })
      machine.process('setup').io.disk.makeDirectory('/d')
      const open = (name: string): ReturnType<typeof openLog> =>
        openLog('/d/log', { io: machine.process(name).io })
      const cutting = machine.process('cutting')
      const log = await world.settle(openLog('/d/log', { io: cutting.io }))
      await world.settle(log.appendAll(['a', 'b', 'c']).durable)
      log.truncateFrom(0).catch(() => undefined)
      for (let step = 0; step < 1000 && log.end > 0; step++) await world.run({ forMs: 0.1 })
      await world.run({ forMs: seed / 10 })
      cutting.kill()
      const found = (await world.settle(open('looking'))).end
      machine.powerCut()
      machine.powerOn()
      expect((await world.settle(open('again'))).end, `seed ${seed}`).toBe(found)
      if (found === 0) cutCount += 1
    }
    expect(cutCount).toBeGreaterThan(5)
  })

  test('keeps its start if it is new and has rolled before its first flush', async () => {
    for (const seed of seeds(5, 30, 100)) {
      const world = new World({ seed })
      const machine = world.machine('a')
      const log = await world.settle(openLog('/log', { io: machine.process('one').io }))
      // As the first write of a checkpoint does.
      await world.settle(machine.process('other').io.disk.syncDirectory('/log'))
      for (const value of ['a', 'b', 'c']) {
        log.append(value)
        log.roll()
      }
      machine.powerCut()
      machine.powerOn()
      const next = await world.settle(openLog('/log', { io: machine.process('two').io }))
      expect(next.start, `seed ${seed}`).toBe(0)
    }
  })

  test('keeps all durable records unchanged, and continues their offsets', async () => {
    for (const seed of seeds(4, 30, 150)) {
      const world = new World({ seed })
      const machine = world.machine('a', { disk: { mayStopLoops: true } })
      machine.process('setup').io.disk.makeDirectory('/d')
      let durable = 0
      let start = 0
      for (let round = 0; round < 3; round++) {
        const promised = await work(machine, seed * 10 + round)
        durable = Math.max(durable, promised.durable)
        start = Math.max(start, promised.start)
        const { io } = machine.process(`reader ${seed} ${round}`)
        const found = await world.settle(openLog('/d/log', { io, segmentBytes: 4096 }))
        expect(found.end, `seed ${seed}`).toBeGreaterThanOrEqual(durable)
        expect(found.start, `seed ${seed}`).toBeGreaterThanOrEqual(start)
        const snapshot = found.loadSnapshot()
        expect(snapshot?.data.toString() ?? 'state 0').toBe(`state ${snapshot?.offset ?? 0}`)
        const records = await world.settle(found.read(found.start, { maxBytes: MIB }))
        records.forEach((record) => expect(record.value?.toString()).toBe(valueOf(record.offset)))
        durable = found.end
        await world.settle(found.close())
      }
    }
  })
})
