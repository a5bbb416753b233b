import { describe, expect, it } from 'vitest'
import { World } from '../index.ts'
import type { SimProcess, WorkCosts } from '../index.ts'

function processWith(costs: WorkCosts): SimProcess {
  const machine = new World({ seed: 1, network: { splitChance: 0 } }).machine('busy')
  machine.costs = costs
  return machine.process('worker')
}

/** Sends `sizeBytes` to `receiver`, and returns the world time at which it has handled them all. */
async function receivedMs(
  receiver: SimProcess,
  sizeBytes: number,
  linkBytesPerSecond = Infinity,
): Promise<number> {
  const { world } = receiver
  let leftBytes = sizeBytes
  const listening = receiver.io.network.listen({ host: '0.0.0.0', port: 7 }, (connection) =>
    connection.onData(({ length }) => (leftBytes -= length)),
  )
  await world.settle(listening)
  const { network } = world.machine('sender', { linkBytesPerSecond }).process('sender').io
  const connection = await world.settle(network.connect({ host: 'busy', port: 7, timeoutMs: 50 }))
  connection.write([Buffer.alloc(sizeBytes)])
  await world.run({ until: () => leftBytes === 0 })
  return world.nowMs + receiver.loop.aheadMs
}

describe('work that takes time', () => {
  it('advances the clock within a callback, and makes timers late', async () => {
    const { world, io } = processWith({ callMs: 10, byteMs: 0.1 })
    let workedMs = 0
    let firedMs = 0
    io.clock.after(5, () => (firedMs = world.nowMs))
    io.clock.soon(() => {
      const startMs = io.clock.monotonicMs()
      io.disk.open('/file', 'create').write([Buffer.alloc(1_000)], 0)
      workedMs = io.clock.monotonicMs() - startMs
    })
    await world.run()
    expect(workedMs).toBeCloseTo(120)
    expect(firedMs).toBeCloseTo(120, 1)
    expect(io.usage?.cpuMs()).toBeCloseTo(120, 1)
  })

  it('runs timers, I/O and soon in this order, and what they ask for in the next turn', async () => {
    const { world, io } = processWith({ turnMs: 300 })
    const seen: string[] = []
    const see = (what: string): number => seen.push(`${what} ${Math.round(world.nowMs / 300)}`)
    io.clock.soon(() => {
      see('soon')
      io.clock.soon(() => see('soon'))
    })
    void io.disk.statAsync?.('/').then(async () => {
      see('disk')
      await io.disk.statAsync?.('/')
      see('disk')
    })
    const cancelled = io.clock.after(200, () => see('cancelled'))
    io.clock.after(100, () => {
      see('timer')
      cancelled.cancel()
    })
    await world.run()
    expect(seen).toEqual(['timer 1', 'disk 1', 'soon 1', 'disk 2', 'soon 2'])
  })

  it('runs what is waiting when the costs end', async () => {
    const { world, machine, io } = processWith({ callbackMs: 100 })
    const seen: number[] = []
    for (const index of [0, 1, 2]) io.clock.soon(() => seen.push(index))
    await world.run({ forMs: 50 })
    machine.costs = null
    io.clock.soon(() => seen.push(3))
    await world.run()
    expect(seen).toEqual([0, 1, 2, 3])
  })

  it('receives no faster than the process works, or than the link carries', async () => {
    expect(await receivedMs(processWith({ byteMs: 0.001 }), 1e6)).toBeCloseTo(1_000, -2)
    expect(await receivedMs(processWith({}), 1e6, 500_000)).toBeCloseTo(2_000, -2)
  })
})
