/** The state and the history of the job with an id. */
import { Search } from '../parts/controls.tsx'
import { Table } from '../parts/table.tsx'
import { Loaded, Time } from '../parts/text.tsx'
import { read } from '../state/calls.ts'
import { count, number } from '../state/format.ts'
import { useListQuery } from '../state/route.ts'
import { useAnswer } from './parts.tsx'

export function FindJob({ queue }: { queue: string }) {
  const { search } = useListQuery()
  return (
    <>
      <div class="controls">
        <Search label="The job's whole id" />
      </div>
      {search !== '' && <Found key={search} queue={queue} id={search} />}
    </>
  )
}

function Found({ queue, id }: { queue: string; id: string }) {
  const live = useAnswer((query, signal) => read('job', query, signal), { queue, id }, '')
  return (
    <Loaded live={live}>
      {({ status, history, notes }) => (
        <>
          {status === null ? (
            <p>No state is known. Only recent jobs with an own id or from a schedule have one.</p>
          ) : (
            <p>
              Job <code>{id}</code> is <strong>{status.state}</strong>{' '}
              {status.dueMs === null ? 'since' : 'until'}{' '}
              <Time ms={status.dueMs ?? status.sinceMs} />, after{' '}
              {count(status.attempts, 'failed attempt')}.
            </p>
          )}
          <Table
            label="History"
            rows={history}
            empty="The history has no entry with this id."
            columns={[
              ['Ended', (it) => <Time ms={it.endedMs} />],
              ['Outcome', (it) => it.outcome, 'word'],
              ['Attempt', (it) => it.attempt ?? '–', 'number'],
              [
                'Duration',
                (it) => (it.startedMs === null ? '–' : `${number(it.endedMs - it.startedMs)} ms`),
                'number',
              ],
              [
                'Error or result',
                (it) => it.error ?? (it.isResultOmitted ? 'omitted' : JSON.stringify(it.result)),
                'code',
              ],
            ]}
            isStacked
          />
          {notes.map((note) => (
            <p class="soft">{note}.</p>
          ))}
        </>
      )}
    </Loaded>
  )
}
