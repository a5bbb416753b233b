/** The commands, and another client, while the controller and one of two brokers are down. */
import kafkajs from 'kafkajs'
import { afterAll, beforeAll, expect, it } from 'vitest'
import type { TestCluster } from '#app/testing'
import { highwater } from '../harness/cli.ts'
import { eventually } from '../harness/eventually.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

let cluster: TestCluster

/** The commands wait this long for the outage to end. */
function run(line: string, stdin = '', timeout = '5s') {
  const target = ['--bootstrap', cluster.broker(1).address, '--timeout', timeout]
  return highwater([...line.split(' '), ...target], { stdin })
}

function otherClient() {
  const brokers = [cluster.broker(1).address]
  return new kafkajs.Kafka({
    brokers,
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: 60_000,
    retry: { retries: 0 },
  })
}

beforeAll(async () => {
  cluster = await startTestCluster({ brokers: 2 })
  const client = otherClient().admin()
  const replicaAssignment = [
    { partition: 0, replicas: [1, 2] },
    { partition: 1, replicas: [2, 1] },
  ]
  await client.createTopics({
    topics: [
      { topic: 't', replicaAssignment },
      { topic: 'one', replicaAssignment: replicaAssignment.slice(0, 1) },
    ],
    waitForLeaders: false,
  })
  await client.disconnect()
  for (const [partition, lines] of ['a\nb\nc\n', 'x\n'].entries())
    expect((await run(`produce t -p ${partition}`, lines, '60s')).code).toBe(0)
  expect((await run('group reset-offsets g -t one --to start --execute', '', '60s')).code).toBe(0)
  for (const node of [...cluster.controllers, cluster.broker(2)]) await node.kill()
  await eventually('the expiry of the lease', async () => {
    const { stderr } = await run('consume t -p 0 --exit')
    return stderr.includes('cannot confirm') || undefined
  })
})
afterAll(() => cluster.close())

it.concurrent.for([
  ['--exit', 'a\nb\nc\n'],
  ['--exit --offset -2', 'b\nc\n'],
  ['--exit --offset 2', 'c\n'],
  ['--exit --offset @2020-01-01', 'a\nb\nc\n'],
  ['--grep b --since -1h', 'b\n'],
  ['--count 3', 'a\nb\nc\n'],
])('consume %s prints what can be read, names the rest, and fails', async ([flags, printed]) => {
  const { code, stdout, stderr } = await run(`consume t ${flags}`)
  expect([code, stdout], stderr).toEqual([1, printed])
  expect(stderr).toMatch(/leaving out t-1\. Cannot reach node 2/)
  expect(stderr).toMatch(/newer records may exist in t-0/)
})

it.concurrent.for([
  'topic alter t --set retention.ms=1h --yes',
  'topic create u',
  'topic add-partitions t --to 3',
  'quota set --client-id c producer_byte_rate=1000',
])('%s is not sent', async (line) => {
  const { code, stderr } = await run(line)
  expect([code, stderr]).toEqual([
    1,
    expect.stringMatching(/not sent.*majority of the controllers/),
  ])
})

it('another client finds neither the end nor a time, and its group cannot start', async () => {
  const admin = otherClient().admin()
  const consumer = otherClient().consumer({
    groupId: 'g',
    retry: { retries: 0, restartOnFailure: () => Promise.resolve(false) },
  })
  try {
    await expect(admin.fetchTopicOffsets('one')).rejects.toThrow(/leader/i)
    await expect(admin.fetchTopicOffsetsByTimestamp('one', 1)).rejects.toThrow(/leader/i)
    const crash = new Promise<Error>((resolve) =>
      consumer.on('consumer.crash', ({ payload }) => resolve(payload.error)),
    )
    await consumer.subscribe({ topic: 'one', fromBeginning: true })
    await consumer.run({ eachMessage: () => Promise.resolve() })
    expect((await crash).message).toMatch(/coordinator|connect/i)
  } finally {
    await Promise.all([admin.disconnect(), consumer.disconnect()])
  }
})

it('the refused changes have no effect when the nodes return', async () => {
  await Promise.all([...cluster.controllers, cluster.broker(2)].map((node) => node.start()))
  expect((await run('topic create later', '', '60s')).code).toBe(0)
  const { stdout } = await run('topic describe --format json', '', '60s')
  expect(stdout).toContain('"later"')
  expect(stdout).not.toMatch(/"u"|3600000/)
})
