/**
 * Diagnoses the lag of the two groups of a job queue (`src/libraries/queue`). Pure. Their offsets stand still
 * by design: one group waits until delayed jobs are due, and the other group waits for jobs that
 * may run for hours. Skipping a record in either group would lose a job.
 */
import { formatAgo } from '#foundation/base'
import type { GroupDescription } from '../admin/group-description.ts'
import { JOB_QUEUE_CLIENT_ID } from '../job-queue-names.ts'
import { namesOf } from './finding.ts'
import type { Case, Finding } from './finding.ts'

export function runsJobs({ kind, members }: GroupDescription): boolean {
  const areWorkers = members.every(({ clientId }) => clientId === JOB_QUEUE_CLIENT_ID)
  return kind === 'share' && members.length > 0 && areWorkers
}

/** For the group that moves delayed jobs. */
export function noWorkers({ watch: { last } }: Case): Finding[] {
  if (last.group.members.length > 0 || last.backlogs.length === 0) return []
  const advice = 'Start a worker of the queue: without one, no delayed job becomes due.'
  return [{ cause: 'no-members', reason: 'it has no members', isSettled: true, advice }]
}

export const WAITING_JOBS: Finding = {
  cause: 'delayed-jobs',
  reason: 'each waits for its time',
  isSettled: true,
  advice: 'This lag is by design. Leave the offsets alone: to move them loses or repeats jobs.',
}

/** For the group that runs jobs. Its workers give up a job at its time limit, so this is no problem. */
export function longJobs({ watch, patienceMs }: Case): Finding[] {
  const still = [...watch.stalls.values()].filter(
    ({ reader }) => (reader?.readMs ?? 0) >= patienceMs,
  )
  if (still.length === 0) return []
  const names = namesOf(still.map(({ backlog }) => backlog))
  return [
    {
      cause: 'long-jobs',
      reason: `the oldest job of ${names} has been unfinished for ${formatAgo(patienceMs)} or more`,
      isSettled: true,
      advice:
        "A job may run until its timeoutMs, by default five minutes. If this lasts longer, look at the workers' logs.",
    },
  ]
}
