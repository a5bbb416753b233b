/** A second test cluster plays the existing Kafka, so that the tests can see all that is done to it. */
import { expect, onTestFinished, test, vi } from 'vitest'
import { nodeIo } from '#foundation/io'
import { OffsetCommitRequest, OffsetCommitResponse } from '#kafka/protocol'
import { askCoordinator } from '#client/admin'
import { needsFaults, startCluster } from '#app/testing'
import { SingleUseClient } from '../../src/app/testing/observe/single-use-client.ts'
import { client, cluster, connected, failureOf, PATIENT } from './clusters.fixture.ts'

test("only this run's topics and groups are changed and deleted", { tags: 'ci' }, async () => {
  const host = await cluster({ topics: ['theirs', 'former'] })
  const admin = await connected(client(host).admin())
  const tool = new SingleUseClient(nodeIo(), host.brokers, PATIENT.timeout)
  onTestFinished(() => tool.close())
  const commit = (groupId: string, name: string) =>
    askCoordinator(tool, groupId, (node) => {
      const topics = [
        { name, partitions: [{ partitionIndex: 0, committedOffset: 0, committedMetadata: '' }] },
      ]
      return node.send(
        OffsetCommitRequest,
        OffsetCommitResponse,
        { groupId, memberId: '', topics },
        { versionMax: 9 },
      )
    })
  await host.topic('theirs').seed(['precious'])
  await commit('older', 'former')

  const kafka = await cluster({ existing: host.bootstrap, topics: ['orders', 'replaced'] })
  for (const group of ['mine', 'older', 'mixed', 'unnamed']) await commit(group, 'orders')
  await commit('mixed', 'theirs')
  for (const group of ['mine', 'older', 'mixed']) kafka.group(group)
  await admin.deleteTopics({ topics: ['former', 'replaced'] })
  await host.createTopics(['replaced'])
  await kafka.topic('orders').seed(['tea'])
  expect(await kafka.topic('orders').values()).toEqual(['tea'])
  for (const name of ['theirs', 'replaced', 'missing']) {
    expect((await failureOf(() => kafka.topic(name).seed(['x']))).code).toBe('NOT_OWNED')
  }
  await kafka.close()

  expect(host.requests({ api: 'DeleteGroups' }).flatMap(({ groups }) => groups)).toEqual(['mine'])
  expect((await admin.listTopics()).sort()).toEqual(['__consumer_offsets', 'replaced', 'theirs'])
  expect(await host.topic('theirs').values()).toEqual(['precious'])
})

test('a topic that exists is refused and kept, and those created before it are removed', async () => {
  const host = await cluster()
  await host.topic('orders').seed(['precious'])
  const failure = await failureOf(() =>
    cluster({ existing: host.bootstrap, topics: ['new', 'orders'] }),
  )
  expect(failure.code).toBe('NOT_OWNED')
  expect(await host.topic('orders').values()).toEqual(['precious'])
  await expect(host.topic('new').values()).rejects.toThrow('a topic that exists')
})

test(
  'HIGHWATER_TEST_BOOTSTRAP skips marked tests, and faults in other tests throw',
  { tags: 'ci' },
  async () => {
    const host = await cluster({ topics: [] })
    const declare = { skip: 'skipped' }
    onTestFinished(() => void vi.unstubAllEnvs())
    vi.stubEnv('HIGHWATER_TEST_BOOTSTRAP', '')
    expect(needsFaults(declare)).toBe(declare)
    vi.stubEnv('HIGHWATER_TEST_BOOTSTRAP', host.bootstrap)
    expect(needsFaults(declare)).toBe('skipped')

    const kafka = await startCluster({ topics: ['orders'] })
    onTestFinished(async () => {
      await kafka.close()
    })
    expect(kafka.bootstrap).toBe(host.bootstrap)
    expect(() => kafka.leaderOf('orders')).toThrow('needsFaults(test)')
    await expect(startCluster({ config: { 'num.partitions': 2 } })).rejects.toThrow(
      "option 'config'",
    )
    await kafka.topic('orders').seed(['tea'])
    await kafka.reset()
    expect(await kafka.topic('orders').values()).toEqual([])
  },
)
