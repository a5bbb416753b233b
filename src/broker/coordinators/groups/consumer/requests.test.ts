/** The requests of a consumer group on a whole coordinator, whose log commits late or moves away. */
import { expect, test } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import { FakeClock, FakeLog, fakeTelemetry, settle } from '../../runtime/fakes.fixture.ts'
import { Cluster } from '../cluster.fixture.ts'
import { groupConfig } from '../config.ts'
import { context, fetchOf, partition, WITHOUT_SHARE_GROUPS } from '../coordinator.fixture.ts'
import { groupCoordinator } from '../machine.ts'
import { groupRequests } from '../requests.ts'
import { heartbeatOf, subscribing } from './harness.fixture.ts'
import type { Heartbeat } from './validation.ts'

const JOIN = { rebalanceTimeoutMs: 1_000, subscribedTopicNames: ['t'], topicPartitions: [] }

async function coordinator() {
  const [cluster, log] = [new Cluster(), new FakeLog()]
  const groups = groupCoordinator({
    clock: new FakeClock(),
    entropy: { randomBytes: (size) => Buffer.alloc(size, 1), random: () => 0 },
    telemetry: fakeTelemetry(),
    config: groupConfig(cluster),
    commitTimeoutMs: 5_000,
    codec: 'uncompressed',
    partitionCount: () => 1,
    openLog: () => log,
    topics: () => cluster.image.topics,
    ...WITHOUT_SHARE_GROUPS,
  })
  groups.onElected(0, 1)
  await settle()
  const beat = (fields: Partial<Heartbeat>, apiVersion = 1) =>
    groups.submit(groupRequests.consumerGroupHeartbeat, heartbeatOf(fields), context(apiVersion))
  return { cluster, log, groups, beat }
}

test('a member of version 0 is given an id', async () => {
  const { beat } = await coordinator()
  const answer = await beat({ ...JOIN, memberId: '' }, 0)
  expect(answer).toMatchObject({ memberEpoch: 2, memberId: expect.stringMatching(/^.{22}$/) })
})

test('no answer rests on records that are lost', async () => {
  const { log, beat } = await coordinator()
  log.holdsCommits = true
  const answers = [beat(JOIN), beat({ memberEpoch: 2 })]
  log.currentEpoch = -1
  await log.lose()
  expect((await Promise.all(answers)).map(({ errorCode }) => errorCode)).toEqual([16, 16])
})

test('a coordinator that may have been replaced never says that the group is missing', async () => {
  const { log, groups, beat } = await coordinator()
  const errorOf = async () => (await beat({ memberEpoch: 2 })).errorCode
  expect(await errorOf()).toBe(69)
  log.confirm = () => false
  expect(await errorOf()).toBe(15)
  groups.onResigned(0)
  expect(await errorOf()).toBe(16)
})

test('an upgrade that does not fit a batch leaves the classic group whole', async () => {
  const { log, groups, beat } = await coordinator()
  const metadata = subscribing(['t'.repeat(1_000)]).protocols?.['range'] as Buffer
  const call = {
    groupId: 'g',
    memberId: '',
    groupInstanceId: null,
    sessionTimeoutMs: 10_000,
    rebalanceTimeoutMs: 10_000,
    protocolType: 'consumer',
    protocols: [{ name: 'range', metadata }],
    reason: null,
  }
  void groups.submit(groupRequests.joinGroup, call, context(3))
  await settle()
  const { logEnd } = log
  log.batchBytesMax = 1_500
  const errorMessage = expect.stringContaining('max.message.bytes')
  expect([await beat(JOIN), log.logEnd]).toMatchObject([{ errorCode: -1, errorMessage }, logEnd])
  log.batchBytesMax = 5_000
  expect((await beat(JOIN)).errorCode).toBe(0)
})

test('OffsetFetch and TxnOffsetCommit check the epoch of a member that names itself', async () => {
  const { cluster, groups, beat } = await coordinator()
  await beat(JOIN)
  const fetch = async (memberId: string | null, memberEpoch: number) => {
    const call = fetchOf({ groups: [{ groupId: 'g', memberId, memberEpoch, topics: null }] })
    const answer = await groups.submit(groupRequests.offsetFetch, call, context(9))
    return answer.groups?.[0]?.errorCode ?? 0
  }
  const fetched = [fetch('a', 2), fetch('a', 1), fetch('b', 2), fetch(null, -1)]
  expect(await Promise.all(fetched)).toEqual([0, 113, 25, 0])

  const commit = async (memberId: string, generationIdOrMemberEpoch: number, version: number) => {
    const topicId = version < 6 ? ZERO_UUID : cluster.idOf('t')
    const call = {
      transactionalId: 'x',
      producerId: 1,
      producerEpoch: 0,
      groupId: 'g',
      groupInstanceId: null,
      memberId,
      generationIdOrMemberEpoch,
      topics: [{ name: 't', topicId, partitions: [partition(0)] }],
    }
    const { topics } = await groups.submit(groupRequests.txnOffsetCommit, call, context(version))
    return topics[0]?.partitions[0]?.errorCode
  }
  const committed = [commit('a', 2, 5), commit('a', 1, 5), commit('a', 1, 6), commit('', -1, 5)]
  expect(await Promise.all(committed)).toEqual([0, 22, 113, 0])
})
