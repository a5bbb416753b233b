/** Starts the wallet. README.md lists its variables. */
import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import Fastify from 'fastify'
import * as embedded from 'highwater/log'
import * as replicated from 'highwater/log/replicated'
import { startNode } from 'highwater/node'
import { openQueue } from 'highwater/queue'
import { reconcile } from './ledger.ts'
import type { Payout, Tables } from './ledger.ts'
import { addRoutes } from './routes.ts'

const { HOST = '127.0.0.1', PORT = 3000, DATA_DIR = './data-wallet' } = process.env
const { BROKERS, BANK_URL, DATABASE_URL, STATEMENT_FILE } = process.env

// Fastify calls the last `onClose` hook first, so each part below outlasts those that use it.
const app = Fastify({ logger: true })

/** Without a cluster, the queue uses a node in this process. */
async function startOwnNode(): Promise<readonly string[]> {
  mkdirSync(DATA_DIR, { recursive: true })
  const node = await startNode({ data: join(DATA_DIR, 'node') })
  app.addHook('onClose', () => node.close())
  return node.addresses
}
const brokers = BROKERS ? BROKERS.split(',') : await startOwnNode()

const payouts = await openQueue<Payout>('payouts', { brokers })
app.addHook('onClose', () => payouts.close())
// A job may run twice. Its id is the event's, by which the bank drops repeats.
payouts.work(
  async ({ id, value, signal }) => {
    if (!BANK_URL) return app.log.info({ key: id, ...value }, 'Paid out')
    const headers = { 'content-type': 'application/json', 'idempotency-key': id }
    const response = await fetch(BANK_URL, {
      method: 'POST',
      headers,
      body: JSON.stringify(value),
      signal,
    })
    const text = await response.text()
    if (!response.ok) throw new Error(`The bank says ${response.status}: ${text}`)
  },
  { concurrency: 10 },
)

const settings: Pick<embedded.StoreOptions<Tables, Payout>, 'tables' | 'subscribers'> = {
  tables: ['accounts'],
  subscribers: {
    async bank({ events }) {
      for (const { id, value } of events) await payouts.add(value, { id })
    },
  },
}
const wallet = BROKERS
  ? await replicated.openStore<Tables, Payout>('wallet', { ...settings, brokers })
  : await embedded.openStore<Tables, Payout>(join(DATA_DIR, 'wallet'), settings)
app.addHook('onClose', () => wallet.close())

// This comes before any request, which could spend the same money again.
if (STATEMENT_FILE) {
  for (const payout of JSON.parse(readFileSync(STATEMENT_FILE, 'utf8')) as Payout[])
    await reconcile(wallet, payout)
}

if (DATABASE_URL) {
  const { projectBalances } = await import('./balances.ts')
  const closing = new AbortController()
  const projecting = projectBalances(wallet, DATABASE_URL, closing.signal, (error) =>
    app.log.warn(`The projection starts again: ${String(error)}`),
  )
  app.addHook('onClose', async () => {
    closing.abort()
    await projecting
  })
}

addRoutes(app, wallet)
const stop = () => void app.close().then(() => process.exit())
process.on('SIGINT', stop).on('SIGTERM', stop)
await app.listen({ host: HOST, port: Number(PORT) })
