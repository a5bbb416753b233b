import { expect, it } from 'vitest'
import { ClusterClient } from '#client'
import { alterConfigs } from '#client/admin'
import { ADMIN_PORT, inWorld, QueueWorld } from '../queue-world.fixture.ts'

it('a mover that outlives a loss of records hides none of the jobs that get their offsets', () => {
  const world = new QueueWorld()
  return world.run(async () => {
    await world.start(1)
    const process = world.clientMachine.process('worker')
    const io = { ...world.clientIo, ...process.io }
    const client = new ClusterClient(io, [{ host: 'm1', port: ADMIN_PORT }], 30_000, 'worker')
    const done = new Set<string>()
    const worker = await world.open<string>('q', {}, client)
    // The group and its commits survive the cut.
    const unflushed = { name: 'flush.before.ack', value: 'false' }
    await alterConfigs(client, { kind: 'topic', name: 'q.delayed' }, [unflushed], false)
    worker.work(({ value }) => done.add(value))
    const addDelayed = async (values: readonly string[]): Promise<void> => {
      const adder = await world.open<string>('q')
      for (const value of values) await adder.add(value, { delayMs: 1_000 })
      await adder.close()
    }
    await addDelayed(['a', 'b', 'c'])
    await world.until(() => done.size === 3)

    process.freeze()
    world.node(1).machine.powerCut(0)
    world.node(1).machine.powerOn()
    await world.start(1)
    expect(await world.countRecords('q.delayed'), 'the cut has lost records').toBeLessThan(3)
    await addDelayed(['d', 'e', 'f', 'g'])
    process.thaw()

    await world.until(() => done.has('g'))
    await worker.close()
    expect([...done].sort()).toEqual(['a', 'b', 'c', 'd', 'e', 'f', 'g'])
  })
})

it.each([1.01, 1.04])(
  'a clock at %d times the speed errs once, not at each level',
  { tags: 'ci' },
  (rate) =>
    inWorld(async (world) => {
      const driftPpm = Math.round((rate - 1) * 1e6)
      const { io } = world.world.machine('drifting', { driftPpm }).process('worker')
      const address = { host: 'm1', port: ADMIN_PORT }
      const client = new ClusterClient({ ...world.clientIo, ...io }, [address], 30_000, 'worker')
      const [queue, worker] = [
        await world.open<number>('q'),
        await world.open<number>('q', {}, client),
      ]
      const [{ clock }, delayMs, errorsMs] = [world.clientIo, 1_870, [] as number[]]
      worker.work(({ value: dueMs }) => errorsMs.push(clock.wallMs() - dueMs))
      await world.sleep(10_000)
      for (let count = 1; count <= 5; count++) {
        await queue.add(clock.wallMs() + delayMs, { delayMs })
        await world.until(() => errorsMs.length === count)
      }
      expect(Math.min(...errorsMs)).toBeGreaterThan((1 - rate) * delayMs)
      expect(Math.max(...errorsMs)).toBeLessThan(500)
    })(),
)
