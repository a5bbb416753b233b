/**
 * Counts the records of `NAME-in` by key, and writes the counts to `NAME-out`, until stdin ends.
 * Arguments: bootstrap, NAME, and the checkout.
 */
import { once } from 'node:events'
import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import type * as replicated from '#libraries/replicated-log/package'

type Tables = { counts: number; results: replicated.Outbox<number> }

const [bootstrap = '', name = '', checkout = ''] = process.argv.slice(2)
const built = pathToFileURL(join(checkout, 'dist', 'log', 'replicated.js')).href
const { openStore } = (await import(built)) as typeof replicated

const store = await openStore<Tables>(name, {
  brokers: [bootstrap],
  tables: ['counts'],
  inboxes: {
    [`${name}-in`](tx, record) {
      const key = String(record.key)
      const count = (tx.get('counts', key) ?? 0) + 1
      tx.set('counts', key, count)
      tx.send('results', count, { key })
    },
  },
  outboxes: { results: { topic: `${name}-out` } },
})
await once(process.stdin.resume(), 'end')
await store.close()
