/**
 * Takes pictures of the running console.
 *
 *     node test/console/pictures.ts                 the picture of the console's guide, docs/guides/console.png
 *     node test/console/pictures.ts FOLDER [NODES]  every panel: empty, with a new topic, under load, with a node down
 */
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { TestClient } from '../harness/client.ts'
import { endAllChildren, projectRoot } from '../harness/processes.ts'
import { shootAccess } from './access-pictures.ts'
import { launchBrowser, Tab } from './browser.ts'
import { stallRebalance, standStill, workOnQueue } from './groups.ts'
import { orders, PANELS, Site } from './site.ts'

const [folder, nodes = '3'] = process.argv.slice(2)
const browser = await launchBrowser()
const site = await Site.start(Number(nodes))
const tab = await Tab.open(browser, site.origin())
const { page } = tab

/** Leaves the walk at the step at which the producer has its ack. */
async function walk(records: number): Promise<void> {
  await tab.go('walk')
  for (let offset = 0; offset < records; offset++) {
    if (offset > 0) await site.cli('cluster', 'flush')
    await page.getByRole('button', { name: 'Send a record' }).click()
    await tab.sees(`Record ${offset}:`)
  }
  await page
    .getByText('Flushed to the disk')
    .nth(Math.min(Number(nodes), 3) - 1)
    .waitFor()
  await page.getByRole('button', { name: 'The producer gets its ack' }).click()
}

async function shootAll(into: string, state: string, panels = PANELS): Promise<void> {
  for (const [view] of panels) {
    await tab.go(view)
    // Rates and charts need a few samples.
    if (state === 'load' && /^(overview|topics|group)/.test(view)) await page.waitForTimeout(4_000)
    for (const [colorScheme, width] of [
      ['light', 400],
      ...(state === 'load' ? [['dark', 3840] as const] : []),
      ['dark', 1280],
      ['light', 1280],
    ] as const) {
      await page.emulateMedia({ colorScheme })
      await page.setViewportSize({ width, height: width === 3840 ? 2160 : 900 })
      await page.screenshot({
        path: join(into, `${state}-${view.split('?')[0]}-${colorScheme}-${width}.png`),
      })
    }
  }
}

async function shootGroups(into: string): Promise<void> {
  const client = new TestClient(site.cluster.bootstrap)
  await standStill(site, client).finally(() => void client.close())
  await tab.go('group?group=packing')
  await tab.sees('has stood still')
  await shootAll(into, 'standstill', [['group?group=packing', '']])
  await stallRebalance(site)
  await shootAll(into, 'rebalance', [['group?group=shipping', '']])
  const stop = await workOnQueue(site)
  await tab.go('groups')
  await tab.use('workers', 'link')
  await tab.sees('In flight: 3 records')
  await shootAll(into, 'queue', [
    ['groups', ''],
    ['group?group=workers', ''],
  ])
  await stop()
}

async function shootTopicDialogs(into: string): Promise<void> {
  for (const [state, view, button] of [
    ['create', 'topics', 'Create a topic'],
    ['purge', 'manage?topic=orders', 'Purge…'],
    ['delete', 'manage?topic=orders', 'Delete…'],
  ] as const) {
    await tab.go(view)
    await tab.use(button)
    await tab.sees(/default is|This deletes/)
    for (const [colorScheme, width] of [
      ['dark', 390],
      ['light', 1280],
    ] as const) {
      await page.emulateMedia({ colorScheme })
      await page.setViewportSize({ width, height: 900 })
      await page.screenshot({ path: join(into, `${state}-topic-${colorScheme}-${width}.png`) })
    }
  }
}

async function shootStates(into: string): Promise<void> {
  await shootAll(into, 'empty')
  await site.create('orders', 3, { 'segment.bytes': '1048576' })
  await shootAll(
    into,
    'new',
    PANELS.filter(([view]) => view.includes('topic')),
  )
  await site.fill()
  await shootTopicDialogs(into)
  await walk(1)
  let sent = 0
  const load = setInterval(() => void site.send('orders', orders((sent += 300), 300)), 300)
  await shootAll(into, 'load').finally(() => clearInterval(load))
  await shootAll(into, 'search', [['messages?topic=orders&field=item=rope&header=source', '']])
  await shootGroups(into)
  await shootAccess(browser, into)
  if (nodes === '1') return
  await site.cluster.node(2).kill()
  await tab.sees('Node 2 is down')
  await shootAll(into, 'down')
}

try {
  if (folder === undefined) {
    await walk(4)
    await page.screenshot({
      path: join(projectRoot, 'docs', 'guides', 'console.png'),
      fullPage: true,
    })
  } else await shootStates(folder)
  assert.deepEqual(tab.faults, [])
} finally {
  await browser.close()
  await site.stop()
  await endAllChildren()
}
