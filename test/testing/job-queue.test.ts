/** `highwater/queue` on a test cluster. A delay that is not skipped would outlast each test. */
import { EventEmitter, on } from 'node:events'
import { expect, onTestFinished, test, vi } from 'vitest'
import { FinalError, openQueue } from '#libraries/queue/package'
import type { Job, Queue, QueueOptions } from '#libraries/queue/package'
import { cluster } from './clusters.fixture.ts'

const HOUR_MS = 3_600_000

interface Mails {
  readonly queue: Queue<string>
  /** The value and the attempt of the next job that starts. It needs no timer. */
  readonly next: () => Promise<string>
  /** The reports of errors that would not pass by themselves. */
  readonly troubles: string[]
}

async function work(
  settings: QueueOptions<string>,
  handler: (job: Job<string>) => unknown = () => {},
): Promise<Mails> {
  const troubles: string[] = []
  const queue = await openQueue<string>('mails', {
    ...settings,
    onError: ({ code, message }) => /^(JOB_|UNAVAILABLE)/.test(code) || troubles.push(message),
  })
  onTestFinished(() => queue.close())
  const events = new EventEmitter()
  const starts = on(events, 'start')
  const run = (job: Job<string>): unknown => {
    events.emit('start', `${job.value} ${job.attempt}`)
    return handler(job)
  }
  queue.work(run, { pauseMs: HOUR_MS })
  return { queue, next: async () => String((await starts.next()).value), troubles }
}

function failOnce({ value, attempt }: Job<string>): void {
  if (value === 'flaky' && attempt === 1) throw new Error('The provider is down')
}

test(
  'a skip ends the delays and pauses that it covers, under fake timers too',
  { tags: 'ci' },
  async () => {
    vi.useFakeTimers({ now: 0 })
    onTestFinished(() => void vi.useRealTimers())
    const kafka = await cluster({ brokers: 1 })
    const { queue, next } = await work(kafka.settingsFor('queue'), failOnce)
    await queue.add('tomorrow', { delayMs: 24 * HOUR_MS })
    await queue.add('flaky')
    expect(await next()).toBe('flaky 1')
    await kafka.time.skip('1h')
    expect(await next()).toBe('flaky 2')
    await kafka.time.skip('23h')
    expect(await next()).toBe('tomorrow 1')
  },
)

test('a skip makes a schedule due, and a reset ends it and a pause', { tags: 'ci' }, async () => {
  const kafka = await cluster({ brokers: 1 })
  const { queue, next } = await work(kafka.settingsFor('queue'))
  await queue.schedule('report', { cron: '@yearly' }, 'report')
  await kafka.time.skip('366d')
  expect(await next()).toBe('report 1')
  await queue.pause()
  await kafka.reset()
  await queue.add('mail', { id: 'a' })
  expect([await next(), await queue.schedules()]).toEqual(['mail 1', []])
})

test('a job that runs during a skip keeps its lock', async () => {
  const kafka = await cluster({ brokers: 1 })
  const { promise: finished, resolve: finish } = Promise.withResolvers<void>()
  const { queue, next } = await work(kafka.settingsFor('queue'), () => finished)
  await queue.add('long')
  await next()
  await kafka.time.skip('1h')
  finish()
  await kafka.group('mails').caughtUp()
  await queue.add('last')
  expect(await next()).toBe('last 1')
})

test(
  'with TLS, a login and few permissions, an open queue outlasts a reset',
  { tags: 'ci' },
  async () => {
    const allow = ['read', 'write', 'delete', 'describe-configs'] as const
    const kafka = await cluster({
      tls: true,
      sasl: { mechanism: 'SCRAM-SHA-256' },
      acls: [
        { user: 'shop', topic: 'mails*', allow },
        { user: 'shop', topic: 'dlq.mails', allow },
        { user: 'shop', group: 'mails*', allow: ['read', 'describe-configs'] },
      ],
    })
    await (await openQueue('mails', kafka.settingsFor('queue'))).close()
    const { queue, next, troubles } = await work(
      kafka.settingsFor('queue', 'shop'),
      ({ value }) => {
        if (value === 'bad') throw new FinalError('No such user')
      },
    )
    for (const round of ['first', 'second']) {
      await queue.add(round, { delayMs: HOUR_MS })
      await queue.add('forgotten', { delayMs: 1.5 * HOUR_MS })
      await queue.add('bad')
      expect(await next()).toBe('bad 1')
      await kafka.time.skip('1h')
      expect(await next()).toBe(`${round} 1`)
      await kafka.group('mails').caughtUp()
      expect(await kafka.topic('dlq.mails').values()).toEqual(['"bad"'])
      await kafka.reset()
    }
    expect(troubles).toEqual([])

    await queue.close()
    await kafka.reset()
    await kafka.createTopics(['mails'])
  },
)

test('with only the addresses, delays pass in real time', { tags: 'ci' }, async () => {
  const kafka = await cluster({ brokers: 1 })
  const adder = await openQueue('mails', { brokers: kafka.addresses })
  onTestFinished(() => adder.close())
  await adder.add('before the skip', { delayMs: HOUR_MS })
  // From now on the brokers' clock is far ahead of the queue's.
  await kafka.time.skip('8 days')
  const { queue, next } = await work({ brokers: kafka.addresses })
  await queue.add('after the skip', { delayMs: HOUR_MS })
  for (const value of ['soon', 'next']) {
    await queue.add(value, { delayMs: 200 })
    expect(await next()).toBe(`${value} 1`)
  }
})
