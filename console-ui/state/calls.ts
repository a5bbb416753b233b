/** Calls to the back end that are made once. Each rejects with a message for the user. */
import { useRef, useState } from 'preact/hooks'
import type { Changes, MessageCalls, Questions } from './contract.ts'

type Caller<Table extends Record<keyof Table, { query: unknown; value: unknown }>> = <
  Name extends keyof Table & string,
>(
  name: Name,
  query: Table[Name]['query'],
  signal?: AbortSignal,
) => Promise<Table[Name]['value']>

export const ask: Caller<Questions> = (name, query, signal) => post(`ask/${name}`, query, signal)
export const change: Caller<Changes> = (name, query) => post(`change/${name}`, query)
export const read: Caller<MessageCalls> = (name, query, signal) =>
  post(`messages/${name}`, query, signal)

async function post<T>(
  path: string,
  query: unknown,
  signal: AbortSignal | null = null,
): Promise<T> {
  const request = {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify(query),
    signal,
  }
  const response = await fetch(`console/${path}`, request).catch((cause: unknown) => {
    throw new Error('The node that serves this page did not answer', { cause })
  })
  const body: unknown = await response.json()
  if (response.ok) return body as T
  const { error, canForce } = body as { error: string; canForce?: true }
  const forced = canForce && (() => post(path, { ...(query as object), force: true }))
  throw Object.assign(new Error(error), { forced })
}

export interface Task<T> {
  readonly isBusy?: boolean
  readonly result?: T
  readonly error?: string
  /** Repeats a change that was refused because it would break a log or a queue. */
  readonly force?: (() => void) | undefined
  /** Does nothing while the last run is busy. */
  readonly run: (work: () => Promise<T>) => void
}

export function useTask<T>(): Task<T> {
  const [state, setState] = useState<Omit<Task<T>, 'run'>>({})
  const isRunning = useRef(false)
  const run = (work: () => Promise<T>): void => {
    if (isRunning.current) return
    isRunning.current = true
    setState({ isBusy: true })
    const running = work().finally(() => (isRunning.current = false))
    running.then(
      (result) => setState({ result }),
      ({ message, forced }: Error & { forced?: () => Promise<T> }) =>
        setState({ error: message, force: forced && (() => run(forced)) }),
    )
  }
  return { ...state, run }
}
