/**
 * Counts a topic's records in one row, prints the milliseconds until it had them all, and stays until stdin
 * ends. Arguments: bootstrap, the topic, the number of its records, a name for the store, and the checkout.
 */
import { once } from 'node:events'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import type * as replicated from '#libraries/replicated-log/package'

const [bootstrap = '', topic = '', count = '', name = '', checkout = ''] = process.argv.slice(2)
const built = pathToFileURL(join(checkout, 'dist', 'log', 'replicated.js')).href
const { openStore } = (await import(built)) as typeof replicated

const store = await openStore<{ counts: number }>(name, {
  brokers: [bootstrap],
  tables: ['counts'],
  inboxes: { [topic]: (tx) => tx.set('counts', 'all', (tx.get('counts', 'all') ?? 0) + 1) },
})
const startMs = performance.now()
while (store.read((view) => view.get('counts', 'all')) !== Number(count)) await sleep(10)
console.log(`${Math.ceil(performance.now() - startMs)} ms`)
await once(process.stdin.resume(), 'end')
await store.close()
