/** Jobs that `cancelAll` must leave alone, although a mark covers a record of theirs. */
import { afterEach, expect, test, vi } from 'vitest'
import { Producer } from '#client/producer'
import { SharedState } from '../../src/libraries/queue/state/shared-state.ts'
import { findBacklogs, readJobs } from '../../src/libraries/queue/storage/backlog.ts'
import { encodeJob } from '../../src/libraries/queue/storage/job-record.ts'
import { JobStore } from '../../src/libraries/queue/storage/job-store.ts'
import { layoutOf } from '../../src/libraries/queue/storage/layout.ts'
import { inWorld } from './queue-world.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

test(
  'a dead letter with all headers of its record, as a broker writes it, runs when it is retried',
  { tags: 'ci' },
  inWorld(async (world) => {
    const queue = await world.open<string>('q', { partitions: 1 })
    await queue.add('x')
    const client = world.client()
    const options = { acks: -1, codec: 'gzip', compressionLevel: null, idempotence: 'off' } as const
    const producer = await Producer.open(client, 'dlq.q', options)
    for await (const page of readJobs(client, await findBacklogs(client, layoutOf('q'), 'waiting')))
      for (const { job } of page) producer.add(encodeJob(job))
    await producer.flush()
    await queue.cancelAll()
    const ran: string[] = []
    queue.work(({ value }) => void ran.push(value))
    expect(await queue.retryDeadLetters()).toBe(1)
    await world.sleep(10_000)
    expect(ran).toEqual(['x'])
  }),
)

test(
  'a job runs if its start is recorded before cancelAll, and the answer is lost',
  { tags: 'ci' },
  inWorld(async (world) => {
    const queue = await world.open<string>('q', { partitions: 1 })
    const other = await world.open<string>('q')
    await queue.cancelAll()
    const gate = Promise.withResolvers<void>()
    let takeCount = 0
    // oxlint-disable-next-line typescript/unbound-method -- it is called with its object
    const { commitIfMachineOpen } = SharedState.prototype
    vi.spyOn(SharedState.prototype, 'commitIfMachineOpen').mockImplementation(async function (
      this: SharedState,
      ...given
    ) {
      const result = await commitIfMachineOpen.apply(this, given)
      if (given[0] === 'start' && takeCount++ === 0) {
        await gate.promise
        return null
      }
      return result
    })
    const ran: string[] = []
    queue.work(({ value }) => void ran.push(value))
    await queue.add('x', { id: 'a' })
    await world.until(() => takeCount > 0)
    await other.cancelAll()
    await world.sleep(1_000)
    gate.resolve()
    await world.sleep(60_000)
    expect([ran, (await other.get('a'))?.state]).toEqual([['x'], 'done'])
  }),
)

test(
  'a running job keeps its retry if its worker dies before it accepts the record',
  { tags: 'ci' },
  inWorld(async (world) => {
    const other = await world.open<string>('q', { partitions: 1 })
    const { client, kill } = world.program()
    const queue = await world.open<string>('q', {}, client)
    const gate = Promise.withResolvers<void>()
    let hasStarted = false
    queue.work(
      async () => {
        hasStarted = true
        await gate.promise
        throw new Error('no')
      },
      { pauseMs: 120_000 },
    )
    await other.add('x', { id: 'a' })
    await world.until(() => hasStarted)
    expect(await other.cancelAll()).toBe(0)
    await world.sleep(3_000)
    // oxlint-disable-next-line typescript/unbound-method -- it is called with its object
    const { requeue } = JobStore.prototype
    vi.spyOn(JobStore.prototype, 'requeue').mockImplementationOnce(async function (
      this: JobStore,
      job,
    ) {
      await requeue.call(this, job)
      return new Promise(kill)
    })
    gate.resolve()
    await world.sleep(1_000)
    const ran: string[] = []
    other.work(({ value }) => void ran.push(value))
    await world.sleep(200_000)
    expect([ran, (await other.get('a'))?.state]).toEqual([['x'], 'done'])
  }),
)
