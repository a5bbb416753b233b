/**
 * A Highwater broker that has lost records, under Apache Kafka's controller and beside its broker.
 *
 * @module-tag long
 */
import { statSync, truncateSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'vitest'

import { expectEqual } from '../../clients/records.ts'
import { testsApache } from '../../harness/broker.ts'
import { TestClient } from '../../harness/client.ts'
import { eventually } from '../../harness/eventually.ts'
import { asHighwater, nodesWithOneController } from './one-controller.ts'

const VALUES = ['a', 'b', 'c', 'd']
/** Node 2 leads both. The other replica is on Apache Kafka, or on a node that comes back late. */
const TOPICS = { near: [2, 1], far: [2, 3] }

if (!testsApache) {
  test('a short replica gives way, although Apache Kafka elects it', async () => {
    const [one, two, three] = await nodes()
    for (const node of [one, two, three]) await node.start()
    await withClient(one.bootstrap, async (client) => {
      for (const [topic, replicas] of Object.entries(TOPICS)) {
        await client.createTopic(topic, { assignments: [replicas] })
        for (const value of VALUES) await client.mustWrite(topic, value)
      }
    })
    // In this order node 2 is left alone in both in-sync sets.
    for (const node of [three, one, two]) await node.stop()
    for (const topic of Object.keys(TOPICS)) {
      const segment = join(two.logDir, `${topic}-0`, '00000000000000000000.log')
      truncateSync(segment, statSync(segment).size / 2)
    }
    await one.start()
    await withClient(one.bootstrap, async (client) => {
      // Apache Kafka's controller takes no new process before the old one's session has ended.
      await whenLeaderless(client, 'near')
      await two.start()
      await client.whenInSync('near', TOPICS.near)
      expectEqual('near', await client.read('near'), VALUES)
      await two.child.waitForOutput(/partition\.waiting/, 60_000)
      await whenLeaderless(client, 'far')
      await three.start()
      await client.whenInSync('far', TOPICS.far)
      expectEqual('far', await client.read('far'), VALUES)
    })
    for (const node of [three, two, one]) await node.stop()
  })
}

async function whenLeaderless(client: TestClient, topic: string): Promise<void> {
  const isLeaderless = async () => (await client.state(topic)).leader < 0 || undefined
  await eventually(`${topic} without a leader`, isLeaderless, 60_000)
}

async function withClient(bootstrap: string, use: (client: TestClient) => Promise<void>) {
  const client = new TestClient(bootstrap)
  try {
    await use(client)
  } finally {
    await client.close()
  }
}

/** Apache Kafka as the controller and broker 1, and two Highwater brokers. */
async function nodes() {
  const [one, two, three] = await nodesWithOneController()
  return [one, await asHighwater(two), await asHighwater(three)] as const
}
