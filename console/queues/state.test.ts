import { expect, test } from 'vitest'
import type { JobQueueDetail } from '../state/contract.ts'
import { stateOf } from './state.ts'

const IDLE: JobQueueDetail = {
  queue: 'mails',
  waiting: 0,
  delayed: 0,
  dead: 0,
  running: 0,
  isPaused: false,
  scheduleCount: 0,
  hasWorkers: true,
  workers: ['a', 'b'].map((memberId) => ({ memberId, host: '/10.0.0.1', running: 0 })),
  rates: { incoming: 0, finished: 0 },
  letterEnds: [0],
  topics: [],
  unknown: [],
}
const NO_WORKERS = { hasWorkers: false, workers: [] }

test.for<[Partial<JobQueueDetail>, string]>([
  [{}, 'is idle, with 2 workers'],
  [{ delayed: 55 }, 'has 55 jobs waiting for a retry or a delay, with 2 workers'],
  [{ delayed: 55, waiting: 1 }, 'is working, with 2 workers'],
  [{ delayed: null }, 'cannot be read in full'],
  [{ delayed: 55, isPaused: true }, 'is paused'],
  [NO_WORKERS, 'has no worker, and no job is waiting'],
  [{ ...NO_WORKERS, delayed: 1 }, 'has 1 job waiting for a retry or a delay, but no worker'],
  [{ ...NO_WORKERS, waiting: 1 }, 'has jobs but no worker'],
])('a queue is called idle only if it holds no job that will run: %j', ([changes, state]) => {
  expect(stateOf({ ...IDLE, ...changes })[0]).toBe(state)
})
