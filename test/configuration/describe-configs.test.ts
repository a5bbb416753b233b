/** What DescribeConfigs and ListConfigResources tell about a node that runs in this process. */
import { afterAll, beforeAll, expect, test } from 'vitest'
import { nodeIo } from '#foundation/io'
import { configResourceTypes } from '#kafka/metadata'
import {
  DescribeConfigsRequest,
  DescribeConfigsResponse,
  errorCodes,
  ListConfigResourcesRequest,
  ListConfigResourcesResponse,
} from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { createTopic } from '#client/admin'
import { fromCommandLine, startNode } from '#app/node'
import type { RunningNode } from '#app/node'
import { connectTo } from '../harness/client.ts'
import { temporaryFolder } from '../harness/processes.ts'

const { BROKER, BROKER_LOGGER, TOPIC } = configResourceTypes
let node: RunningNode
let client: NodeConnection

beforeAll(async () => {
  const io = nodeIo({ telemetry: { level: 'error' } })
  const settings = ['node.id=7', 'http.listener=', 'listeners=PLAINTEXT://127.0.0.1:0']
  const logDirs = `log.dirs=${temporaryFolder('configs')}`
  node = await startNode(io, [fromCommandLine([...settings, logDirs])])
  client = await connectTo(node.kafka[0]?.port ?? 0)
  await createTopic(client, { name: 'orders' })
})

afterAll(async () => {
  client.close()
  await node.stop()
})

async function describeConfigs(resourceType: number, resourceName: string, keys?: string[]) {
  const { results } = await client.send(DescribeConfigsRequest, DescribeConfigsResponse, {
    resources: [{ resourceType, resourceName, configurationKeys: keys ?? null }],
  })
  return { errorCode: results[0]?.errorCode, configs: results[0]?.configs ?? [] }
}

test("broker.id shows the node's id", async () => {
  const { configs } = await describeConfigs(BROKER, '7', ['broker.id', 'node.id'])
  expect(configs.map(({ value }) => value)).toEqual(['7', '7'])
})

test.each([
  ['broker', BROKER, '7'],
  ['topic', TOPIC, 'orders'],
])('the keys of a %s are sorted by name', async (_kind, type, resource) => {
  const names = (await describeConfigs(type, resource)).configs.map(({ name }) => name)
  expect(names.length).toBeGreaterThan(10)
  expect(names).toEqual(names.toSorted())
})

test('everything that ListConfigResources names can be described', async () => {
  const listed = await client.send(ListConfigResourcesRequest, ListConfigResourcesResponse, {
    resourceTypes: [],
  })
  expect(listed.configResources).toHaveLength(3)
  for (const { resourceType, resourceName } of listed.configResources) {
    expect((await describeConfigs(resourceType, resourceName)).errorCode).toBe(errorCodes.NONE)
  }
})

test('a node describes the levels of its own log only', async () => {
  const { configs } = await describeConfigs(BROKER_LOGGER, '7')
  for (const name of ['root', 'quorum']) {
    expect(configs).toContainEqual(
      expect.objectContaining({ name, value: 'ERROR', readOnly: false }),
    )
  }
  expect((await describeConfigs(BROKER_LOGGER, '7', ['other'])).configs).toEqual([])
  expect((await describeConfigs(BROKER_LOGGER, '8')).errorCode).toBe(errorCodes.INVALID_REQUEST)
})
