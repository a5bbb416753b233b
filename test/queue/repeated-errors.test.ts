import { expect, it } from 'vitest'
import { FinalError, QueueError } from '../../src/libraries/queue/errors.ts'
import type { QueueErrorCode } from '../../src/libraries/queue/errors.ts'
import { inWorld } from './queue-world.fixture.ts'
import { RepeatedErrors } from '../../src/libraries/queue/repeated-errors.ts'

it(
  'onError hears of an outage once a minute, and of each failure of a job',
  { tags: 'ci' },
  inWorld(async (world) => {
    const queue = await world.open('q')
    const codes = () => world.reports.splice(0).map(({ code }) => code)
    for (let count = 0; count < 2; count++) queue.work(() => Promise.reject(new FinalError('no')))
    await queue.add('', { id: 'id' })
    await queue.idle()
    await queue.retryDeadLetters()
    await queue.idle()
    expect(codes()).toEqual(['JOB_DEAD', 'JOB_DEAD'])
    // Until both workers have their partitions, which they lose after a minute's outage.
    await world.sleep(5_000)
    world.node(1).kill()
    // The group's notice names a cause of its own, and both workers share one.
    for (const texts of [['m1:9092'], ['m1:9092', 'no partition'], ['m1:9092', 'no partition']]) {
      await world.sleep(60_000)
      expect(world.reports.splice(0).map(String)).toEqual(
        texts.map((it) => expect.stringContaining(it)),
      )
    }
  }),
)

it(
  'onError hears of a second outage that begins soon after the first',
  { tags: 'ci' },
  inWorld(async (world) => {
    const queue = await world.open('q')
    let doneCount = 0
    queue.work(() => {
      doneCount++
    })
    for (const outage of [1, 2, 3]) {
      await queue.add('')
      await world.until(() => doneCount === outage)
      world.reports.length = 0
      world.node(1).kill()
      await world.sleep(8_000)
      expect(world.reports.map(({ code }) => code)).toContain('UNAVAILABLE')
      await world.start(1)
    }
  }),
)

/** @param eventsAt for each second: `x` is a failure, and `j` a job that starts */
function secondsReported(code: QueueErrorCode, eventsAt: string): number[] {
  const seconds: number[] = []
  let second = 0
  const errors = new RepeatedErrors({ monotonicMs: () => second * 1_000 }, () =>
    seconds.push(second),
  )
  for (; second < eventsAt.length; second++) {
    if (eventsAt[second] === 'x') errors.report(new QueueError(code, 'a fault'))
    if (eventsAt[second] === 'j') errors.noteJob()
  }
  return seconds
}

it.each<[string, QueueErrorCode, string, number[]]>([
  ['a lasting outage is reported once a minute', 'UNAVAILABLE', 'x.'.repeat(62), [0, 60, 120]],
  ['an outage after a quiet time is a new one', 'UNAVAILABLE', 'xxx.......xxx', [0, 10]],
  ['an outage after a job is a new one', 'UNAVAILABLE', 'xxxxxxjxxxxxxxx', [0, 7]],
  ['jobs beside an outage cause no flood', 'UNAVAILABLE', 'xj'.repeat(7), [0, 6, 12]],
  ['a fault that jobs do not end waits its minute', 'NOT_ALLOWED', 'xj........'.repeat(7), [0, 60]],
])('%s', (_, code, eventsAt, seconds) => {
  expect(secondsReported(code, eventsAt)).toEqual(seconds)
})
