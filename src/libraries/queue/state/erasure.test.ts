import { expect, it } from 'vitest'
import { newJob } from '../storage/job-record.ts'
import type { JobRecord } from '../storage/job-record.ts'
import { nextCopyOf } from './erasure.ts'
import { claim, COMMANDS, decideVerdict } from './machine.ts'
import type { QueueState } from './machine.ts'
import { DAY_MS } from './rows.ts'
import { VERSION_1 } from './version-1.ts'

const initialState = VERSION_1.initial

function jobOf(token: number, fromMs: number): JobRecord {
  const job = newJob('a', Buffer.from(`value ${token}`))
  return { ...job, claim: { key: 'a', token, fromMs, untilMs: fromMs + DAY_MS } }
}

function cancel(state: QueueState, job: JobRecord): void {
  COMMANDS.beginCancel(state, { jobs: [job], nowMs: 0 })
  COMMANDS.endCancel(state, { jobs: [job], duplicates: [], isWaiting: true })
}

it("a job keeps its value at a worker that has not yet seen its predecessor's cancellation", () => {
  const [state, first, second] = [initialState(), jobOf(1, 1000), jobOf(2, 2000)]
  claim(state, first)
  const copy = nextCopyOf(state, second)
  cancel(state, first)
  expect([decideVerdict(state, copy, 3000), copy.value]).toEqual(['run', second.value])
})

it('a duplicate without a row loses its value only once its original has started', () => {
  const [state, first, second] = [initialState(), jobOf(1, 1000), jobOf(2, 2000)]
  for (const job of [first, second]) claim(state, job)
  expect(nextCopyOf(state, second)).toBe(second)
  decideVerdict(state, first, 3000)
  expect(nextCopyOf(state, second).value).toBeNull()
})

it('a cancelled job without a row is erased although a slower clock has used its id again', () => {
  const [state, first] = [initialState(), jobOf(1, 2000)]
  claim(state, first)
  cancel(state, first)
  claim(state, jobOf(2, 1000))
  expect(nextCopyOf(state, first).value).toBeNull()
})

it.each([true, false])(
  'a job keeps its value until its cancellation is decided (in time: %s)',
  (isWaiting) => {
    const [state, job] = [initialState(), jobOf(1, 1000)]
    claim(state, job)
    COMMANDS.beginCancel(state, { jobs: [job], nowMs: 0 })
    expect(nextCopyOf(state, job)).toBe(job)
    COMMANDS.endCancel(state, { jobs: [job], duplicates: [], isWaiting })
    expect(nextCopyOf(state, job).value).toEqual(isWaiting ? null : job.value)
  },
)
