/** The pages of a consumer group in the middle of a rebalance, and of a queue at work. */
import assert from 'node:assert/strict'
import { alterConfigs, askCoordinator } from '../../src/client/admin/index.ts'
import { consumeAsQueue } from '../../src/client/consumer/index.ts'
import type { Verdict } from '../../src/client/consumer/index.ts'
import { checkError, ClusterClient, parseBootstrap } from '../../src/client/index.ts'
import { nodeFetchJson, nodeIo } from '../../src/io/index.ts'
import {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../src/protocol/index.ts'
import { eventually } from '../harness/eventually.ts'
import { PATIENCE_MS } from './browser.ts'
import { soon } from './checks.ts'
import type { Checks } from './checks.ts'
import type { Site } from './site.ts'

function clientOf({ cluster }: Site, clientId: string): ClusterClient {
  const io = { ...nodeIo(), fetchJson: nodeFetchJson }
  return new ClusterClient(io, parseBootstrap(cluster.bootstrap), PATIENCE_MS, clientId)
}

async function configure(site: Site, name: string, config: Record<string, string>): Promise<void> {
  const client = clientOf(site, 'admin')
  const changes = Object.entries(config).map(([key, value]) => ({ name: key, value }))
  await alterConfigs(client, { kind: 'group', name }, changes, false).finally(
    () => void client.close(),
  )
}

/** In the group `shipping`, ann has all of `orders`. Bob joins, and she never gives anything up. */
export async function stallRebalance(site: Site): Promise<void> {
  await configure(site, 'shipping', { 'consumer.assignment.interval.ms': '0' })
  await site.commit('shipping', 'orders', 40)
  const join = {
    groupId: 'shipping',
    memberEpoch: 0,
    rebalanceTimeoutMs: PATIENCE_MS,
    subscribedTopicNames: ['orders'],
    topicPartitions: [],
  }
  const epochOf = async (name: string): Promise<number> => {
    const client = clientOf(site, name)
    return askCoordinator(client, 'shipping', async (node) => {
      const request = { ...join, memberId: `${name}-1` }
      const answer = await node.send(
        ConsumerGroupHeartbeatRequest,
        ConsumerGroupHeartbeatResponse,
        request,
      )
      checkError(answer.errorCode, 'join')
      return answer.memberEpoch
    }).finally(() => void client.close())
  }
  const first = await epochOf('ann')
  await eventually('a new target', async () => (await epochOf('bob')) > first)
}

/**
 * Of the ten records of `jobs`, the queue `workers` accepts five, rejects two, and releases three.
 * Its member gets those again, and holds them until the returned function is called.
 */
export async function workOnQueue(site: Site): Promise<() => Promise<void>> {
  await Promise.all([
    site.cli('feature', 'upgrade', 'share.version=2'),
    site.create('jobs'),
    site.create('dlq.jobs', 1, { 'errors.deadletterqueue.group.enable': 'true' }),
  ])
  await configure(site, 'workers', {
    'share.auto.offset.reset': 'earliest',
    'share.record.lock.duration.ms': '60000',
    'errors.deadletterqueue.topic.name': 'dlq.jobs',
  })
  await site.send(
    'jobs',
    Array.from({ length: 10 }, (_, index) => ({ value: `job ${index}` })),
  )
  const client = clientOf(site, 'worker')
  const stop = new AbortController()
  const held = Promise.withResolvers<void>()
  const verdictOf = (offset: number): Verdict =>
    offset < 5 ? 'accept' : offset < 7 ? 'reject' : 'release'
  const running = consumeAsQueue(client, {
    groupId: 'workers',
    topics: ['jobs'],
    signal: stop.signal,
    stopsAtEnd: false,
    warn: () => {},
    async take({ records, deliveryCount }) {
      if (deliveryCount === 1) return records.map(({ offset }) => verdictOf(offset))
      await held.promise
      return records.map(() => 'accept')
    },
  })
  return async () => {
    stop.abort()
    held.resolve()
    await running.finally(() => void client.close())
  }
}

export const groupChecks: Checks = {
  async 'a consumer group shows who waits for which partition, and from whom'({ site, tab }) {
    await stallRebalance(site)
    await tab.go('group?group=shipping')
    await tab.sees('Kind: consumer. State: Reconciling')
    const members = (await tab.cells('Members')).map((row) => [row[0], row[2], row[4]].join())
    assert.deepEqual(members.sort(), ['ann,3,gives up 1', 'bob,0,waits for 1'])
    assert.match((await tab.cells('Partitions on their way')).join(';'), /^orders-\d,bob,ann$/)
    await tab.assertAccessible()
  },

  async 'a queue shows what is in flight, delivered again and dead, and can be moved'({
    site,
    tab,
  }) {
    const stop = await workOnQueue(site)
    try {
      await tab.go('groups?q=workers')
      await tab.sees('share (queue)')
      await tab.use('workers', 'link')
      await tab.sees('Queue workers has a backlog of 3 records')
      await soon(async () => {
        const [row] = await tab.cells('Partitions')
        assert.deepEqual(row?.slice(3, 9), ['10', '3', '3', '0', '3', '2'])
      })
      assert.equal((await tab.cells('Members'))[0]?.at(-1), '3')
      // Earlier checks may have made the internal topics flush.
      await site.cli('config', 'set', 'topic', '__share_group_state', 'flush.before.ack=false')
      await tab.sees('config set topic __share_group_state flush.before.ack=true')
      await tab.assertAccessible()
    } finally {
      await stop()
    }
    await tab.sees('No consumer of this group is running')
    await tab.choose('Move to', 'the oldest')
    await tab.use('Preview')
    await tab.use('Move the offsets')
    await tab.sees('Moved the offsets')
    await tab.press('Escape')
    await tab.sees('Queue workers has a backlog of 10 records')
    await tab.use('dlq.jobs', 'link')
    await tab.page.getByRole('main', { name: 'Messages' }).waitFor()
    assert.match(
      await site.cli('explain', 'durability', '--topic', 'jobs'),
      /one rack +never again[^]*power cut of all nodes +may come again +__share_group_state/,
    )
  },
}
