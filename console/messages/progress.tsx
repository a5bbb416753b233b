/** Tells what the message browser has read, what is left, and what happened to the leaders meanwhile. */
import { useEffect, useRef, useState } from 'preact/hooks'
import { Mark } from '../parts/text.tsx'
import type { PartitionEnds } from '../state/contract.ts'
import { count, duration, number } from '../state/format.ts'
import type { Reader, Reading } from './reader.ts'

interface Props {
  reader: Reader
  reading: Reading
  ends: readonly PartitionEnds[]
  search: string
}

export function Progress({ reader, reading, ends, search }: Props) {
  const { messages, dropped, scanned, left, unsettled, undecoded, offsetsPerMs, isBusy, problem } =
    reading
  const behind = reader.behind(ends)
  const uncommitted = ends.reduce((sum, it) => sum + it.uncommitted, 0)
  const action = `${search ? 'Search' : 'Show'} ${reader.isNewestFirst ? 'older' : 'newer'} ones`
  const found = `${number(messages.length + dropped)} found with "${search}" in ${count(scanned, 'record')}. `
  return (
    <p class="soft wide" aria-busy={isBusy}>
      {search ? found : `${count(scanned, 'record')} read. `}
      {dropped > 0 && `The list keeps the last ${messages.length}. `}
      {behind > 0 && `Up to ${number(behind)} arrived since. `}
      {left > 0 && `Up to ${number(left)} not read yet. `}
      {!isBusy &&
        unsettled > 0 &&
        messages.length > 0 &&
        `The list may lack records of ${count(unsettled, 'partition')}. `}
      {undecoded > 0 &&
        `${count(undecoded, 'record')} could not be decoded: only the bytes were searched. `}
      {isBusy &&
        search &&
        offsetsPerMs > 0 &&
        `Reading all takes about ${duration(left / offsetsPerMs)}. `}
      {(isBusy || left > 0 || problem) && (
        <button class="link" onClick={() => (isBusy ? reader.stop() : void reader.more())}>
          {isBusy ? 'Stop' : problem ? 'Try again' : action}
        </button>
      )}{' '}
      {!isBusy &&
        !problem &&
        scanned + left + behind === 0 &&
        'There is nothing here yet. Produce a record, or follow the topic.'}
      {uncommitted > 0 && <br />}
      {uncommitted > 0 &&
        `${count(uncommitted, 'newer record is', 'newer records are')} not committed yet: no consumer sees them.`}
    </p>
  )
}

export function LeaderNews({ ends }: Pick<Props, 'ends'>) {
  const leaders = useRef(new Map<number, number>())
  const [news, setNews] = useState('')
  useEffect(() => {
    for (const { partition, leader } of ends) {
      if (leader < 0) continue
      const before = leaders.current.get(partition) ?? leader
      leaders.current.set(partition, leader)
      if (before !== leader)
        setNews(
          `Node ${leader} took over partition ${partition} from node ${before}. Reading goes on at the same offset.`,
        )
    }
  }, [ends])
  const offline = ends.filter(({ leader }) => leader < 0).length
  return (
    <div role="status">
      {offline > 0 && (
        <p>
          <Mark tone="bad">
            {count(offline, 'partition has', 'partitions have')} no leader and cannot be read.
          </Mark>
        </p>
      )}
      {news && (
        <p>
          <Mark tone="warn">{news}</Mark>
        </p>
      )}
    </div>
  )
}
