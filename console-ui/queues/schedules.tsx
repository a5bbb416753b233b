/** The schedules of a queue, the next one first. */
import { useState } from 'preact/hooks'
import { Dialog, Search } from '../parts/controls.tsx'
import { More, Table } from '../parts/table.tsx'
import { Loaded, Time } from '../parts/text.tsx'
import { useAnswer } from '../state/answer.ts'
import { read } from '../state/calls.ts'
import type { JobQueueDetail, ListedSchedule } from '../state/contract.ts'
import { number } from '../state/format.ts'
import { session } from '../state/live.ts'
import { useListQuery } from '../state/route.ts'
import { useStore } from '../state/store.ts'
import type { OnAction } from './actions.tsx'
import { excerpt, SEARCH_EVERY_MS, WholeValue } from './parts.tsx'

const UNITS = [
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
] as const

const ACTIONS = [
  ['Run now', 'runSchedule'],
  ['Remove', 'removeSchedule'],
] as const

interface Props {
  detail: JobQueueDetail
  changes: number
  onAction: OnAction
}

export function Schedules({ detail, changes, onAction }: Props) {
  const { search, limit } = useListQuery()
  const [opened, setOpened] = useState<ListedSchedule | null>(null)
  const live = useAnswer(
    (query, signal) => read('schedules', query, signal),
    { queue: detail.queue, search, limit },
    // A schedule that makes a job changes the rates.
    {
      version: JSON.stringify([changes, detail.scheduleCount, detail.isPaused, detail.rates]),
      everyMs: SEARCH_EVERY_MS,
    },
  )
  const mayChange = useStore(session)?.noChanges === null
  const nameButton = (it: ListedSchedule) => (
    <button class="link" onClick={() => setOpened(it)}>
      {it.name}
    </button>
  )
  const buttons = ({ name }: ListedSchedule) =>
    ACTIONS.map(([text, kind]) => (
      <button class="link" aria-label={`${text}: ${name}`} onClick={() => onAction({ kind, name })}>
        {text}…
      </button>
    ))
  return (
    <>
      <p class="soft">
        A schedule makes one job at each due time, while the queue has a worker and is not paused.
        The times are in your own time zone.
      </p>
      <div class="controls">
        <Search label="Search schedules" />
      </div>
      <Loaded live={live}>
        {({ rows, total }) => (
          <>
            <Table
              label="Schedules"
              rows={rows}
              keyOf={(it) => it.name}
              empty={
                <>
                  No schedule found. A program adds one with <code>queue.schedule()</code>.
                </>
              }
              columns={[
                ['Schedule', nameButton, 'name'],
                ['Repeats', (it) => <Rule {...it} />, 'word'],
                ['Next', (it) => <Time ms={it.nextDueMs ?? -1} />],
                ['Last', (it) => <Time ms={it.lastDueMs ?? -1} />],
                ['Value', (it) => excerpt(it.value.text), 'clip'],
                mayChange && ['Actions', buttons, 'actions'],
              ]}
              isStacked
            />
            <More total={total} />
          </>
        )}
      </Loaded>
      {opened && (
        <Dialog title={`Schedule ${opened.name}`} onClose={() => setOpened(null)} isWide>
          <h3>The value of its jobs</h3>
          <WholeValue value={opened.value} />
        </Dialog>
      )}
    </>
  )
}

function Rule({ cron, timeZone, everyMs }: ListedSchedule) {
  return everyMs === null ? (
    <>
      <code>{cron}</code> in {timeZone ?? 'UTC'}
    </>
  ) : (
    <>every {interval(everyMs)}</>
  )
}

/** In the largest unit that needs no rounding. */
function interval(ms: number): string {
  const [unit, unitMs] = UNITS.find(([, it]) => ms % it === 0) ?? ['ms', 1]
  return `${number(ms / unitMs)} ${unit}`
}
