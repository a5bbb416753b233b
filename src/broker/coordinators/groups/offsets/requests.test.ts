import { describe, expect, it } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { buildEndTransactionMarker } from '#kafka/records'
import { settle } from '../../runtime/fakes.fixture.ts'
import {
  Bench,
  commitOf,
  context,
  fetchOf,
  groupIdsOf,
  joinOf,
  partition,
  TOPIC,
} from '../coordinator.fixture.ts'
import { groupRequests } from '../requests.ts'
import type { OffsetCommit } from './commit.ts'
import type { OffsetFetch } from './fetch.ts'

const {
  COORDINATOR_NOT_AVAILABLE,
  NOT_COORDINATOR,
  NOT_ENOUGH_REPLICAS,
  UNKNOWN_MEMBER_ID,
  UNKNOWN_TOPIC_ID,
  UNKNOWN_TOPIC_OR_PARTITION,
} = errorCodes

const GONE_ID = 'NmM1Zrg1QcSTPYwOwS5EFQ'

describe('OffsetCommit', () => {
  it('by name refuses what does not exist, and stores the topic id with the rest', async () => {
    const { groups } = await new Bench().elect()
    const answer = await groups.submit(
      groupRequests.offsetCommit,
      commitOf([
        { name: 't', topicId: ZERO_UUID, partitions: [partition(0), partition(2)] },
        { name: 'u', topicId: ZERO_UUID, partitions: [partition(0)] },
      ]),
      context(9),
    )
    const errors = answer.topics.map(({ partitions }) => partitions.map((part) => part.errorCode))
    expect(errors).toEqual([[0, UNKNOWN_TOPIC_OR_PARTITION], [UNKNOWN_TOPIC_OR_PARTITION]])
    const offsets = groups.states()[0]?.offsets.committed.get('g')
    expect(offsets?.get('t')?.get(0)).toMatchObject({ offset: 7, topicId: TOPIC.id })
  })

  it('by id refuses ids that do not exist', async () => {
    const { groups } = await new Bench().elect()
    const answer = await groups.submit(
      groupRequests.offsetCommit,
      commitOf([
        { name: '', topicId: TOPIC.id, partitions: [partition(0)] },
        { name: '', topicId: GONE_ID, partitions: [partition(0)] },
      ]),
      context(10),
    )
    expect(answer.topics).toMatchObject([
      { topicId: TOPIC.id, partitions: [{ errorCode: 0 }] },
      { topicId: GONE_ID, partitions: [{ errorCode: UNKNOWN_TOPIC_ID }] },
    ])
  })

  it('of nothing that exists needs no coordinator', async () => {
    const { groups } = new Bench()
    const topics = [{ name: 'u', topicId: ZERO_UUID, partitions: [partition(0)] }]
    const answer = await groups.submit(groupRequests.offsetCommit, commitOf(topics), context(9))
    expect(answer.topics[0]?.partitions[0]?.errorCode).toBe(UNKNOWN_TOPIC_OR_PARTITION)
  })

  it('tells every partition of a failure', async () => {
    const bench = await new Bench().elect()
    bench.log().appendError = NOT_ENOUGH_REPLICAS
    const parts = [partition(0), partition(9)]
    const topics = [{ name: 't', topicId: ZERO_UUID, partitions: parts }]
    const answer = await bench.groups.submit(
      groupRequests.offsetCommit,
      commitOf(topics),
      context(9),
    )
    const errors = answer.topics[0]?.partitions.map(({ errorCode }) => errorCode)
    expect(errors).toEqual([COORDINATOR_NOT_AVAILABLE, UNKNOWN_TOPIC_OR_PARTITION])
  })

  it('is deleted with its topic', async () => {
    const { groups } = await new Bench().elect()
    const topics = [{ name: 't', topicId: ZERO_UUID, partitions: [partition(0)] }]
    await groups.submit(groupRequests.offsetCommit, commitOf(topics), context(9))
    groups.onTopicsDeleted([TOPIC])
    expect(groupIdsOf(groups)).toEqual([])
  })

  it('loses it also when that is deleted while the partition is being read', async () => {
    const bench = await new Bench().elect()
    const topics = [{ name: 't', topicId: ZERO_UUID, partitions: [partition(0)] }]
    await bench.groups.submit(groupRequests.offsetCommit, commitOf(topics), context(9))
    let read = (): void => {}
    bench.log().beforeRead = () => new Promise((resolve) => (read = resolve))
    await bench.elect(0, 2)
    bench.groups.onTopicsDeleted([TOPIC])
    read()
    await settle()
    expect(bench.groups.phaseOf(0)).toBe('active')
    expect(groupIdsOf(bench.groups)).toEqual([])
  })
})

describe('OffsetFetch', () => {
  async function committed(): Promise<Bench> {
    const bench = await new Bench().elect()
    const topics = [{ name: 't', topicId: ZERO_UUID, partitions: [partition(0)] }]
    await bench.groups.submit(groupRequests.offsetCommit, commitOf(topics), context(9))
    return bench
  }

  it('answers in the form of one group before version 8', async () => {
    const { groups } = await committed()
    const call = fetchOf({ groupId: 'g', topics: [{ name: 't', partitionIndexes: [0, 1] }] })
    const answer = await groups.submit(groupRequests.offsetFetch, call, context(7))
    expect(answer.errorCode).toBe(0)
    expect(answer.topics).toMatchObject([
      { name: 't', partitions: [{ committedOffset: 7 }, { committedOffset: -1 }] },
    ])
    expect(
      await groups.submit(
        groupRequests.offsetFetch,
        fetchOf({ groupId: 'g', topics: null }),
        context(2),
      ),
    ).toEqual({
      errorCode: 0,
      topics: [expect.objectContaining({ name: 't' })],
    })
  })

  it('answers for many groups, each with its own error', async () => {
    const bench = new Bench(2)
    const [here = '', there = ''] = ['g0', 'g1'].sort(
      (a, b) => bench.groups.partitionFor(a) - bench.groups.partitionFor(b),
    )
    await bench.elect(0)
    const groups = [here, there].map((groupId) => ({
      groupId,
      memberId: null,
      memberEpoch: -1,
      topics: null,
    }))
    const answer = await bench.groups.submit(
      groupRequests.offsetFetch,
      fetchOf({ groups }),
      context(8),
    )
    expect(answer.groups).toEqual([
      { groupId: here, topics: [] },
      { groupId: there, topics: [], errorCode: NOT_COORDINATOR },
    ])
  })

  it('names topics by id from version 10 on', async () => {
    const { groups } = await committed()
    const ask = async (topics: OffsetFetch['groups'][number]['topics']) => {
      const group = { groupId: 'g', memberId: null, memberEpoch: -1, topics }
      const answer = await groups.submit(
        groupRequests.offsetFetch,
        fetchOf({ groups: [group] }),
        context(10),
      )
      return answer.groups?.[0]?.topics
    }
    expect(await ask(null)).toMatchObject([{ topicId: TOPIC.id }])
    const named = [TOPIC.id, GONE_ID].map((topicId) => ({
      name: '',
      topicId,
      partitionIndexes: [0],
    }))
    expect(await ask(named)).toMatchObject([
      { topicId: TOPIC.id, partitions: [{ committedOffset: 7, errorCode: 0 }] },
      { topicId: GONE_ID, partitions: [{ committedOffset: -1, errorCode: UNKNOWN_TOPIC_ID }] },
    ])
  })

  it('reports a failure with an error code that its version knows', async () => {
    const bench = new Bench()
    const call = fetchOf({ groupId: 'g', topics: [{ name: 't', partitionIndexes: [0] }] })
    expect(await bench.groups.submit(groupRequests.offsetFetch, call, context(2))).toEqual({
      topics: [],
      errorCode: NOT_COORDINATOR,
    })
    expect(await bench.groups.submit(groupRequests.offsetFetch, call, context(1))).toMatchObject({
      topics: [{ name: 't', partitions: [{ errorCode: NOT_COORDINATOR, committedOffset: -1 }] }],
    })
  })

  it.each([7, 8, 9, 10])(
    'in version %i, a broker that is not the coordinator tells librdkafka to ask again for each partition',
    async (version) => {
      const topics = [{ name: 't', topicId: TOPIC.id, partitionIndexes: [0, 1] }]
      const group = { groupId: 'g', memberId: null, memberEpoch: -1, topics }
      const call = fetchOf(version < 8 ? { groupId: 'g', topics } : { groups: [group] })
      const answer = await new Bench().groups.submit(
        groupRequests.offsetFetch,
        call,
        context(version),
      )
      const again = { errorCode: errorCodes.UNSTABLE_OFFSET_COMMIT, committedOffset: -1000 }
      const partitions = [0, 1].map((partitionIndex) => ({ partitionIndex, ...again }))
      expect(answer.groups?.[0] ?? answer).toMatchObject({
        errorCode: NOT_COORDINATOR,
        topics: [{ partitions }],
      })
    },
  )

  it('does not tell old consumers that the coordinator is not available', async () => {
    const bench = await committed()
    bench.log().holdsCommits = true
    const topics = [{ name: 't', topicId: ZERO_UUID, partitions: [partition(0, 8)] }]
    const committing = bench.groups.submit(groupRequests.offsetCommit, commitOf(topics), context(9))
    const call = fetchOf({ groupId: 'g', topics: [{ name: 't', partitionIndexes: [0] }] })
    const fetching = bench.groups.submit(groupRequests.offsetFetch, call, context(7))
    await bench.clock.advance(5_000)
    expect((await fetching).errorCode).toBe(NOT_COORDINATOR)
    const late = await committing
    expect(late.topics[0]?.partitions[0]?.errorCode).toBe(COORDINATOR_NOT_AVAILABLE)
  })
})

describe('offsets in a transaction', () => {
  const UNSTABLE = -errorCodes.UNSTABLE_OFFSET_COMMIT
  const ofTopic = (...partitions: Array<ReturnType<typeof partition>>) => [
    { name: 't', topicId: ZERO_UUID, partitions },
  ]

  async function send({ groups }: Bench, producerId: number, call: OffsetCommit) {
    const request = { ...call, transactionalId: 'a', producerId, producerEpoch: 0 }
    const { topics } = await groups.submit(groupRequests.txnOffsetCommit, request, context(5))
    return topics[0]?.partitions.map(({ errorCode }) => errorCode)
  }

  function end({ groups }: Bench, producerId: number, commit: boolean): Promise<number> {
    const marker = { producerId, producerEpoch: 0, coordinatorEpoch: 0, commit }
    return groups.appendMarker(0, buildEndTransactionMarker(marker, { timestampMs: 0 }))
  }

  /** The stable offsets of both partitions; an error code is negated. */
  async function stable({ groups }: Bench) {
    const call = fetchOf({
      groupId: 'g',
      topics: [{ name: 't', partitionIndexes: [0, 1] }],
      requireStable: true,
    })
    const { topics } = await groups.submit(groupRequests.offsetFetch, call, context(7))
    return topics?.[0]?.partitions.map((one) => -one.errorCode || one.committedOffset)
  }

  it('are visible when their marker is acknowledged, which waits for its commit (KAFKA-17507)', async () => {
    const bench = await new Bench().elect()
    for (const index of [0, 1]) await send(bench, index, commitOf(ofTopic(partition(index))))
    bench.log().holdsCommits = true
    const ended = end(bench, 0, true)
    expect(await Promise.race([ended, settle()])).toBeUndefined()
    await bench.log().commit()
    expect([await ended, await stable(bench)]).toEqual([0, [7, UNSTABLE]])
  })

  it('leave nothing pending if one is refused (KAFKA-16371)', async () => {
    const bench = await new Bench().elect()
    const tooLong = { ...partition(1), committedMetadata: 'x'.repeat(5_000) }
    expect(await send(bench, 1, commitOf(ofTopic(partition(0), tooLong)))).toEqual([
      0,
      errorCodes.OFFSET_METADATA_TOO_LARGE,
    ])
    await end(bench, 1, false)
    expect(await stable(bench)).toEqual([-1, -1])
  })

  it('lose against a later plain commit, live and after a replay (Redpanda #31483)', async () => {
    const bench = await new Bench().elect()
    await send(bench, 1, commitOf(ofTopic(partition(0), partition(1))))
    await bench.groups.submit(
      groupRequests.offsetCommit,
      commitOf(ofTopic(partition(1, 3))),
      context(8),
    )
    await end(bench, 1, true)
    expect(await stable(bench)).toEqual([7, 3])
    expect(await stable(await bench.elect(0, 2))).toEqual([7, 3])
  })

  it('are fenced by the generation of the group, but accepted during a rebalance (KIP-447)', async () => {
    const bench = await new Bench().elect()
    const joined = bench.groups.submit(groupRequests.joinGroup, joinOf(), context(3))
    await bench.clock.advance(0)
    const { memberId } = await joined
    const as = (id: string, generationIdOrMemberEpoch: number) =>
      send(bench, 1, commitOf(ofTopic(partition(0)), { memberId: id, generationIdOrMemberEpoch }))
    expect(await as(memberId, 0)).toEqual([errorCodes.ILLEGAL_GENERATION])
    expect(await as('zombie', 1)).toEqual([UNKNOWN_MEMBER_ID])
    expect([await as(memberId, 1), await as('', -1)]).toEqual([[0], [0]])
  })
})
