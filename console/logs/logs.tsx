/** All replicated logs, the stopped ones first. */
import { Search } from '../parts/controls.tsx'
import { More, Table } from '../parts/table.tsx'
import type { Column } from '../parts/table.tsx'
import { Lead, Loaded, Mark } from '../parts/text.tsx'
import type { Tone } from '../parts/text.tsx'
import type { Listed, LogRow } from '../state/contract.ts'
import { count, number, size } from '../state/format.ts'
import { useLive } from '../state/live.ts'
import { href, useListQuery } from '../state/route.ts'

export function toneOf({ state }: LogRow): Tone {
  if (state === 'stopped') return 'bad'
  return state === 'ok' || state === 'moved' ? 'calm' : 'warn'
}

function stateText({ state, stop }: LogRow): string {
  return state === 'stopped' && stop ? `stopped at ${number(stop.offset)}` : state
}

function lagText({ readers }: LogRow): string {
  return readers?.length === 0 ? '–' : number(readers && Math.max(...readers.map(({ lag }) => lag)))
}

const COLUMNS: Array<Column<LogRow>> = [
  ['Log', ({ log }) => <a href={href('log', { log })}>{log}</a>, 'name', 'log'],
  ['State', (it) => <Mark tone={toneOf(it)}>{stateText(it)}</Mark>, 'word'],
  ['Start', (it) => number(it.start), 'number'],
  ['End', (it) => number(it.end), 'number', 'end'],
  ['Size', (it) => size(it.sizeBytes), 'number', 'size'],
  ['Readers', (it) => number(it.readers && it.readers.length), 'number'],
  ['Largest lag', lagText, 'number', 'lag'],
]
const PROBLEM: Column<LogRow> = ['Why', (it) => it.problem, 'prose']

export function Logs() {
  const query = useListQuery()
  const live = useLive('logs', query)
  if (live.value?.total === 0 && query.search === '') return <NoLogs />
  return (
    <>
      {live.value ? <Summary {...live.value} search={query.search} /> : <Lead title="Logs" />}
      <div class="controls">
        <Search label="Search logs" />
      </div>
      <Loaded live={live}>
        {({ rows, total }) => (
          <>
            <Table
              label="Logs"
              rows={rows}
              keyOf={(it) => it.log}
              columns={[...COLUMNS, rows.some((it) => it.problem) && PROBLEM]}
              isStacked
            />
            <More total={total} />
            <p class="soft">
              A log is also ok while no program has it open. Its size is that of one replica, with
              the snapshots.
            </p>
          </>
        )}
      </Loaded>
    </>
  )
}

function Summary({ rows, total, search }: Listed<LogRow> & { search: string }) {
  const stopped = rows.filter(({ state }) => state === 'stopped')
  const doubtful = rows.filter((it) => toneOf(it) === 'warn')
  const sentences = [
    `${count(total, 'replicated log')}${search && ' found'}.`,
    stopped.length === 1 && `The state machine of ${stopped[0]?.log} has stopped.`,
    stopped.length > 1 && `${number(stopped.length)} state machines have stopped.`,
    doubtful.length > 0 && `${count(doubtful.length, 'needs', 'need')} a look.`,
  ]
  const worst = stopped[0] ?? doubtful[0]
  return (
    <Lead title={sentences.filter(Boolean).join(' ')} tone={worst ? toneOf(worst) : 'calm'}>
      {rows.length < total && (
        <p>Only the {number(rows.length)} logs that are shown are checked and sorted.</p>
      )}
    </Lead>
  )
}

function NoLogs() {
  return (
    <Lead title="No replicated log found.">
      <p>
        A program creates one with <code>openStateMachine</code> or <code>openLog</code> from{' '}
        <code>highwater/log/replicated</code>.
      </p>
      <p class="soft">
        What the nodes report is under <a href={href('events')}>Events</a>.
      </p>
    </Lead>
  )
}
