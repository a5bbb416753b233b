/** One job queue: its state and rates, and a tab for each of its lists. */
import { useLayoutEffect, useState } from 'preact/hooks'
import { IfAllowed } from '../parts/actions.tsx'
import { Line } from '../parts/chart.tsx'
import { RecordsChart } from '../parts/last-hour.tsx'
import { Table } from '../parts/table.tsx'
import { Lead, Loaded, Unknown } from '../parts/text.tsx'
import { TopicLink } from '../parts/topic-frame.tsx'
import type { JobQueueDetail } from '../state/contract.ts'
import { count, number } from '../state/format.ts'
import { useHistory } from '../state/history.ts'
import { session, useLive } from '../state/live.ts'
import { href, useParam, useParams } from '../state/route.ts'
import { isStopped } from '../state/service.ts'
import { useStore } from '../state/store.ts'
import { ConfirmAction } from './actions.tsx'
import type { Action, OnAction } from './actions.tsx'
import { FindJob } from './find-job.tsx'
import { Jobs } from './jobs.tsx'
import { rateText } from './parts.tsx'
import { Schedules } from './schedules.tsx'
import { lacksWorker, stateOf } from './state.ts'

const TABS = {
  waiting: 'Waiting',
  delayed: 'Delayed',
  dead: 'Dead',
  schedules: 'Schedules',
  workers: 'Workers',
  find: 'Find a job',
} as const

type Tab = keyof typeof TABS

/** Links to `#/letters?group=NAME` lead to the queue's dead letters. */
export function OldLettersAddress() {
  const { group = '', ...rest } = Object.fromEntries(useParams())
  useLayoutEffect(
    () => location.replace(href('queue', { queue: group, show: 'dead', ...rest })),
    [],
  )
  return <p aria-busy="true" />
}

export function QueuePanel() {
  const queue = useParam('queue')
  const live = useLive('jobQueue', { queue })
  const [action, setAction] = useState<Action | null>(null)
  const [changes, setChanges] = useState(0)
  return (
    <>
      <Loaded live={live} title={`Queue ${queue}`}>
        {(detail) => <Details detail={detail} changes={changes} onAction={setAction} />}
      </Loaded>
      {action && live.value && (
        <ConfirmAction
          action={action}
          detail={live.value}
          onDone={() => setChanges((it) => it + 1)}
          onClose={() => setAction(null)}
        />
      )}
    </>
  )
}

interface Props {
  detail: JobQueueDetail
  /** Counts the changes that were made on this page. The lists are read again after each. */
  changes: number
  onAction: OnAction
}

function Details(props: Props) {
  const { detail, onAction } = props
  const { queue, isPaused } = detail
  // The tab must not change by itself when the counts do.
  const [firstTab] = useState<Tab>(detail.dead ? 'dead' : 'waiting')
  const shown = useParam('show')
  const tab = Object.hasOwn(TABS, shown) ? (shown as Tab) : firstTab
  const hidden = useStore(session)?.noMessages
  return (
    <>
      <Summary {...detail} />
      <Figures {...detail} />
      <IfAllowed action="change the queue" />
      <div class="toolbar">
        <IfAllowed>
          <div class="controls">
            <button onClick={() => onAction({ kind: isPaused ? 'resume' : 'pause' })}>
              {isPaused ? 'Resume…' : 'Pause…'}
            </button>
            <button onClick={() => onAction({ kind: 'cancelAll' })}>Cancel all jobs…</button>
            <button onClick={() => onAction({ kind: 'deleteQueue' })}>Delete the queue…</button>
          </div>
        </IfAllowed>
        <nav aria-label="Queue">
          {(Object.keys(TABS) as Tab[]).map((show) => (
            <a
              href={href('queue', { queue, show })}
              aria-current={show === tab ? 'page' : undefined}
            >
              {TABS[show]} {show !== 'find' && <strong>{number(countOf(detail, show))}</strong>}
            </a>
          ))}
        </nav>
      </div>
      {tab === 'workers' && <Workers {...detail} />}
      {tab !== 'workers' && hidden && <p class="soft">This console cannot show them: {hidden}.</p>}
      {tab === 'schedules' && hidden === null && <Schedules {...props} />}
      {tab === 'find' && hidden === null && <FindJob queue={queue} changes={props.changes} />}
      {tab !== 'workers' && tab !== 'schedules' && tab !== 'find' && hidden === null && (
        <Jobs key={tab} state={tab} {...props} />
      )}
    </>
  )
}

function countOf(detail: JobQueueDetail, tab: Exclude<Tab, 'find'>): number | null {
  if (tab === 'workers') return detail.workers?.length ?? null
  return tab === 'schedules' ? detail.scheduleCount : detail[tab]
}

function Summary(detail: JobQueueDetail) {
  const { queue, dead, isPaused, unknown, service } = detail
  const [state, advice] = stateOf(detail)
  const letters = dead ? ` It has ${count(dead, 'dead letter')}.` : ''
  const needsLook = isPaused || lacksWorker(detail) || dead
  return (
    <Lead
      title={`Queue ${queue} ${state}.${letters}`}
      tone={isStopped(service) ? 'bad' : needsLook ? 'warn' : 'calm'}
    >
      {advice && <p>{advice}</p>}
      <Unknown reasons={unknown} />
    </Lead>
  )
}

function Figures(detail: JobQueueDetail) {
  const { waiting, running, rates } = detail
  return (
    <dl class="figures">
      <Figure title="Waiting" value={waiting} text={number(waiting)} />
      <Figure title="Running" value={running} text={number(running)} />
      <Figure title="Incoming/s" value={rates?.incoming} text={rateText(detail, 'incoming')} />
      <Figure title="Finished/s" value={rates?.finished} text={rateText(detail, 'finished')} />
    </dl>
  )
}

/** A figure, and its line since the page was opened. */
function Figure(props: { title: string; value: number | null | undefined; text: string }) {
  return (
    <div>
      <dt>{props.title}</dt>
      <dd>
        <strong>{props.text}</strong>
        <Line samples={useHistory(props.value ?? null)} />
      </dd>
    </div>
  )
}

function Workers({ queue, workers, topics }: JobQueueDetail) {
  return (
    <>
      <Table
        label="Workers"
        rows={workers ?? []}
        keyOf={(it) => it.memberId}
        empty={workers && 'No program is working on this queue.'}
        columns={[
          ['Worker', (it) => it.memberId, 'name'],
          ['Host', (it) => it.host.replace(/^\//, ''), undefined, (it) => it.host],
          ['Running', (it) => number(it.running), 'number', (it) => it.running],
        ]}
        isStacked
      />
      <RecordsChart topic={queue} title="Incoming jobs per second, in the last hour" unit="Jobs" />
      <h2>Where its jobs are stored</h2>
      <p class="links">
        {topics.map((topic) => (
          <TopicLink topic={topic} />
        ))}
      </p>
    </>
  )
}
