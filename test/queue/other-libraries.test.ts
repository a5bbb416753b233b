import { inspect } from 'node:util'
import { expect, it } from 'vitest'
import { RetryError } from '../../src/libraries/queue/errors.ts'
import { failureOf, inWorld, lettersOf } from './queue-world.fixture.ts'

it(
  "calls in BullMQ's form are refused with ours, and a callback's extra arguments are not",
  inWorld(async (world) => {
    const queue = await world.open('q')
    const mistakes = [
      [
        () => queue.add('welcome', { id: '42' }, { delay: 5_000 }),
        /add\(value, options\).*delayMs/,
      ],
      [() => queue.add('welcome', {}, { repeat: { every: 1_000 } }), /of schedule/],
      [() => queue.add('welcome', undefined, { delayMs: 5_000 }), /add\(value, options\)/],
      [() => queue.addIfAbsent('welcome', { id: '42' }, { attempts: 3 }), /attempts of work/],
      [() => queue.add('welcome', { to: 'a' } as never), /add\(value, options\)/],
      [() => queue.add({}, { jobId: 'a' } as never), /id of add/],
      [() => queue.schedule('a', { cron: '0 3 * * *' }, {}, { tz: 'Asia/Tokyo' }), /timeZone/],
    ] as const
    for (const [call, advice] of mistakes) {
      const refusal = { code: 'INVALID_ARGUMENT', message: expect.stringMatching(advice) }
      expect(await failureOf(call())).toMatchObject(refusal)
    }
    expect([(await queue.counts()).waiting, await queue.schedules()]).toEqual([0, []])

    const extras = [0, null, ['a'], new Map(), () => {}, {}, { listen() {} }, { delay: undefined }]
    await Promise.all(extras.map((extra) => queue.add('value', {}, extra)))
    expect((await queue.counts()).waiting).toBe(extras.length)
  }),
)

it(
  'each call refuses options that it does not have',
  inWorld(async (world) => {
    const queue = await world.open('q')
    const force = { forse: true } as never
    const calls = [
      queue.add({}, {}, force),
      ...(['get', 'history', 'cancel', 'runNow', 'removeSchedule', 'runSchedule'] as const).map(
        (it) => queue[it]('a', force),
      ),
      ...(['counts', 'schedules', 'pause', 'resume', 'isPaused'] as const).map((it) =>
        queue[it](force),
      ),
      ...(['idle', 'erase', 'close'] as const).map((it) => queue[it](force)),
      queue.result('a', force),
      queue.jobs('waiting', force).next(),
      queue.deadLetters(force).next(),
      queue.retryDeadLetters([], force),
      queue.deleteDeadLetters([], force),
    ]
    const refusal = { code: 'INVALID_ARGUMENT', message: expect.stringContaining("'forse'") }
    expect(await Promise.all(calls.map(failureOf))).toMatchObject(calls.map(() => refusal))
    expect(() => new RetryError('busy', { delay: 5_000 } as never)).toThrow("'delayMs'")
  }),
)

it(
  'a handler that reads job.data fails, and its job stays. One that logs, copies, tests or sets it does not',
  inWorld(async (world) => {
    const queue = await world.open('q')
    const seen: unknown[] = []
    const handler = (job: { value: unknown; data?: unknown }): void => {
      if (job.value === 'reads') return void seen.push(job.data)
      seen.push('data' in job, job instanceof Object, { ...job }.value)
      seen.push([inspect(job), JSON.stringify(job)].every((it) => it.includes('adapts')))
      seen.push(Object.assign(job, { data: 1 }).data)
    }
    queue.work(handler, { attempts: 1 })
    await Promise.all([queue.add('reads'), queue.add('adapts')])
    await queue.idle()
    expect(seen).toEqual([false, true, 'adapts', true, 1])
    expect(await lettersOf(queue)).toMatchObject([
      { value: 'reads', error: expect.stringContaining('Read job.value') },
    ])
  }),
)
