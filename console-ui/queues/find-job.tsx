/** The state and the history of the job with an id. */
import { Search } from '../parts/controls.tsx'
import { Table } from '../parts/table.tsx'
import { Loaded, Mark, Time } from '../parts/text.tsx'
import { useAnswer } from '../state/answer.ts'
import { read } from '../state/calls.ts'
import { count, number } from '../state/format.ts'
import { href, useListQuery } from '../state/route.ts'
import { SEARCH_EVERY_MS } from './parts.tsx'

const OTHERS = [
  ['dead', 'dead letter'],
  ['waiting', 'waiting job'],
  ['delayed', 'delayed job'],
] as const

function isFailure({ outcome }: { outcome: string }): boolean {
  return outcome === 'failed' || outcome === 'dead'
}

export function FindJob({ queue, changes }: { queue: string; changes: number }) {
  const { search } = useListQuery()
  return (
    <>
      <div class="controls">
        <Search label="The job's whole id" />
      </div>
      {search !== '' && <Found key={search} queue={queue} id={search} changes={changes} />}
    </>
  )
}

function Found({ queue, id, changes }: { queue: string; id: string; changes: number }) {
  const live = useAnswer(
    (query, signal) => read('job', query, signal),
    { queue, id },
    { version: `${changes}`, everyMs: SEARCH_EVERY_MS },
  )
  return (
    <Loaded live={live}>
      {({ status, others, history, notes }) => (
        <>
          {status === null ? (
            <p>
              No job with this id waits or is dead. Of those that run or have ended, the queue knows
              only recent ones with a custom job id or from a schedule.
            </p>
          ) : (
            <p>
              Job <code>{id}</code> is <strong>{status.state}</strong>{' '}
              {status.dueMs === null ? 'since' : 'until'}{' '}
              <Time ms={status.dueMs ?? status.sinceMs} />
              {status.attempts > 0 && `, after ${count(status.attempts, 'failed attempt')}`}.{' '}
              {history.filter(isFailure).length > status.attempts &&
                'The history also has failures of other jobs with this id, or from before a dead letter was run again.'}
            </p>
          )}
          {OTHERS.filter(([show]) => others[show] > 0).map(([show, noun]) => (
            <p>
              <Mark tone={show === 'dead' ? 'warn' : 'calm'}>
                The queue also has{' '}
                <a href={href('queue', { queue, show, q: id })}>{count(others[show], noun)}</a> with
                this id.
              </Mark>
            </p>
          ))}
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
