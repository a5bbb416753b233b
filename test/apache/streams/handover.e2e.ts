/**
 * A Kafka Streams application keeps running while the newest Apache Kafka takes the directories of
 * three nodes, one after the other, and while Highwater takes them back.
 *
 * @module-tag long
 */
import { test } from 'vitest'

import { expectEqual } from '../../clients/records.ts'
import { newestVersion } from '../../harness/apache.ts'
import { testsApache } from '../../harness/broker.ts'
import { eventually } from '../../harness/eventually.ts'
import { wellReplicated } from '../cluster/moves.ts'
import { changingNodes } from '../mixed/changing-nodes.ts'
import type { ChangingNode } from '../mixed/changing-nodes.ts'
import { step } from '../step.ts'
import { Application, brokerSettings } from './application.ts'

/** No session and no transaction expires, so nothing but a fault of ours can fence a member. */
const TIMEOUT_MS = 600_000

if (!testsApache) {
  test('Kafka Streams goes on with Apache Kafka, and with Highwater again', async (context) => {
    const nodes = await changingNodes(brokerSettings(TIMEOUT_MS), newestVersion)
    await Promise.all(nodes.map((node) => node.start()))
    const bootstrap = nodes.map((node) => node.bootstrap).join()
    try {
      await Application.during(bootstrap, TIMEOUT_MS, async (app) => {
        const [a, b] = await Promise.all([app.start('a', 2), app.start('b')])
        await step('it starts on Highwater', () => app.rest())
        await step('Apache Kafka takes over', () => changeAll(app, nodes, 'stop'))
        const c = await app.start('c', 1, { 'group.instance.id': 'c' })
        await step('Apache Kafka rebalances', () => app.end(b, 'leave').then(() => app.rest()))
        await step('Highwater takes over', () => changeAll(app, nodes, 'kill'))
        await step('Highwater rebalances', () => app.end(a, 'leave').then(() => app.rest()))
        expectEqual('fenced members', [...a.fencings, ...b.fencings, ...c.fencings], [])
        await context.annotate(`${await app.expectExactCounts()} words`)
      })
    } finally {
      await Promise.all(nodes.map((node) => node.kill()))
    }
  })
}

/** The other program must describe the same group: its epochs, topology, members and tasks. */
async function changeAll(app: Application, nodes: ChangingNode[], how: 'stop' | 'kill') {
  const before = await stored(app)
  for (const node of nodes) {
    await node[how]()
    node.change()
    await node.start()
    await wellReplicated(app.tools)
    await app.progress()
  }
  await app.rest()
  expectEqual('the group', await stored(app), before)
}

/** The description, without what a coordinator keeps only in memory, and in a fixed order. */
async function stored(app: Application) {
  const group = await eventually('the description', () => app.describe())
  const members = group.members.map((one) => ({ ...one, taskOffsets: [], taskEndOffsets: [] }))
  return sorted({ ...group, members })
}

function sorted(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) {
    return value.map(sorted).toSorted((a, b) => JSON.stringify(a).localeCompare(JSON.stringify(b)))
  }
  return Object.fromEntries(Object.entries(value).map(([key, one]) => [key, sorted(one)]))
}
