/** Consumer groups of the new protocol and share groups: waits, faults, skipped time and metrics. */
import { Consumer } from '@platformatic/kafka'
import { expect, onTestFinished, test } from 'vitest'
import {
  ConsumerGroupDescribeRequest,
  ConsumerGroupDescribeResponse,
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
  errorName,
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '#kafka/protocol'
import { checkError } from '#client'
import {
  askCoordinator,
  describeConfigs,
  findGroup,
  listGroups,
  updateFeatures,
} from '#client/admin'
import { consumeAsQueue } from '#client/consumer'
import type { Verdict } from '#client/consumer'
import { gatherQueue } from '#client/http'
import type { TestCluster } from '#app/testing'
import { TestClient } from '../harness/client.ts'
import { metricsOf } from '../harness/test-cluster.ts'
import { cluster, failureOf, PATIENT } from './clusters.fixture.ts'

const COORDINATOR = 'kafka_server_group_coordinator_metrics'

function clientOf({ bootstrap }: TestCluster): TestClient {
  const client = new TestClient(bootstrap, PATIENT.timeout)
  onTestFinished(() => client.close())
  return client
}

async function joinBilling(kafka: TestCluster, clientId: string): Promise<void> {
  const options = { clientId, groupId: 'billing', bootstrapBrokers: kafka.addresses }
  const consumer = new Consumer({ ...options, groupProtocol: 'consumer' })
  onTestFinished(async () => consumer.close(true))
  const stream = await consumer.consume({ topics: ['orders'], autocommit: true, maxWaitTime: 50 })
  stream.on('error', () => {}).resume()
}

/** A member of the share group `jobs`. Returns each delivery so far, as `value deliveryCount`. */
function worker(kafka: TestCluster, judge: (value: string) => Verdict | Promise<Verdict>) {
  const deliveries: string[] = []
  const stop = new AbortController()
  const running = consumeAsQueue(clientOf(kafka), {
    groupId: 'jobs',
    topics: ['orders'],
    signal: stop.signal,
    stopsAtEnd: false,
    warn: () => {},
    take({ records, deliveryCount }) {
      const values = records.map(({ value }) => String(value))
      deliveries.push(...values.map((value) => `${value} ${deliveryCount}`))
      return Promise.all(values.map(async (value) => judge(value)))
    },
  })
  onTestFinished(() => (stop.abort(), running))
  return deliveries
}

test(
  'a consumer group is awaited, survives a skip, and loses a member that is cut off',
  { tags: 'ci' },
  async () => {
    const kafka = await cluster({ brokers: 1, http: true, topics: { orders: { partitions: 2 } } })
    const billing = kafka.group('billing')
    await Promise.all([joinBilling(kafka, 'ann'), joinBilling(kafka, 'bob')])
    const members = await billing.stable({ members: 2 })
    expect(members.map(({ partitions }) => partitions.length)).toEqual([1, 1])
    await kafka.topic('orders').seed(['tea', 'jam', 'pie'])
    await billing.caughtUp()
    expect((await billing.offsets()).map(({ offset }) => offset)).toEqual([2, 1])
    const metrics = await metricsOf(kafka.broker(1))
    expect([
      metrics.value('kafka_consumergroup_members', { consumergroup: 'billing' }),
      metrics.value('kafka_consumergroup_current_offset_sum', { consumergroup: 'billing' }),
      metrics.value(`${COORDINATOR}_group_count`, { protocol: 'consumer' }),
      metrics.value(`${COORDINATOR}_consumer_group_count`, { state: 'Stable' }),
    ]).toEqual([2, 3, 1, 1])
    expect(metrics.value(`${COORDINATOR}_consumer_group_rebalance_count`)).toBeGreaterThan(1)
    expect(metrics.value(`${COORDINATOR}_offset_commit_count`)).toBeGreaterThan(1)

    // No heartbeat of the members reaches the broker during this skip.
    await billing.configure({ 'consumer.session.timeout.ms': 20_000 })
    const filter = { group: 'billing', times: Infinity }
    const refused = kafka.answer('ConsumerGroupHeartbeat', filter, 'COORDINATOR_LOAD_IN_PROGRESS')
    await kafka.time.skip('25 s')
    expect(await billing.stable()).toEqual(members)
    refused.end()

    using _cut = kafka.cut('brokers', 'clients')
    await kafka.time.skip('25 s')
    expect(await billing.stable({ members: 0, timeoutMs: 5_000 })).toEqual([])
  },
)

test(
  'a queue is awaited, its locks end in a skip, and its dead records reach their topic',
  { tags: 'ci' },
  async () => {
    const kafka = await cluster({ brokers: 1, http: true })
    const jobs = kafka.group('jobs')
    await jobs.configure({
      'errors.deadletterqueue.topic.name': 'dlq.jobs',
      'errors.deadletterqueue.copy.record.enable': true,
      'share.record.lock.duration.ms': 15_000,
    })
    const slow = Promise.withResolvers<Verdict>()
    const verdicts: Record<'tea' | 'jam' | 'pie', Verdict | Promise<Verdict>> = {
      tea: 'accept',
      jam: 'reject',
      pie: slow.promise,
    }
    const deliveries = worker(kafka, (value) => verdicts[value as keyof typeof verdicts])
    onTestFinished(() => slow.resolve('accept'))
    const members = await jobs.stable({ members: 1 })
    await kafka.topic('orders').seed(['tea', 'jam'])
    await jobs.caughtUp()
    expect(await kafka.topic('dlq.jobs').values()).toEqual(['jam'])

    await kafka.topic('orders').seed(['pie'])
    await expect.poll(() => deliveries, PATIENT).toContain('pie 1')
    expect((await failureOf(() => jobs.caughtUp({ timeoutMs: 50 }))).code).toBe('TIMED_OUT')
    const rows = async () => (await gatherQueue(clientOf(kafka), 'jobs', null)).rows
    const holders = [{ memberId: members[0]?.memberId, records: 1 }]
    expect(await rows()).toMatchObject([{ inFlight: 1, holders, waiting: 0, dead: 1 }])
    await kafka.time.skip('1 minute')
    expect(await rows()).toMatchObject([{ inFlight: 0, waiting: 1 }])
    expect(await jobs.stable()).toEqual(members)
    const metrics = await metricsOf(kafka.broker(1))
    expect([
      metrics.value('highwater_share_backlog', { group: 'jobs' }),
      metrics.value('kafka_server_sharepartitionmetrics_acquisitionlocktimeout_total'),
      metrics.value('kafka_server_sharegroupmetrics_recordacknowledgements_total', {
        ackType: 'Reject',
      }),
      metrics.value('kafka_server_sharegroupmetrics_deadletterqueuerecordcount_count'),
      metrics.value(`${COORDINATOR}_share_group_count`, { state: 'Stable' }),
    ]).toEqual([1, 1, 1, 1, 1])

    kafka.answer('ShareFetch', { group: 'jobs' }, 'SHARE_SESSION_NOT_FOUND')
    // A late accept would count, since no other member has acquired the record.
    verdicts.pie = 'accept'
    slow.resolve('release')
    await jobs.caughtUp()
    expect(deliveries).toEqual(['tea 1', 'jam 1', 'pie 1', 'pie 2'])
    expect(await jobs.offsets()).toEqual([{ topic: 'orders', partition: 0, offset: 3 }])
  },
)

test('a reset removes both kinds of group with their members and settings', async () => {
  const kafka = await cluster({ brokers: 1 })
  const client = clientOf(kafka)
  await kafka.group('jobs').configure({ 'share.delivery.count.limit': 2 })
  const join = { memberId: 'ann', memberEpoch: 0, subscribedTopicNames: ['orders'] }
  await askCoordinator(client, 'jobs', async (node) => {
    await node.send(ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse, {
      ...join,
      groupId: 'jobs',
    })
    await node.send(ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, {
      ...join,
      groupId: 'billing',
      rebalanceTimeoutMs: 60_000,
      topicPartitions: [],
    })
  })
  expect((await listGroups(client)).map(({ kind }) => kind)).toEqual(['consumer', 'share'])
  await kafka.reset()
  expect(await listGroups(client)).toEqual([])
  const settings = await describeConfigs(client, { kind: 'group', name: 'jobs' })
  expect(settings.filter(({ source }) => source === 'group')).toEqual([])
})

test('with group.version 0, ConsumerGroupDescribe refuses every id, and our client finds a missing group missing', async () => {
  const client = clientOf(await cluster({ brokers: 1 }))
  const join = { groupId: 'kept', memberId: 'a', memberEpoch: 0, rebalanceTimeoutMs: 1_000 }
  await askCoordinator(client, 'kept', async (node) => {
    const call = { ...join, subscribedTopicNames: ['orders'], topicPartitions: [] }
    const answer = await node.send(
      ConsumerGroupHeartbeatRequest,
      ConsumerGroupHeartbeatResponse,
      call,
    )
    checkError(answer.errorCode, 'join')
  })
  await updateFeatures(client, [{ name: 'group.version', level: 0 }], 'safe downgrade', false)
  const node = await client.any()
  const call = { groupIds: ['kept', 'missing'], includeAuthorizedOperations: false }
  const errors = async () => {
    const { groups } = await node.send(
      ConsumerGroupDescribeRequest,
      ConsumerGroupDescribeResponse,
      call,
    )
    return groups.map(({ errorCode }) => errorName(errorCode))
  }
  await expect.poll(errors, PATIENT).toEqual(['UNSUPPORTED_VERSION', 'UNSUPPORTED_VERSION'])
  expect(await findGroup(client, 'missing')).toBeNull()
})
