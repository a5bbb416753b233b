/** A worker with one slot records a job's end in one commit with the next job's start. */
import { afterEach, describe, expect, it, vi } from 'vitest'
import { ShareSession } from '#client/consumer'
import { QueueError } from '../../../src/libraries/queue/errors.ts'
import { SharedState } from '../../../src/libraries/queue/state/shared-state.ts'
import { JobStore } from '../../../src/libraries/queue/storage/job-store.ts'
import { inWorld } from '../queue-world.fixture.ts'
import { Program } from './program.fixture.ts'

afterEach(() => void vi.restoreAllMocks())

function failNextEnd(): void {
  const outage = new QueueError('UNAVAILABLE', 'an outage')
  vi.spyOn(SharedState.prototype, 'record').mockRejectedValueOnce(outage)
}

describe.each([
  ['at once', () => {}],
  ['at the second attempt', failNextEnd],
])('a job whose end is recorded %s does not run again', { tags: 'ci' }, (_, onFirstJob) => {
  it.each([{ id: 'b' }, {}])(
    'if the next one, with the options %o, crashes the process',
    (options) =>
      inWorld(async (world) => {
        const [queue, program, ran] = [
          await world.open<string>('q'),
          new Program(world),
          [] as string[],
        ]
        await queue.add('a', { id: 'a' })
        await queue.add('b', options)
        await queue.add('c', { id: 'c' })
        ;(await program.open()).work(({ value }) =>
          ran.push(value) === 1 ? onFirstJob() : program.process.kill(),
        )
        await world.until(() => ran.length === 2)
        queue.work(({ value }) => ran.push(value))
        await queue.idle()
        expect(ran.sort()).toEqual(['a', 'b', 'b', 'c'])
      })(),
  )

  it(
    'if the next record is its second copy',
    inWorld(async (world) => {
      const [queue, ran] = [await world.open<string>('q'), [] as string[]]
      vi.spyOn(JobStore.prototype, 'add').mockImplementationOnce(async function (
        this: JobStore,
        job,
      ) {
        await Promise.all([this.add(job), this.add(job)])
      })
      for (const id of 'ab') await queue.add(id, { id })
      queue.work(({ value }) => ran.push(value) === 1 && onFirstJob())
      await queue.idle()
      expect(ran).toEqual(['a', 'b'])
    }),
  )
})

describe("a job's end is recorded", { tags: 'ci' }, () => {
  it.each([
    ['at once if no other job waits', 'a', 50, {}],
    [
      'at once if the rate limit allows no other job',
      'ab',
      50,
      { rateLimit: { jobs: 1, perMs: 9_000 } },
    ],
    ['after half a second if the next fetch gets no answer', 'ab', 550, {}],
  ])('%s', (_, ids, waitMs, options) =>
    inWorld(async (world) => {
      const queue = await world.open<string>('q')
      for (const id of ids) await queue.add(id, { id })
      await new Promise((resolve) => {
        queue.work(() => {
          resolve(vi.spyOn(ShareSession.prototype, 'fetch').mockReturnValue(new Promise(() => {})))
        }, options)
      })
      await world.sleep(waitMs)
      expect(await queue.get('a')).toMatchObject({ state: 'done' })
    })(),
  )
})
