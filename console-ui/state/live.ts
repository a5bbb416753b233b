/**
 * Live views. All views on the screen share one stream of server-sent events, because a browser
 * opens only six connections to a host. A hidden tab has no stream.
 */
import { useLayoutEffect, useState } from 'preact/hooks'
import type { Session, Views } from './contract.ts'
import { answerTo, questionOf } from './question.ts'
import type { Live, Received } from './question.ts'
import { Store } from './store.ts'

export type { Live }

interface Subscription {
  readonly request: string
  readonly receive: (update: Live<never>) => void
}

const RETRY_MS = 1_000

/** Since when and why the stream is broken; null while it works. */
export const outage = new Store<{ sinceMs: number; reason: string } | null>(null)
export const session = new Store<Session | undefined>(undefined)

const subscriptions = new Set<Subscription>()
let source: EventSource | undefined
let timer: number | undefined

function reconnect(delayMs = 0): void {
  source?.close()
  clearTimeout(timer)
  if (!document.hidden) timer = window.setTimeout(connect, delayMs)
}

function connect(): void {
  const current = [...Map.groupBy(subscriptions, ({ request }) => request)]
  const views = `[${current.map(([request]) => request).join()}]`
  source = new EventSource(`console/live?views=${encodeURIComponent(views)}`)
  source.addEventListener('message', ({ data }: MessageEvent<string>) => {
    const { index, ...update } = JSON.parse(data) as Live<never> & { index: number }
    outage.set(null)
    for (const { receive } of current[index]?.[1] ?? []) receive(update)
  })
  source.addEventListener('error', () => {
    reconnect(RETRY_MS)
    void whyBroken().then((reason) =>
      outage.set({ sinceMs: outage.value?.sinceMs ?? Date.now(), reason }),
    )
  })
}

/** An EventSource does not reveal the server's error message, so this asks once more. */
async function whyBroken(): Promise<string> {
  try {
    const response = await fetch('console/live?views=[]', { signal: AbortSignal.timeout(RETRY_MS) })
    return ((await response.json()) as { error: string }).error
  } catch {
    return 'The node that serves this page does not answer. Every broker serves the same console'
  }
}

document.addEventListener('visibilitychange', () => reconnect())

export function useLive<Name extends keyof Views>(
  name: Name,
  query: Views[Name]['query'],
): Live<Views[Name]['value']> {
  const [received, setReceived] = useState<Received<Views[Name]['value']>>({})
  const request = JSON.stringify([name, query])
  const question = questionOf(query)
  useLayoutEffect(() => {
    const subscription: Subscription = {
      request,
      receive: (update) =>
        setReceived((old) => ({
          ...('error' in update && answerTo(question, old)),
          ...update,
          question,
        })),
    }
    subscriptions.add(subscription)
    reconnect()
    return () => {
      subscriptions.delete(subscription)
      reconnect()
    }
  }, [request])
  return answerTo(question, received)
}
