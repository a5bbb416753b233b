/** Takes pictures of the job queues' pages, on a desktop and on a phone: `node test/console/queue-pictures.ts FOLDER`. */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { FinalError, openQueue } from '#libraries/queue/package'
import { endAllChildren } from '../harness/processes.ts'
import { launchBrowser, Tab } from './browser.ts'
import { Site } from './site.ts'

const folder = process.argv[2] ?? assert.fail('wanted the folder for the pictures')
const browser = await launchBrowser()
const site = await Site.start(1)
const tab = await Tab.open(browser, site.origin())
const open = (name: string) =>
  openQueue<{ to: string; order: number }>(name, { brokers: site.cluster.bootstrap, onError() {} })
const [mails, webhooks, invoices, thumbnails] = await Promise.all([
  open('mails'),
  open('webhooks'),
  open('invoices'),
  open('thumbnails'),
])
const jobFor = (order: number) => ({ to: `customer-${order}@example.com`, order })

async function fill(): Promise<void> {
  for (let order = 1; order <= 6; order++) {
    await mails.add(jobFor(order), order % 2 ? { id: `order-${order}` } : {})
    await mails.add(jobFor(100 + order), { delayMs: order * 5_000_000 })
    await Promise.all([invoices.add(jobFor(order)), webhooks.add(jobFor(order))])
  }
  await mails.schedule('digest', { cron: '0 3 * * *', timeZone: 'Europe/Berlin' }, jobFor(0))
  await mails.schedule('bounces', { everyMs: 900_000 }, jobFor(0))
  await webhooks.pause()
  thumbnails.work(() => {})
  mails.work(
    async ({ value }) => {
      const cause = new Error(`550 5.1.1 <${value.to}>: no such mailbox`)
      if (value.order <= 6) throw new FinalError('Cannot send the confirmation', { cause })
      await sleep(700)
    },
    { concurrency: 3 },
  )
}

async function shoot(name: string): Promise<void> {
  for (const [colorScheme, width] of [
    ['dark', 390],
    ['light', 390],
    ['dark', 1280],
    ['light', 1280],
  ] as const) {
    await tab.page.emulateMedia({ colorScheme })
    await tab.page.setViewportSize({ width, height: 860 })
    await tab.page.screenshot({ path: join(folder, `${name}-${colorScheme}-${width}.png`) })
  }
}

let sent = 1_000
await fill()
const load = setInterval(() => void mails.add(jobFor(sent++)), 200)
try {
  await tab.go('queues')
  await sleep(5_000)
  await shoot('queues')
  await tab.use('mails', 'link')
  await sleep(10_000)
  for (const name of ['Waiting', 'Delayed', 'Schedules', 'Workers', 'Dead']) {
    await tab.page.getByRole('navigation', { name: 'Queue' }).getByText(name).click()
    await sleep(1_000)
    await shoot(name.toLowerCase())
  }
  await tab.use('order-1')
  await shoot('job')
  assert.deepEqual(tab.faults, [])
} finally {
  clearInterval(load)
  await browser.close()
  await Promise.all([mails, webhooks, invoices, thumbnails].map((queue) => queue.close()))
  await site.stop()
  await endAllChildren()
}
