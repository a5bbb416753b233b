/** @module-tag ci */
import { expect, it, onTestFinished, vi } from 'vitest'
import { LogError } from '#storage/log'
import { FetchLoop } from '#client/consumer'
import { ReplicatedMachine } from '#libraries/replicated-log'
import {
  deleteAllRecords,
  expectLostJobsToReturn,
} from '../../../src/libraries/queue/rows-suite.fixture.ts'
import { DAY_MS } from '../../../src/libraries/queue/state/rows.ts'
import { version1Of } from '../../../src/libraries/queue/state/version-1.fixture.ts'
import { newIdClaim, newJob } from '../../../src/libraries/queue/storage/job-record.ts'
import { JobStore } from '../../../src/libraries/queue/storage/job-store.ts'
import { layoutOf } from '../../../src/libraries/queue/storage/layout.ts'
import { readSizeLimits } from '../../../src/libraries/queue/storage/setup.ts'
import { inWorld } from '../queue-world.fixture.ts'

it(
  'a lost job of a migrated queue runs once when it is added again',
  inWorld(async (world) => {
    const open = () => world.open<string>('q')
    await open()
    await version1Of(world.client(), 'q')
    return expectLostJobsToReturn(
      { client: world.client(), open, sleep: (ms) => world.sleep(ms) },
      'records',
    )
  }),
)

it(
  'a job that is lost while it runs, or after it was found once, runs when it is added again',
  inWorld(async (world) => {
    const [queue, program, ran] = [await world.open('q'), world.program(), [] as unknown[]]
    await queue.add('first', { id: 'runs' })
    ;(await world.open('q', {}, program.client)).work(() => new Promise(() => ran.push('first')))
    await world.until(() => ran.length > 0)
    queue.work(({ value }) => ran.push(value))
    await queue.add('lost', { id: 'found', delayMs: DAY_MS })
    for (const id of ['runs', 'found']) await queue.add('duplicate', { id })
    await world.sleep(10_000)
    await deleteAllRecords(world.client(), 'q')
    program.kill()
    const [client, layout] = [world.client(), layoutOf('q')]
    const claim = newIdClaim(client.io.entropy, 'found', client.io.clock.wallMs())
    const erased = { ...newJob('found', null), claim }
    await new JobStore(client, layout, await readSizeLimits(client, layout)).add(erased)
    for (const id of ['runs', 'found']) await queue.add(id, { id })
    await world.sleep(10_000)
    expect(ran).toEqual(['first', 'runs', 'found'])
  }),
)

it(
  'deleted jobs are not counted',
  inWorld(async (world) => {
    const [queue, worker] = [await world.open('q'), await world.open('q')]
    await queue.add('', { delayMs: 100 })
    worker.work(() => {})
    await queue.idle({ delayed: true })
    await worker.close()
    for (const delayMs of [0, 100]) await queue.add('', { delayMs })
    await deleteAllRecords(world.client(), 'q')
    expect(await queue.counts()).toEqual({ waiting: 0, delayed: 0, dead: 0 })
  }),
)

it(
  'lost jobs hold up no schedule, and are forgotten unless they were added again with a delay',
  inWorld(async (world) => {
    const earlier = await world.open('q', {}, world.program(-2 * DAY_MS).client)
    for (const id of ['gone', 'again']) await earlier.add('lost', { id })
    const [queue, ran] = [await world.open('q'), [] as unknown[]]
    await queue.schedule('s', { everyMs: 300 * DAY_MS, overlap: false }, 'scheduled')
    await queue.runSchedule('s')
    await deleteAllRecords(world.client(), 'q')
    await queue.add('again', { id: 'again', delayMs: 100_000 })
    queue.work(({ value }) => ran.push(value))
    await world.sleep(90_000)
    expect([await queue.get('gone'), ran]).toEqual([null, ['scheduled']])
    await world.sleep(20_000)
    expect([ran, world.reports]).toEqual([['scheduled', 'again'], []])
  }),
)

it(
  'without conditional commits, a job runs that is added while its lost original is being forgotten',
  inWorld(async (world) => {
    const earlier = await world.open('q', {}, world.program(-2 * DAY_MS).client)
    await earlier.add('lost', { id: 'a' })
    await deleteAllRecords(world.client(), 'q')
    const [queue, adder, ran] = [await world.open('q'), await world.open('q'), [] as unknown[]]
    const realCommit = Reflect.get(ReplicatedMachine.prototype, 'commit')
    const commits = vi.spyOn(ReplicatedMachine.prototype, 'commit')
    onTestFinished(() => commits.mockRestore())
    commits.mockImplementation(async function (this: unknown, change, options) {
      if ((change as { type: string }).type !== 'forgetOverdue' || options?.ifEnd === undefined)
        return Reflect.apply(realCommit, this, [change, options])
      await adder.add('again', { id: 'a', delayMs: 5_000 })
      throw new LogError('UNSUITABLE', 'Apache Kafka has no conditional commit')
    })
    queue.work(({ value }) => ran.push(value))
    await world.sleep(90_000)
    expect([ran, world.reports]).toEqual([['again'], []])
  }),
)

it(
  "beside a worker, a program's first cancel reads no job, and still stops that of a failed add",
  inWorld(async (world) => {
    const [queue, client, layout] = [await world.open('q'), world.client(), layoutOf('q')]
    const [nowMs, delayMs] = [client.io.clock.wallMs(), DAY_MS]
    const store = new JobStore(client, layout, await readSizeLimits(client, layout))
    const claim = newIdClaim(client.io.entropy, 'r0', nowMs)
    await store.add({ ...newJob('r0', null, nowMs + delayMs), claim })
    await queue.add('plain', { delayMs })
    await Promise.all(
      Array.from({ length: 1_100 }, (_, at) => queue.add('', { id: `r${at}`, delayMs })),
    )
    queue.work(() => {})
    await world.sleep(25_000)
    const scans = vi.spyOn(FetchLoop.prototype, 'run')
    const answers = [await (await world.open('q')).cancel('r0'), scans.mock.calls.length]
    scans.mockRestore()
    expect(answers).toEqual([true, 0])
    for await (const { id } of queue.jobs('delayed')) expect(id).not.toBe('r0')
  }),
)

it(
  "a lost job's replacement waits for its delay, and not for its adder's clock",
  inWorld(async (world) => {
    const ahead = await world.open('q', {}, world.program(3_600_000).client)
    await ahead.add('lost', { id: 'a', delayMs: 20_000 })
    await deleteAllRecords(world.client(), 'q')
    const [queue, ran] = [await world.open('q'), [] as unknown[]]
    await queue.add('again', { id: 'a' })
    queue.work(({ value }) => ran.push(value))
    await world.sleep(15_000)
    expect(ran).toEqual([])
    await world.sleep(15_000)
    expect(ran).toEqual(['again'])
  }),
)

it.each([0, 3_600_000])(
  "a lost retry's replacement waits for its backoff, if its worker's clock was %i ms ahead",
  (aheadMs) =>
    inWorld(async (world) => {
      const adder = await world.open('q', {}, world.program(60_000).client)
      const worker = await world.open('q', {}, world.program(aheadMs).client)
      await adder.add('lost', { id: 'a' })
      worker.work(() => Promise.reject(new Error('planted')), { pauseMs: 30_000 })
      await world.sleep(5_000)
      await worker.close()
      await deleteAllRecords(world.client(), 'q')
      const [queue, ran] = [await world.open('q'), [] as unknown[]]
      await queue.add('again', { id: 'a' })
      queue.work(({ value }) => ran.push(value))
      await world.sleep(15_000)
      expect(ran).toEqual([])
      await world.sleep(25_000)
      expect(ran).toEqual(['again'])
    })(),
)

it(
  'a copy does not start if its job is cancelled while its permission is on the way',
  inWorld(async (world) => {
    const [queue, client, layout] = [await world.open('q'), world.client(), layoutOf('q')]
    await queue.pause()
    await queue.resume()
    const [id, ran] = [await queue.add('copy'), [] as unknown[]]
    const store = new JobStore(client, layout, await readSizeLimits(client, layout))
    await store.add(newJob(id, Buffer.from('"copy"'), client.io.clock.wallMs() + DAY_MS))
    const realCommit = Reflect.get(ReplicatedMachine.prototype, 'commit')
    const commits = vi.spyOn(ReplicatedMachine.prototype, 'commit')
    onTestFinished(() => commits.mockRestore())
    let isCancelled: boolean | undefined
    commits.mockImplementation(async function (this: unknown, change, options) {
      const result = await Reflect.apply(realCommit, this, [change, options])
      if ((change as { type: string }).type === 'start') isCancelled ??= await queue.cancel(id)
      return result
    })
    queue.work(({ value }) => ran.push(value))
    await world.sleep(20_000)
    expect([isCancelled, ran]).toEqual([true, []])
  }),
)
