/** Adds the shop to a Fastify server: its routes, and the work beside them. */
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import type { FastifyBaseLogger, FastifyInstance } from 'fastify'
import { openQueue } from 'highwater/queue'
import type { Queue } from 'highwater/queue'
import { queueMails, unsentMails } from './mails.ts'
import type { Mail } from './mails.ts'
import { openOrders } from './orders.ts'
import type { Connection, Orders } from './orders.ts'
import { consumePayments } from './payments.ts'
import { PRICES } from './rules.ts'
import type { Purchase } from './rules.ts'
import { Sales } from './sales.ts'

export interface ShopOptions {
  readonly connection: Connection
  /** A test gives the queue its cluster's clock here. */
  readonly queueConnection?: Connection
  readonly dataDir: string
  /** Keeps the orders in `dataDir`, and not in the cluster. */
  readonly isEmbedded: boolean
  readonly surveyMs: number
  /** It may get a mail twice, with the same key. */
  readonly sendMail: (mail: Mail, idempotencyKey: string) => unknown
}

export async function addShop(app: FastifyInstance, options: ShopOptions): Promise<void> {
  const { connection, dataDir, surveyMs } = options
  const orders = await openOrders(
    options.isEmbedded ? join(dataDir, 'orders') : connection,
    ({ level, event, message }) => app.log[level]({ event }, message),
  )
  const mails = await openQueue<Mail>('mails', {
    ...(options.queueConnection ?? connection),
    onError: ({ code, message }) => app.log.warn({ event: code }, message),
  })
  mails.work((job) => options.sendMail(job.value, job.id), { concurrency: 10 })
  const sales = new Sales(join(dataDir, 'sales.db'))

  const closing = new AbortController()
  const { signal } = closing
  const tasks = Object.entries({
    mails: () => queueMails(orders, mails, { surveyMs, signal }),
    sales: () => sales.follow(orders, signal),
    payments: () => consumePayments(orders, connection, signal),
  }).map(([task, run]) => keepRunning(run, app.log.child({ task }), signal))

  app.addHook('onClose', async () => {
    closing.abort()
    await Promise.all(tasks)
    await Promise.all([mails.close(), orders.close()])
    sales.close()
  })
  addRoutes(app, orders, sales, mails)
}

const EMAIL = { type: 'string', format: 'email', maxLength: 254 }
const PURCHASE = {
  id: { type: 'string', pattern: '^[\\w-]{1,64}$' },
  email: EMAIL,
  item: { enum: Object.keys(PRICES) },
  quantity: { type: 'integer', minimum: 1, maximum: 100 },
}

function withBody(properties: object) {
  const required = Object.keys(properties)
  return { schema: { body: { type: 'object', properties, required, additionalProperties: false } } }
}

function addRoutes(app: FastifyInstance, orders: Orders, sales: Sales, mails: Queue<Mail>): void {
  const allOrders = () => orders.sync().then(() => Object.values(orders.state.orders))

  // The buyer chooses the id, and after any failure sends the same request again.
  app.post<{ Body: Purchase }>('/orders', withBody(PURCHASE), async ({ body }, reply) => {
    const cents = PRICES[body.item] * body.quantity
    const { order, isRepeat } = await orders.commit({ ...body, type: 'place', cents })
    if (order === null) return reply.code(409).send({ message: 'This id belongs to another order' })
    return { id: order.id, result: order.result, cents: order.cents, isRepeat }
  })

  // A machine that has stopped fails this, and a restart opens it again.
  app.get('/health', () => orders.sync().then(() => ({ version: orders.version })))

  // Put your own login in front of these.
  app.get('/admin/orders', allOrders)
  app.get('/admin/sales', () => sales.centsByItem())
  app.post('/admin/upgrade', () => orders.upgrade().then(() => ({ version: orders.version })))
  app.post<{ Body: { email: string } }>(
    '/admin/forget',
    withBody({ email: EMAIL }),
    async ({ body }) => {
      const own = (await allOrders()).filter(({ email }) => email === body.email)
      const ids = new Set(own.map(({ id }) => id))
      // An order may leave the state before its survey is due.
      for await (const { value } of unsentMails(mails))
        if (value?.to === body.email) ids.add(value.order)
      await orders.commit({ type: 'forget', ids: [...ids] })
      return { ids: [...ids] }
    },
  )
  // Removes what is forgotten from the disks. The first call waits until its mails are cancelled.
  app.post('/admin/erase', async () => {
    await orders.erase({ waitMs: 60_000 })
    await mails.erase({ waitMs: 60_000 })
    return { isErased: true }
  })
}

/** Starts a task again when it fails. A broker's restart can cause that, so only a series is a warning. */
async function keepRunning(
  run: () => Promise<void>,
  log: FastifyBaseLogger,
  signal: AbortSignal,
): Promise<void> {
  for (let failures = 0; !signal.aborted;) {
    const startedMs = performance.now()
    try {
      await run()
    } catch (err) {
      if (signal.aborted) return
      failures = performance.now() - startedMs > 60_000 ? 1 : failures + 1
      log[failures < 10 ? 'info' : 'warn']({ err, event: 'task.failed' }, 'A task starts again')
    }
    if (!signal.aborted) await sleep(1000)
  }
}
