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
import { isStopped, serviceText } from '../state/service.ts'
import { troublesOf } from '../state/stores.ts'

export function toneOf({ state, store, service, unread }: LogRow): Tone {
  if (state === 'stopped' || isStopped(service)) return 'bad'
  if (state === 'moved') return 'calm'
  return state === 'ok' && unread === null && !(store && troublesOf(store).length) ? 'calm' : 'warn'
}

function stateText({ state, stop, store, service, isStore, unread }: LogRow): string {
  if (state === 'stopped' && stop) return `stopped at ${number(stop.offset)}`
  if (isStopped(service)) return serviceText(service)
  if (state !== 'ok') return state
  if (isStore === null) return unread === null ? 'being read' : 'unknown'
  return (store && troublesOf(store).join('; ')) || state
}

function waitingText({ store, isStore }: LogRow): string {
  const counts = store?.waits.filter(({ kind }) => kind !== 'timers').map((it) => it.count)
  if (counts === undefined) return isStore === null ? 'unknown' : '–'
  return number(
    counts.includes(null) ? null : counts.reduce((sum: number, it) => sum + (it ?? 0), 0),
  )
}

function lagText({ readers }: LogRow): string {
  return readers?.length === 0 ? '–' : number(readers && Math.max(...readers.map(({ lag }) => lag)))
}

const COLUMNS: Array<Column<LogRow>> = [
  ['Name', ({ log }) => <a href={href('log', { log })}>{log}</a>, 'name', 'log'],
  ['State', (it) => <Mark tone={toneOf(it)}>{stateText(it)}</Mark>],
  ['Kind', ({ isStore }) => (isStore === null ? 'unknown' : isStore ? 'store' : 'log'), 'word'],
  ['Waiting', waitingText, 'number'],
  ['Start', (it) => number(it.start), 'number'],
  ['End', (it) => number(it.end), 'number', 'end'],
  ['Size', (it) => size(it.sizeBytes), 'number', 'size'],
  ['Readers', (it) => number(it.readers && it.readers.length), 'number'],
  ['Largest lag', lagText, 'number', 'lag'],
]
const PROBLEM: Column<LogRow> = ['Why', (it) => it.problem ?? it.unread, 'prose']

export function Logs() {
  const query = useListQuery()
  const live = useLive('logs', query)
  if (live.value?.total === 0 && query.search === '') return <NoLogs />
  return (
    <>
      {live.value ? (
        <Summary {...live.value} search={query.search} />
      ) : (
        <Lead title="Logs and stores" />
      )}
      <div class="controls">
        <Search label="Search logs and stores" />
      </div>
      <Loaded live={live}>
        {({ rows, total }) => (
          <>
            <Table
              label="Logs"
              rows={rows}
              keyOf={(it) => it.log}
              columns={[...COLUMNS, rows.some((it) => it.problem ?? it.unread) && PROBLEM]}
              isStacked
            />
            <More total={total} />
            <p class="soft">
              Waiting are the messages in a store's outboxes, and the unread records of its inboxes.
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
  const doubtful = rows.filter((it) => toneOf(it) !== 'calm' && it.state !== 'stopped')
  const stores = rows.filter(({ isStore }) => isStore).length
  const sentences = [
    `${count(total, 'replicated log')}${search && ' found'}${stores > 0 ? `, with ${count(stores, 'store')}` : ''}.`,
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
        A program creates one with <code>openStore</code>, <code>openStateMachine</code> or{' '}
        <code>openLog</code> from <code>highwater/log/replicated</code>.
      </p>
      <p class="soft">
        What the nodes report is under <a href={href('events')}>Events</a>.
      </p>
    </Lead>
  )
}
