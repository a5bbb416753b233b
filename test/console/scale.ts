/**
 * Measures the console with 10,000 partitions and 1,000 groups on one node: how long each panel
 * takes to open, and the longest turn of the broker's event loop meanwhile.
 *
 *     node test/console/scale.ts                    the checkout
 *     node test/console/scale.ts dist/cli/main.js   the package, after `npm run build`
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { createTopic } from '../../src/client/admin/index.ts'
import type { ClusterClient } from '../../src/client/index.ts'
import { logEnds, partitionsOf } from '../../src/client/offsets/index.ts'
import { singleNodeSettings } from '../harness/broker.ts'
import {
  Child,
  endAllChildren,
  freePorts,
  projectRoot,
  temporaryFolder,
} from '../harness/processes.ts'
import { launchBrowser, Tab } from './browser.ts'
import { commitAll, withClient } from './site.ts'

const TOPICS = 1_000
const PARTITIONS = 10
/** Each page stays open this long, so that its live updates are measured too. */
const STAY_MS = 4_000
const VIEWS = [
  'overview',
  'exposure',
  'plug',
  'topics',
  'topics?order=-size',
  'manage?topic=t7',
  'replicas?topic=t7',
  'messages?topic=t7',
  'messages?topic=t7&field=id=7',
  'groups',
  'groups?sort=lag',
  'groups?topic=t7',
  'group?group=t7',
  'nodes',
  'node?node=1',
  'node?node=1&order=-size',
  'segments?topic=t7',
  'transactions',
  'transactions?everywhere=1',
  'users',
  'acls',
  'quotas',
  'settings',
  'events',
  'walk',
]

async function fill(client: ClusterClient): Promise<void> {
  const addTopicAndGroup = async (topic: string): Promise<void> => {
    await createTopic(client, { name: topic, partitions: PARTITIONS })
    // This opens the logs. Unused ones would cost the console nothing.
    await logEnds(client, await partitionsOf(client, [topic], null))
    await commitAll(client, topic, topic, 0)
  }
  for (let first = 0; first < TOPICS; first += 50) {
    await Promise.all(
      Array.from({ length: 50 }, (_, index) => addTopicAndGroup(`t${first + index}`)),
    )
  }
}

async function startNode(main: string, kafkaPort: number, httpPort: number): Promise<Child> {
  const settings = Object.entries({
    ...singleNodeSettings,
    'log.dirs': temporaryFolder('scale'),
    listeners: `PLAINTEXT://127.0.0.1:${kafkaPort}`,
    'http.listener': `127.0.0.1:${httpPort}`,
  }).flatMap(([key, value]) => ['--set', `${key}=${value}`])
  const watcher = join(import.meta.dirname, 'watch-turns.ts')
  const node = new Child(process.execPath, ['--import', watcher, main, 'start', ...settings])
  await node.waitForOutput(/Highwater is ready/, 60_000)
  return node
}

/** User and system time of all threads: fields 14 and 15 of proc_pid_stat(5), in units of 10 ms. */
function cpuMsOf({ pid }: Child): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ')
  return 10 * (Number(fields[13]) + Number(fields[14]))
}

let reports = 0

async function measure(node: Child, name: string, action: () => Promise<unknown>): Promise<void> {
  const startedMs = performance.now()
  const usedMs = cpuMsOf(node)
  await action()
  const cpuMs = cpuMsOf(node) - usedMs
  const tookMs = Math.round(performance.now() - startedMs)
  await sleep(STAY_MS)
  const line = new RegExp(`^report ${++reports}: (.*)\n`, 'm')
  process.kill(node.pid, 'SIGUSR2')
  await node.waitForOutput(line, 60_000)
  console.log(`${name}: ${tookMs} ms (the node's CPU: ${cpuMs}), ${line.exec(node.stdout)?.[1]}`)
}

const [main = join(projectRoot, 'src', 'cli', 'main.ts')] = process.argv.slice(2)
const browser = (await launchBrowser()) ?? assert.fail('Cannot measure: no Chromium on the path')
try {
  const [kafkaPort = 0, httpPort = 0] = await freePorts(2)
  const origin = `http://127.0.0.1:${httpPort}`
  const node = await startNode(main, kafkaPort, httpPort)
  const tab = await Tab.open(browser, origin)
  await measure(node, 'creating topics and groups', () => withClient(kafkaPort, fill))
  // Long enough for the broker's own periodic work, such as the check of in-sync replicas.
  await measure(node, 'no page', () => sleep(12_000))
  await measure(node, 'first HTTP request (/health/live)', () => fetch(`${origin}/health/live`))
  await measure(node, 'first page', () => tab.go('overview'))
  for (const view of VIEWS) {
    await measure(node, view, () => tab.go(view))
    assert.deepEqual(await tab.page.getByRole('alert').allInnerTexts(), [])
  }
} finally {
  await browser.close()
  await endAllChildren()
}
