/**
 * A million orders in Avro in the topic `shop-orders`, and a stand-in for their schema registry.
 *
 *     node test/console/million.ts                                 times searches on three nodes of its own
 *     node test/console/million.ts --bootstrap 127.0.0.1:9092      fills that cluster, then serves the registry until Ctrl-C
 *
 * `--records N` changes the number; 0 only serves the registry. `--port` is the registry's, by default
 * 8081 with `--bootstrap`. For the console, start the nodes with `console.schema.registry.url`.
 */
import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { createTopic } from '../../src/client/admin/index.ts'
import { TestClient } from '../harness/client.ts'
import { endAllChildren } from '../harness/processes.ts'
import { launchBrowser, Tab } from './browser.ts'
import { startRegistry } from './content.ts'
import { produceAll, shopOrders } from './shop.ts'
import { Site } from './site.ts'

const TOPIC = 'shop-orders'
const DAY_MS = 86_400_000

const { values } = parseArgs({
  options: {
    bootstrap: { type: 'string' },
    port: { type: 'string' },
    records: { type: 'string', default: '1000000' },
  },
})
const count = Number(values.records)
const nowMs = Date.now()

async function fill(bootstrap: string): Promise<void> {
  const client = new TestClient(bootstrap)
  try {
    await createTopic(client, { name: TOPIC, partitions: 6 })
    await produceAll(client, TOPIC, shopOrders(count, nowMs))
  } finally {
    await client.close()
  }
}

async function timed(what: string, search: () => Promise<string>): Promise<void> {
  const startedMs = performance.now()
  const result = await search()
  console.log(`${((performance.now() - startedMs) / 1_000).toFixed(1)} s  ${what}: ${result}`)
}

async function measure(registryUrl: string): Promise<void> {
  const browser = (await launchBrowser()) ?? assert.fail('Cannot measure: no Chromium on the path')
  const site = await Site.start(3, () => ({ 'console.schema.registry.url': registryUrl }))
  try {
    await fill(site.cluster.bootstrap)
    const tab = await Tab.open(browser, site.origin())
    await tab.go(`messages?topic=${TOPIC}`)
    const yesterday = { since: `${nowMs - 2 * DAY_MS}`, until: `${nowMs - DAY_MS}` }
    const searches: Array<Record<string, string>> = [
      { field: 'customer.id=customer-77', ...yesterday },
      { field: 'customer.id=customer-77' },
      // A double gives no clue, so the browser decodes every record.
      { field: 'total=77.5' },
      { key: 'order-77' },
    ]
    for (const search of searches) {
      const flags = Object.entries(search).flatMap(([name, value]) => [`--${name}`, value])
      await timed(`consume ${flags.join(' ')}`, async () => {
        const args = [...flags, '--schema-registry', registryUrl, '--format', '%k ']
        return site.cli('consume', TOPIC, ...args)
      })
      await timed('the same in the console', async () => {
        await tab.page.goto('about:blank')
        await tab.page.goto(
          `${site.origin()}/#/messages?topic=${TOPIC}&${new URLSearchParams(search).toString()}`,
        )
        return tab.page
          .locator('p[aria-busy=false]', { hasText: ' found in ' })
          .innerText({ timeout: 300_000 })
      })
    }
  } finally {
    await browser.close()
    await site.stop()
    await endAllChildren()
  }
}

if (values.bootstrap === undefined) await measure(await startRegistry(Number(values.port ?? 0)))
else {
  const registryUrl = await startRegistry(Number(values.port ?? 8081))
  // Neither the registry nor the client keeps the process alive.
  setInterval(() => {}, DAY_MS)
  if (count > 0) await fill(values.bootstrap)
  console.log(`${count} orders are written to ${TOPIC}. Their registry is ${registryUrl}`)
}
