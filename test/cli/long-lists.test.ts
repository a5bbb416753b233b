/**
 * What the commands ask for a long list: no request for each row, and none that is too large for a
 * node. The tests call the commands' functions, because they count requests in this process.
 */
import { afterAll, beforeAll, expect, it, vi } from 'vitest'
import { NodeConnection } from '#kafka/rpc'
import {
  createTopics,
  describeLogDirs,
  describeTopics,
  electLeaders,
  setGroupOffsets,
} from '#client/admin'
import { gatherReplicas } from '#client/http'
import { partitionsOf } from '#client/offsets'
import { findHanging } from '#client/transactions'
import type { TestCluster } from '#app/testing'
import { Arguments } from '../../src/app/cli/kafka-scripts/arguments.ts'
import { describeConsumerGroups } from '../../src/app/cli/kafka-scripts/groups.ts'
import { askLeaders } from '../../src/client/partitions.ts'
import { TestClient } from '../harness/client.ts'
import { joinIdly } from '../harness/groups.ts'
import { startTestCluster } from '../harness/test-cluster.ts'
import { ManualProducer } from '../harness/transactions.ts'

/** Together their names are too long for one URL. */
const TOPICS = Array.from({ length: 80 }, (_, index) => `${index + 10}`.padEnd(240, 'x'))
/** More than one request may have. */
const MANY = Array.from({ length: 50_001 }, (_, partition) => ({ topic: 't', partition }))

let kafka: TestCluster
let client: TestClient

beforeAll(async () => {
  kafka = await startTestCluster({ brokers: 1, http: true })
  client = new TestClient(kafka.bootstrap)
  await client.createTopic('t')
  await createTopics(
    await client.controller(),
    TOPICS.map((name) => ({ name, partitions: 1 })),
  )
})
afterAll(async () => {
  await client.close()
  await kafka.close()
})

/** The result of `work`, and how many requests with a matching name it has sent. */
async function counting<T>(name: RegExp, work: () => Promise<T>): Promise<[T, number]> {
  const send = vi.spyOn(NodeConnection.prototype, 'send')
  try {
    const result = await work()
    return [result, send.mock.calls.filter(([request]) => name.test(request.name)).length]
  } finally {
    send.mockRestore()
  }
}

it('kafka-consumer-groups describes all groups as it does each, with few requests', async () => {
  const groups = Array.from({ length: 30 }, (_, index) => `g${index + 10}`)
  const offsets = [{ topic: 't', partition: 0, offset: 0 }]
  for (const group of groups) await setGroupOffsets(client, { group, kind: 'classic' }, offsets)
  const leave = await joinIdly(client, 'running', 't')
  const describe = (...words: string[]) => describeConsumerGroups(new Arguments(words))(client)
  const each = await describe(...[...groups, 'running'].flatMap((group) => ['--group', group]))
  const [all, requests] = await counting(/Group|Offset|Coordinator/, () => describe('--all-groups'))
  await leave()
  expect(all).toEqual(each)
  expect(all.at(-1)).toMatch(/^running +t +0 .* idler /)
  expect(requests).toBeLessThan(10)
})

it('the partitions of many topics take one request', async () => {
  const [found, requests] = await counting(/^Metadata/, () => partitionsOf(client, TOPICS, null))
  expect([found.length, requests]).toEqual([TOPICS.length, 1])
})

it('the owners of many open transactions take one request', async () => {
  await client.createTopic('open')
  for (const id of ['a', 'b', 'c'])
    await (await ManualProducer.start(client, id, 'open')).send('k:v')
  const search = () => findHanging(client, [{ topic: 'open', partition: 0 }])
  expect(await counting(/^DescribeTransactions/, search)).toEqual([[], 1])
})

it("the replicas of many topics are read from a node's HTTP port", async () => {
  const url = new URL(kafka.brokers[0]?.httpUrl ?? '')
  const http = [{ host: url.hostname, port: Number(url.port) }]
  const { missing } = await gatherReplicas(client, await describeTopics(client, TOPICS), http)
  expect([...missing]).toEqual([])
})

it('a leader is asked about many partitions in parts', async () => {
  const sizes: number[] = []
  const items = MANY.slice(0, 4_001).map(() => ({ topic: 't', partition: 0, errorCode: 0 }))
  await askLeaders(client, items, (_, some) => {
    sizes.push(some.length)
    return Promise.resolve([...some])
  })
  expect(sizes).toEqual([2_000, 2_000, 1])
})

it('log dirs and elections take more partitions than one request may have', async () => {
  const dirs = await describeLogDirs(client, kafka.brokers[0]?.id ?? -1, MANY)
  expect(dirs.flatMap(({ replicas }) => replicas)).toMatchObject([{ topic: 't', partition: 0 }])
  expect(await electLeaders(await client.controller(), 'preferred', MANY)).toHaveLength(MANY.length)
})
