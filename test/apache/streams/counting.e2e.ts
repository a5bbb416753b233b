/** A Kafka Streams application with `group.protocol=streams` counts exactly once, on three nodes. */
import { test } from 'vitest'

import { expect, expectEqual } from '../../clients/records.ts'
import { newestVersion } from '../../harness/apache.ts'
import { newCluster } from '../brokers.ts'
import type { Cluster } from '../cluster/nodes.ts'
import { killEachNode, whileRunning } from '../exactly-once/common.ts'
import { step } from '../step.ts'
import { Application, brokerSettings } from './application.ts'
import { checkRunningGroup, resetAndDelete, typeOfGroup } from './tool.ts'

/** How long the tasks and the open transaction of a killed instance wait. */
const TIMEOUT_MS = 15_000

async function onCluster(check: (app: Application, cluster: Cluster) => Promise<void>) {
  const cluster = await newCluster(brokerSettings(TIMEOUT_MS), newestVersion)
  await whileRunning(cluster, () =>
    Application.during(cluster.bootstrap, TIMEOUT_MS, (app) => check(app, cluster)),
  )
}

test('Kafka Streams counts in a streams group, and kafka-streams-groups manages that', () =>
  onCluster(async (app) => {
    const [, second] = await Promise.all([app.start('a'), app.start('b')])
    await step('two instances share the tasks', () => app.rest())
    await step('the tools show the group', () => checkRunningGroup(app))
    await step('one leaves', () => app.end(second, 'leave').then(() => app.rest()))
    await step('each word counts once', () => app.expectExactCounts())
    await step('the tool resets and deletes the group', () => resetAndDelete(app))
  }))

test(
  'Kafka Streams counts exactly once while instances and nodes come and go',
  { tags: 'long' },
  ({ annotate }) =>
    onCluster(async (app, cluster) => {
      const [a, b] = await Promise.all([app.start('a', 2), app.start('b')])
      await step('two instances start', () => app.rest())
      await step('each node is killed', () =>
        killEachNode(app.tools, cluster, () => app.progress()),
      )
      const c = await app.start('c', 1, { 'group.instance.id': 'c' })
      await step('a static instance joins', () => app.rest())
      await step('an instance is killed', () => app.end(a, 'kill').then(() => app.rest()))
      await step('one is paused beyond its session, and goes on', async () => {
        await app.replaceForAWhile(b)
        await app.rest()
        expect('it was fenced', b.fencings.length > 0, b.lastWords())
      })
      await step('one leaves, and the killed one returns with its stores', async () => {
        await Promise.all([app.end(b, 'leave'), app.start('a', 2)])
        await app.rest()
      })
      await step('the static one leaves', () => app.end(c, 'leave').then(() => app.rest()))
      await annotate(`${await app.expectExactCounts()} words`)
    }),
)

test('Kafka Streams changes its protocol while it is stopped', { tags: 'long' }, () =>
  onCluster(async (app) => {
    const types = ['Classic', 'Streams', 'Classic', 'Streams']
    for (const [turn, type] of types.entries()) {
      await step(`${type} in turn ${turn}`, async () => {
        const instance = await app.start('a', 1, { 'group.protocol': type.toLowerCase() })
        await app.progress()
        expectEqual('the type of the group', await typeOfGroup(app.tools), type)
        if (turn < types.length - 1) await app.end(instance, 'leave')
      })
    }
    // Without its offsets, the application would have counted words again.
    await app.expectExactCounts()
  }),
)
