/** @module-tag ci */
import { describe, expect, it, onTestFinished, vi } from 'vitest'
import {
  AlterConfigsRequest,
  AlterConfigsResponse,
  DeleteShareGroupStateRequest,
  DeleteShareGroupStateResponse,
  errorName,
  IncrementalAlterConfigsRequest,
  IncrementalAlterConfigsResponse,
  WriteShareGroupStateRequest,
  WriteShareGroupStateResponse,
} from '#kafka/protocol'
import { ReadCache } from '#storage/log'
import { deleteRecords, updateFeatures } from '#client/admin'
import { ask } from '../harness/permissions/requests.ts'
import { ACCEPT, GAP, GROUP, Queue, REJECT, RELEASE, RENEW } from './queue.fixture.ts'

const EXACT = { shareAcquireMode: 1 }
const WAIT = { maxWaitMs: 50_000 }
/** Longer than a leader keeps what nobody fetches. */
const IDLE_MS = 360_000
const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name'
const CONSENT = { 'errors.deadletterqueue.group.enable': 'true' }

describe('ShareFetch and ShareAcknowledge on one node', () => {
  it('sends the batches that it acquires, and stores what members say about them', () =>
    Queue.play(async (queue) => {
      const [a, b] = [await queue.member('a'), await queue.member('b')]
      for (let i = 0; i < 3; i++) await queue.produce(10)
      expect(await a.fetch({ maxRecords: 4 })).toBe('0-9#1')
      expect(a.offsetsSent).toHaveLength(10)
      expect(await b.fetch({ ...EXACT, maxRecords: 4 })).toBe('10-13#1')
      expect(await a.fetch({ batchSize: 5 }, [0, 3, ACCEPT, RELEASE, REJECT, GAP])).toBe(
        '1-1#2 14-19#1 20-29#1',
      )
      expect(await queue.stored()).toEqual([1, '1-1 0/1', '2-3 4/1'])
      expect(queue.census()).toMatchObject({ startOffset: 1, endOffset: 30, acquired: 27, done: 2 })

      // Bad acknowledgements change nothing, not even their good part.
      expect(await a.acknowledge([4, 9, ACCEPT], [10, 10, ACCEPT])).toBe('INVALID_RECORD_STATE')
      expect(await a.acknowledge([2, 2, ACCEPT])).toBe('INVALID_RECORD_STATE')
      expect(await a.acknowledge([4, 9, ACCEPT], [9, 9, ACCEPT])).toBe('INVALID_REQUEST')
      expect(await a.acknowledge([20, 30, ACCEPT])).toBe('INVALID_REQUEST')
      expect(await a.acknowledge([4, 6, ACCEPT, ACCEPT])).toBe('INVALID_REQUEST')
      expect(await a.acknowledge([4, 4, 5])).toBe('INVALID_REQUEST')
      expect(await a.fetch({}, [4, 4, RENEW])).toBe('ack:INVALID_REQUEST')
      expect(queue.census()?.acquired).toBe(27)

      // Two owners in one batch, and one leaves: all its records are free (KAFKA-19953).
      a.connection.close()
      expect(await b.fetch(WAIT)).toBe('1-1#3 4-9#2 14-29#2')
      expect(await b.acknowledge([0, 1, ACCEPT], [4, 29, ACCEPT])).toBe('NONE')
      expect(await queue.stored()).toEqual([30])

      // An idle share-partition is dropped, and its counts stay.
      await queue.sleep(340_000)
      expect(queue.census()).toBeUndefined()
      expect(queue.shares().totals).toMatchObject({ deliveries: 54, accepted: 28, dead: 1 })
    }))

  it('keeps sessions by their epochs, and limits their number', () =>
    Queue.play(
      async (queue) => {
        const [a, b] = [await queue.member('a'), await queue.member('b')]
        await queue.produce(2)
        expect(await a.fetch({ shareSessionEpoch: 1 })).toBe('SHARE_SESSION_NOT_FOUND')
        expect(await a.acknowledge([0, 0, ACCEPT])).toBe('INVALID_SHARE_SESSION_EPOCH')
        expect(await a.fetch({}, [0, 0, ACCEPT])).toBe('INVALID_REQUEST')
        for (const bad of [{ groupId: null }, { memberId: 'm'.repeat(37) }, { isRenewAck: true }]) {
          expect(await a.fetch(bad)).toBe('INVALID_REQUEST')
        }
        expect(await a.fetch()).toBe('0-1#1')
        expect(await a.fetch({ shareSessionEpoch: 2 })).toBe('INVALID_SHARE_SESSION_EPOCH')
        expect(await b.fetch()).toBe('SHARE_SESSION_LIMIT_REACHED')
        expect(await a.fetch({ shareSessionEpoch: -1 }, [0, 0, ACCEPT])).toBe('')
        expect(await b.fetch()).toBe('1-1#2')

        // The session remembers the partition, until it is told to forget it.
        await queue.produce(1)
        expect(await b.fetch({ topics: [] })).toBe('2-2#1')
        await queue.produce(1)
        const forgottenTopicsData = [{ topicId: queue.topic().id, partitions: [0] }]
        expect(await b.fetch({ topics: [], forgottenTopicsData })).toBe('')
        expect(await b.fetch({ shareSessionEpoch: -1 })).toBe('')
        expect(await b.fetch({ groupId: 'none', shareSessionEpoch: 0 })).toBe(
          'OFFSET_NOT_AVAILABLE',
        )
      },
      { settings: { 'group.share.max.share.sessions': '1', 'group.share.max.size': '1' } },
    ))

  it('ends a session with too many partitions, and needs share.version', () =>
    Queue.play(async (queue) => {
      const a = await queue.member('a')
      await queue.produce(1)
      expect(await a.fetch()).toBe('0-0#1')
      const partitions = Array.from({ length: 10_001 }, (_, partitionIndex) => ({
        partitionIndex,
        acknowledgementBatches: [],
      }))
      const topics = [{ topicId: queue.topic().id, partitions }]
      expect(await a.fetch({ topics })).toBe('SHARE_SESSION_LIMIT_REACHED')
      expect(queue.shares()).toMatchObject({ sessionCount: 0, sessionPartitionCount: 0 })
      const b = await queue.member('b')
      expect(await b.fetch()).toBe('0-0#2')

      await updateFeatures(
        queue.client,
        [{ name: 'share.version', level: 0 }],
        'safe downgrade',
        false,
      )
      await queue.sleep(200)
      expect(await b.fetch()).toBe('UNSUPPORTED_VERSION')
      expect(await b.acknowledge([0, 0, ACCEPT])).toBe('UNSUPPORTED_VERSION')
    }))

  it('waits for MinBytes, but not if a request asks for nothing; also in version 1', () =>
    Queue.play(async (queue) => {
      const a = await queue.member('a')
      a.version = 1
      const produce = () => queue.produce(1, 0, 'x'.repeat(1_000))
      const timed = async (fields: Parameters<typeof a.fetch>[0]) => {
        const startMs = queue.io.clock.monotonicMs()
        const answer = await a.fetch({ maxWaitMs: 5_000, minBytes: 2_500, ...fields })
        return [answer, Math.floor((queue.io.clock.monotonicMs() - startMs) / 1_000)]
      }
      await produce()
      expect(await timed({ maxBytes: 0 })).toEqual(['', 0])
      expect(await a.fetch()).toBe('0-0#1')
      expect(await a.fetch({}, [0, 0, RENEW])).toBe('ack:INVALID_REQUEST')
      await produce()
      expect(await timed({})).toEqual(['1-1#1', 5])
      const waiting = timed({})
      for (let i = 0; i < 3; i++) await queue.sleep(1_000).then(produce)
      expect(await waiting).toEqual(['2-4#1', 3])
      const forgottenTopicsData = [{ topicId: queue.topic().id, partitions: [0] }]
      expect(await timed({ topics: [], forgottenTopicsData })).toEqual(['', 0])
    }))

  it.for([0, -1])('does not wait for a record if MinBytes is %i', (minBytes) =>
    Queue.play(async (queue) => {
      const a = await queue.member('a')
      await queue.produce(1)
      const startMs = queue.io.clock.monotonicMs()
      expect(await a.fetch({ ...WAIT, minBytes })).toBe('0-0#1')
      expect(await a.fetch({ ...WAIT, minBytes })).toBe('')
      expect(queue.io.clock.monotonicMs() - startMs).toBeLessThan(1_000)
    }),
  )

  it('sends no more records than one request can acknowledge', () =>
    Queue.play(
      async (queue) => {
        const a = await queue.member('a')
        expect(await a.fetch()).toBe('')
        await queue.produce(10_000)
        await queue.produce(1, 1)
        expect(await a.fetch({ maxRecords: 100_000 })).toBe('0-9999#1')
        expect(await a.fetch({ maxRecords: 100_000 })).toBe('p1 0-0#1')
      },
      { jobs: [[1], [1]] },
    ))

  it('does not hold a long read in memory for one record', () =>
    Queue.play(async (queue) => {
      for (let i = 0; i < 10; i++) await queue.produce(1, 0, 'x'.repeat(10_000))
      const held: Buffer[] = []
      const caller = {
        onDisconnect: () => () => {},
        scheduler: { hasTimeLeft: () => true, wait: () => {} },
        memory: {
          reserveForRead: () => Infinity,
          reserveFirstBatch: async () => {},
          holdRecords: (buffer: Buffer) => buffer.length > 0 && held.push(buffer),
        },
      }
      const partitions = [{ partitionIndex: 0, acknowledgementBatches: [] }]
      const request = {
        groupId: GROUP,
        memberId: 'a',
        shareSessionEpoch: 0,
        isRenewAck: false,
        maxWaitMs: 0,
        minBytes: 1,
        maxBytes: 1 << 20,
        maxRecords: 1,
        batchSize: 1,
        ...EXACT,
        topics: [{ topicId: queue.topic().id, partitions }],
        forgottenTopicsData: [],
      }
      await queue.shares().fetch(request, caller)
      expect(held.map(({ buffer }) => buffer.byteLength)).toEqual([16_384])
    }))

  it.each([1, 100])(
    'costs a member that takes one job at a time one write, few reads and no other records, with %i in a batch',
    (batchSize) =>
      Queue.play(async (queue) => {
        const COUNT = 100
        for (let i = 0; i < COUNT; i += batchSize)
          await queue.produce(batchSize, 0, 'x'.repeat(100))
        await queue.sleep(5_000)
        const a = await queue.member('a')
        const ONE = { ...EXACT, maxRecords: 1 }
        expect(await a.fetch(ONE)).toBe('0-0#1')
        const { logs } = queue.node(1).running.parts
        const writes = () => logs.get('__share_group_state', 0)?.offsetsAndSize?.logEnd ?? NaN
        const writesBefore = writes()
        const hits = vi.spyOn(ReadCache.prototype, 'find')
        onTestFinished(() => hits.mockRestore())
        for (let offset = 1; offset < COUNT; offset++) {
          expect(await a.fetch(ONE, [offset - 1, offset - 1, ACCEPT])).toBe(`${offset}-${offset}#1`)
          expect(a.offsetsSent).toEqual([offset])
        }
        expect(writes() - writesBefore).toBe(COUNT - 1)
        expect(hits.mock.results.filter(({ value }) => value !== null).length).toBeGreaterThan(90)
      }),
  )

  it('wakes waiting fetches in turn: for records, room in the window, and ended locks', () =>
    Queue.play(async (queue) => {
      await queue.set({ 'share.partition.max.record.locks': '100' })
      const [a, b] = [await queue.member('a'), await queue.member('b')]
      const first = a.fetch(WAIT)
      await queue.sleep(100)
      const second = b.fetch(WAIT)
      await queue.produce(100)
      await queue.produce(5)
      expect(await first).toBe('0-99#1')
      await queue.sleep(1_000)
      expect(await a.acknowledge([0, 97, ACCEPT])).toBe('NONE')
      expect(await second).toBe('100-104#1')
      expect(await b.acknowledge([100, 104, ACCEPT])).toBe('NONE')

      await queue.sleep(20_000)
      expect(await a.acknowledge([99, 99, RENEW])).toBe('NONE')
      expect(await b.fetch(WAIT)).toBe('98-98#2')
      expect(await b.fetch(WAIT, [98, 98, ACCEPT])).toBe('99-99#2')
      expect(await a.acknowledge([99, 99, ACCEPT])).toBe('INVALID_RECORD_STATE')
      expect(queue.census()?.counts).toMatchObject({ lockTimeouts: 2, renewed: 1 })
    }))

  it('delivers any number of records behind one that stays locked, also after a restart', () =>
    Queue.play(async (queue) => {
      await queue.set({ 'share.partition.max.record.locks': '100' })
      const [slow, quick] = [await queue.member('slow'), await queue.member('quick')]
      await queue.produce(1)
      expect(await slow.fetch()).toBe('0-0#1')
      for (let first = 1; first < 450; first += 90) {
        await queue.produce(90)
        expect(await quick.fetch(EXACT)).toBe(`${first}-${first + 89}#1`)
        expect(await quick.acknowledge([first, first + 89, ACCEPT])).toBe('NONE')
      }
      expect(await queue.stored()).toEqual([0, '1-450 2/1'])
      queue.node(1).kill()
      await queue.restart(1)
      await queue.produce(200)
      const next = await queue.member('next')
      expect(await next.fetch({ ...EXACT, ...WAIT })).toMatch(/^0-0#\d 451-548#1$/)
    }))

  it('takes a late acknowledgement, unless another member has acquired the record since', () =>
    Queue.play(async (queue) => {
      const [late, other] = [await queue.member('late'), await queue.member('other')]
      await queue.produce(4)
      expect(await late.fetch()).toBe('0-3#1')
      await queue.sleep(35_000)
      expect(await other.fetch({ ...EXACT, maxRecords: 1 })).toBe('0-0#2')
      expect(await other.acknowledge([1, 1, ACCEPT])).toBe('INVALID_RECORD_STATE')
      expect(await late.acknowledge([0, 0, ACCEPT])).toBe('INVALID_RECORD_STATE')
      expect(await late.acknowledge([1, 1, ACCEPT], [2, 2, RENEW])).toBe('NONE')
      expect(await other.fetch()).toBe('3-3#2')

      // The same holds for a lock that has ended with its connection.
      late.connection.close()
      await queue.until(() => queue.census()?.waiting === 1)
      const again = await queue.member('late')
      expect(await again.fetch({ maxRecords: 0 })).toBe('')
      expect(await again.acknowledge([2, 2, ACCEPT])).toBe('NONE')
      expect(await queue.stored()).toContain('1-2 2/1')
    }))

  it('serves partitions in turn, and keeps a suspect apart from all other records', () =>
    Queue.play(
      async (queue) => {
        await queue.set({ 'share.delivery.count.limit': '3' })
        const a = await queue.member('a')
        expect(await a.fetch()).toBe('')
        for (const index of [0, 0, 1, 1, 1]) await queue.produce(2, index)
        const ONE = { maxRecords: 1 }
        expect([await a.fetch(ONE), await a.fetch(ONE)]).toEqual(['0-1#1', 'p1 0-1#1'])
        expect(await a.fetch(ONE, [0, 1, RELEASE])).toBe('0-1#2')
        expect(await a.fetch({}, [0, 1, RELEASE])).toBe('p1 2-5#1')
        await queue.produce(1, 1)
        expect(await a.fetch()).toBe('0-0#3')
      },
      { jobs: [[1], [1]] },
    ))

  it('starts where the group says, notices a reset, and follows the log start', () =>
    Queue.play(async (queue) => {
      await queue.produce(3)
      await queue.sleep(60_000)
      await queue.produce(3)
      const firstFetch = async (start: string): Promise<string> => {
        await queue.set({ 'share.auto.offset.reset': start })
        await queue.resetTo(-1)
        return (await queue.member(start)).fetch()
      }
      expect(await firstFetch('latest')).toBe('')
      expect(await queue.stored()).toEqual([6])
      expect(await firstFetch('by_duration:PT30S')).toBe('3-5#1')
      expect(await firstFetch('earliest')).toBe('0-5#1')

      // A member from before the reset cannot spoil the new state.
      const old = await queue.member('earliest')
      await old.fetch()
      await queue.resetTo(1)
      expect(await old.acknowledge([0, 5, ACCEPT])).toBe('NOT_LEADER_OR_FOLLOWER')
      await deleteRecords(queue.client, [{ topic: 'jobs', partition: 0, newStart: 4 }])
      expect(await old.fetch()).toBe('4-5#1')
      expect(await queue.stored()).toEqual([4])

      await queue.resetTo(9)
      expect(await (await queue.member('late')).fetch()).toBe('')
      expect(queue.log.join()).toMatch(/share.start_beyond_end: .* 9, but its log ends at 6/)
    }))

  it('warns of accepted records that the log does not have', () =>
    Queue.play(async (queue) => {
      await queue.produce(2)
      const stateBatches = [{ firstOffset: 1, lastOffset: 4, deliveryState: 2, deliveryCount: 1 }]
      const state = { partition: 0, stateEpoch: 1, leaderEpoch: 0, startOffset: 0, stateBatches }
      const request = {
        groupId: GROUP,
        topics: [{ topicId: queue.topic().id, partitions: [state] }],
      }
      await queue.send(1, (to) =>
        to.send(WriteShareGroupStateRequest, WriteShareGroupStateResponse, request),
      )
      expect(await (await queue.member('a')).fetch()).toBe('0-0#1')
      expect(queue.log.join()).toMatch(/share.start_beyond_end: .* 5, but its log ends at 2/)
    }))

  it('passes over markers and, with read_committed, aborted records', () =>
    Queue.play(async (queue) => {
      await queue.set({ 'share.isolation.level': 'read_committed' })
      // The producer's timestamps come from the real clock.
      await queue.set({ 'message.timestamp.type': 'LogAppendTime' }, 'topic', 'jobs')
      const a = await queue.member('a')
      await queue.transact([2, 'abort'], [2, 'commit'])
      expect(await a.fetch(WAIT)).toBe('3-4#1')
      await queue.transact([1, 'abort'], [1, 'open'])
      expect(await a.fetch({ maxWaitMs: 1_000 }, [3, 4, ACCEPT])).toBe('')
      expect(await queue.stored()).toEqual([8])
      await queue.set({ 'share.isolation.level': 'read_uncommitted' })
      expect(await a.fetch()).toBe('8-8#1')
    }))

  it('needs READ on the topic at each use, and obeys the quota of fetches', () =>
    Queue.play(async (queue) => {
      const admin = await queue.admin()
      const acl = { principal: 'User:alice', host: '*', operation: 3, permissionType: 3 }
      const topic = { resourceType: 2, resourceName: 'jobs', resourcePatternType: 3 }
      await ask(admin, 'CreateAcls', { ...acl, ...topic, resourceType: 3, resourceName: GROUP })
      await ask(admin, 'CreateAcls', { ...acl, ...topic })
      const quota = { entityType: 'user', entityName: 'alice', key: 'consumer_byte_rate' }
      await ask(admin, 'AlterClientQuotas', { ...quota, value: 1_000, validateOnly: false })
      await queue.produce(1, 0, 'x'.repeat(50_000))
      await queue.produce(1)
      const a = await queue.member('a', 1, 'alice')
      expect(await a.fetch()).toBe('0-0#1')
      expect(a.last?.throttleTimeMs).toBeGreaterThan(0)
      // Over its quota, a member still acknowledges, and no record is locked for it.
      expect(await a.fetch({}, [0, 0, ACCEPT])).toBe('')
      expect(queue.census()).toMatchObject({ startOffset: 1, acquired: 0 })
      await queue.sleep(60_000)
      expect(await a.fetch()).toBe('1-1#1')

      await ask(admin, 'CreateAcls', { ...acl, ...topic, permissionType: 2 })
      await queue.sleep(100)
      expect(await a.fetch({ topics: [] })).toBe('TOPIC_AUTHORIZATION_FAILED')
      expect(await a.acknowledge([1, 1, ACCEPT])).toBe('TOPIC_AUTHORIZATION_FAILED')
    }))
})

describe('a share-partition whose leader is cut off', () => {
  const layout = { nodeCount: 3, jobs: [[2, 3]] }

  it('goes on at the new leader, and the old one delivers nothing more', () =>
    Queue.play(async (queue) => {
      await queue.produce(6)
      const a = await queue.member('a', 2)
      expect(await a.fetch({ ...EXACT, maxRecords: 4 })).toBe('0-3#1')
      expect(await a.acknowledge([1, 2, ACCEPT, RELEASE])).toBe('NONE')
      const [m1, m2, m3] = [queue.node(1).machine, queue.node(2).machine, queue.node(3).machine]
      queue.world.network.partition([m2], [m1, m3])
      await queue.sleep(10)
      expect(await a.fetch()).toBe('')
      await queue.until(() => queue.topic().partitions[0]?.leader === 3)
      const b = await queue.member('b', 3)
      expect(await b.fetch(WAIT)).toBe('0-0#1 2-2#2 3-5#1')
      expect(await a.acknowledge([0, 0, ACCEPT])).not.toBe('NONE')

      queue.world.network.heal()
      await queue.until(() => queue.census(2) === undefined)
      expect(await a.fetch()).toBe('NOT_LEADER_OR_FOLLOWER')
      expect(a.last?.responses[0]?.partitions[0]?.currentLeader.leaderId).toBe(3)
      expect(a.last?.nodeEndpoints).toMatchObject([{ nodeId: 3, host: 'm3' }])
      expect(await queue.stored()).toEqual([0, '1-1 2/1', '2-2 0/1'])
    }, layout))

  it('holds up no other partition while its follower is silent', () =>
    Queue.play(
      async (queue) => {
        const a = await queue.member('a', 2)
        expect(await a.fetch()).toBe('')
        for (const index of [0, 1]) await queue.produce(1, index)
        const [m1, m2, m3] = [queue.node(1).machine, queue.node(2).machine, queue.node(3).machine]
        queue.world.network.partition([m3], [m1, m2])
        await queue.sleep(10)
        expect(await a.fetch(WAIT)).toBe('p1 0-0#1')
        expect(await a.fetch(WAIT)).toBe('0-0#1')
      },
      {
        nodeCount: 3,
        jobs: [
          [2, 3],
          [2, 1],
        ],
      },
    ))

  it('strands no record while writes hang (KAFKA-18084), and exceeds no limit (KAFKA-19476)', () =>
    Queue.play(async (queue) => {
      const { network } = queue.world
      const [m1, m2] = [queue.node(1).machine, queue.node(2).machine]
      await queue.set({ 'share.delivery.count.limit': '2' })
      await queue.produce(3)
      const [a, b] = [await queue.member('a', 2), await queue.member('b', 2)]
      expect([await a.fetch(), await b.fetch()]).toEqual(['0-2#1', ''])

      network.block(m2, m1, 9092)
      const acknowledged = a.acknowledge([0, 1, ACCEPT, RELEASE])
      // A last delivery is not made unless it is stored.
      expect(await b.fetch({ maxWaitMs: 1_000 })).toBe('')
      expect(await acknowledged).toBe('COORDINATOR_NOT_AVAILABLE')
      await queue.sleep(30_000)
      expect(await b.fetch()).toBe('')
      queue.shares(2).checkInvariants()
      network.unblock(m2, m1, 9092)
      expect(await b.fetch(WAIT)).toBe('1-2#2')

      // The next leader does not repeat it.
      queue.node(2).kill()
      await queue.until(() => queue.topic().partitions[0]?.leader === 3)
      expect(await (await queue.member('c', 3)).fetch({ maxWaitMs: 2_000 })).toBe('')
      expect(await queue.stored()).toEqual([3])
    }, layout))
})

describe('dead letters', () => {
  it('wait for their topic, which another broker leads, and outlive the leader', () =>
    Queue.play(
      async (queue) => {
        await queue.set({
          [DEAD_LETTER_TOPIC]: 'dlq.jobs',
          'errors.deadletterqueue.copy.record.enable': 'true',
          'share.delivery.count.limit': '2',
        })
        const headers = Object.entries({ trace: 'mine', '__dlq.errors.group': 'forged' }).map(
          ([key, value]) => ({ key, value: Buffer.from(value) }),
        )
        await queue.produce(2, 0, 'job', headers)
        await queue.produce(1, 0, 'x'.repeat(2_000), headers)
        const a = await queue.member('a', 2)
        await a.fetch()
        expect(await a.fetch({}, [0, 2, REJECT, RELEASE, REJECT])).toBe('1-1#2')
        expect(await a.acknowledge([1, 1, RELEASE])).toBe('NONE')
        await queue.sleep(10_000)
        expect(await queue.stored()).toEqual([0, '0-0 3/1', '1-1 3/2', '2-2 3/1'])
        expect(queue.log.join()).toMatch(/share.dead_letter_failed: .*dlq.jobs does not exist/)

        queue.node(2).kill()
        await queue.create('dlq.jobs', [[1]], { 'max.message.bytes': '1000' })
        await queue.until(() => queue.topic().partitions[0]?.leader === 3)
        expect(await (await queue.member('b', 3)).fetch()).toBe('')
        expect(queue.census(3)?.deadLetterProblem).toMatch(/lacks errors.deadletterqueue.group/)
        await queue.set(CONSENT, 'topic', 'dlq.jobs')
        await queue.until(() => queue.census(3)?.startOffset === 3)
        const letters = (await queue.read('dlq.jobs')).map((letter) =>
          [letter.key, letter.value, ...letter.headers.map((header) => header.value)].join(),
        )
        expect(letters).toEqual([
          'k0,job,mine,jobs,0,0,workers,1,Offset rejected by client.',
          'k1,job,mine,jobs,0,1,workers,2,Offset delivery count exceeded the threshold.',
          ',,jobs,0,2,workers,1,Offset rejected by client.',
        ])
        expect(await queue.stored()).toEqual([3])
      },
      { nodeCount: 3, jobs: [[2, 3]] },
    ))

  it('keep an idle share-partition in memory, until its group is deleted', () =>
    Queue.play(async (queue) => {
      await queue.set({ [DEAD_LETTER_TOPIC]: 'dlq.jobs' })
      await queue.produce(1)
      const a = await queue.member('a')
      await a.fetch()
      expect(await a.acknowledge([0, 0, REJECT])).toBe('NONE')
      a.connection.close()
      await queue.sleep(IDLE_MS)
      expect(queue.census()?.archiving).toBe(1)
      const topics = [{ topicId: queue.topic().id, partitions: [{ partition: 0 }] }]
      await queue.send(1, (to) =>
        to.send(DeleteShareGroupStateRequest, DeleteShareGroupStateResponse, {
          groupId: GROUP,
          topics,
        }),
      )
      await queue.sleep(IDLE_MS)
      expect(queue.census()).toBeUndefined()
    }))

  it('go only to a topic that the user who names it may write to', () =>
    Queue.play(async (queue) => {
      await queue.create('dlq.jobs', [[1]], { 'errors.deadletterqueue.group.enable': 'true' })
      const [admin, alice] = [await queue.admin(), await queue.user('alice')]
      const allow = async (operation: number, resourceType: number, resourceName: string) => {
        const acl = {
          principal: 'User:alice',
          host: '*',
          permissionType: 3,
          resourcePatternType: 3,
        }
        await ask(admin, 'CreateAcls', { ...acl, operation, resourceType, resourceName })
        await queue.sleep(100)
      }
      const name = async (api: 'AlterConfigs' | 'IncrementalAlterConfigs', value: string) => {
        const configs = [{ name: DEAD_LETTER_TOPIC, configOperation: 0, value }]
        const resources = [{ resourceType: 32, resourceName: 'other-team', configs }]
        const request = { resources, validateOnly: false }
        const { responses } = await (api === 'AlterConfigs'
          ? alice.send(AlterConfigsRequest, AlterConfigsResponse, request)
          : alice.send(IncrementalAlterConfigsRequest, IncrementalAlterConfigsResponse, request))
        return errorName(responses[0]?.errorCode ?? -1)
      }
      const [WRITE, ALTER_CONFIGS, TOPIC_ACL, GROUP_ACL] = [4, 11, 2, 3]
      await allow(ALTER_CONFIGS, GROUP_ACL, 'other-team')
      for (const api of ['AlterConfigs', 'IncrementalAlterConfigs'] as const) {
        expect(await name(api, 'dlq.jobs')).toBe('TOPIC_AUTHORIZATION_FAILED')
        expect(await name(api, ' dlq.jobs ')).toBe('TOPIC_AUTHORIZATION_FAILED')
        expect(await name(api, '')).toBe('NONE')
      }
      await allow(WRITE, TOPIC_ACL, 'dlq.jobs')
      expect(await name('IncrementalAlterConfigs', 'dlq.jobs')).toBe('NONE')
    }))

  it('of a job queue are counted by a metric, until they are deleted', () =>
    Queue.play(
      async (queue) => {
        const count = () =>
          queue.metric('highwater_queue_dead_letters', { queue: 'jobs', partition: '0' })
        await queue.create('dlq.jobs', [[1]], CONSENT)
        await queue.set({ [DEAD_LETTER_TOPIC]: 'dlq.jobs' })
        await queue.produce(3)
        const a = await queue.member('a')
        await a.fetch()
        expect(await a.acknowledge([0, 2, REJECT])).toBe('NONE')
        await queue.until(() => queue.census()?.startOffset === 3)
        expect(count()).toBeUndefined()
        await queue.create('jobs.delayed', [[1]])
        await queue.sleep(100)
        expect(count()).toBe(3)
        await deleteRecords(queue.client, [{ topic: 'dlq.jobs', partition: 0, newStart: 2 }])
        expect(count()).toBe(1)
      },
      { settings: { 'http.listener': '127.0.0.1:9644' } },
    ))

  it('create their topic if the broker allows it, and can be given up', () =>
    Queue.play(
      async (queue) => {
        await queue.set({ [DEAD_LETTER_TOPIC]: 'dlq.jobs' })
        await queue.produce(2)
        const a = await queue.member('a')
        await a.fetch()
        expect(await a.acknowledge([0, 0, REJECT])).toBe('NONE')
        await queue.until(() => queue.census()?.startOffset === 1)
        const names = ['topic', 'partition', 'offset', 'group', 'delivery.count', 'message']
        const headers = names.map((name) => ({ key: `__dlq.errors.${name}` }))
        expect(await queue.read('dlq.jobs')).toMatchObject([{ key: null, value: null, headers }])

        await queue.set({ 'errors.deadletterqueue.group.enable': 'false' }, 'topic', 'dlq.jobs')
        expect(await a.acknowledge([1, 1, REJECT])).toBe('NONE')
        await queue.set({ [DEAD_LETTER_TOPIC]: null })
        await queue.until(() => queue.census()?.startOffset === 2)
        expect(queue.census()?.counts).toMatchObject({ dead: 2, deadLettersWritten: 1 })
      },
      { settings: { 'errors.deadletterqueue.auto.create.topics.enable': 'true' } },
    ))
})
