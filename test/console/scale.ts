/**
 * Measures the console with 10,000 partitions and 1,000 groups on one node: how long each panel
 * takes to open, and the longest turn of the broker's event loop meanwhile.
 */
import assert from 'node:assert/strict'
import { checkError, ClusterClient } from '../../src/client/index.ts'
import { askCoordinator } from '../../src/client/admin/index.ts'
import { commitOffsets, logEnds, outsider } from '../../src/client/offsets/index.ts'
import { create } from '../../src/console/actions/admin.ts'
import { nodeFetchJson, nodeIo } from '../../src/io/index.ts'
import { WatchedNode } from '../fuzz/watched-node.ts'
import { endAllChildren, freePorts } from '../harness/processes.ts'
import { launchBrowser, Tab } from './browser.ts'

const TOPICS = 1_000
const PARTITIONS = 10
const VIEWS = [
  'overview',
  'overview',
  'exposure',
  'plug',
  'topics',
  'replicas?topic=t7',
  'messages?topic=t7',
  'groups',
  'groups?sort=lag',
  'nodes',
]

async function fill(node: WatchedNode): Promise<void> {
  const client = new ClusterClient(
    { ...nodeIo(), fetchJson: nodeFetchJson },
    [node],
    60_000,
    'scale',
  )
  const addTopicAndGroup = async (topic: string): Promise<void> => {
    const places = Array.from({ length: PARTITIONS }, (_, partition) => ({
      topic,
      partition,
      offset: 0,
    }))
    await create(client, topic, { partitions: PARTITIONS })
    // This opens the logs. Unused ones would cost the console nothing.
    await logEnds(client, places)
    await askCoordinator(client, topic, async (coordinator) => {
      for (const { errorCode } of await commitOffsets(coordinator, outsider(topic), places))
        checkError(errorCode, 'commit')
    })
  }
  for (let first = 0; first < TOPICS; first += 50) {
    await Promise.all(
      Array.from({ length: 50 }, (_, index) => addTopicAndGroup(`t${first + index}`)),
    )
  }
  await client.close()
}

const browser = (await launchBrowser()) ?? assert.fail('Cannot measure: no Chromium on the path')
try {
  const [port] = await freePorts(1)
  const node = await WatchedNode.start({ 'http.listener': `127.0.0.1:${port}` })
  await fill(node)
  const tab = await Tab.open(browser, `http://127.0.0.1:${port}`)
  await node.report()
  for (const view of [null, ...VIEWS]) {
    const startedMs = performance.now()
    if (view !== null) await tab.go(view)
    const openMs = Math.round(performance.now() - startedMs)
    await tab.page.waitForTimeout(4_000)
    assert.deepEqual(await tab.page.getByRole('alert').allInnerTexts(), [])
    const { tickCpuMsMax, rssBytes } = await node.report()
    console.log(
      `${view ?? 'no page'}: open in ${openMs} ms, loop busy for at most ${Math.round(tickCpuMsMax)} ms of CPU, ${Math.round(rssBytes / 1e6)} MB`,
    )
  }
} finally {
  await browser.close()
  await endAllChildren()
}
