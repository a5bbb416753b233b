/** A store whose outbox feeds the job queue, as docs/guides/outboxes.md shows it. */
import { randomUUID } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import type { AnyStore, LogEvent, Outbox, OutboxMessage } from '#libraries/embedded-log'
import type * as queues from '#libraries/queue/package'
import type * as replicated from '#libraries/replicated-log/package'
import { msOf } from '../lib/figures.ts'
import { serveCommands } from '../lib/remote-commands.ts'
import { builtLibrary } from '../lib/stores.ts'
import { ACCOUNTS } from './wallets.ts'

type Mail = { account: string; orderCount: number }
type Tables = { orderCounts: number; mails: Outbox<Mail> }

const CONCURRENCY = 500
/** An outbox that needs longer to empty has stopped. */
const DRAIN_MS_MAX = 120_000

const built = (file: string): Promise<unknown> =>
  import(new URL(`../../dist/${file}`, import.meta.url).href)

let queue: queues.Queue<Mail>
let store: AnyStore<Tables>
let [sentCount, queuedCount] = [0, 0]

const waitingCount = (): number => store.read((view) => view.count('mails'))

async function order(account: string): Promise<void> {
  await store.transact(
    (tx) => {
      const orderCount = (tx.get('orderCounts', account) ?? 0) + 1
      tx.set('orderCounts', account, orderCount)
      tx.send('mails', { account, orderCount })
    },
    { id: randomUUID(), request: { account } },
  )
  sentCount += 1
}

const commands = {
  /** @param folder of an embedded store, or null for one on the queue's node */
  async open(brokers: readonly string[], folder: string | null) {
    queue = await ((await built('queue.js')) as typeof queues).openQueue<Mail>('mails', { brokers })
    const handle = async ({ id, value }: OutboxMessage<Mail>): Promise<void> => {
      await queue.add(value, { id })
      queuedCount += 1
    }
    const options = {
      tables: ['orderCounts'],
      outboxes: { mails: { concurrency: CONCURRENCY, handle } },
      sizeBytesMax: 2 ** 30,
      onEvent: ({ event, message }: LogEvent) => console.error(`${event}: ${message}`),
    } as const
    const library = (await built('log/replicated.js')) as typeof replicated
    store =
      folder === null
        ? await library.openStore<Tables>('shop', { ...options, brokers })
        : await (await builtLibrary()).openStore<Tables>(folder, options)
  },

  /** The counts are those at the moment when the callers stop. Then it lets the outbox empty. */
  async orderFor(callers: number, durationMs: number) {
    const [sentBefore, queuedBefore] = [sentCount, queuedCount]
    const endMs = performance.now() + durationMs
    let [orderCount, backlogMax] = [0, 0]
    const call = async (): Promise<void> => {
      while (performance.now() < endMs) {
        await order(String(orderCount++ % ACCOUNTS))
        backlogMax = Math.max(backlogMax, sentCount - queuedCount)
      }
    }
    await Promise.all(Array.from({ length: callers }, call))
    const counts = { sent: sentCount - sentBefore, queued: queuedCount - queuedBefore, backlogMax }
    const drainMs = await msOf(async () => {
      while (waitingCount() > 0 && performance.now() < endMs + DRAIN_MS_MAX) await sleep(1)
    })
    return { ...counts, drainMs }
  },

  /** Throws unless each message has become one job. */
  async close() {
    await store.close()
    const { waiting } = await queue.counts()
    await queue.close()
    if (waiting !== sentCount) throw new Error(`${sentCount} messages have become ${waiting} jobs`)
  },
}

export type Commands = typeof commands

await serveCommands(commands)
