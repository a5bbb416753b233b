/**
 * Positions that outlive the records behind them. Node 1 coordinates, and never fails.
 *
 * @module-tag ci
 */
import { describe, expect, it, vi } from 'vitest'
import { present } from '#foundation/base'
import * as kafka from '#kafka/protocol'
import { deleteRecords } from '#client/admin'
import { PartitionHistories } from '../../src/broker/partition-leader/histories.ts'
import { PeerCalls } from '../../src/broker/partition-leader/peer-calls.ts'
import { ManualProducer } from '../harness/transactions.ts'
import { ACCEPT, GROUP, Queue, REJECT, RELEASE } from './queue.fixture.ts'

const WAIT = { maxWaitMs: 5_000 }
const LAYOUT = {
  nodeCount: 3,
  coordinatesAll: true,
  jobs: [[2, 3]],
  settings: { 'unclean.leader.election.enable': 'true', 'offsets.topic.num.partitions': '1' },
}
const { COORDINATOR_LOAD_IN_PROGRESS, UNKNOWN_MEMBER_ID } = kafka.errorCodes

const partitionOf = (queue: Queue) => queue.topic().partitions[0]

async function stop(queue: Queue, id: number): Promise<void> {
  queue.node(id).kill()
  await queue.until(() => queue.node(1).running.metadata.image.cluster.broker(id)?.fenced === true)
}

async function restart(queue: Queue, id: number): Promise<void> {
  await queue.restart(id)
  await queue.until(() => partitionOf(queue)?.isr.includes(id) === true)
  await queue.sleep(500)
}

/** Node 3 has the offsets 0 to 3, and stops. Node 2 has 0 to 9. */
async function leaveBehind(queue: Queue): Promise<void> {
  await queue.produce(4)
  await stop(queue, 3)
  await queue.produce(6)
}

/** Node 3 takes over, and so the records from 4 on are lost. */
async function loseTail(queue: Queue): Promise<void> {
  await stop(queue, 2)
  await restart(queue, 3)
}

/** Node 2, the leader, is frozen for the first 1.5 s of `work`. */
async function duringStall(queue: Queue, work: () => Promise<unknown>): Promise<void> {
  const { process } = queue.node(2)
  process.freeze()
  await Promise.all([work(), queue.sleep(1_500).then(() => process.thaw())])
}

async function commit(queue: Queue, groupId: string, offset: number, leaderEpoch = -1) {
  const partitions = [
    { partitionIndex: 0, committedOffset: offset, committedLeaderEpoch: leaderEpoch },
  ].map((one) => ({ ...one, committedMetadata: 'note' }))
  const request = { groupId, memberId: '', topics: [{ name: 'jobs', partitions }] }
  const { topics } = await queue.send(1, (to) =>
    to.send(kafka.OffsetCommitRequest, kafka.OffsetCommitResponse, request, { version: 9 }),
  )
  expect(topics[0]?.partitions[0]?.errorCode).toBe(0)
}

/** `offset/epoch`, or an error code. A consumer names its partitions, and a tool lists all. */
async function committed(queue: Queue, groupId: string, who: 'consumer' | 'tool' = 'consumer') {
  const topics = who === 'tool' ? null : [{ name: 'jobs', partitionIndexes: [0] }]
  const request = { groups: [{ groupId, topics }], requireStable: true }
  const { groups } = await queue.send(1, (to) =>
    to.send(kafka.OffsetFetchRequest, kafka.OffsetFetchResponse, request, { version: 9 }),
  )
  const found = groups[0]?.errorCode === 0 ? groups[0].topics[0]?.partitions[0] : undefined
  return found ? `${found.committedOffset}/${found.committedLeaderEpoch}` : groups[0]?.errorCode
}

/** With `meanwhile`, it sends the offset before that and again after it. */
async function commitInTransaction(
  queue: Queue,
  groupId: string,
  offset: number,
  meanwhile?: () => Promise<void>,
): Promise<void> {
  const producer = await ManualProducer.start(queue.client, 'txn', 'jobs')
  const call = { ...producer.identity, groupId }
  const partitions = [{ partitionIndex: 0, committedOffset: offset, committedMetadata: '' }]
  const send = () =>
    queue.send(1, async (to) => {
      await to.send(kafka.AddOffsetsToTxnRequest, kafka.AddOffsetsToTxnResponse, call)
      const request = { ...call, topics: [{ name: 'jobs', partitions }] }
      await to.send(kafka.TxnOffsetCommitRequest, kafka.TxnOffsetCommitResponse, request, {
        version: 4,
      })
    })
  await send()
  await meanwhile?.().then(send)
  await producer.end('commit')
}

async function heartbeat(queue: Queue, memberEpoch: number) {
  const request = { groupId: 'late', memberId: 'a', memberEpoch, subscribedTopicNames: ['jobs'] }
  return queue.send(1, (to) =>
    to.send(kafka.ShareGroupHeartbeatRequest, kafka.ShareGroupHeartbeatResponse, request),
  )
}

async function startOf(queue: Queue, groupId: string): Promise<number | undefined> {
  const topics = [{ topicId: queue.topic().id, partitions: [{ partition: 0, leaderEpoch: -1 }] }]
  const { results } = await queue.send(1, (to) =>
    to.send(kafka.ReadShareGroupStateSummaryRequest, kafka.ReadShareGroupStateSummaryResponse, {
      groupId,
      topics,
    }),
  )
  return results[0]?.partitions[0]?.startOffset
}

describe('after an unclean election', () => {
  it('a committed offset goes back to the cut, unless it lay beyond the end on purpose', () =>
    Queue.play(async (queue) => {
      await leaveBehind(queue)
      await commit(queue, 'plain', 10)
      await commit(queue, 'with epoch', 10, 0)
      await commit(queue, 'early', 3, 0)
      await commit(queue, 'ahead', 15)
      await commitInTransaction(queue, 'transactional', 10)

      // Without a leader, only a consumer that can check its offset gets it.
      await stop(queue, 2)
      expect(await committed(queue, 'plain')).toBe(COORDINATOR_LOAD_IN_PROGRESS)
      expect(await committed(queue, 'plain', 'tool')).toBe('10/-1')
      expect(await committed(queue, 'with epoch')).toBe('10/0')

      await restart(queue, 3)
      expect(await committed(queue, 'plain')).toBe('4/-1')
      await queue.produce(20)
      const all = async (who?: 'tool') => {
        const groups = ['plain', 'with epoch', 'transactional', 'early', 'ahead']
        return (await Promise.all(groups.map((id) => committed(queue, id, who)))).join(' ')
      }
      expect(await all()).toBe('4/-1 4/-1 4/-1 3/0 15/-1')
      expect(await all('tool')).toBe('4/-1 4/-1 4/-1 3/0 15/-1')
      expect(queue.log.filter((line) => line.includes('group.offset_rewound'))).toHaveLength(3)

      // The same offset means other records now, also after the coordinator's replay.
      await commit(queue, 'plain', 10)
      await queue.node(1).running.stop()
      await queue.restart(1)
      await queue.sleep(5_000)
      expect(await all()).toBe('10/-1 4/-1 4/-1 3/0 15/-1')
    }, LAYOUT))

  it.each([
    // The commit before the cut, the one after it, and the records that are written between them.
    ['the same offset', [8, 0], [8, 0], 0, '4/-1'],
    ['the same offset without an epoch', [8, -1], [8, -1], 0, '4/-1'],
    ['the same offset of a log that has grown', [8, 0], [8, 0], 20, '4/-1'],
    ['the same offset of a log that has grown, without an epoch', [8, -1], [8, -1], 20, '4/-1'],
    ['a higher offset from before the cut', [3, 0], [10, 0], 0, '4/-1'],
    ['a higher offset of a log that has grown', [8, 0], [10, 0], 20, '4/-1'],
    ['the first offset of a group', [0, -1], [10, 0], 0, '4/-1'],
    ['the same offset, read again', [8, 0], [8, 2], 20, '8/2'],
    ['a reset beyond the end', [8, 0], [15, -1], 0, '15/-1'],
  ] as const)('a commit of %s', (_name, before, after, count, fetched) =>
    Queue.play(async (queue) => {
      await leaveBehind(queue)
      await commit(queue, 'g', before[0], before[1])
      await loseTail(queue)
      if (count > 0) await queue.produce(count)
      await commit(queue, 'g', after[0], after[1])
      await queue.produce(20)
      expect(await committed(queue, 'g')).toBe(fetched)
    }, LAYOUT),
  )

  it('a transaction hides no record with an offset that it repeats or commits late', () =>
    Queue.play(async (queue) => {
      await leaveBehind(queue)
      await commit(queue, 'late', 3)
      await commitInTransaction(queue, 'repeats', 10, () => loseTail(queue))
      await commitInTransaction(queue, 'late', 10)
      await queue.produce(20)
      expect(await committed(queue, 'repeats')).toBe('4/-1')
      expect(await committed(queue, 'late')).toBe('4/-1')
    }, LAYOUT))

  it('a queue delivers all new records, and remembers what it has done below the cut', () =>
    Queue.play(async (queue) => {
      await leaveBehind(queue)
      const a = await queue.member('a', 2)
      expect(await a.fetch(WAIT)).toBe('0-9#1')
      expect(await a.acknowledge([0, 0, ACCEPT], [1, 1, RELEASE], [2, 9, ACCEPT])).toBe('NONE')
      await loseTail(queue)
      await queue.produce(20)
      expect(await (await queue.member('b', 3)).fetch(WAIT)).toBe('1-1#2 4-23#1')
      expect(await queue.stored()).toEqual([1, '1-1 0/1', '2-3 2/1'])
      expect(queue.log.join()).toMatch(/group.share.rewound: .* offset 10 of jobs-0, .* from 4 on/)
    }, LAYOUT))

  it.each([
    ['at the end goes back, before any member asks', 10, 4],
    ['beyond the end stays', 15, 15],
  ])('the start of a queue that was reset %s', (_name, reset, start) =>
    Queue.play(async (queue) => {
      await leaveBehind(queue)
      await queue.resetTo(reset)
      await loseTail(queue)
      await queue.produce(20)
      expect(await startOf(queue, GROUP)).toBe(start)
    }, LAYOUT),
  )

  it.each([
    ['is still shorter', 3],
    ['has grown past it', 8],
  ])("a follower's log start hides no record of a leader that %s", (_name, count) =>
    Queue.play(async (queue) => {
      await leaveBehind(queue)
      await deleteRecords(queue.client, [{ topic: 'jobs', partition: 0, newStart: 10 }])
      await loseTail(queue)
      for (let i = 0; i < count; i++) await queue.produce(1)
      await restart(queue, 2)
      await stop(queue, 3)
      await queue.sleep(500)
      const offsets = (await queue.read('jobs', 4)).map(({ offset }) => offset)
      expect(offsets).toEqual(Array.from({ length: count }, (_, i) => 4 + i))
    }, LAYOUT),
  )
})

/** The only member of the group `g`. Each method resolves with an error code. */
async function join(queue: Queue, protocol: 'classic' | 'consumer') {
  const ids = { groupId: 'g', memberId: protocol === 'classic' ? '' : 'a', epoch: 0 }
  const heartbeat = () =>
    queue.send(1, async (to) => {
      if (protocol === 'classic') {
        const request = { ...ids, generationId: ids.epoch }
        return (await to.send(kafka.HeartbeatRequest, kafka.HeartbeatResponse, request)).errorCode
      }
      const api = [
        kafka.ConsumerGroupHeartbeatRequest,
        kafka.ConsumerGroupHeartbeatResponse,
      ] as const
      const subscription = { subscribedTopicNames: ['jobs'], rebalanceTimeoutMs: 1_000 }
      const request = { ...ids, memberEpoch: ids.epoch }
      const first = ids.epoch === 0 && { ...subscription, topicPartitions: [] }
      const { errorCode, memberEpoch } = await to.send(...api, { ...request, ...first })
      if (errorCode === 0) ids.epoch = memberEpoch
      return errorCode
    })
  if (protocol === 'consumer') await heartbeat()
  else {
    await queue.send(1, async (to) => {
      // A subscription of version 0 to `jobs`, without user data.
      const metadata = Buffer.from('00000000000100046a6f6273ffffffff', 'hex')
      const protocols = [{ name: 'range', metadata }]
      const timeouts = { sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 5_000 }
      const request = { ...ids, ...timeouts, protocolType: 'consumer', protocols }
      const api = [kafka.JoinGroupRequest, kafka.JoinGroupResponse] as const
      const { memberId, generationId } = await to.send(...api, request, { version: 3 })
      Object.assign(ids, { memberId, epoch: generationId })
      const sync = { ...ids, generationId, assignments: [] }
      await to.send(kafka.SyncGroupRequest, kafka.SyncGroupResponse, sync, { version: 3 })
    })
  }
  const commit = (committedOffset: number, committedLeaderEpoch = -1) =>
    queue.send(1, async (to) => {
      const partitions = [
        { partitionIndex: 0, committedOffset, committedLeaderEpoch, committedMetadata: '' },
      ]
      const topics = [{ name: 'jobs', partitions }]
      const request = { ...ids, generationIdOrMemberEpoch: ids.epoch, topics }
      const api = [kafka.OffsetCommitRequest, kafka.OffsetCommitResponse] as const
      return (await to.send(...api, request, { version: 9 })).topics[0]?.partitions[0]?.errorCode
    })
  return { heartbeat, commit }
}

describe.each(['classic', 'consumer'] as const)('a member of a %s group', (protocol) => {
  type Member = Awaited<ReturnType<typeof join>>
  it.each([
    ['sends a heartbeat', (member: Member) => member.heartbeat()],
    ['commits what it has read since', (member: Member) => member.commit(24)],
    ['commits a reset, as kafkajs does beyond the end', (member: Member) => member.commit(-1)],
  ])('that has lived through a cut must join again, once, when it %s', (_, act) =>
    Queue.play(async (queue) => {
      await leaveBehind(queue)
      const member = await join(queue, protocol)
      expect(await member.commit(10)).toBe(0)
      await loseTail(queue)
      await queue.produce(20)
      expect(await act(member)).toBe(UNKNOWN_MEMBER_ID)
      const again = await join(queue, protocol)
      expect(await committed(queue, 'g')).toBe('4/-1')
      expect([await again.heartbeat(), await again.commit(24)]).toEqual([0, 0])
      expect(await committed(queue, 'g')).toBe('24/-1')
    }, LAYOUT),
  )

  it('stays if the partition has lost only records that the group had not read', () =>
    Queue.play(async (queue) => {
      await leaveBehind(queue)
      const member = await join(queue, protocol)
      await member.commit(4)
      await loseTail(queue)
      await queue.produce(20)
      expect([await member.heartbeat(), await member.commit(24)]).toEqual([0, 0])
    }, LAYOUT))
})

it('a producer that names no member cannot commit for a consumer from before a cut', () =>
  Queue.play(async (queue) => {
    await leaveBehind(queue)
    await (await join(queue, 'classic')).commit(10)
    await loseTail(queue)
    await queue.produce(20)
    await commitInTransaction(queue, 'g', 24)
    expect(await committed(queue, 'g')).toBe('4/-1')
    await commitInTransaction(queue, 'g', 24)
    expect(await committed(queue, 'g')).toBe('24/-1')
  }, LAYOUT))

describe('while a leader does not answer', () => {
  it('a consumer waits for it only once and briefly, and anew in the next outage', () =>
    Queue.play(async (queue) => {
      await leaveBehind(queue)
      await commit(queue, 'plain', 10)
      await stop(queue, 2)
      expect(await committed(queue, 'plain')).toBe(COORDINATOR_LOAD_IN_PROGRESS)
      await queue.sleep(20_000)
      expect(await committed(queue, 'plain')).toBe('10/-1')
      await commit(queue, 'plain', 10)
      await queue.sleep(70_000)
      expect(await committed(queue, 'plain')).toBe('10/-1')
      expect(queue.log.join()).toMatch(/group.offset_unchecked: .*'plain'.*jobs-0/)

      await restart(queue, 3)
      await queue.produce(20)
      expect(await committed(queue, 'plain')).toBe('4/-1')
      await stop(queue, 3)
      expect(await committed(queue, 'plain')).toBe(COORDINATOR_LOAD_IN_PROGRESS)
    }, LAYOUT))

  it('an offset from before a cut keeps its own epoch', () =>
    Queue.play(async (queue) => {
      await leaveBehind(queue)
      await commit(queue, 'g', 3, 0)
      await loseTail(queue)
      using questions = vi.spyOn(PeerCalls.prototype, 'ask')
      questions.mockResolvedValue(null)
      await commit(queue, 'g', 10, 0)
      questions.mockRestore()
      await queue.produce(20)
      expect(await committed(queue, 'g')).toBe('4/-1')
    }, LAYOUT))

  it.each([
    ['with an epoch hides no record after a cut', 10, 0, '4/-1'],
    ['beyond the end, without an epoch, stays', 15, -1, '15/-1'],
  ])('a first commit %s', (_name, offset, epoch, fetched) =>
    Queue.play(async (queue) => {
      await leaveBehind(queue)
      using questions = vi.spyOn(PeerCalls.prototype, 'ask')
      questions.mockResolvedValue(null)
      await commit(queue, 'g', offset, epoch)
      questions.mockRestore()
      await loseTail(queue)
      await queue.produce(20)
      expect(await committed(queue, 'g')).toBe(fetched)
    }, LAYOUT),
  )

  it.each([
    ['the first commit of a group', 0, 10, false, '4/-1'],
    ['the first commit of a member', 0, 10, true, '4/-1'],
    ['a later commit without a member', 3, 10, false, '4/-1'],
    ['a commit beyond the end', 0, 15, false, '15/-1'],
  ])('%s waits for the end of a stall', (_name, before, offset, isMember, fetched) =>
    Queue.play(async (queue) => {
      await leaveBehind(queue)
      if (before > 0) await commit(queue, 'g', before)
      const member = isMember ? await join(queue, 'classic') : null
      await duringStall(queue, async () => member?.commit(offset) ?? commit(queue, 'g', offset))
      await loseTail(queue)
      await queue.produce(20)
      expect(await committed(queue, 'g')).toBe(fetched)
    }, LAYOUT),
  )

  it('so does the reset of a queue', () =>
    Queue.play(async (queue) => {
      await leaveBehind(queue)
      await duringStall(queue, () => queue.resetTo(10))
      await loseTail(queue)
      await queue.produce(20)
      expect(await startOf(queue, GROUP)).toBe(4)
    }, LAYOUT))

  it('only the first of those waits, and for under 5 s', () =>
    Queue.play(async (queue) => {
      await queue.produce(4)
      using questions = vi.spyOn(PeerCalls.prototype, 'ask')
      questions.mockReturnValue(new Promise(() => {}))
      const seconds: number[] = []
      for (const offset of [1, 2, 3]) {
        const startMs = queue.io.clock.monotonicMs()
        await commit(queue, 'plain', offset)
        seconds.push(Math.floor((queue.io.clock.monotonicMs() - startMs) / 1_000))
      }
      expect(seconds).toEqual([4, 0, 0])
    }, LAYOUT))

  it("the coordinator's replica answers for it, also before it has heard of the commit", () =>
    Queue.play(
      async (queue) => {
        await queue.produce(10)
        const member = await join(queue, 'classic')
        const { partitions } = queue.node(1).running.parts.membership
        const replica = present(partitions?.getIfOpen(queue.topic().id, 0), 'node 1 has a replica')
        using mark = vi.spyOn(replica, 'highWatermark', 'get')
        using questions = vi.spyOn(PeerCalls.prototype, 'ask')
        mark.mockReturnValue(4)
        questions.mockResolvedValue(null)
        using epochs = vi.spyOn(PartitionHistories.prototype, 'validateEpoch')
        // The first waits for the leader, and the others do not ask.
        for (const offset of [9, 10, 15]) await member.commit(offset)
        // Out of sync, it may hold other records than those that a client has read.
        using isr = vi.spyOn(present(partitionOf(queue), 'it exists'), 'isr', 'get')
        isr.mockReturnValue([2, 3])
        await member.commit(8)
        const told = await Promise.all(epochs.mock.results.map(({ value }) => value))
        expect(told).toEqual([0, 0, null, null])
      },
      { ...LAYOUT, jobs: [[2, 3, 1]] },
    ))

  it.each([-1, 0])('a first commit with the epoch %i stays if nothing is lost', (epoch) =>
    Queue.play(async (queue) => {
      await queue.produce(4)
      await stop(queue, 2)
      await restart(queue, 2)
      await queue.produce(6)
      using questions = vi.spyOn(PeerCalls.prototype, 'ask')
      questions.mockResolvedValue(null)
      await commit(queue, 'g', 10, epoch)
      questions.mockRestore()
      await stop(queue, 3)
      expect(await committed(queue, 'g')).toBe(`10/${epoch}`)
    }, LAYOUT),
  )

  it("only the first of a member's later commits waits for it", () =>
    Queue.play(async (queue) => {
      await queue.produce(5)
      const member = await join(queue, 'classic')
      await member.commit(1)
      using questions = vi.spyOn(PeerCalls.prototype, 'ask')
      questions.mockReturnValue(new Promise(() => {}))
      const waits: boolean[] = []
      for (const offset of [2, 3, 4]) {
        const startMs = queue.io.clock.monotonicMs()
        await member.commit(offset)
        waits.push(queue.io.clock.monotonicMs() - startMs >= 500)
      }
      expect(waits).toEqual([true, false, false])
      await queue.sleep(3_000)
      await member.commit(5)
      expect(questions).toHaveBeenCalledTimes(2)
    }, LAYOUT))
})

describe('after a failover', () => {
  it.each([900, 3_000, 20_000])(
    'a stale leader epoch rewinds nobody, though the leader stalls for %i ms',
    (stallMs) =>
      Queue.play(async (queue) => {
        await queue.produce(4)
        const member = await join(queue, 'classic')
        await member.commit(4, 0)
        await stop(queue, 2)
        await restart(queue, 2)
        await queue.produce(6)
        const { process } = queue.node(3)
        process.freeze()
        const thawed = queue.sleep(stallMs).then(() => process.thaw())
        expect(await member.commit(10, 0)).toBe(0)
        await thawed
        expect(await committed(queue, 'g')).toBe('10/0')
        expect([await member.heartbeat(), await member.commit(10, 0)]).toEqual([0, 0])
        expect(queue.log.join()).not.toContain('offset_rewound')
      }, LAYOUT),
  )

  it('tools that list offsets cost the new leader one question', () =>
    Queue.play(async (queue) => {
      await queue.produce(4)
      await commit(queue, 'plain', 4)
      await stop(queue, 2)
      await queue.sleep(500)
      using questions = vi.spyOn(PeerCalls.prototype, 'ask')
      for (let i = 0; i < 3; i++) expect(await committed(queue, 'plain', 'tool')).toBe('4/-1')
      expect(questions).toHaveBeenCalledTimes(1)
    }, LAYOUT))

  it('a position that was set under a later leader stays where it is', () =>
    Queue.play(async (queue) => {
      await queue.produce(4)
      const a = await queue.member('a', 2)
      await a.fetch(WAIT)
      await a.acknowledge([0, 3, ACCEPT])
      await commit(queue, 'plain', 4)
      await stop(queue, 2)
      await queue.produce(6)
      await queue.resetTo(8)
      // Some clients repeat the epoch that they have fetched with each later offset.
      await commit(queue, 'plain', 8, 0)
      await restart(queue, 2)
      await stop(queue, 3)
      expect(await committed(queue, 'plain')).toBe('8/0')
      expect(await (await queue.member('b', 2)).fetch(WAIT)).toBe('8-9#1')
    }, LAYOUT))

  it('a queue at latest starts where the log ended at the join, though its leader was dead', () =>
    Queue.play(
      async (queue) => {
        await queue.produce(4)
        await stop(queue, 2)
        const { memberEpoch } = await heartbeat(queue, 0)
        await queue.sleep(1_000)
        await restart(queue, 2)
        await queue.produce(3)
        await heartbeat(queue, memberEpoch)
        await queue.sleep(1_000)
        expect(await startOf(queue, 'late')).toBe(4)
      },
      { ...LAYOUT, nodeCount: 2, jobs: [[2]] },
    ))

  it.each([1, 3])('node %i writes the waiting dead letters, though no member fetches', (heir) =>
    Queue.play(
      async (queue) => {
        const limit = { 'share.delivery.count.limit': '2' }
        await queue.set({ 'errors.deadletterqueue.topic.name': 'dlq.jobs', ...limit })
        await queue.produce(2)
        const a = await queue.member('a', 2)
        await a.fetch(WAIT)
        expect(await a.fetch(WAIT, [0, 1, REJECT, RELEASE])).toBe('1-1#2')
        await stop(queue, 2)
        await queue.create('dlq.jobs', [[1]], { 'errors.deadletterqueue.group.enable': 'true' })
        await queue.sleep(15_000)
        expect(await queue.read('dlq.jobs')).toHaveLength(2)
        expect(await queue.stored()).toEqual([2])
      },
      { ...LAYOUT, jobs: [[2, heir]] },
    ),
  )
})

it('a dead letter is on disk when its record is archived', () =>
  Queue.play(async (queue) => {
    await queue.create('dlq.jobs', [[2, 3]], { 'errors.deadletterqueue.group.enable': 'true' })
    await queue.set({ 'errors.deadletterqueue.topic.name': 'dlq.jobs' })
    await queue.produce(1)
    const a = await queue.member('a', 2)
    await a.fetch(WAIT)
    await a.fetch({ maxWaitMs: 0 }, [0, 0, REJECT])
    while ((await queue.stored())[0] !== 1) await queue.sleep(10)
    const ends = [2, 3].map((id) => {
      const { partitions } = queue.node(id).running.parts.membership
      return partitions?.getIfOpen(queue.topic('dlq.jobs').id, 0)?.log.durableEnd
    })
    expect(ends).toEqual([1, 1])
  }, LAYOUT))
