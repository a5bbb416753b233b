/** Says in words what a job queue is doing. */
import type { JobQueueDetail, JobQueueRow } from '../state/contract.ts'
import { count, number } from '../state/format.ts'
import { isStopped, serviceSentence } from '../state/service.ts'

/** Jobs are due, and nothing will run them. */
export function lacksWorker({ waiting, hasWorkers, isPaused }: JobQueueRow): boolean {
  return Boolean(waiting) && hasWorkers === false && !isPaused
}

/** `state` follows "Queue mails ". */
export function stateOf(detail: JobQueueDetail): [state: string, advice?: string] {
  const { isPaused, workers, waiting, delayed, running, service } = detail
  if (isStopped(service))
    return [
      service.offline > 0 ? 'has partitions offline' : 'cannot be written',
      serviceSentence(service),
    ]
  if (isPaused)
    return ['is paused', 'No job starts until you resume it. Programs can still add jobs.']
  if (lacksWorker(detail))
    return ['has jobs but no worker', 'Start a program that calls work() on this queue.']
  if (workers === null || waiting === null || delayed === null) return ['cannot be read in full']
  const later = `has ${count(delayed, 'job')} waiting for a retry or a delay`
  if (workers.length === 0) {
    if (delayed === 0 && !detail.hasBegun)
      return [
        'has not had a worker yet',
        'No added job waits. If the queue has the option topic, the records of that topic are counted once a worker has started.',
      ]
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

/** Says that the records of the option `topic` are left out. Empty if the queue is known to have none. */
export function sourcesText(
  { sources, hasBegun }: JobQueueRow,
  verb: 'listed' | 'cancelled',
): string {
  if (!hasBegun)
    return `If the queue has the option topic, the records of that topic cannot be ${verb}.`
  return sources
    .map(
      ({ topic, waiting }) =>
        `The records of topic ${topic} cannot be ${verb}: ${number(waiting)} of them wait.`,
    )
    .join(' ')
}
