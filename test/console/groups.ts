/** Groups whose pages have something to tell: one that stands still, a stalled rebalance, a queue at work. */
import { nodeFetchJson, nodeIo } from '#foundation/io'
import { ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse } from '#kafka/protocol'
import { checkError, ClusterClient, parseBootstrap } from '#client'
import { alterConfigs, askCoordinator } from '#client/admin'
import { consumeAsQueue } from '#client/consumer'
import type { Verdict } from '#client/consumer'
import { eventually } from '../harness/eventually.ts'
import { joinIdly } from '../harness/groups.ts'
import { countingTopology, streamsJoin, StreamThread } from '../harness/streams.ts'
import { PATIENCE_MS } from './browser.ts'
import { orders } from './site.ts'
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

/**
 * The group `packing` has a member that reads nothing. It stands at a record of `parcels-0`, and has
 * read the other two partitions. Returns the function with which the member leaves.
 */
export async function standStill(site: Site, client: ClusterClient): Promise<() => Promise<void>> {
  await site.create('parcels', 3)
  await site.send('parcels', orders(0, 4))
  await site.commit('packing', 'parcels', 1)
  return joinIdly(client, 'packing', 'parcels')
}

/** In the group `shipping`, ann has all of `orders`. Bob joins, and she never gives anything up. */
export async function stallRebalance(site: Site): Promise<void> {
  await configure(site, 'shipping', { 'consumer.assignment.interval.ms': '0' })
  await site.commit('shipping', 'orders', 40)
  const join = {
    groupId: 'shipping',
    memberEpoch: 0,
    rebalanceTimeoutMs: 3_600_000,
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
  await eventually('a new target', async () => (await epochOf('bob')) > first || undefined)
}

/** In the streams group `totals`, ann has all tasks. Bob joins, and gets a standby while he waits. */
export async function shareTasks(site: Site): Promise<void> {
  await site.create('sales', 2)
  await configure(site, 'totals', {
    'streams.initial.rebalance.delay.ms': '0',
    'streams.assignment.interval.ms': '0',
    'streams.num.standby.replicas': '1',
  })
  for (const name of ['ann', 'bob']) {
    const client = clientOf(site, name)
    const join = streamsJoin('totals', name, countingTopology('totals', ['sales']))
    const thread = new StreamThread(client, join)
    await eventually(`tasks for ${name}`, async () => {
      const { activeTasks, standbyTasks } = await thread.beat()
      return activeTasks?.length || standbyTasks?.length || undefined
    }).finally(() => void client.close())
  }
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
