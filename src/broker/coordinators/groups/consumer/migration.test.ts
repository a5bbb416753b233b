import { describe, expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { Cluster } from '../cluster.fixture.ts'
import type { JoinOptions } from '../machine.fixture.ts'
import { classicAssignment, Harness, subscribing, wordsOfClassic } from './harness.fixture.ts'

const withPolicy = (policy: string): Harness =>
  new Harness(new Cluster({ 'group.consumer.migration.policy': policy }))

/** A classic group in generation 1, whose only member has this assignment. Returns its id. */
function classicGroup(
  core: Harness,
  assignment = classicAssignment('t0 t1 t2 t3'),
  options: JoinOptions = {},
): string {
  const request = core.join('g', {
    ...subscribing(['t']),
    apiVersion: 3,
    sessionTimeoutMs: 30_000,
    ...options,
  })
  core.advance(3_000)
  const { memberId } = core.joinAnswer(request)
  core.sync('g', memberId, { assignments: { [memberId]: assignment } })
  core.written()
  return memberId
}

/** Joins a consumer group and syncs. Returns the member's id, and its generation and partitions. */
function rejoin(core: Harness, options: JoinOptions): [memberId: string, outcome: string] {
  const join = { ...subscribing(['t']), apiVersion: 3, sessionTimeoutMs: 30_000, ...options }
  const { errorCode, memberId, generationId = -1, leader } = core.joinAnswer(core.join('g', join))
  if (errorCode !== 0) return [memberId, `error ${errorCode}`]
  expect(leader).toBe('')
  const synced = core.syncAnswer(core.sync('g', memberId, { generationId }))
  return [
    memberId,
    synced.errorCode === 0
      ? `${generationId} [${wordsOfClassic(synced.assignment)}]`
      : `sync ${synced.errorCode}`,
  ]
}

/** The classic member has t0 t1, and 'n' of the new protocol has t2 t3, both at epoch 2. */
function mixed(core = new Harness(), instanceId: string | null = null): [Harness, string] {
  const memberId = classicGroup(core)
  expect([core.enter('n', { instanceId }), core.heartbeat('g', memberId, 1)]).toEqual(['2 []', 27])
  expect([rejoin(core, { memberId })[1], core.beat('n', 2)]).toEqual(['2 [t0 t1]', '2 [t2 t3]'])
  return [core, memberId]
}

describe('a classic group', () => {
  test('goes up and down again, and its member can commit all the time', () => {
    const [core, memberId] = mixed()
    const commit = (generationId: number) =>
      core.commit('g', 't', { 0: 1 }, { memberId, generationId, apiVersion: 8 })[0]
    expect(core.written()).toMatch(/^-2 5:client-1 3 7:client-1 6 8:client-1 5:n /)
    expect([core.heartbeat('g', memberId, 2), commit(1), commit(3)]).toEqual([0, 0, 22])
    expect(core.described().members.map(({ memberType }) => memberType)).toEqual([0, 1])
    core.checkReplay()
    core.beat('n', -1)
    expect(core.describe('g')).toMatchObject({
      groupState: 'PreparingRebalance',
      members: [{ memberId }],
    })
    expect([core.heartbeat('g', memberId, 2), commit(2)]).toEqual([27, 0])
    const again = core.joinAnswer(core.join('g', { ...subscribing(['t']), memberId }))
    expect(again).toMatchObject({ generationId: 3, leader: memberId })
    core.checkReplay()
  })

  test('that has just come down rebalances at its next coordinator, too, and only once', () => {
    const [core, memberId] = mixed()
    core.beat('n', -1)
    expect([...core.timers.keys()].filter((key) => key.startsWith('consumer'))).toEqual([])
    const moved = core.moved()
    expect(moved.heartbeat('g', memberId, 2)).toBe(27)
    moved.join('g', { ...subscribing(['t']), memberId })
    moved.syncAll('g', [memberId])
    expect(moved.moved().heartbeat('g', memberId, 3)).toBe(0)
  })

  test('keeps for a cooperative member what it has not given up yet', () => {
    const core = new Harness()
    const memberId = classicGroup(
      core,
      classicAssignment('t0 t1'),
      subscribing(['t'], 't0 t1 t2 t3'),
    )
    expect([core.enter('n'), core.heartbeat('g', memberId, 1)]).toEqual(['2 []', 27])
    expect(rejoin(core, { memberId, ...subscribing(['t'], 't0 t1 t2 t3') })[1]).toBe('1 [t0 t1]')
    expect(rejoin(core, { memberId, ...subscribing(['t'], 't0 t1') })[1]).toBe('2 [t0 t1]')
    expect(core.beat('n', 2)).toBe('2 [t2 t3]')
  })

  test('tells waiting members to join again, but only if the upgrade was written', () => {
    const core = new Harness()
    classicGroup(core)
    const waiting = core.joinDynamic('g', subscribing(['t']))
    core.appendError = errorCodes.COORDINATOR_NOT_AVAILABLE
    expect([core.enter('n'), core.answer(waiting)]).toEqual(['error 15', null])
    core.appendError = 0
    core.enter('n')
    expect([core.joinAnswer(waiting).errorCode, core.live.size]).toEqual([27, 0])
  })

  test('gives the place of a dead static member to its successor of the new protocol', () => {
    const core = new Harness()
    classicGroup(core, undefined, { instanceId: 'i' })
    expect(core.enter('n', { instanceId: 'i' })).toBe('2 [t0 t1 t2 t3]')
    core.checkReplay()
  })

  test.each<[string, Harness, Buffer | undefined, JoinOptions, number]>([
    ['the policy is downgrade', withPolicy('downgrade'), undefined, {}, 69],
    ['the policy is disabled', withPolicy('DISABLED'), undefined, {}, 69],
    ['it is no group of consumers', new Harness(), undefined, { protocolType: 'connect' }, 69],
    ['its assignor has user data', new Harness(), classicAssignment('t0', Buffer.of(1)), {}, 69],
    ['its assignment is malformed', new Harness(), Buffer.of(1), {}, 69],
    ['it is full', new Harness(new Cluster({ 'group.consumer.max.size': '1' })), undefined, {}, 81],
  ])('stays as it is if %s', (_, core, assignment, options, errorCode) => {
    const memberId = classicGroup(core, assignment, options)
    expect([core.enter('n'), core.written(), core.heartbeat('g', memberId)]).toEqual([
      `error ${errorCode}`,
      '',
      0,
    ])
  })

  test('without members changes whatever the policy is, and keeps its offsets', () => {
    const core = withPolicy('disabled')
    core.leave('g', { memberId: classicGroup(core) })
    core.commit('g', 't', { 0: 7 })
    expect([core.enter('n'), rejoin(core, {})[1]]).toEqual(['2 [t0 t1 t2 t3]', 'error 23'])
    core.beat('n', -1)
    core.written()
    core.join('g')
    expect([core.written(), core.list([], ['classic']), core.fetch('g', 't', [0])]).toEqual([
      '-6 -4 -3 2',
      ['g'],
      [7],
    ])
    core.checkReplay()
  })
})

describe('a topic that the coordinator does not know', () => {
  const both = { subscribedTopicNames: ['t', 'u'] }
  const claims = [
    ['was assigned', 'u0 u1', ''],
    ['has not given up', '', 'u0 u1'],
  ]

  test.each(claims)('gets no second owner if a classic member %s it', (_, assigned, owned) => {
    const core = new Harness(new Cluster({}, {}))
    const memberId = classicGroup(core, classicAssignment(assigned), subscribing(['u'], owned))
    expect([core.enter('n', both), core.written()]).toEqual(['error 14', ''])
    core.advance(29_000)
    expect([core.heartbeat('g', memberId, 1), core.enter('n', both)]).toEqual([0, 'error 14'])
    core.cluster.grow('u', 2)
    expect(core.enter('n', both)).toBe('2 []')
    expect(rejoin(core, { memberId, ...subscribing(['u']) })[1]).toMatch(/^2 \[u\d\]$/)
    expect(core.beat('n', 2)).toMatch(/^2 \[u\d\]$/)
    core.checkReplay()
  })

  test.each(claims)('counts as deleted after 30 s, if a member %s it', (_, assigned, owned) => {
    const core = new Harness()
    const memberId = classicGroup(core, classicAssignment(assigned), subscribing(['u'], owned))
    for (let tries = 0; tries < 3; tries++) {
      expect([core.enter('n'), core.heartbeat('g', memberId, 1)]).toEqual(['error 14', 0])
      core.advance(10_000)
    }
    expect(core.enter('n')).toBe('2 [t0 t1 t2 t3]')
  })

  test('delays no upgrade if nobody has its partitions', () => {
    const core = new Harness()
    classicGroup(core, undefined, subscribing(['t', 'u']))
    expect(core.enter('n')).toBe('2 []')
  })

  test('stays with a cooperative member until it gives the partitions up', () => {
    const cluster = new Cluster({}, {})
    const behind = cluster.image
    cluster.grow('t', 4)
    const current = cluster.image
    const [core, memberId] = mixed(new Harness(cluster))
    cluster.image = behind
    const moved = core.moved()
    moved.advance(1_000)
    rejoin(moved, { memberId, ...subscribing(['t'], 't0 t1') })
    const owners = () => moved.consumers.owners.get(current.topics.byName('t')?.id ?? '')
    expect([0, 1].map((index) => owners()?.get(index)?.memberId)).toEqual([memberId, memberId])
    rejoin(moved, { memberId })
    expect(owners()?.get(0)).toBeUndefined()
    moved.checkReplay()
  })
})

describe('a mixed group', () => {
  test('asks classic members to join again for a new target, not for a new group epoch', () => {
    const [core, memberId] = mixed()
    core.enter('o')
    expect([core.described().groupState, core.heartbeat('g', memberId, 2)]).toEqual([
      'Assigning',
      0,
    ])
    core.settle()
    expect(core.heartbeat('g', memberId, 2)).toBe(27)
  })

  test('asks a classic member to join again when its partitions are free', () => {
    const core = new Harness()
    core.enter('n')
    core.advance(1_000)
    expect(core.joinAnswer(core.join('g', subscribing(['t']))).errorCode).toBe(79)
    const [memberId, outcome] = rejoin(core, {})
    expect([outcome, core.heartbeat('g', memberId, 3)]).toEqual(['3 []', 0])
    core.settle()
    expect([core.heartbeat('g', memberId, 3), rejoin(core, { memberId })[1]]).toEqual([
      27,
      '3 [t2 t3]',
    ])
  })

  test('keeps no timers of the static members that were replaced', () => {
    const [core] = mixed()
    const counts = [1, 2, 3].map(() => (rejoin(core, { instanceId: 'i' }), core.timers.size))
    expect(new Set(counts).size).toBe(1)
  })

  test('takes no JoinGroup under the id of a static member that is away', () => {
    const [core] = mixed(new Harness(), 'i')
    core.beat('n', -2, null, { instanceId: 'i' })
    const options = { ...subscribing([], 't2 t3'), memberId: 'n', instanceId: 'i' }
    expect(rejoin(core, options)[1]).toBe('error 25')
  })

  test('lets no nameless LeaveGroup remove a member whose instance id is empty', () => {
    const [core] = mixed()
    rejoin(core, { instanceId: '' })
    expect(core.leave('g', {}).members[0]?.errorCode).toBe(25)
  })

  test('refuses what does not fit it', () => {
    const [core, memberId] = mixed()
    core.written()
    const misfits = [
      subscribing(['t'], '', 'sticky'),
      { protocolType: 'connect' },
      { protocols: { range: 'x' } },
    ]
    expect(misfits.map((options) => rejoin(core, options)[1])).toEqual([
      'error 23',
      'error 23',
      'error 23',
    ])
    expect([core.heartbeat('g', memberId, 1), core.heartbeat('g', 'n', 2)]).toEqual([22, 25])
    expect(
      core.syncAnswer(core.sync('g', memberId, { generationId: 2, protocolName: 'x' })).errorCode,
    ).toBe(23)
    expect(core.written()).toBe('')
  })

  test('removes a classic member that sends heartbeats but does not join again', () => {
    const core = new Harness()
    const memberId = classicGroup(core, undefined, { rebalanceTimeoutMs: 20_000 })
    core.enter('n')
    const codes = [0, 10_000, 10_000].map(
      (ms) => (core.advance(ms), core.heartbeat('g', memberId, 1)),
    )
    expect(codes).toEqual([27, 27, 25])
  })

  test('lets an admin remove a static member by its instance id', () => {
    const [core] = mixed(new Harness(), 'i')
    const { members } = core.leave('g', { groupInstanceId: 'i' }, { memberId: 'nobody' })
    expect([members.map(({ errorCode }) => errorCode), core.list([], ['classic'])]).toEqual([
      [0, 25],
      ['g'],
    ])
  })

  test.each([['t'], ['u']])(
    'goes down when a classic member replaces the last new one, and reads %s',
    (topic) => {
      const [core, memberId] = mixed(new Harness(new Cluster({}, { t: 4, u: 1 })), 'i')
      const options = { ...subscribing([topic]), instanceId: 'i' }
      const [heir, outcome] = rejoin(core, options)
      expect([outcome, core.list([], ['classic'])]).toEqual(['sync 27', ['g']])
      core.join('g', { ...options, memberId: heir })
      const { members } = core.joinAnswer(core.join('g', { ...subscribing(['t']), memberId }))
      expect(members[1]).toMatchObject({ memberId: heir, metadata: options.protocols?.['range'] })
      core.checkReplay()
    },
  )

  test('that may not go down still gives all partitions to its classic members', () => {
    const [core, memberId] = mixed(withPolicy('upgrade'))
    core.beat('n', -1)
    core.advance(1_000)
    expect([core.heartbeat('g', memberId, 2), core.heartbeat('g', memberId, 2)]).toEqual([0, 27])
    expect([rejoin(core, { memberId })[1], core.list([], ['consumer'])]).toEqual([
      '3 [t0 t1 t2 t3]',
      ['g'],
    ])
  })
})
