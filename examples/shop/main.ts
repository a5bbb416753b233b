/** Starts the shop. README.md lists its variables. */
import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import Fastify from 'fastify'
import { startNode } from 'highwater/node'
import type { Connection } from './orders.ts'
import { addShop } from './shop.ts'

const { HOST = '127.0.0.1', PORT = 3000, DATA_DIR = './data-shop' } = process.env
const { BROKERS, CA_FILE, PASSWORD_FILE, SURVEY_MS = 7 * 86_400_000 } = process.env

const app = Fastify({ logger: true, return503OnClosing: false })
mkdirSync(DATA_DIR, { recursive: true })

/** Without a cluster, the queue and the payments use a node in this process. */
async function startOwnNode(): Promise<readonly string[]> {
  const node = await startNode({
    data: join(DATA_DIR, 'node'),
    onLog: ({ level, event, message }) =>
      app.log[level === 'info' ? 'debug' : level]({ event }, message),
  })
  // Fastify calls the last hook first, so the node outlasts its clients.
  app.addHook('onClose', () => node.close())
  app.log.info(`The console is at ${node.httpUrl}`)
  return node.addresses
}

const password = PASSWORD_FILE && readFileSync(PASSWORD_FILE, 'utf8').trim()
const connection: Connection = {
  brokers: BROKERS ? BROKERS.split(',') : await startOwnNode(),
  ...(CA_FILE && { tls: { ca: readFileSync(CA_FILE, 'utf8') } }),
  ...(password && { sasl: { mechanism: 'SCRAM-SHA-512', username: 'shop', password } }),
}

await addShop(app, {
  connection,
  dataDir: DATA_DIR,
  isEmbedded: !BROKERS,
  surveyMs: Number(SURVEY_MS),
  // Call your mail service here, and give it the key, by which it drops repeats.
  sendMail: ({ order, subject }, key) => app.log.info({ order, subject, key }, 'Sent a mail'),
})

const stop = () => void app.close().then(() => process.exit())
process.on('SIGINT', stop).on('SIGTERM', stop)
await app.listen({ host: HOST, port: Number(PORT) })
