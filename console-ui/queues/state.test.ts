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
  hasBegun: true,
  sources: [],
  service: {
    offline: 0,
    endUnknown: 0,
    readOnly: 0,
    writesUnknown: 0,
    underReplicated: 0,
    whole: 22,
  },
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
  [{ service: { ...IDLE.service, readOnly: 1 } }, 'cannot be written'],
  [{ ...NO_WORKERS, hasBegun: false }, 'has not had a worker yet'],
  [NO_WORKERS, 'has no worker, and no job is waiting'],
  [{ ...NO_WORKERS, delayed: 1 }, 'has 1 job waiting for a retry or a delay, but no worker'],
  [{ ...NO_WORKERS, waiting: 1 }, 'has jobs but no worker'],
])('a queue is called idle only if it holds no job that will run: %j', ([changes, state]) => {
  expect(stateOf({ ...IDLE, ...changes })[0]).toBe(state)
})
