/** The confirmation of each change to a job queue. */
import type { ComponentChildren } from 'preact'
import { Confirm } from '../parts/confirm.tsx'
import { Problem } from '../parts/text.tsx'
import { change } from '../state/calls.ts'
import type { Done, JobQueueDetail, ListedJob } from '../state/contract.ts'
import { count, number } from '../state/format.ts'
import { href } from '../state/route.ts'
import { sourcesText } from './state.ts'

export type JobAction = 'run' | 'cancel' | 'retry' | 'delete'

/** What the user is about to do. `dead` and `ends` are those of the moment of the click. */
export type Action =
  | { kind: 'pause' | 'resume' | 'cancelAll' | 'deleteQueue' }
  | { kind: JobAction; job: ListedJob }
  | { kind: 'retryAll' | 'deleteAll'; dead: number; ends: number[] }
  | { kind: 'runSchedule' | 'removeSchedule'; name: string }

export type OnAction = (action: Action) => void

interface Question {
  /** The dialog's title, and the text of its button. */
  action: string
  consequence: ComponentChildren
  run: () => Promise<Done>
  isHarmless?: boolean
  /** What the user must type. */
  name?: string
  /** Why it cannot be done now. */
  obstacle?: string | undefined
}

const RUNS_AGAIN = 'goes back into the queue, with the same id and fresh attempts.'
const IS_LOST = 'would never run, and nothing can bring it back.'
const ALSO_UNLISTED = 'That includes those that the list does not show.'

interface Props {
  action: Action
  detail: JobQueueDetail
  onDone: () => void
  onClose: () => void
}

export function ConfirmAction({ action, detail, onDone, onClose }: Props) {
  const { consequence, run, obstacle, ...question } = questionOf(action, detail)
  return (
    <Confirm
      {...question}
      title={question.action}
      isReady={obstacle === undefined}
      onConfirm={() => run().finally(onDone)}
      onClose={(isDone) =>
        isDone && action.kind === 'deleteQueue' ? location.assign(href('queues')) : onClose()
      }
    >
      <p>{consequence}</p>
      <Problem text={obstacle} />
    </Confirm>
  )
}

function questionOf(action: Action, detail: JobQueueDetail): Question {
  const { queue } = detail
  if ('job' in action) return aboutJob(queue, action.kind, action.job)
  switch (action.kind) {
    case 'retryAll':
      return {
        action: `Run ${count(action.dead, 'dead letter')} again`,
        consequence: `Each job ${RUNS_AGAIN} ${ALSO_UNLISTED}`,
        run: () => change('retryLetters', { queue, id: null, ends: action.ends }),
        isHarmless: true,
      }
    case 'deleteAll':
      return {
        action: `Delete ${count(action.dead, 'dead letter')}`,
        consequence: `Each job ${IS_LOST} ${ALSO_UNLISTED}`,
        run: () => change('deleteLetters', { queue, id: null, ends: action.ends }),
        name: queue,
      }
    case 'runSchedule':
      return {
        action: 'Run the schedule now',
        consequence: [
          'Schedule ',
          <code>{action.name}</code>,
          ' adds one job. Its due times stay.',
        ],
        run: () => change('runSchedule', { queue, name: action.name }),
        isHarmless: true,
      }
    case 'removeSchedule':
      return {
        action: 'Remove the schedule',
        consequence: [
          'Schedule ',
          <code>{action.name}</code>,
          ' would make no more jobs. A program that sets it at its start brings it back.',
        ],
        run: () => change('removeSchedule', { queue, name: action.name }),
      }
    case 'pause':
      return {
        action: 'Pause the queue',
        consequence:
          'No worker starts another job, and schedules make none, until somebody resumes the queue. Running jobs finish, and programs can still add jobs.',
        run: () => change('pauseQueue', { queue }),
        isHarmless: true,
      }
    case 'resume':
      return {
        action: 'Resume the queue',
        consequence: 'The workers start its waiting jobs, and its schedules make jobs again.',
        run: () => change('resumeQueue', { queue }),
        isHarmless: true,
      }
    case 'cancelAll':
      return aboutEmptying(detail)
    case 'deleteQueue':
      return aboutDeletion(detail)
  }
}

function aboutJob(queue: string, kind: JobAction, job: ListedJob): Question {
  const { id, origin, token } = job
  const sentence = (text: string) => ['Job ', <code>{id}</code>, ` ${text}`]
  if (kind === 'run') {
    return {
      action: 'Run the job now',
      consequence: sentence('becomes due now, and keeps its id, headers and attempts.'),
      run: () => change('runJob', { queue, id, token }),
      isHarmless: true,
    }
  }
  if (kind === 'cancel') {
    return {
      action: 'Cancel the job',
      consequence: sentence(`${IS_LOST} If it has started already, nothing changes.`),
      run: () => change('cancelJob', { queue, id, token }),
    }
  }
  const isRetry = kind === 'retry'
  return {
    action: isRetry ? 'Run the dead letter again' : 'Delete the dead letter',
    consequence: sentence(isRetry ? RUNS_AGAIN : IS_LOST),
    run: () => change(isRetry ? 'retryLetters' : 'deleteLetters', { queue, id, origin, ends: [] }),
    isHarmless: isRetry,
  }
}

function aboutEmptying(detail: JobQueueDetail): Question {
  const { queue, waiting, delayed, sources } = detail
  const kept = sources.reduce((sum, it) => sum + it.waiting, 0)
  const own = waiting === null ? null : Math.max(0, waiting - kept)
  return {
    action: 'Cancel all jobs',
    consequence: `Each waiting or delayed job ${IS_LOST} Waiting: ${number(own)}. Delayed: ${number(delayed)}. Those that are added until you confirm go too. Running jobs, dead letters and schedules stay. ${sourcesText(detail, 'cancelled')}`,
    run: () => change('cancelAllJobs', { queue }),
    name: queue,
    obstacle:
      kept > 0 && own === 0 && delayed === 0
        ? "No job can be cancelled. To pass over the topic's records, stop the workers and move the offsets of the queue's group with 'highwater group reset-offsets'."
        : undefined,
  }
}

function aboutDeletion(detail: JobQueueDetail): Question {
  const { queue, waiting, delayed, dead, scheduleCount, workers } = detail
  return {
    action: 'Delete the queue',
    consequence: `All that it holds would be lost. Waiting jobs: ${number(waiting)}. Delayed jobs: ${number(delayed)}. Dead letters: ${number(dead)}. Schedules: ${number(scheduleCount)}.`,
    run: () => change('deleteQueue', { queue }),
    name: queue,
    obstacle: workers?.length
      ? `Not yet: stop its ${count(workers.length, 'worker')} first.`
      : undefined,
  }
}
