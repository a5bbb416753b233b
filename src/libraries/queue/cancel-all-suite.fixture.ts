/** What `cancelAll` promises. It runs in the simulated world, and on real brokers. */
import { expect } from 'vitest'
import { FinalError, RetryError } from './errors.ts'
import { expectCounts, until } from './rows-suite.fixture.ts'
import type { Site } from './rows-suite.fixture.ts'

const HOUR_MS = 3_600_000

export const CANCEL_ALL_TESTS: Record<string, (site: Site) => Promise<void>> = {
  async 'cancelAll empties a paused queue, frees its ids, and leaves schedules and dead letters'(
    site,
  ) {
    const [queue, worker] = [await site.open({ keepHistoryMs: HOUR_MS }), await site.open()]
    const ran: string[] = []
    worker.work(({ value }) => {
      if (value === 'dies') throw new FinalError(value)
      ran.push(value)
    })
    await queue.schedule('yearly', { cron: '@yearly', overlap: false }, 'scheduled')
    await queue.add('dies')
    await queue.idle()
    await queue.pause()
    await queue.runSchedule('yearly')
    const ids: string[] = []
    for (const delayMs of [0, 1_500, HOUR_MS]) {
      ids.push(await queue.add('old', { delayMs }))
      for (let count = 0; count < 2; count++) await queue.add('old', { delayMs, id: `${delayMs}` })
    }
    expect(await queue.cancel(await queue.add('old', { delayMs: HOUR_MS }))).toBe(true)
    const result = queue.result('0').catch(({ code }) => code)
    await until(site, async () => (await queue.counts()).delayed === 2)
    await site.sleep(1_000)

    // Apache Kafka lets the worker receive one job after the pause, and the next may count as taken.
    expect((await site.client.any()).isHighwater ? [7] : [6, 7]).toContain(await queue.cancelAll())
    await expectCounts(queue, { waiting: 0, delayed: 0 })
    expect([await result, (await worker.get(`${HOUR_MS}`))?.state]).toEqual([
      'JOB_CANCELLED',
      'cancelled',
    ])
    for (const id of [...ids, '0']) expect(await queue.cancel(id)).toBe(false)
    expect([await queue.cancelAll(), await queue.isPaused()]).toEqual([0, true])

    expect(await queue.addIfAbsent('new', { id: '0' })).toBe(true)
    await queue.add('later', { delayMs: 1_500 })
    expect(await queue.runSchedule('yearly')).not.toBeNull()
    await queue.resume()
    await queue.idle({ delayed: true })
    expect(ran.sort()).toEqual(['later', 'new', 'scheduled'])
    expect(await queue.counts()).toEqual({ waiting: 0, delayed: 0, dead: 1 })
  },

  async 'cancelAll cancels a job in backoff, but a running job goes on and is retried'(site) {
    const queue = await site.open()
    const [ran, gate] = [[] as string[], Promise.withResolvers<void>()]
    await queue.add('backs off')
    await queue.add('runs')
    await queue.add('runs with a row', { id: 'row' })
    queue.work(
      async ({ value, attempt }) => {
        ran.push(`${value} ${attempt}`)
        if (value === 'backs off') throw new RetryError(value, { delayMs: 20_000 })
        await gate.promise
        if (attempt === 1) throw new Error(value)
      },
      { concurrency: 2, pauseMs: 300 },
    )
    await until(site, () => ran.length === 3)
    for (let count = 0; count < 5; count++) await queue.add('waits')
    expect(await queue.cancelAll()).toBe(6)
    expect(await queue.counts()).toMatchObject({ waiting: 2, delayed: 0 })
    expect((await queue.get('row'))?.state).toBe('running')
    gate.resolve()
    await queue.idle({ delayed: true })
    expect(ran.slice(3).sort()).toEqual(['runs 2', 'runs with a row 2'])
  },
}
