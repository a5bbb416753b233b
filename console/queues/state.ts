/** Says in words what a job queue is doing. */
import type { JobQueueDetail, JobQueueRow } from '../state/contract.ts'
import { count } from '../state/format.ts'

/** Jobs are due, and nothing will run them. */
export function lacksWorker({ waiting, hasWorkers, isPaused }: JobQueueRow): boolean {
  return Boolean(waiting) && hasWorkers === false && !isPaused
}

/** `state` follows "Queue mails ". */
export function stateOf(detail: JobQueueDetail): [state: string, advice?: string] {
  const { isPaused, workers, waiting, delayed, running } = detail
  if (isPaused)
    return ['is paused', 'No job starts until you resume it. Programs can still add jobs.']
  if (lacksWorker(detail))
    return ['has jobs but no worker', 'Start a program that calls work() on this queue.']
  if (workers === null || waiting === null || delayed === null) return ['cannot be read in full']
  const later = `has ${count(delayed, 'job')} waiting for a retry or a delay`
  if (workers.length === 0) {
    if (delayed === 0) return ['has no worker, and no job is waiting']
    return [
      `${later}, but no worker`,
      'None of them runs until a program calls work() on this queue.',
    ]
  }
  const withWorkers = `with ${count(workers.length, 'worker')}`
  if (waiting > 0 || running || detail.rates?.finished) return [`is working, ${withWorkers}`]
  if (delayed === 0) return [`is idle, ${withWorkers}`]
  return [`${later}, ${withWorkers}`, 'The tab Delayed shows how often each has failed.']
}
