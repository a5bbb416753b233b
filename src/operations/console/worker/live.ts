/**
 * Sends the views that a page shows as server-sent events. Each view is sent immediately, and again
 * whenever it has changed.
 */
import * as v from 'valibot'
import type { Views } from '../contract/index.ts'
import type { Cluster } from '../core/cluster.ts'
import { bind, parseJson, validate } from '../core/endpoint.ts'
import type { Context } from '../core/endpoint.ts'
import { views } from './routes.ts'
import { REST_FACTOR, REST_MS_MAX } from '../core/shared.ts'

type Subscription = readonly [name: keyof Views, query: unknown]

const EVERY_MS = 500
const VIEWS_MAX = 10
const viewName = v.picklist(Object.keys(views) as Array<keyof Views>)
const subscriptionList = v.pipe(v.array(v.tuple([viewName, v.unknown()])), v.maxLength(VIEWS_MAX))

/** Throws BadRequest. */
export function parseSubscriptions(text: string): Subscription[] {
  return validate(subscriptionList, parseJson(text))
}

/** An event is `{index, value}` or `{index, error}`, where `index` counts the subscriptions. Resolves when the page has left. */
export async function streamViews(
  cluster: Cluster,
  subscriptions: readonly Subscription[],
  write: (text: string) => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const follow = (subscription: Subscription, index: number): Promise<void> =>
    cluster.withClient(async (client) => {
      const everyMs = views[subscription[0]].everyMs ?? EVERY_MS
      let sent = ''
      while (!signal.aborted) {
        const startedMs = client.nowMs()
        const result = await evaluate({ cluster, client, signal }, subscription)
        const restMs = Math.min(REST_FACTOR * (client.nowMs() - startedMs), REST_MS_MAX)
        const data = JSON.stringify({ index, ...result })
        if (data !== sent) await write(`data: ${data}\n\n`)
        sent = data
        await client.sleep(Math.max(everyMs, restMs))
      }
    })
  await Promise.all(subscriptions.map(follow))
}

async function evaluate(
  context: Context,
  [name, query]: Subscription,
): Promise<{ value: unknown } | { error: string }> {
  try {
    return { value: await bind(views, name, query)(context) }
  } catch (error) {
    return { error: (error as Error).message }
  }
}
