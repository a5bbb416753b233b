/**
 * A million orders in Avro in the topic `shop-orders`, and a stand-in for their schema registry.
 *
 *     node test/console/million.ts                                 times searches on three nodes of its own
 *     node test/console/million.ts --bootstrap 127.0.0.1:9092      fills that cluster, then serves the registry until Ctrl-C
 *
 * Beside each search it prints how long writes with acks=all took meanwhile. Their leader is the node
 * that serves the console. The searching command and the browser share the machine with the nodes.
 *
 * `--records N` changes the number; 0 only serves the registry. `--port` is the registry's, by default
 * 8081 with `--bootstrap`. For the console, start the nodes with `console.schema.registry.url`.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { checkError } from '#client'
import { createTopic } from '#client/admin'
import { produce, TestClient } from '../harness/client.ts'
import { MAIN } from '../harness/command.ts'
import { endAllChildren, runOk } from '../harness/processes.ts'
import { launchBrowser, Tab } from './browser.ts'
import { startRegistry } from './content.ts'
import { produceAll, shopOrders } from './shop.ts'
import { Site } from './site.ts'

const TOPIC = 'shop-orders'
const DAY_MS = 86_400_000
const PROBE = { topic: 'probe', pauseMs: 5, aloneMs: 5_000 }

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

/** Writes one small record at a time until `signal` aborts. Returns the latencies as text. */
async function probe(client: TestClient, signal: AbortSignal): Promise<string> {
  const topic = await client.state(PROBE.topic)
  const leader = await client.node(topic.leader)
  const timesMs: number[] = []
  do {
    const startedMs = performance.now()
    checkError(await produce(leader, topic, 'probe'), `write to ${topic.name}`)
    timesMs.push(performance.now() - startedMs)
    await sleep(PROBE.pauseMs)
  } while (!signal.aborted)
  timesMs.sort((a, b) => a - b)
  const at = (share: number) => timesMs[Math.ceil(share * timesMs.length) - 1]?.toFixed(1)
  return `${timesMs.length} writes, median ${at(0.5)} ms, p99 ${at(0.99)} ms, longest ${at(1)} ms`
}

async function timed(
  client: TestClient,
  what: string,
  search: () => Promise<string>,
): Promise<void> {
  const startedMs = performance.now()
  const done = new AbortController()
  const [result, latencies] = await Promise.all([
    search().finally(() => done.abort()),
    probe(client, done.signal),
  ])
  console.log(`${((performance.now() - startedMs) / 1_000).toFixed(1)} s  ${what}: ${result}`)
  console.log(`       meanwhile ${latencies}`)
}

async function measure(registryUrl: string): Promise<void> {
  const browser = await launchBrowser()
  const site = await Site.start(3, () => ({ 'console.schema.registry.url': registryUrl }))
  const client = new TestClient(site.cluster.bootstrap)
  const probeAlone = () => probe(client, AbortSignal.timeout(PROBE.aloneMs))
  try {
    await fill(site.cluster.bootstrap)
    await site.create(PROBE.topic, [1, 2, 3])
    const tab = await Tab.open(browser, site.origin())
    await tab.go(`messages?topic=${TOPIC}`)
    // The first round warms up the nodes.
    await probeAlone()
    console.log(`before the searches: ${await probeAlone()}`)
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
      await timed(client, `consume ${flags.join(' ')}`, async () => {
        const args = [...flags, '--schema-registry', registryUrl, '--format', '%k ']
        // In this process the search would hold up the probe.
        const command = [MAIN, 'consume', TOPIC, ...args, '--bootstrap', site.cluster.bootstrap]
        const { stdout, stderr } = await runOk(process.execPath, command)
        return stdout || stderr
      })
      await timed(client, 'the same in the console', async () => {
        await tab.page.goto('about:blank')
        await tab.page.goto(
          `${site.origin()}/#/messages?topic=${TOPIC}&${new URLSearchParams(search).toString()}`,
        )
        return tab.page
          .locator('p[aria-busy=false]', { hasText: ' found in ' })
          .innerText({ timeout: 300_000 })
      })
    }
    console.log(`after the searches: ${await probeAlone()}`)
  } finally {
    await client.close()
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
