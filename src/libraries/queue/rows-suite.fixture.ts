/** What a queue with rows promises. It runs in the simulated world, and on real brokers. */
import { expect, vi } from 'vitest'
import type { ClusterClient } from '#client'
import { deleteRecords, deleteTopics } from '#client/admin'
import { partitionsOf } from '#client/offsets'
import type { Queue, QueueOptions } from './api.ts'
import { FinalError } from './errors.ts'
import { RowTable } from './state/row-table.ts'
import { findBacklogs, readJobs } from './storage/backlog.ts'
import { JobStore } from './storage/job-store.ts'
import { layoutOf } from './storage/layout.ts'
import { readSizeLimits } from './storage/setup.ts'
import { LeaderClocks } from './worker/leader-clocks.ts'

export interface Site {
  /** Each call stands for another program of the same queue. */
  open(options?: Pick<QueueOptions, 'keepHistoryMs'>): Promise<Queue<string>>
  readonly client: ClusterClient
  sleep(delayMs: number): Promise<unknown>
}

const HOUR_MS = 3_600_000

export async function until(site: Site, holds: () => unknown): Promise<void> {
  for (let count = 0; !(await holds()); count++) {
    expect(count, String(holds)).toBeLessThan(1_200)
    await site.sleep(100)
  }
}

function statesOf(queue: Queue<string>, ids: readonly string[]) {
  return Promise.all(ids.map(async (id) => (await queue.get(id))?.state))
}

export async function expectCounts(
  queue: Queue<string>,
  expected: { waiting: number; delayed: number },
) {
  expect(await queue.counts()).toMatchObject(expected)
  const listed = { waiting: 0, delayed: 0 }
  for (const list of ['waiting', 'delayed'] as const)
    for await (const _ of queue.jobs(list)) listed[list] += 1
  expect(listed).toEqual(expected)
}

export async function deleteAllRecords(client: ClusterClient, name: string): Promise<void> {
  const partitions = await partitionsOf(client, [name, `${name}.delayed`], null)
  await deleteRecords(
    client,
    partitions.map((it) => ({ ...it, newStart: -1 })),
  )
}

export async function expectLostJobsToReturn(site: Site, loss: 'records' | 'topic') {
  const first = await site.open()
  await first.add('lost', { id: 'waiting' })
  await first.add('lost', { id: 'delayed', delayMs: loss === 'records' ? HOUR_MS : 0 })
  await first.close()
  if (loss === 'records') await deleteAllRecords(site.client, first.name)
  else await deleteTopics(site.client, [{ name: first.name }])
  await site.sleep(1_000)
  const [queue, ran] = [await site.open(), [] as string[]]
  await queue.add('kept', { id: 'kept', delayMs: HOUR_MS })
  for (const id of ['waiting', 'waiting', 'delayed', 'delayed', 'kept'])
    await queue.add('again', { id })
  for (const it of [queue, await site.open()])
    it.work(({ id, value }) => ran.push(`${id} ${value}`) && site.sleep(500))
  await queue.idle()
  expect(ran.sort()).toEqual(['delayed again', 'waiting again'])
}

export const ROW_TESTS: Record<string, (site: Site) => Promise<void>> = {
  async 'get follows a job through each state, and cancel agrees with it'(site) {
    const queue = await site.open()
    const ids = ['done', 'dead', 'fails', 'runs', 'waits']
    for (const id of ids) expect(await queue.addIfAbsent(id, { id })).toBe(true)
    expect([await queue.addIfAbsent('', { id: 'waits' }), await queue.get('none')]).toEqual([
      false,
      null,
    ])
    const [ran, end] = [[] as string[], Promise.withResolvers<void>()]
    const handler = async ({ value }: { value: string }): Promise<void> => {
      ran.push(value)
      if (value === 'dead' && ran.length === 2) throw new FinalError('no')
      if (value === 'fails') throw new Error('later')
      if (value === 'runs') await end.promise
    }
    ;(await site.open()).work(handler, { pauseMs: HOUR_MS })
    try {
      await until(site, () => ran.length === 4)
      expect(await statesOf(queue, ids)).toEqual(['done', 'dead', 'delayed', 'running', 'waiting'])
      expect(await Promise.all(ids.map((id) => queue.cancel(id)))).toEqual([
        false,
        false,
        true,
        false,
        true,
      ])
      await queue.retryDeadLetters()
      expect(await statesOf(queue, ids)).toEqual([
        'done',
        'waiting',
        'cancelled',
        'running',
        'cancelled',
      ])
      expect(await queue.addIfAbsent('anew', { id: 'waits' })).toBe(true)
    } finally {
      end.resolve()
    }
    await queue.idle({ delayed: true })
    expect(ran.slice(4)).toEqual(['dead', 'anew'])
    expect(await statesOf(queue, ids)).toEqual(['done', 'done', 'cancelled', 'done', 'done'])
  },

  async 'the history has each attempt with its error or result, and each cancellation'(site) {
    const reader = await site.open()
    await expect(reader.history('a')).rejects.toMatchObject({ code: 'UNSUITABLE' })
    const queue = await site.open({ keepHistoryMs: HOUR_MS })
    const [flaky, large] = [await queue.add('flaky'), await queue.add('x'.repeat(5_000))]
    await reader.cancel(await queue.add('', { id: 'a' }))
    queue.work(({ value, attempt }) =>
      attempt === 1 ? Promise.reject(new Error('down')) : { value },
    )
    await queue.idle({ delayed: true })
    expect(await reader.history(flaky)).toMatchObject([
      { outcome: 'failed', attempt: 1, error: 'Error: down' },
      { outcome: 'done', attempt: 2, result: { value: 'flaky' }, startedMs: expect.any(Number) },
    ])
    expect((await reader.history(large))[1]).toMatchObject({ result: null, isResultOmitted: true })
    expect(await reader.history('a')).toMatchObject([{ outcome: 'cancelled' }])
    await site.open({ keepHistoryMs: 1_000 })
    await until(site, async () => (await reader.history(flaky)).length === 0)
  },

  async 'counts agree with the lists, before and after cancelled jobs and duplicates have moved'(
    site,
  ) {
    const queue = await site.open()
    await queue.pause()
    for (const id of ['a', 'b', 'c', 'c']) await queue.add('', { id })
    for (const id of ['a', 'd', 'e']) await queue.add('', { id, delayMs: 1_000 })
    for (const id of ['d', await queue.add('', { delayMs: 1_000 })]) await queue.cancel(id)
    await site.sleep(1_100)
    await expectCounts(queue, { waiting: 3, delayed: 1 })
    const worker = await site.open()
    await worker.isPaused()
    worker.work(() => {})
    await until(site, async () => (await queue.get('e'))?.state === 'waiting')
    await site.sleep(1_000)
    await worker.close()
    await expectCounts(queue, { waiting: 4, delayed: 0 })
  },

  'a job whose record was deleted runs once when it is added again': (site) =>
    expectLostJobsToReturn(site, 'records'),

  'a job whose topic was deleted runs once when it is added again': (site) =>
    expectLostJobsToReturn(site, 'topic'),

  async 'counts agree with the lists after a crash has left a clock probe and second copies'(site) {
    const [queue, { client }] = [await site.open(), site]
    const layout = layoutOf(queue.name)
    const store = new JobStore(client, layout, await readSizeLimits(client, layout))
    const { partitions } = await client.topic(layout.delayed)
    await new LeaderClocks(store).measureSkewMs(partitions[0]?.leaderId ?? -1)
    await queue.add('', { delayMs: HOUR_MS })
    await expectCounts(queue, { waiting: 0, delayed: 1 })
    await queue.cancel(await queue.add('', { id: 'a', delayMs: HOUR_MS }))
    for await (const page of readJobs(client, await findBacklogs(client, layout, 'delayed'))) {
      for (const { job } of page.filter((it) => it.job.id === 'a'))
        for (const dueMs of [0, job.dueMs]) await store.requeue({ ...job, dueMs })
    }
    await expectCounts(await site.open(), { waiting: 0, delayed: 1 })
  },

  async 'counting loads only some rows, and none while a worker runs'(site) {
    const queue = await site.open()
    await Promise.all(Array.from({ length: 12_000 }, (_, at) => queue.add('', { id: `${at}` })))
    for (const id of ['0', '11999']) await queue.add('', { id })
    const countLoadedRows = async (): Promise<number> => {
      const counter = await site.open()
      const writes = vi.spyOn(RowTable.prototype, 'set')
      const { waiting } = await counter.counts()
      const { length } = writes.mock.calls
      writes.mockRestore()
      expect(waiting).toBe(12_000)
      return length
    }
    expect(await countLoadedRows()).toBeLessThan(11_100)
    for (let index = 0; index < 64; index++) await queue.pause()
    queue.work(() => {})
    await site.sleep(2_000)
    await queue.pause()
    expect(await countLoadedRows()).toBe(0)
  },

  async 'a schedule without overlap adds no job until its last one has ended, and can be run now'(
    site,
  ) {
    const queue = await site.open()
    await queue.schedule('s', { everyMs: 1_000, overlap: false }, '')
    const id = await queue.runSchedule('s')
    expect([await statesOf(queue, [String(id)]), await queue.runSchedule('s')]).toEqual([
      ['waiting'],
      null,
    ])
    const [ran, end] = [[] as string[], Promise.withResolvers<void>()]
    queue.work((job) => ran.push(job.id) && end.promise, { concurrency: 5 })
    await until(site, () => ran.length > 0)
    await site.sleep(3_000)
    const during = [[...ran], (await queue.counts()).waiting]
    end.resolve()
    expect(during).toEqual([[id], 1])
    await until(site, () => ran.length > 2)
    await expect(queue.runSchedule('none')).rejects.toMatchObject({ code: 'INVALID_ARGUMENT' })
  },

  async 'jobs that fail together return at different times, and disposal closes the queue'(site) {
    const queue = await site.open()
    const ids = await Promise.all(['a', 'b', 'c', 'd', 'e'].map((id) => queue.add('', { id })))
    await expect(queue.idle({ signal: AbortSignal.abort('enough') })).rejects.toBe('enough')
    queue.work(() => Promise.reject(new Error('down')), { pauseMs: HOUR_MS, concurrency: 5 })
    await queue.idle()
    const jobs = await Promise.all(ids.map((id) => queue.get(id)))
    const minutes = jobs.map((it) => Math.round((Number(it?.dueMs) - Number(it?.sinceMs)) / 60_000))
    expect(minutes.filter((it) => it >= 60 && it <= 75)).toHaveLength(5)
    expect(new Set(minutes).size).toBeGreaterThan(2)
    await queue[Symbol.asyncDispose]()
    await expect(queue.idle()).rejects.toMatchObject({ code: 'CLOSED' })
  },
}
