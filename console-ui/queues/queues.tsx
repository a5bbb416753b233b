/** All job queues, with their counts and rates. */
import { Search } from '../parts/controls.tsx'
import { ServiceMark } from '../parts/service.tsx'
import { More, Table } from '../parts/table.tsx'
import type { Column } from '../parts/table.tsx'
import { Lead, Loaded, Mark } from '../parts/text.tsx'
import type { JobQueueRow, JobState, Listed } from '../state/contract.ts'
import { count, number } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { href, useListQuery } from '../state/route.ts'
import { isStopped } from '../state/service.ts'
import { rateText } from './parts.tsx'
import { lacksWorker } from './state.ts'

const COLUMNS: Array<Column<JobQueueRow>> = [
  ['Queue', ({ queue }) => <a href={href('queue', { queue })}>{queue}</a>, 'name', 'queue'],
  ['State', (it) => <State {...it} />],
  countColumn('Waiting', 'waiting'),
  countColumn('Delayed', 'delayed'),
  countColumn('Dead', 'dead'),
  ['Schedules', (it) => number(it.scheduleCount), 'number'],
  ['Incoming/s', (it) => rateText(it, 'incoming'), 'number', 'incoming'],
  ['Finished/s', (it) => rateText(it, 'finished'), 'number', 'finished'],
]
const PROBLEM: Column<JobQueueRow> = ['Why unknown', (it) => it.unknown[0], 'prose']

function countColumn(title: string, state: JobState): Column<JobQueueRow> {
  const cell = ({ queue, [state]: jobs }: JobQueueRow) => {
    if (!jobs) return number(jobs)
    const label = `${number(jobs)} ${state} in ${queue}`
    const link = (
      <a href={href('queue', { queue, show: state })} aria-label={label}>
        {number(jobs)}
      </a>
    )
    return state === 'dead' ? <Mark tone="warn">{link}</Mark> : link
  }
  return [title, cell, 'number', state]
}

function State(row: JobQueueRow) {
  const { isPaused, hasWorkers, waiting } = row
  if (isStopped(row.service)) return <ServiceMark {...row} />
  if (row.hasBegun === false && !waiting && !isPaused) return <Mark tone="calm">no worker yet</Mark>
  if (isPaused) return <Mark tone="warn">paused</Mark>
  if (hasWorkers === false) return <Mark tone={lacksWorker(row) ? 'warn' : 'calm'}>no worker</Mark>
  if (hasWorkers === null || waiting === null) return <>unknown</>
  return <Mark tone="calm">{waiting || row.rates?.finished ? 'working' : 'idle'}</Mark>
}

export function Queues() {
  const query = useListQuery()
  const live = useLive('jobQueues', query)
  const isEmpty = live.value?.total === 0 && query.search === ''
  if (isEmpty) return <NoQueues />
  return (
    <>
      {live.value ? <Summary {...live.value} search={query.search} /> : <Lead title="Queues" />}
      <div class="controls">
        <Search label="Search queues" />
      </div>
      <Loaded live={live}>
        {({ rows, total }) => (
          <>
            <Table
              label="Queues"
              rows={rows}
              keyOf={(it) => it.queue}
              columns={[...COLUMNS, rows.some((it) => it.unknown.length > 0) && PROBLEM]}
              isStacked
            />
            <More total={total} />
            <p class="soft">
              Waiting jobs include those that run. The rates are averages of the last 10 s, and
              count each attempt of a job. A cancelled job has not finished.
            </p>
          </>
        )}
      </Loaded>
    </>
  )
}

function Summary({ rows, total, search }: Listed<JobQueueRow> & { search: string }) {
  const troubles = [
    describe(
      rows.filter((it) => isStopped(it.service)),
      'partitions that cannot be written',
    ),
    describe(rows.filter(lacksWorker), 'jobs but no worker'),
    describe(
      rows.filter(({ dead }) => dead),
      'dead letters',
    ),
  ].filter(Boolean)
  const title = [`${count(total, 'job queue')}${search && ' found'}.`, ...troubles].join(' ')
  return (
    <Lead title={title} tone={troubles.length > 0 ? 'warn' : 'calm'}>
      {rows.length < total && (
        <p>Only the {number(rows.length)} queues that are shown are counted and sorted.</p>
      )}
    </Lead>
  )
}

/** `mails has dead letters.`, `2 have dead letters.`, or nothing for no queue. */
function describe(queues: readonly JobQueueRow[], what: string): string {
  if (queues.length === 0) return ''
  return `${queues.length === 1 ? `Queue ${queues[0]?.queue} has` : `${number(queues.length)} have`} ${what}.`
}

function NoQueues() {
  return (
    <Lead title="No job queue found.">
      <p>
        A program creates one with <code>openQueue</code> from <code>highwater/queue</code>. You can
        also run <code>highwater queue create NAME</code>.
      </p>
      <p class="soft">
        The share groups of other clients are under <a href={href('groups')}>Groups</a>.
      </p>
    </Lead>
  )
}
