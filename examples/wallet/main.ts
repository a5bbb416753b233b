/** Starts the wallet. README.md lists its variables. */
import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import Fastify from 'fastify'
import * as embedded from 'highwater/log'
import * as replicated from 'highwater/log/replicated'
import { reconcile, refund } from './ledger.ts'
import type { Payout, Tables, Verdict } from './ledger.ts'
import { addRoutes } from './routes.ts'

const { HOST = '127.0.0.1', PORT = 3000, DATA_DIR = './data-wallet' } = process.env
const { BROKERS, BANK_URL, DATABASE_URL, STATEMENT_FILE } = process.env

// Fastify calls the last `onClose` hook first, so each part below outlasts those that use it.
const app = Fastify({ logger: true })

/** It may run twice for one payout. The bank drops repeats by their reference. */
async function askBank(payout: Payout, signal: AbortSignal): Promise<Verdict> {
  if (!BANK_URL) {
    app.log.info(payout, 'Paid out')
    return 'paid'
  }
  const headers = { 'content-type': 'application/json', 'idempotency-key': payout.reference }
  const body = JSON.stringify(payout)
  const response = await fetch(BANK_URL, { method: 'POST', headers, body, signal })
  const text = await response.text()
  if (response.ok) return 'paid'
  if (response.status === 422) return 'declined'
  // The bank may have paid all the same, so only another attempt can tell.
  throw new Error(`The bank says ${response.status}: ${text}`)
}

const settings: Pick<embedded.StoreOptions<Tables>, 'tables' | 'outboxes' | 'onEvent'> = {
  tables: ['accounts', 'declined'],
  outboxes: {
    payouts: {
      concurrency: 10,
      handle: ({ id, value, signal }) => askBank({ ...value, reference: id }, signal),
      done(tx, verdict, { id, value }) {
        if (verdict === 'declined') refund(tx, id, value)
      },
    },
  },
  onEvent: ({ level, event, message }) => app.log[level]({ event }, message),
}
if (!BROKERS) mkdirSync(DATA_DIR, { recursive: true })
const wallet = BROKERS
  ? await replicated.openStore<Tables>('wallet', { ...settings, brokers: BROKERS.split(',') })
  : await embedded.openStore<Tables>(join(DATA_DIR, 'wallet'), settings)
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
