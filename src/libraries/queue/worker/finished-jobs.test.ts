import { expect, it } from 'vitest'
import type { Clock } from '#foundation/io'
import { newJob } from '../storage/job-record.ts'
import type { JobRecord } from '../storage/job-record.ts'
import { FinishedJobs } from './finished-jobs.ts'
import type { DeliveredJob } from './finished-jobs.ts'
import type { Delivery } from './leader-session.ts'

function delivered(deliveryCount: number, offset = 0, more: Partial<JobRecord> = {}): DeliveredJob {
  const delivery = { deliveryCount, record: { offset }, partition: { topicId: 't', partition: 0 } }
  return { job: { ...newJob('a', Buffer.from('1')), ...more }, delivery: delivery as Delivery }
}

function afterAttempt(isDone: boolean) {
  const time = { nowMs: 0 }
  const finished = new FinishedJobs({ monotonicMs: () => time.nowMs } as Clock)
  const task = delivered(1)
  finished.add(task, isDone)
  return { finished, task, time }
}

it.for<[string, DeliveredJob, ifDone: boolean, ifFailed: boolean]>([
  ['the same record again', delivered(2), true, true],
  ['a later record that is delivered again', delivered(2, 5), true, false],
  ["another worker's copy", delivered(1, 5, { interruptions: 1 }), true, false],
  ['a new job with that id and value', delivered(1, 5), false, false],
  ['a job with another value', delivered(2, 0, { value: Buffer.from('2') }), false, false],
  ['the next attempt', delivered(2, 5, { attempts: 1 }), false, false],
])('a worker knows whether %s repeats an attempt that it has finished', ([, next, ...wanted]) => {
  const answers = [true, false].map((it) => afterAttempt(it).finished.isRedeliveryOfFinished(next))
  expect(answers).toEqual(wanted)
})

it('a finished job is remembered until the leader confirms it, and for 15 minutes at most', () => {
  const confirmed = afterAttempt(true)
  confirmed.finished.confirm(delivered(1, 5))
  expect(confirmed.finished.isDone(confirmed.task)).toBe(true)
  confirmed.finished.confirm(confirmed.task)
  expect(confirmed.finished.isDone(confirmed.task)).toBe(false)

  const { finished, time } = afterAttempt(true)
  const isKnownAt = (nowMs: number): boolean => {
    time.nowMs = nowMs
    return finished.isRedeliveryOfFinished(delivered(2))
  }
  expect([isKnownAt(899_999), isKnownAt(900_000)]).toEqual([true, false])
})
