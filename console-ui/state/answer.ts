/** Keeps the answer to a call current. */
import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { answerTo, questionOf } from './question.ts'
import type { Live, Received } from './question.ts'

/** As the live views do, a call that took 1 s rests 4 s before it is repeated. */
const REST_FACTOR = 4

interface Repeats {
  /** The call is made again when this changes. */
  readonly version?: string
  /** And after this pause, while the tab is visible. */
  readonly everyMs?: number | undefined
}

/**
 * A new query aborts the call that is on its way. A new version waits for it, or a busy queue's list
 * would never arrive.
 */
export function useAnswer<Query extends object | null, Value>(
  call: (query: Query, signal: AbortSignal) => Promise<Value>,
  query: Query,
  { version = '', everyMs }: Repeats = {},
): Live<Value> {
  const [received, setReceived] = useState<Received<Value>>({})
  const [calls, setCalls] = useState(0)
  const answered = useRef<string | null>(null)
  const question = questionOf(query)
  useLayoutEffect(() => {
    const control = new AbortController()
    const startedMs = performance.now()
    let timer: number | undefined
    const receive = (update: Live<Value>): void => {
      if (control.signal.aborted) return
      answered.current = version
      setReceived((old) => ({ ...update, question, earlier: old.value ?? old.earlier }))
      if (everyMs === undefined) return
      const restMs = Math.max(everyMs, REST_FACTOR * (performance.now() - startedMs))
      timer = window.setInterval(() => document.hidden || setCalls((it) => it + 1), restMs)
    }
    answered.current = null
    call(query, control.signal).then(
      (value) => receive({ value }),
      ({ message }: Error) => receive({ error: message }),
    )
    return () => {
      control.abort()
      clearInterval(timer)
    }
  }, [JSON.stringify(query), calls])
  useEffect(() => {
    if (answered.current !== null && answered.current !== version) setCalls((it) => it + 1)
  }, [version, received])
  return answerTo(question, received)
}
