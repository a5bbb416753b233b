/** What the pages of the job queues share. */
import { useEffect, useRef, useState } from 'preact/hooks'
import { indentJson, isJson } from '../decode/bytes.ts'
import type { JobQueueRow, JobValue } from '../state/contract.ts'
import { number, size } from '../state/format.ts'
import type { Live } from '../state/live.ts'

const EXCERPT_CHARS = 200

export function rateText(row: JobQueueRow, name: 'incoming' | 'finished'): string {
  if (row.rates === null) return row.waiting === null ? 'unknown' : '…'
  return number(row.rates[name])
}

/** As much of a text as one line of a table can show. */
export function excerpt(text: string, length = EXCERPT_CHARS): string {
  return text.length > length ? `${text.slice(0, length)}…` : text
}

export function WholeValue({ value }: { value: JobValue | null }) {
  if (value === null) return <p class="soft">none</p>
  const { text, isCut, sizeBytes } = value
  return (
    <>
      <pre tabIndex={0}>{isJson(text) ? indentJson(text) : text}</pre>
      {isCut && <p class="soft">This is only the start of its {size(sizeBytes)}.</p>}
    </>
  )
}

/**
 * The answer to a call, which is made again when `query` or `version` changes. A new query aborts
 * the call that is on its way. A new version waits for it, or a busy queue's list would never arrive.
 */
export function useAnswer<Query, Value>(
  call: (query: Query, signal: AbortSignal) => Promise<Value>,
  query: Query,
  version: string,
): Live<Value> {
  const [live, setLive] = useState<Live<Value>>({})
  const [calls, setCalls] = useState(0)
  const answered = useRef<string | null>(null)
  useEffect(() => {
    const control = new AbortController()
    const receive = (update: Live<Value>): void => {
      if (control.signal.aborted) return
      answered.current = version
      setLive(update)
    }
    answered.current = null
    call(query, control.signal).then(
      (value) => receive({ value }),
      ({ message }: Error) => receive({ error: message }),
    )
    return () => control.abort()
  }, [JSON.stringify(query), calls])
  useEffect(() => {
    if (answered.current !== null && answered.current !== version) setCalls((it) => it + 1)
  }, [version, live])
  return live
}
