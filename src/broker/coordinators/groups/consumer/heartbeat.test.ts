import { describe, expect, test } from 'vitest'
import { keyOf } from '#kafka/coordinator-records'
import { metadataRecord } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { Cluster } from '../cluster.fixture.ts'
import { Harness } from './harness.fixture.ts'
import type { Heartbeat } from './validation.ts'

/** a has t0 t1 and b has t2 t3, both at epoch 3. */
function pair(a: Partial<Heartbeat> = {}, cluster = new Cluster()): Harness {
  const core = new Harness(cluster)
  core.enter('a', a)
  core.enter('b')
  core.settle()
  core.written()
  return core
}

/** a is at epoch 2, and has been told to give t2 t3 to b. */
function revoking(cluster = new Cluster()): Harness {
  const core = new Harness(cluster)
  core.enter('a')
  core.advance(1_000)
  expect([core.enter('b'), core.beat('a', 2)]).toEqual(['3 []', '2 [t0 t1]'])
  return core
}

describe('members', () => {
  test('get the answers that Apache Kafka gives', () => {
    const core = new Harness()
    expect([core.enter('a'), core.enter('b')]).toEqual(['2 [t0 t1 t2 t3]', '2 []'])
    expect(core.described().groupState).toBe('Assigning')
    core.advance(1_100)
    expect([core.beat('b', 2), core.beat('a', 2, 't0 t1 t2 t3')]).toEqual(['3', '2 [t0 t1]'])
    expect([core.beat('a', 2), core.beat('b', 3)]).toEqual(['2', '3'])
    expect(core.described()).toMatchObject({
      groupState: 'Reconciling',
      assignorName: 'uniform',
      members: [
        {
          memberType: 1,
          assignment: { topicPartitions: [{ topicName: 't', partitions: [0, 1, 2, 3] }] },
          targetAssignment: { topicPartitions: [{ partitions: [0, 1] }] },
        },
        { memberEpoch: 3, clientHost: '/127.0.0.1' },
      ],
    })
    expect([core.beat('a', 2, 't0 t1'), core.beat('b', 3)]).toEqual(['3', '3 [t2 t3]'])
    expect(core.described().groupState).toBe('Stable')
    core.checkReplay()
  })

  test('write nothing while nothing changes, and only changed targets otherwise', () => {
    const core = pair()
    const full = { rebalanceTimeoutMs: 10_000, subscribedTopicNames: ['t', 't'] }
    expect([core.beat('a', 3), core.beat('a', 3, 't0 t1', full)]).toEqual(['3', '3 [t0 t1]'])
    core.cluster.grow('other', 1)
    core.advance(1_000)
    core.beat('b', 3)
    expect(core.written()).toBe('')
    core.enter('c')
    expect(core.written()).toMatch(/^5:c 3 7:[ab] 7:c 6 8:c$/)
  })

  test('get a partition back that they were giving up, and nobody else has it meanwhile', () => {
    const core = revoking()
    core.beat('b', -1)
    core.advance(1_000)
    expect([core.beat('a', 2), core.beat('a', 2, 't0 t1')]).toEqual(['2', '4 [t0 t1 t2 t3]'])
    core.advance(1_000)
    expect([core.enter('c'), core.beat('c', 5)]).toEqual(['5 []', '5'])
  })

  test.each(['', 't0'])('that lag at [%s] must confirm before another gets the rest', (owned) => {
    const core = new Harness()
    core.enter('a')
    core.advance(1_000)
    core.enter('b')
    expect([core.beat('a', 2, owned), core.beat('b', 3)]).toEqual(['2 [t0 t1]', '3'])
    // It had begun to take all four.
    expect([core.beat('a', 2, 't0 t1 t2 t3'), core.beat('b', 3)]).toEqual(['2', '3'])
    expect([core.beat('a', 2, 't0 t1'), core.beat('b', 3)]).toEqual(['3', '3 [t2 t3]'])
  })

  test.each([
    [2, 't0 t1'],
    [0, ''],
  ])('need not confirm at epoch %i with [%s], because they would not', (epoch, owned) => {
    const core = new Harness()
    core.enter('a')
    core.advance(1_000)
    core.enter('b')
    const full = { rebalanceTimeoutMs: 10_000, subscribedTopicNames: ['t'] }
    expect(core.beat('a', epoch, owned, full)).toBe('3 [t0 t1]')
    expect(core.beat('b', 3)).toBe('3 [t2 t3]')
  })

  test('hear again of partitions that they do not confirm, because answers get lost', () => {
    const core = new Harness()
    core.enter('a')
    core.advance(1_000)
    core.enter('b')
    expect([core.beat('a', 2), core.beat('a', 2)]).toEqual(['2 [t0 t1]', '2'])
    core.advance(2_000)
    expect([core.beat('a', 2), core.beat('a', 2, 't0 t1')]).toEqual(['2 [t0 t1]', '3'])
    expect([core.beat('b', 3), core.beat('b', 3)]).toEqual(['3 [t2 t3]', '3'])
    core.advance(2_000)
    expect([core.beat('b', 3), core.beat('b', 3, 't2 t3')]).toEqual(['3 [t2 t3]', '3'])
    core.advance(2_000)
    expect([core.beat('a', 3), core.beat('b', 3)]).toEqual(['3', '3'])
  })

  test('lose the topics that they unsubscribe from before there is a new target', () => {
    const core = pair()
    expect(core.beat('a', 3, null, { subscribedTopicNames: [] })).toBe('3 []')
    expect(core.described().groupState).toBe('Assigning')
  })

  test('follow topics that come, grow and go, with one epoch for each target', () => {
    const core = new Harness()
    expect(core.enter('a', { subscribedTopicNames: ['u'] })).toBe('2 []')
    core.cluster.grow('u', 1)
    core.beat('a', 2)
    core.cluster.grow('u', 1)
    core.advance(1_000)
    expect(core.beat('a', 2)).toBe('3 [u0 u1]')
    core.cluster.remove('u')
    core.advance(1_000)
    expect([core.beat('a', 3), core.beat('a', 3, '')]).toEqual(['3 []', '4'])
  })

  test('choose the assignor by vote', () => {
    const core = pair()
    core.beat('a', 3, null, { serverAssignor: 'range' })
    expect(core.described()).toMatchObject({ assignorName: 'range', groupEpoch: 4 })
    core.beat('b', 3, null, { serverAssignor: 'range' })
    expect(core.described().groupEpoch).toBe(4)
  })

  test('are fenced by their epoch unless an answer was lost, and can come back', () => {
    const core = revoking()
    core.beat('a', 2, 't0 t1')
    const attempts = [
      core.beat('a', 4),
      core.beat('a', 1, 't0'),
      core.beat('a', 2),
      core.beat('a', 2, 't2'),
    ]
    expect(new Set(attempts)).toEqual(new Set(['error 110']))
    expect([core.beat('a', 2, 't0 t1'), core.enter('a')]).toEqual(['3 [t0 t1]', '3 [t0 t1]'])
  })

  test('that have left are not brought back by a heartbeat on its way', () => {
    const core = pair()
    expect([core.beat('a', -1), core.written()]).toEqual(['-1', '-8:a -7:a -5:a 3'])
    expect([core.beat('a', 3), core.beat('a', -1), core.written()]).toEqual([
      'error 25',
      'error 25',
      '',
    ])
    core.beat('b', -1)
    core.delete('g')
    expect([core.beat('b', 3), core.list()]).toEqual(['error 69', []])
    core.checkReplay()
  })
})

describe('timers', () => {
  test('remove a silent member after the session timeout of its group, also if the log refuses at first', () => {
    const cluster = new Cluster()
    cluster.setForGroup('consumer.session.timeout.ms', '50000')
    const core = pair({}, cluster)
    core.advance(49_999)
    core.beat('a', 3)
    core.appendError = errorCodes.COORDINATOR_NOT_AVAILABLE
    core.advance(1)
    core.appendError = 0
    expect(core.written()).toBe('')
    core.advance(1_000)
    expect(core.beat('a', 3)).toBe('4 [t0 t1 t2 t3]')
  })

  test.each([false, true])(
    'remove a member that keeps what it must give up (coordinator moved: %s)',
    (hasMoved) => {
      const core = hasMoved ? revoking().moved() : revoking()
      core.advance(9_999)
      expect(core.beat('a', 2)).toBe(hasMoved ? '2' : '2 [t0 t1]')
      core.advance(1)
      expect([core.beat('a', 2), core.beat('b', 3)]).toEqual(['error 25', '4 [t0 t1 t2 t3]'])
    },
  )

  test('spare a member that has given it up', () => {
    const core = revoking()
    core.beat('a', 2, 't0 t1')
    core.advance(20_000)
    expect(core.beat('a', 3)).toBe('3')
  })
})

describe('a static member', () => {
  const instance = { instanceId: 'i' }

  test('hands its partitions to its successor without a rebalance', () => {
    const core = pair(instance)
    expect([core.enter('a2', instance), core.beat('a', -2, null, instance)]).toEqual([
      'error 111',
      '-2',
    ])
    expect([core.beat('b', 3), core.enter('a2', instance)]).toEqual(['3', '3 [t0 t1]'])
    expect(core.written()).toBe('8:a -8:a -7:a -5:a 5:a2 7:a2 8:a2 8:a2')
    expect([
      core.beat('a', 3, null, instance),
      core.beat('a2', 3, null, { instanceId: 'j' }),
    ]).toEqual(['error 82', 'error 25'])
    core.checkReplay()
  })

  test('that does not come back loses them', () => {
    const core = pair(instance)
    core.beat('a', -2, null, instance)
    core.advance(44_000)
    core.beat('b', 3)
    core.advance(1_000)
    expect(core.beat('b', 3)).toBe('4 [t0 t1 t2 t3]')
  })

  test('gets into a full group, and may join again under its own id', () => {
    const core = pair(instance, new Cluster({ 'group.consumer.max.size': '2' }))
    expect([core.enter('c'), core.enter('a', instance)]).toEqual(['error 81', '3 [t0 t1]'])
    core.beat('a', -2, null, instance)
    expect([core.enter('b', instance), core.enter('a2', instance)]).toEqual([
      'error 42',
      '3 [t0 t1]',
    ])
  })
})

describe('a bad heartbeat', () => {
  test.each<[Partial<Heartbeat>, number]>([
    [{ groupId: ' ' }, 42],
    [{ memberId: '' }, 42],
    [{ instanceId: '' }, 42],
    [{ rackId: '' }, 42],
    [{ rebalanceTimeoutMs: -1 }, 42],
    [{ topicPartitions: null }, 42],
    [{ subscribedTopicNames: null }, 42],
    [{ subscribedTopicNames: Array.from({ length: 20_001 }, () => 't') }, 42],
    [{ memberEpoch: -2 }, 42],
    [{ memberEpoch: -3 }, 42],
    [{ serverAssignor: 'sticky' }, 112],
    [{ subscribedTopicRegex: '(?=t)t' }, 128],
    [{ memberEpoch: 1 }, 69],
  ])('changes nothing: %#', (fields, errorCode) => {
    const core = new Harness()
    expect([core.enter('a', fields), core.written()]).toEqual([`error ${errorCode}`, ''])
  })

  test('is told what turns the protocol on', () => {
    const core = new Harness()
    core.cluster.apply(metadataRecord('featureLevel', { name: 'group.version', featureLevel: 0 }))
    const errorMessage = expect.stringContaining('highwater feature upgrade group.version=1')
    expect(core.send('a', 0)).toMatchObject({ errorCode: 35, errorMessage })
    const classicOnly = new Harness(
      new Cluster({ 'group.coordinator.rebalance.protocols': 'classic' }),
    )
    expect(classicOnly.enter('a')).toBe('error 35')
  })
})

describe('the heartbeat interval', () => {
  const intervalOf = (core: Harness, memberId: string): number =>
    core.send(memberId, core.consumers.members.get(memberId)?.current.epoch ?? 0)
      .heartbeatIntervalMs

  test('is short while a target is due or a member waits, and grows with the wait', () => {
    const core = new Harness()
    core.enter('a', { rebalanceTimeoutMs: 60_000 })
    core.advance(300)
    core.enter('b')
    const intervals = [0, 700, 4_000, 30_000].map((ms) => (core.advance(ms), intervalOf(core, 'b')))
    expect(intervals).toEqual([700, 100, 500, 1_000])
  })

  test('does not bring all who wait for a target back at the same moment', () => {
    const core = new Harness()
    core.enter('a')
    core.enter('b')
    const intervals = [310, 30, 70].map((ms) => (core.advance(ms), intervalOf(core, 'b')))
    expect(intervals).toEqual([700, 700, 600])
  })

  test('of a stable group grows with its members, up to that of Apache Kafka', () => {
    const core = pair()
    const intervals = [20, 60, 101].map((size) => {
      while (core.consumers.members.size < size)
        core.enter(`m${core.consumers.members.size}`, { subscribedTopicNames: [] })
      return intervalOf(core, 'a')
    })
    expect(intervals).toEqual([1_000, 3_000, 5_000])
  })

  test('of a stable group is the one that somebody has chosen', () => {
    const core = pair({}, new Cluster({ 'group.consumer.heartbeat.interval.ms': '5000' }))
    const other = pair()
    other.cluster.setForGroup('consumer.heartbeat.interval.ms', '7000')
    expect([intervalOf(core, 'a'), intervalOf(other, 'a')]).toEqual([5_000, 7_000])
  })
})

describe('offsets', () => {
  const commit = (
    core: Harness,
    memberId: string,
    generationId: number,
    partition: number,
    apiVersion = 9,
  ) =>
    core.commit(
      'g',
      't',
      { [partition]: 1 },
      { memberId, generationId, apiVersion, topicId: core.cluster.idOf('t') },
    )[0]

  test('are taken with an older epoch only for partitions that the member has had since', () => {
    const core = revoking()
    expect(commit(core, 'a', 2, 3)).toBe(0)
    core.beat('a', 2, 't0 t1')
    core.beat('b', 3)
    expect([commit(core, 'a', 2, 0), commit(core, 'a', 2, 3), commit(core, 'a', 1, 0)]).toEqual([
      0, 113, 113,
    ])
    expect([commit(core, 'b', 2, 3), commit(core, 'b', 3, 3), commit(core, 'b', 4, 3)]).toEqual([
      113, 0, 113,
    ])
    core.beat('b', -1)
    core.settle()
    const moved = core.moved()
    expect([commit(moved, 'a', 2, 0), commit(moved, 'a', 2, 3), commit(moved, 'a', 4, 3)]).toEqual([
      0, 113, 0,
    ])
  })

  test('are refused from strangers and in old versions', () => {
    const core = pair()
    expect([commit(core, '', -1, 0), commit(core, 'c', 3, 0), commit(core, 'a', 3, 0, 8)]).toEqual([
      25, 25, 35,
    ])
  })

  test('stay while their topic is subscribed to, and the group goes with the last', () => {
    const cluster = new Cluster({
      'offsets.retention.minutes': '1',
      'offsets.retention.check.interval.ms': '1000',
    })
    const core = pair({}, cluster)
    commit(core, 'a', 3, 0)
    for (let beats = 0; beats < 3; beats++) {
      core.advance(30_000)
      core.settle()
    }
    expect([core.deleteOffsets('g', 't', [0]), core.delete('g'), core.written()]).toEqual([
      [86],
      [68],
      '1',
    ])
    core.advance(47_000)
    expect([core.written(), core.list()]).toEqual([expect.stringMatching(/ 3 -1 -6 -4 -3$/), []])
  })
})

test('other requests see a consumer group as Apache Kafka shows it', () => {
  const core = pair()
  expect([core.list(['stable'], ['consumer']), core.list([], ['classic'])]).toEqual([['g'], []])
  expect(core.describe('g', 5)).toMatchObject({ errorCode: 0, groupState: 'Dead', members: [] })
  expect(core.describe('g', 6).errorCode).toBe(69)
})

test('the record of subscribed topics that Kafka 4.0 wrote is deleted', () => {
  const before = pair()
  const core = before.moved([...before.log, { key: keyOf(4, 'g'), value: Buffer.of(0, 0, 1, 0) }])
  expect([core.beat('a', 3), core.beat('b', 3), core.written()]).toEqual(['3', '3', '-4'])
})

describe('the target of a large group', () => {
  function nextTurn(core: Harness): void {
    const timer = core.timers.get('consumer target/g')
    core.timers.delete('consumer target/g')
    core.tell((step) => timer?.action(step))
  }

  /** 120 static members, of which m0 has all partitions. Two slices of the next target are due. */
  function halfWritten(): Harness {
    const core = new Harness(new Cluster({}, { t: 120 }))
    for (let index = 0; index < 120; index++) core.enter(`m${index}`, { instanceId: `i${index}` })
    core.advance(1_000)
    core.written()
    expect([core.beat('m1', 2), core.written()]).toEqual(['2', ''])
    for (const _ of ['compute', 'first slice']) nextTurn(core)
    expect(core.written().split(' ')).toHaveLength(50)
    return core
  }
  const targets = (core: Harness): string[] =>
    Array.from(core.consumers.members.values(), ({ target }) => core.words(target))

  test('is written in slices, moves nothing meanwhile, and reaches the heir of a static member', () => {
    const core = halfWritten()
    expect(core.enter('m0', { instanceId: 'i0' }).split(' ')).toHaveLength(121)
    core.beat('m119', -2, null, { instanceId: 'i119' })
    core.enter('heir', { instanceId: 'i119' })
    core.advance(0)
    expect(core.described().groupState).toBe('Reconciling')
    expect(new Set(targets(core).filter((words) => /^t\d+$/.test(words))).size).toBe(120)
    core.checkReplay()
  })

  test('is sliced by its partitions too, however few the members are', () => {
    const core = new Harness(new Cluster({}, { t: 1_500 }))
    expect(['a', 'b', 'c'].map((id) => core.enter(id))).toEqual(['1 []', '1 []', '1 []'])
    core.written()
    const turns = [1, 2, 3].map(() => (nextTurn(core), core.written()))
    expect(turns).toEqual(['', '7:a 7:b', '7:c 6'])
    expect(core.send('a', 1).assignment?.topicPartitions[0]?.partitions).toHaveLength(500)
  })

  test('is followed by another if a topic grows meanwhile', () => {
    const core = halfWritten()
    core.cluster.grow('t', 1)
    for (const ms of [0, 1_000, 0]) {
      core.beat('m1', core.consumers.members.get('m1')?.current.epoch ?? 0)
      core.advance(ms)
    }
    expect(targets(core).join(' ')).toContain('t120')
  })

  test('is begun again if a slice cannot be written', () => {
    const core = halfWritten()
    core.appendError = errorCodes.COORDINATOR_NOT_AVAILABLE
    core.advance(0)
    core.appendError = 0
    core.beat('m1', 2)
    core.advance(0)
    expect(core.described().groupState).toBe('Reconciling')
  })
})
