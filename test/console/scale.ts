/**
 * Measures the console with 10,000 partitions and 1,000 groups: how long each panel takes to open,
 * and the longest turn of the serving broker's event loop meanwhile.
 *
 *     node test/console/scale.ts [--nodes 3]
 *
 * It measures the package after `npm run build`, and otherwise the checkout. On three nodes, each
 * partition has three replicas.
 */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import { present } from '#foundation/base'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { createTopic } from '#client/admin'
import { produce } from '../harness/client.ts'
import { HighwaterCluster } from '../harness/cluster.ts'
import type { ClusterNode } from '../harness/cluster.ts'
import { eventually } from '../harness/eventually.ts'
import { joinIdly } from '../harness/groups.ts'
import { endAllChildren, freePorts, projectRoot } from '../harness/processes.ts'
import type { Child } from '../harness/processes.ts'
import { launchBrowser, Tab } from './browser.ts'
import { commitAll, withClient } from './site.ts'

const TOPICS = 1_000
const PARTITIONS = 10
const GROUPS_WITH_MEMBERS = 500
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

async function writeToEach(client: ClusterClient, name: string): Promise<void> {
  const { topicId, partitions } = present((await client.metadata([name])).topics[0], name)
  assert.equal(partitions.length, PARTITIONS)
  const written = partitions.map(async ({ partitionIndex: partition, leaderId }) => {
    const node = await client.node(leaderId)
    checkError(await produce(node, { name, topicId }, '{"id":7}', { partition }), 'produce')
  })
  await Promise.all(written)
}

/** Each partition gets a record, and each topic a group that has not read it. */
async function fill(client: ClusterClient): Promise<void> {
  const addTopicAndGroup = async (topic: string): Promise<void> => {
    await createTopic(client, { name: topic, partitions: PARTITIONS })
    await eventually(`topic ${topic}`, async () => {
      await commitAll(client, topic, topic, 0)
      await writeToEach(client, topic)
      return true
    })
  }
  for (let first = 0; first < TOPICS; first += 50) {
    await Promise.all(
      Array.from({ length: 50 }, (_, index) => addTopicAndGroup(`t${first + index}`)),
    )
  }
  for (let index = 0; index < GROUPS_WITH_MEMBERS; index++)
    await joinIdly(client, `t${index}`, `t${index}`)
}

async function startCluster(httpPorts: readonly number[]): Promise<ClusterNode> {
  const watched = ['env', `NODE_OPTIONS=--import=${import.meta.resolve('./watch-turns.ts')}`]
  const cluster = await HighwaterCluster.create({
    nodes: httpPorts.length,
    program: join(projectRoot, 'bin', 'highwater.cjs'),
    // The members send no heartbeats.
    settings: {
      'group.consumer.session.timeout.ms': '3600000',
      'group.consumer.max.session.timeout.ms': '3600000',
    },
    settingsOf: (id) => ({ 'http.listener': `127.0.0.1:${httpPorts[id - 1]}` }),
    placeOf: (id) => ({ host: '127.0.0.1', within: id === 1 ? watched : [] }),
  })
  await cluster.start()
  return cluster.node(1)
}

/** User and system time of all threads: fields 14 and 15 of proc_pid_stat(5), in units of 10 ms. */
function cpuMsOf({ pid }: Child): number {
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8').split(' ')
  return 10 * (Number(fields[13]) + Number(fields[14]))
}

/** The time that the host of a virtual machine has kept from all its cores: `steal` in proc_stat(5). */
function stolenMs(): number {
  return 10 * Number(readFileSync('/proc/stat', 'utf8').split(/ +/)[8])
}

let reports = 0

async function measure(node: Child, name: string, action: () => Promise<unknown>): Promise<void> {
  const startedMs = performance.now()
  const usedMs = cpuMsOf(node)
  const stolenBeforeMs = stolenMs()
  await action()
  const cpu = `the node's CPU: ${cpuMsOf(node) - usedMs}, stolen: ${stolenMs() - stolenBeforeMs}`
  const tookMs = Math.round(performance.now() - startedMs)
  await sleep(STAY_MS)
  const line = new RegExp(`^report ${++reports}: (.*)\n`, 'm')
  process.kill(node.pid, 'SIGUSR2')
  await node.waitForOutput(line, 60_000)
  console.log(`${name}: ${tookMs} ms (${cpu}), ${line.exec(node.stdout)?.[1]}`)
}

const { values } = parseArgs({ options: { nodes: { type: 'string', default: '1' } } })
const browser = await launchBrowser()
try {
  const httpPorts = await freePorts(Number(values.nodes))
  const origin = `http://127.0.0.1:${httpPorts[0]}`
  const { child: node, port: kafkaPort } = await startCluster(httpPorts)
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
