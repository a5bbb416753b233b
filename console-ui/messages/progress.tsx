/** Tells what the message browser has read, what is left, and what happened to the leaders meanwhile. */
import { useEffect, useRef, useState } from 'preact/hooks'
import { doubtsOf, hasConditions } from '#client/search'
import type { Filter } from '#client/search'
import { Mark } from '../parts/text.tsx'
import type { TopicEnds } from '../state/contract.ts'
import { count, duration, number } from '../state/format.ts'
import { Export } from './export.tsx'
import type { Reader, Reading } from './reader.ts'

const PARTITIONS_NAMED_MAX = 10

interface Props {
  topic: string
  reader: Reader
  reading: Reading
  ends: TopicEnds | undefined
  filter: Filter
}

export function Progress({ topic, reader, reading, ends, filter }: Props) {
  const { messages, dropped, scanned, left, unsettled, offsetsPerMs, isBusy, problem } = reading
  const isSearch = hasConditions(filter)
  const behind = reader.behind(ends)
  const uncommitted = ends?.partitions.reduce((sum, it) => sum + it.uncommitted, 0) ?? 0
  const action = `${isSearch ? 'Search' : 'Show'} ${reader.isNewestFirst ? 'older' : 'newer'} ones`
  const text = filter.text ? ` with "${filter.text}"` : ''
  const found = `${number(messages.length + dropped)} found${text} in ${count(scanned, 'record')}. `
  return (
    <p class="soft wide" aria-busy={isBusy}>
      {isSearch ? found : `${count(scanned, 'record')} read. `}
      {filter.untilMs !== undefined &&
        scanned > 0 &&
        'The search also reads past the range of time, as timestamps can be out of order. '}
      {doubtsOf(reading.undecoded, isBusy ? {} : reading.paths).map((doubt) => (
        <>
          <Mark tone="warn">{doubt}.</Mark>{' '}
        </>
      ))}
      {dropped > 0 && `The list keeps the last ${messages.length}. `}
      {behind > 0 && `Up to ${number(behind)} arrived since. `}
      {left > 0 && `Up to ${number(left)} not read yet. `}
      {!isBusy &&
        unsettled > 0 &&
        messages.length > 0 &&
        `The list may lack records of ${count(unsettled, 'partition')}. `}
      {isBusy &&
        isSearch &&
        offsetsPerMs > 0 &&
        `Reading all takes about ${duration(left / offsetsPerMs)}. `}
      {!isBusy &&
        !problem &&
        reading.unreadable.length + reading.unconfirmed.length === 0 &&
        scanned + left + behind === 0 &&
        (filter.sinceMs === undefined
          ? 'There is nothing here yet. Produce a record, or follow the topic.'
          : 'All records are older than that.')}
      <span class="links">
        {(isBusy || left > 0 || problem) && (
          <button class="link" onClick={() => (isBusy ? reader.stop() : void reader.more())}>
            {isBusy ? 'Stop' : problem ? 'Try again' : action}
          </button>
        )}
        {isSearch && !isBusy && left > 0 && (
          <button class="link" onClick={() => void reader.more(true)}>
            Search all
          </button>
        )}
        {!isBusy && messages.length > 0 && <Export topic={topic} offsets={reader.offsets} />}
      </span>
      {uncommitted > 0 && <br />}
      {uncommitted > 0 &&
        `${count(uncommitted, 'newer record is', 'newer records are')} not committed yet: no consumer sees them.`}
    </p>
  )
}

/** Names the partitions that the list lacks, or whose newest records it may lack. */
export function Gaps({ reading, onReload }: { reading: Reading; onReload: () => void }) {
  const { unreadable, unconfirmed } = reading
  if (unreadable.length + unconfirmed.length === 0) return null
  const byProblem = Map.groupBy(unreadable, ({ problem }) => problem)
  return (
    <p role="status">
      {Array.from(byProblem, ([problem, alike]) => (
        <>
          <Mark tone="bad">The list lacks {partitionsText(alike.map((it) => it.partition))}.</Mark>{' '}
          {problem.replace(/\.$/, '')}.<br />
        </>
      ))}
      {unconfirmed.length > 0 &&
        `Newer records may exist in ${partitionsText(unconfirmed)}: the leader cannot confirm the end. `}
      <button class="link" onClick={onReload}>
        Read again
      </button>
    </p>
  )
}

function partitionsText(numbers: readonly number[]): string {
  if (numbers.length > PARTITIONS_NAMED_MAX) return count(numbers.length, 'partition')
  return `${numbers.length === 1 ? 'partition' : 'partitions'} ${numbers.join(', ')}`
}

export function LeaderNews({ ends }: Pick<Props, 'ends'>) {
  const leaders = useRef(new Map<number, number>())
  const [news, setNews] = useState('')
  useEffect(() => {
    for (const { partition, leader } of ends?.partitions ?? []) {
      if (leader < 0) continue
      const before = leaders.current.get(partition) ?? leader
      leaders.current.set(partition, leader)
      if (before !== leader)
        setNews(
          `Node ${leader} took over partition ${partition} from node ${before}. Reading goes on at the same offset.`,
        )
    }
  }, [ends])
  return (
    <div role="status">
      {news && (
        <p>
          <Mark tone="warn">{news}</Mark>
        </p>
      )}
    </div>
  )
}
