import { describe, expect, test } from 'vitest'
import { emptyGroupRecord } from '#kafka/coordinator-records'
import { errorCodes } from '#kafka/protocol'
import { draftBatch } from '../../runtime/batches.ts'
import { settle } from '../../runtime/fakes.fixture.ts'
import { CoreHarness, defaultGroupConfig } from '../machine.fixture.ts'
import { groupRequests } from '../requests.ts'
import { CALLER, ShareBench } from './bench.fixture.ts'
import {
  currentRecord,
  groupEpochRecord,
  statePartitionsRecord,
  subscriptionRecord,
} from './records.ts'

const { COORDINATOR_NOT_AVAILABLE, GROUP_ID_NOT_FOUND, INVALID_REQUEST, NON_EMPTY_GROUP } =
  errorCodes

/** With the topic `t` of two partitions. */
function benchOf(settings: Record<string, string> = {}): ShareBench {
  const bench = new ShareBench(settings)
  bench.grow('t', 2)
  return bench
}

/** The group has consumed `t` from offset 100 on, and its member has left. */
async function emptied(settings: Record<string, string> = {}): Promise<ShareBench> {
  const bench = benchOf(settings)
  await bench.join('a', 't')
  await bench.beat('a', null, -1)
  return bench
}

function typesOf(bench: ShareBench, count: number): number[] {
  const records = bench.records().slice(-count)
  return records.map(({ key, value }) => key.readInt16BE(0) * (value === null ? -1 : 1))
}

test('the records are those of Apache Kafka', () => {
  const topicId = 'zUhHqU_ERA2xxZOFJsHWlA'
  const entry = { initializing: new Set([0]), initialized: new Set([1]), isDeleting: true }
  const assigned = new Map([[topicId, [1]]])
  const records = [
    subscriptionRecord('g', 'a', { rackId: 'r', clientId: 'c', clientHost: '/h', topics: ['t'] }),
    groupEpochRecord('g', 2, -9007199254740993n),
    currentRecord('g', 'a', { memberEpoch: 3, previousEpoch: 2, assigned }),
    statePartitionsRecord('g', new Map([[topicId, { name: 't', starts: new Map(), ...entry }]])),
  ]
  // From GroupCoordinatorRecordSerde of Apache Kafka 4.3.1.
  expect(
    records.flatMap(({ key, value }) => [key.toString('hex'), value?.toString('hex')]),
  ).toEqual([
    '000a000167000161',
    '000002720263032f6802027400',
    '000b000167',
    '000000000002ffdfffffffffffff00',
    '000e000167000161',
    '000000000003000000020002cd4847a94fc4440db1c5938526c1d69402000000010000',
    '000f000167',
    '000002cd4847a94fc4440db1c5938526c1d694027402000000000002cd4847a94fc4440db1c5938526c1d694027402000000010002cd4847a94fc4440db1c5938526c1d69402740000',
  ])
})

describe('members', () => {
  test('the first has its partitions after one short interval, and then beats slowly', async () => {
    const bench = benchOf()
    expect(await bench.beat('a', ['t'])).toMatchObject({
      memberEpoch: 2,
      heartbeatIntervalMs: 100,
      assignment: { topicPartitions: [] },
    })
    expect(await bench.partitionsOf('a')).toBe('t0 t1')
    const { heartbeatIntervalMs, assignment } = await bench.beat('a')
    expect([heartbeatIntervalMs > 1_000, assignment]).toEqual([true, null])
  })

  test('more of them than partitions share the partitions', async () => {
    const bench = benchOf({ 'group.share.assignment.interval.ms': '0' })
    const ids = ['a', 'b', 'c', 'd']
    for (const id of ids) await bench.join(id, 't')
    const all = await Promise.all(ids.map((id) => bench.partitionsOf(id)))
    expect(all.sort()).toEqual(['t0', 't0', 't1', 't1'])
  })

  test('heartbeats within the assignment interval raise no epoch (KAFKA-20291)', async () => {
    const bench = benchOf()
    await bench.join('a', 't')
    await bench.clock.advance(300)
    expect((await bench.beat('b', ['t'])).heartbeatIntervalMs).toBe(700)
    const { logEnd } = bench.log
    for (let count = 0; count < 10; count++) await bench.beat('b')
    expect(bench.log.logEnd).toBe(logEnd)
    await bench.clock.advance(700)
    expect(await bench.partitionsOf('b')).toHaveLength(2)
  })

  test('one that missed an answer gets it again; other epochs are fenced', async () => {
    const bench = benchOf()
    await bench.join('a', 't')
    expect((await bench.beat('a', null, 2)).assignment?.topicPartitions).toHaveLength(1)
    for (const epoch of [1, 99]) {
      expect((await bench.beat('a', null, epoch)).errorCode).toBe(errorCodes.FENCED_MEMBER_EPOCH)
    }
    expect((await bench.beat('b', null, 2)).errorCode).toBe(errorCodes.UNKNOWN_MEMBER_ID)
    expect(await bench.join('a', 't')).toBe('t0 t1')
  })

  test('a topic that a member gives up is taken from it at once', async () => {
    const bench = benchOf()
    await bench.join('a', 't')
    expect((await bench.beat('a', ['absent'])).assignment).toEqual({ topicPartitions: [] })
  })

  test('a silent one is removed, also by the next coordinator and after a refusal of the log', async () => {
    const bench = benchOf()
    await bench.join('a', 't')
    await bench.failOver()
    bench.log.appendError = errorCodes.NOT_ENOUGH_REPLICAS
    await bench.clock.advance(45_000)
    bench.log.appendError = 0
    await bench.clock.advance(1_000)
    expect(typesOf(bench, 4)).toEqual([-14, -13, -10, 11])
  })

  test('a full group takes only those that it knows', async () => {
    const bench = benchOf({ 'group.share.max.size': '1' })
    await bench.join('a', 't')
    expect((await bench.beat('b', ['t'])).errorCode).toBe(errorCodes.GROUP_MAX_SIZE_REACHED)
    expect((await bench.beat('a', ['t'], 0)).errorCode).toBe(0)
  })

  test('bad input is refused and writes nothing', async () => {
    const bench = benchOf()
    const wrong: Array<Parameters<ShareBench['beat']>> = [
      [' ', ['t']],
      ['x'.repeat(37), ['t']],
      ['a', null],
      ['a', []],
      ['a', ['t'], -2],
      ['a', Array.from({ length: 20_001 }, (_, index) => `t${index}`)],
    ]
    for (const call of wrong) expect((await bench.beat(...call)).errorCode).toBe(INVALID_REQUEST)
    for (const epoch of [-1, 3]) {
      expect((await bench.beat('a', ['t'], epoch)).errorCode).toBe(GROUP_ID_NOT_FOUND)
    }
    bench.setLevel(0)
    const { errorCode, errorMessage } = await bench.beat('a', ['t'])
    expect(errorCode).toBe(errorCodes.UNSUPPORTED_VERSION)
    expect(errorMessage).toContain('highwater feature upgrade share.version=1')
    expect(bench.log.logEnd).toBe(0)
  })

  test('an id has one kind of group', async () => {
    const taken = benchOf()
    taken.log.preload(draftBatch([emptyGroupRecord('g', 0)], 0, 'uncompressed'))
    await taken.failOver()
    expect((await taken.beat('a', ['t'])).errorCode).toBe(GROUP_ID_NOT_FOUND)
    expect((await taken.alter('t', { 0: 1 })).errorCode).toBe(GROUP_ID_NOT_FOUND)

    const before = new CoreHarness()
    before.log.push(...(await emptied()).records())
    const core = before.reloaded()
    expect(core.joinAnswer(core.join('g')).errorCode).toBe(errorCodes.INCONSISTENT_GROUP_PROTOCOL)
    expect(core.commit('g', 't', { 0: 7 })).toEqual([GROUP_ID_NOT_FOUND])
    core.advance(defaultGroupConfig.offsetsRetentionCheckIntervalMs)
    expect(core.list(['empty'], ['share'])).toEqual(['g'])
  })
})

describe('where a group starts', () => {
  test('with latest: at the end as it was at the join, however long the state takes', async () => {
    const bench = benchOf()
    bench.fate = () => 'lost'
    expect(await bench.join('a', 't')).toBe('')
    expect(bench.lines).toContainEqual({ level: 'warn', event: 'group.share.not_initialized' })
    bench.endOffset = 200
    bench.fate = () => 'served'
    await bench.clock.advance(1_000)
    await bench.beat('a')
    expect([await bench.partitionsOf('a'), bench.starts()]).toEqual(['t0 t1', { t0: 100, t1: 100 }])
  })

  test('the next coordinator knows the starts of the join, though no state has them yet', async () => {
    const bench = benchOf()
    bench.fate = () => 'lost'
    await bench.join('a', 't')
    bench.grow('t', 3)
    await bench.beat('a')
    bench.endOffset = 200
    bench.fate = () => 'served'
    await bench.failOver()
    await bench.beat('a')
    expect(bench.starts()).toEqual({ t0: 100, t1: 100, t2: 0 })
  })

  test('no member gets a partition before a leader has told where it starts', async () => {
    const bench = benchOf()
    bench.endOffset = -1
    bench.epochEnd = null
    expect([await bench.join('a', 't'), bench.starts()]).toEqual(['', {}])
    bench.endOffset = 200
    bench.epochEnd = 100
    await bench.beat('a')
    expect([await bench.partitionsOf('a'), bench.starts()]).toEqual(['t0 t1', { t0: 100, t1: 100 }])
  })

  test('the next coordinator goes on, and keeps a start that was stored', async () => {
    const bench = benchOf()
    bench.fate = (request) => (request === 'initialize' ? 'unanswered' : 'served')
    await bench.join('a', 't')
    bench.endOffset = 200
    bench.fate = () => 'served'
    await bench.failOver()
    await bench.beat('a')
    expect([await bench.partitionsOf('a'), bench.starts()]).toEqual(['t0 t1', { t0: 100, t1: 100 }])
  })

  test('at 0 in what appears under a subscription: partitions, a topic, a topic made anew', async () => {
    const bench = benchOf()
    await bench.join('a', 't', 'u')
    bench.grow('t', 3)
    bench.grow('u', 1)
    await bench.beat('a')
    expect(await bench.partitionsOf('a')).toBe('t0 t1 t2 u0')
    expect(bench.starts()).toEqual({ t0: 100, t1: 100, t2: 0, u0: 0 })
    bench.deleteTopic('t')
    bench.grow('t', 1)
    await bench.beat('a')
    expect([await bench.partitionsOf('a'), bench.starts()]).toEqual(['t0 u0', { t0: 0, u0: 0 }])
    expect(bench.group?.statePartitions.size).toBe(2)
  })

  test('with earliest: where the leader says, whatever an earlier group has left', async () => {
    const bench = benchOf()
    bench.configure('share.auto.offset.reset', 'earliest')
    await bench.states.initialize({ ...bench.keyOf('t', 0), stateEpoch: 50, startOffset: 7 })
    expect([await bench.join('a', 't'), bench.starts()]).toEqual(['t0 t1', { t0: -1, t1: -1 }])
  })

  test('an attempt that arrives late does not undo what was consumed since', async () => {
    const bench = benchOf()
    const late = Promise.withResolvers<'served'>()
    const { initialize } = bench.states
    Object.assign(bench.states, {
      initialize: (call: Parameters<typeof initialize>[0]) => {
        void late.promise.then(() => initialize(call))
        return Promise.resolve({ errorCode: COORDINATOR_NOT_AVAILABLE, errorMessage: null })
      },
    })
    await bench.join('a', 't')
    Object.assign(bench.states, { initialize })
    await bench.failOver()
    await bench.beat('a')
    const progress = { startOffset: 150, deliveryCompleteCount: 0, stateBatches: [] }
    await bench.states.write({
      ...bench.keyOf('t', 0),
      stateEpoch: -1,
      leaderEpoch: 0,
      ...progress,
    })
    late.resolve('served')
    await settle()
    expect(bench.starts()).toEqual({ t0: 150, t1: 100 })
  })

  test('state that was lost goes on from where it was last seen, if it was', async () => {
    const bench = benchOf()
    const lose = async (partition: number): Promise<Record<string, number>> => {
      await bench.states.delete(bench.keyOf('t', partition))
      for (const _ of [1, 2]) {
        await bench.clock.advance(30_000)
        await bench.beat('a')
      }
      return bench.starts()
    }
    await bench.join('a', 't')
    const progress = { startOffset: 150, deliveryCompleteCount: 0, stateBatches: [] }
    await bench.states.write({
      ...bench.keyOf('t', 0),
      stateEpoch: -1,
      leaderEpoch: 0,
      ...progress,
    })
    bench.endOffset = 200
    expect(await lose(1)).toEqual({ t0: 150, t1: 100 })
    expect(bench.lines).toContainEqual({ level: 'warn', event: 'group.share.state_lost' })
    expect(await lose(0)).toEqual({ t0: 150, t1: 100 })
    await bench.failOver()
    expect(await lose(0)).toEqual({ t0: -1, t1: 100 })
  })

  test('a state with the highest epoch is refused until the group is deleted', async () => {
    const bench = benchOf()
    await bench.states.initialize({
      ...bench.keyOf('t', 0),
      stateEpoch: 2 ** 31 - 1,
      startOffset: 7,
    })
    expect(await bench.join('a', 't')).toBe('t1')
    await bench.beat('a', null, -1)
    expect([await bench.deleteGroup(), await bench.join('a', 't')]).toEqual([0, 't0 t1'])
  })
})

describe('with age', () => {
  const HOUR_MS = 3_600_000
  const HOURLY = {
    'offsets.retention.minutes': '180',
    'offsets.retention.check.interval.ms': String(HOUR_MS),
  }

  async function restartHourly(bench: ShareBench, hours: number): Promise<void> {
    for (let hour = 0; hour < hours; hour++) {
      await bench.failOver()
      await bench.clock.advance(HOUR_MS)
    }
  }

  test('a queue keeps its place, however long its workers are away', async () => {
    const bench = await emptied(HOURLY)
    bench.endOffset = 500
    await restartHourly(bench, 12)
    expect([await bench.join('a', 't'), bench.starts()]).toEqual(['t0 t1', { t0: 100, t1: 100 }])
  })

  test.each<[string, (bench: ShareBench) => unknown]>([
    ['topic', (bench) => bench.deleteTopic('t')],
    ['offsets', (bench) => bench.deleteOffsets('t')],
  ])('a group expires after the deletion of its %s, also over restarts', async (_, remove) => {
    const bench = await emptied(HOURLY)
    await restartHourly(bench, 4)
    await remove(bench)
    await restartHourly(bench, 3)
    expect(bench.group).toBeDefined()
    await restartHourly(bench, 1)
    expect([bench.group, bench.starts()]).toEqual([undefined, {}])
    expect(typesOf(bench, 3)).toEqual([-12, -15, -11])
  })

  test('a member that comes and goes between two checks begins the time anew', async () => {
    const bench = await emptied(HOURLY)
    bench.deleteTopic('t')
    await restartHourly(bench, 3)
    await bench.join('a', 't')
    await bench.beat('a', null, -1)
    await restartHourly(bench, 3)
    expect(bench.group).toBeDefined()
  })

  test('a broker that has its most groups refuses only new ones', async () => {
    const bench = await emptied({ 'max.broker.share.groups': '1' })
    const join = { memberId: 'b', memberEpoch: 0, rackId: null, subscribedTopicNames: ['t'] }
    const topics = [{ topicName: 't', partitions: [{ partitionIndex: 0, startOffset: 0 }] }]
    const createOthers = async (): Promise<number[]> => {
      const { groups } = bench
      const answers = [
        await groups.submit(groupRequests.shareGroupHeartbeat, { ...join, groupId: 'h' }, CALLER),
        await groups.submit(groupRequests.alterShareGroupOffsets, { groupId: 'i', topics }, CALLER),
      ]
      return answers.map(({ errorCode }) => errorCode)
    }
    const FULL = errorCodes.GROUP_MAX_SIZE_REACHED
    expect(await createOthers()).toEqual([FULL, FULL])
    expect(await bench.join('a', 't')).toBe('t0 t1')
    await bench.beat('a', null, -1)
    await bench.deleteGroup()
    expect(await createOthers()).toEqual([0, FULL])
  })
})

describe('operators', () => {
  test('see members, start offsets and lag', async () => {
    const bench = benchOf()
    await bench.join('a', 't')
    const done = { firstOffset: 120, lastOffset: 124, deliveryState: 2, deliveryCount: 1 }
    const progress = { startOffset: 110, deliveryCompleteCount: 5, stateBatches: [done] }
    await bench.states.write({
      ...bench.keyOf('t', 0),
      stateEpoch: -1,
      leaderEpoch: 0,
      ...progress,
    })
    bench.endOffset = 130
    const describing = { groupIds: ['g', 'h', ''], includeAuthorizedOperations: false }
    const { groups } = await bench.groups.submit(
      groupRequests.shareGroupDescribe,
      describing,
      CALLER,
    )
    const assignment = { topicPartitions: [{ topicName: 't', partitions: [0, 1] }] }
    expect(groups).toMatchObject([
      { groupState: 'Stable', members: [{ clientHost: '/127.0.0.1', assignment }] },
      { errorCode: GROUP_ID_NOT_FOUND },
      { errorCode: errorCodes.INVALID_GROUP_ID },
    ])
    const offsetsOf = async (topics: Array<{ topicName: string; partitions: number[] }> | null) => {
      const call = { groups: [{ groupId: 'g', topics }] }
      const answer = await bench.groups.submit(
        groupRequests.describeShareGroupOffsets,
        call,
        CALLER,
      )
      const partitions = answer.groups[0]?.topics.flatMap((topic) => topic.partitions)
      return partitions?.map(({ startOffset, lag }) => `${startOffset} ${lag}`)
    }
    expect(await offsetsOf(null)).toEqual(['110 15', '100 30'])
    expect(await offsetsOf([{ topicName: 't', partitions: [1, 2] }])).toEqual(['100 30', '-1 -1'])
  })

  test('can change nothing while the group has members', async () => {
    const bench = benchOf()
    await bench.join('a', 't')
    const answers = [await bench.alter('t', { 0: 5 }), await bench.deleteOffsets('t')]
    expect(answers).toMatchObject([{ errorCode: NON_EMPTY_GROUP }, { errorCode: NON_EMPTY_GROUP }])
    expect(await bench.deleteGroup()).toBe(NON_EMPTY_GROUP)
    expect(bench.starts()).toEqual({ t0: 100, t1: 100 })
  })

  test('each reset fences the leaders', async () => {
    const bench = await emptied()
    for (const startOffset of [5, 3]) {
      const key = { ...bench.keyOf('t', 0), leaderEpoch: 0 }
      const cached = { ...key, ...(await bench.states.read(key)), deliveryCompleteCount: 0 }
      await bench.alter('t', { 0: startOffset })
      expect((await bench.states.write(cached)).errorCode).toBe(errorCodes.FENCED_STATE_EPOCH)
    }
    expect([await bench.join('a', 't'), bench.starts()]).toEqual(['t0 t1', { t0: 3, t1: 100 }])
  })

  test('a reset creates the group, and answers for each partition', async () => {
    const bench = benchOf()
    const { responses } = await bench.alter('t', { 0: 5, 1: -2, 2: 5 })
    const codes = responses[0]?.partitions.map(({ errorCode }) => errorCode)
    expect(codes).toEqual([0, INVALID_REQUEST, errorCodes.UNKNOWN_TOPIC_OR_PARTITION])
    expect([await bench.join('a', 't'), bench.starts()]).toEqual(['t0 t1', { t0: 5, t1: 100 }])
  })

  test('nobody joins during a reset', async () => {
    const bench = await emptied()
    const slow = Promise.withResolvers<'served'>()
    bench.fate = () => slow.promise
    const altered = bench.alter('t', { 0: 5 })
    expect((await bench.beat('a', ['t'])).errorCode).toBe(errorCodes.COORDINATOR_LOAD_IN_PROGRESS)
    slow.resolve('served')
    await altered
    expect(await bench.join('a', 't')).toBe('t0 t1')
  })

  test('deleted offsets start anew, also if the deletion failed halfway', async () => {
    const bench = await emptied()
    bench.fate = () => 'lost'
    const codes = (await bench.deleteOffsets('t', 'absent')).responses.map((one) => one.errorCode)
    expect(codes).toEqual([COORDINATOR_NOT_AVAILABLE, errorCodes.UNKNOWN_TOPIC_OR_PARTITION])
    bench.fate = () => 'served'
    bench.endOffset = 200
    expect([await bench.join('a', 't'), bench.starts()]).toEqual(['t0 t1', { t0: 200, t1: 200 }])
  })

  test('a reset that failed keeps no member waiting', async () => {
    const bench = await emptied()
    bench.grow('u', 1)
    bench.fate = () => 'lost'
    await bench.alter('u', { 0: 5 })
    bench.fate = () => 'served'
    expect(await bench.join('a', 'u')).toBe('u0')
  })

  test('a former coordinator deletes no more state', async () => {
    const bench = await emptied()
    const slow = Promise.withResolvers<'served'>()
    bench.fate = () => slow.promise
    const deleted = bench.deleteGroup()
    await settle()
    await bench.failOver()
    slow.resolve('served')
    expect([await deleted, bench.starts()]).toEqual([
      errorCodes.NOT_COORDINATOR,
      { t0: 100, t1: 100 },
    ])
  })

  test('a group is deleted only after its state', async () => {
    const bench = await emptied()
    bench.fate = () => 'lost'
    expect(await bench.deleteGroup()).toBe(COORDINATOR_NOT_AVAILABLE)
    bench.fate = () => 'served'
    await bench.failOver()
    expect([await bench.deleteGroup(), bench.starts()]).toEqual([0, {}])
    expect([bench.group, typesOf(bench, 3)]).toEqual([undefined, [-12, -15, -11]])
  })
})
