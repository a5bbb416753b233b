/**
 * The application of `secure.e2e.ts`. It commits orders and adds a mail for each, until SIGTERM. It
 * prints what was confirmed and sent, and at the end all orders. Any failed call ends it.
 *
 *     node secured-shop.ts NAME MODULE    (the module exports `connection`)
 */
import { once } from 'node:events'

import { openQueue } from '#libraries/queue/package'
import { openStateMachine } from '#libraries/replicated-log/package'
import { Repeater } from './workload.ts'

const [name = '', module = ''] = process.argv.slice(2)
const { connection } = (await import(module)) as { connection: { brokers: string[] } }
const orders = await openStateMachine('orders', {
  ...connection,
  initial: (): string[] => [],
  apply: (ids, id: string) => ids.push(id),
})
const mails = await openQueue<number>('mails', connection)
mails.work(
  ({ id, value: failures, attempt }) => {
    if (attempt <= failures) throw new Error('This attempt is meant to fail')
    console.log(`sent ${id}`)
  },
  { concurrency: 10, pauseMs: 100 },
)

let count = 0
const customer = new Repeater(async () => {
  const id = `${name}-${++count}`
  await orders.commit(id)
  await mails.add(count % 5 === 0 ? 1 : 0, { id })
  console.log(`confirmed ${id}`)
})
await customer.start()
await Promise.race([once(process, 'SIGTERM'), customer.ended])
await customer.stop()
await orders.sync()
await orders.snapshot()
for (const id of orders.state) console.log(`stored ${id}`)
await Promise.all([orders.close(), mails.close()])
