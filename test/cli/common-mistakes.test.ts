/**
 * Mistakes of clients that lose or hide records without an error. The commands and the console name them alike.
 *
 * @module-tag ci
 */
import { createRequire } from 'node:module'
import type * as KafkaJs from 'kafkajs'
import { afterAll, beforeAll, expect, test, vi } from 'vitest'
import { nodeFetchJson, nodeIo } from '#foundation/io'
import { ClusterClient } from '#client'
import { Cluster } from '../../src/operations/console/core/cluster.ts'
import { bind } from '../../src/operations/console/core/endpoint.ts'
import { views } from '../../src/operations/console/worker/routes.ts'
import { highwater } from '../harness/cli.ts'
import { startInProcess } from '../harness/in-process-node.ts'
import { freePorts } from '../harness/processes.ts'
import { WAIT_MS } from '../harness/test-cluster.ts'
import { connected } from '../testing/clusters.fixture.ts'

const { Kafka, logLevel } = createRequire(import.meta.url)('kafkajs') as typeof KafkaJs

const io = { ...nodeIo(), fetchJson: nodeFetchJson }
/** The console's, which runs ahead at each look, so that a test need not watch for 15 s. */
let aheadMs = 0
const clock = {
  wallMs: () => io.clock.wallMs(),
  monotonicMs: () => io.clock.monotonicMs() + aheadMs,
  after: io.clock.after.bind(io.clock),
  soon: io.clock.soon.bind(io.clock),
}
let node: Awaited<ReturnType<typeof startInProcess>>
let bootstrap: string
let kafka: KafkaJs.Kafka
let client: ClusterClient
let cluster: Cluster

beforeAll(async () => {
  const [httpPort = 0] = await freePorts(1)
  node = await startInProcess({
    listeners: 'PLAINTEXT://127.0.0.1:0',
    'http.listener': `127.0.0.1:${httpPort}`,
    'offsets.topic.num.partitions': '1',
    'group.initial.rebalance.delay.ms': '0',
  })
  const address = { host: '127.0.0.1', port: node.port('PLAINTEXT') }
  bootstrap = `127.0.0.1:${address.port}`
  kafka = new Kafka({ brokers: [bootstrap], logLevel: logLevel.NOTHING })
  client = new ClusterClient(io, [address], WAIT_MS, 'test')
  cluster = new Cluster(
    { ...io, clock },
    {
      session: {
        nodeId: 1,
        noChanges: null,
        noMessages: null,
        hasRegistry: false,
        startAgain: null,
      },
      kafka: [address],
      http: { host: '127.0.0.1', port: httpPort },
      registryUrl: null,
      user: null,
    },
  )
})
afterAll(async () => {
  await Promise.all([client.close(), cluster.close()])
  await node.stop()
})

const hw = (line: string) => highwater([...line.split(' '), '-b', bootstrap])
const soon = (check: () => unknown) => vi.waitFor(check, { timeout: WAIT_MS, interval: 100 })

async function ask(table: Parameters<typeof bind>[0], name: string): Promise<string> {
  aheadMs += 2_500
  const { signal } = new AbortController()
  const run = bind(table, name, {})
  return JSON.stringify(await cluster.withClient((client) => run({ cluster, client, signal })))
}

test('topics that members of one group subscribe to, and that nobody is given, are named', async () => {
  const topics = ['orders', 'invoices', 'refunds']
  for (const topic of topics) {
    await hw(`topic create ${topic} -p 1`)
    await soon(async () => {
      const reset = await hw(`group reset-offsets backoffice --topic ${topic} --to end --execute`)
      expect(reset).toMatchObject({ code: 0 })
    })
  }
  await Promise.all(
    topics.map(async (topic) => {
      const options = { groupId: 'backoffice', heartbeatInterval: 100, maxWaitTimeInMs: 50 }
      const consumer = await connected(kafka.consumer(options))
      await consumer.subscribe({ topic })
      await consumer.run({ eachBatch: async () => {} })
    }),
  )
  const cause = /members subscribe to different topics, and none reads (\w+-0, )+\w+-0/
  await soon(async () => {
    const { stdout, stderr } = await hw('group describe backoffice')
    expect(stdout).toContain('Stable, 3 members')
    for (const topic of topics) expect(stdout).toContain(topic)
    expect(stderr).toMatch(cause)
  })
  // The group has no lag that would make anybody look at it.
  expect((await hw('doctor --commit-interval 20ms')).stdout).toMatch(cause)
  await soon(async () => expect(await ask(views, 'stalledGroups')).toMatch(cause))
})
