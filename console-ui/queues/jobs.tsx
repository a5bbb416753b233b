/** The waiting, delayed or dead jobs of a queue, and one of them in full. */
import { useState } from 'preact/hooks'
import { IfAllowed } from '../parts/actions.tsx'
import { Dialog, Search } from '../parts/controls.tsx'
import { More, Table } from '../parts/table.tsx'
import type { Column } from '../parts/table.tsx'
import { Loaded, Time } from '../parts/text.tsx'
import { useAnswer } from '../state/answer.ts'
import { read } from '../state/calls.ts'
import type { JobQueueDetail, JobState, ListedJob } from '../state/contract.ts'
import { count, number } from '../state/format.ts'
import { session } from '../state/live.ts'
import { useListQuery } from '../state/route.ts'
import { useStore } from '../state/store.ts'
import type { JobAction, OnAction } from './actions.tsx'
import { excerpt, HeaderTable, SEARCH_EVERY_MS, WholeValue } from './parts.tsx'
import { sourcesText } from './state.ts'

const CANCEL = [['Cancel', 'cancel']] as const

const STATES = {
  waiting: {
    list: 'Waiting jobs',
    one: 'Waiting job',
    time: 'Due since',
    about:
      'Jobs that are due, the oldest first. Running jobs are counted, but the list may lack them.',
    actions: CANCEL,
  },
  delayed: {
    list: 'Delayed jobs',
    one: 'Delayed job',
    time: 'Due at',
    about: 'Jobs that wait for their time, or for their next attempt, the next one first.',
    actions: [['Run now', 'run'], ...CANCEL],
  },
  dead: {
    list: 'Dead letters',
    one: 'Dead letter',
    time: 'Given up',
    about:
      'Jobs that have failed for good, the oldest first. They stay until you run them again or delete them.',
    actions: [
      ['Run again', 'retry'],
      ['Delete', 'delete'],
    ],
  },
} as const

interface Props {
  state: JobState
  detail: JobQueueDetail
  changes: number
  onAction: OnAction
}

export function Jobs(props: Props) {
  const { state, detail, changes, onAction } = props
  const { search, limit } = useListQuery()
  const [opened, setOpened] = useState<ListedJob | null>(null)
  const live = useAnswer(
    (query, signal) => read('jobs', query, signal),
    { queue: detail.queue, state, search, limit },
    // A search and the other lists may read every job, so they rest between two runs.
    search === '' && state === 'waiting'
      ? { version: `${changes} ${versionOf(detail)}` }
      : { version: `${changes}`, everyMs: SEARCH_EVERY_MS },
  )
  const mayChange = useStore(session)?.noChanges === null
  const { list, about } = STATES[state]
  const total = detail[state]
  return (
    <>
      <p class="soft">
        {about} {state === 'waiting' && sourcesText(detail, 'listed')}
      </p>
      <div class="controls">
        <Search label={`Search ids${state === 'dead' ? ', errors' : ''} and values`} />
        {state === 'dead' && <AllLetters {...props} />}
      </div>
      <Loaded live={live}>
        {({ rows, hasMore }) => (
          <>
            <Table
              label={list}
              rows={rows}
              empty={
                search ? `None of the ${list.toLowerCase()} has "${search}".` : 'None to show.'
              }
              columns={[...columnsOf(state, setOpened), mayChange && actionColumn(state, onAction)]}
              isStacked
            />
            {hasMore && (
              <More total={search === '' && total !== null ? total : 'more'} shown={rows.length} />
            )}
          </>
        )}
      </Loaded>
      {opened && <WholeJob {...props} job={opened} onClose={() => setOpened(null)} />}
    </>
  )
}

function actionsOn(state: JobState, isForeign: boolean) {
  return STATES[state].actions.filter(([, kind]) => !isForeign || kind !== 'retry')
}

/** Changes when the list may have. Jobs can pass through a queue whose counts stay the same. */
function versionOf({ waiting, rates, running }: JobQueueDetail): string {
  return JSON.stringify([waiting, rates, running])
}

function columnsOf(
  state: JobState,
  open: (job: ListedJob) => void,
): Array<Column<ListedJob> | false> {
  const idButton = (job: ListedJob) => (
    <button class="link" onClick={() => open(job)}>
      {job.id}
    </button>
  )
  return [
    ['Job', idButton, 'name'],
    [STATES[state].time, (it) => <Time ms={it.timeMs} />],
    ['Failures', (it) => number(it.attempts), 'number'],
    state === 'dead' && [
      'Error',
      (it) => <span class="clamp">{excerpt(it.error ?? '')}</span>,
      'code',
    ],
    ['Value', (it) => (it.value ? excerpt(it.value.text) : '–'), 'clip'],
  ]
}

function actionColumn(state: JobState, onAction: OnAction): Column<ListedJob> {
  const buttons = (job: ListedJob) =>
    actionsOn(state, job.isForeign).map(([text, kind]) => (
      <button
        class="link"
        aria-label={`${text}: ${job.id}`}
        onClick={() => onAction({ kind, job })}
      >
        {text}…
      </button>
    ))
  return ['Actions', buttons, 'actions']
}

function AllLetters({ detail: { dead, letterEnds: ends }, onAction }: Props) {
  if (!dead || ends === null) return null
  return (
    <IfAllowed>
      <div class="links">
        <button onClick={() => onAction({ kind: 'retryAll', dead, ends })}>Run all again…</button>
        <button onClick={() => onAction({ kind: 'deleteAll', dead, ends })}>Delete all…</button>
      </div>
    </IfAllowed>
  )
}

function WholeJob(props: Props & { job: ListedJob; onClose: () => void }) {
  const { state, job, onAction, onClose } = props
  const { id, timeMs, attempts, interruptions, value, headers, error, stack } = job
  const act = (kind: JobAction): void => {
    onClose()
    onAction({ kind, job })
  }
  return (
    <Dialog title={STATES[state].one} onClose={onClose} isWide>
      <p>
        <code class="whole">{id}</code>
      </p>
      <p class="soft">
        {STATES[state].time} <Time ms={timeMs} />
        {attempts > 0 && `, after ${count(attempts, 'failed attempt')}`}.{' '}
        {interruptions > 0 &&
          `A worker has taken it and never answered: ${count(interruptions, 'time')}.`}
      </p>
      {error !== null && [<h3>Error</h3>, <pre tabIndex={0}>{error}</pre>]}
      <h3>Value</h3>
      <WholeValue value={value} />
      <HeaderTable headers={headers} />
      {stack !== null && [<h3>Stack</h3>, <pre tabIndex={0}>{stack}</pre>]}
      <IfAllowed>
        <div class="controls">
          {actionsOn(state, job.isForeign).map(([text, kind]) => (
            <button onClick={() => act(kind)}>
              {kind === 'cancel' ? 'Cancel the job' : text}…
            </button>
          ))}
        </div>
      </IfAllowed>
    </Dialog>
  )
}
