import { describe, expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { clusterOf, compacted, Harness, owning, TOPOLOGY } from './harness.fixture.ts'
import type { Heartbeat } from './validation.ts'

const STANDBY = { 'group.streams.num.standby.replicas': '1' }
const ALL = '0_0 0_1 1_0 1_1/'

/** 'a' has all tasks at epoch 2. */
function alone(settings = {}, fields: Partial<Heartbeat> = {}): Harness {
  const core = new Harness(clusterOf(settings))
  expect(core.enter('a', fields)).toBe(`2 [${ALL}]`)
  core.written()
  return core
}

describe('stream threads', () => {
  test('get the tasks and epochs of Apache Kafka 4.4.0 while topics appear and a second one joins', () => {
    const core = new Harness(clusterOf(STANDBY, {}))
    expect(core.enter('a')).toBe('2 [/] status 1')
    expect(core.written()).toBe('19:a 23 17 21:a 20 22:a')
    core.cluster.grow('in', 2)
    expect(core.beat('a', 2)).toBe('3 status 3')
    expect(core.last.missingTopics?.map((it) => `${it.name} ${it.partitions}`).sort()).toEqual([
      'again 2',
      'store 2',
    ])
    core.cluster.grow('again', 2)
    core.cluster.grow('store', 2)
    expect(core.beat('a', 3)).toBe(`4 [${ALL}]`)
    expect(core.last.missingTopics).toBeUndefined()
    expect(core.enter('b')).toBe('5 [/1_0]')
    expect(core.beat('a', 4)).toBe('4 [0_0 1_0/1_1]')
    expect(core.beat('a', 4)).toBe('4')
    expect(core.beat('b', 5)).toBe('5')
    expect(core.beat('a', 4, '0_0 1_0/1_1')).toBe('5 [0_0 1_0/1_1]')
    expect(core.beat('b', 5)).toBe('5 [0_1 1_1/1_0]')
    expect(core.described().groupState).toBe('Stable')
    core.checkReplay()
  })

  test('write nothing while their group is stable', () => {
    const core = alone()
    expect([core.beat('a', 2), core.beat('a', 2, ALL), core.written()]).toEqual([
      '2',
      `2 [${ALL}]`,
      '',
    ])
  })

  test('keep a standby until its active task is free, and then swap them in one answer', () => {
    const core = alone(STANDBY)
    core.enter('b')
    expect(core.settle()).toEqual({ a: '0_0 1_0/1_1', b: '0_1 1_1/1_0' })
    core.setTargets({ a: '0_0 1_1/1_0', b: '0_1 1_0/1_1' })
    expect(core.beat('a', 3)).toBe('3 [0_0/1_0 1_1]')
    expect(core.beat('a', 3, '0_0/1_0 1_1')).toBe('4 [0_0/1_0 1_1]')
    expect(core.beat('b', 3)).toBe('3 [0_1/1_0 1_1]')
    expect(core.beat('a', 4)).toBe('4')
    expect(core.beat('b', 3, '0_1/1_0 1_1')).toBe('4 [0_1 1_0/1_1]')
    expect(core.beat('a', 4)).toBe('4 [0_0 1_1/1_0]')
  })

  test('of one process get no standby of each other', () => {
    const core = alone(STANDBY)
    core.enter('b', { processId: 'of a' })
    expect(core.settle()).toEqual({ a: '0_0 1_0/', b: '0_1 1_1/' })
  })

  test('wait for a task until the other thread of their process has given up its standby', () => {
    const core = alone(STANDBY)
    core.enter('b')
    core.enter('c', { processId: 'of b' })
    core.setTargets({ a: '1_0/', b: '/1_0', c: '/' })
    core.settle()
    const { assignmentEpoch: epoch } = core.streams.epochs
    core.setTargets({ a: '/', b: '/', c: '1_0/' })
    expect(core.beat('a', epoch, '/')).toBe(`${epoch + 1} [/]`)
    expect(core.beat('c', epoch)).toBe(`${epoch + 1}`)
    expect(core.beat('b', epoch)).toBe(`${epoch} [/]`)
    expect(core.beat('c', epoch + 1)).toBe(`${epoch + 1}`)
    core.beat('b', epoch, '/')
    expect(core.beat('c', epoch + 1)).toBe(`${epoch + 1} [1_0/]`)
  })

  test('get the next epoch if they confirm a revocation and have more to give up', () => {
    const core = alone()
    core.enter('b')
    expect(core.beat('a', 2)).toBe('2 [0_0 1_0/]')
    core.enter('c')
    core.enter('d')
    expect(core.beat('a', 2, '0_0 1_0/')).toMatch(/^3 \[\d_0\/\]$/)
  })

  test('that are slow to take their tasks must confirm before others get some', () => {
    const core = alone()
    core.enter('b')
    expect(core.beat('a', 2, '/')).toBe('2 [0_0 1_0/]')
    expect(core.beat('b', 3)).toBe('3')
  })

  test('that have not heard of a swap must give up the standby that they still name', () => {
    const core = alone()
    core.setTargets({ a: '/1_0' })
    core.settle()
    core.setTargets({ a: '1_0/' })
    expect(core.beat('a', 3)).toBe('4 [1_0/]')
    core.setTargets({ a: '/' })
    expect(core.beat('a', 4)).toBe('4 [/]')
    expect([core.beat('a', 4, '/1_0'), core.beat('a', 4, '/')]).toEqual(['4 [/]', '5 [/]'])
  })

  test('in three processes have both standbys of each task', () => {
    const core = alone({ 'group.streams.num.standby.replicas': '2' })
    core.enter('b')
    core.enter('c')
    for (const tasks of Object.values(core.settle())) {
      expect(tasks.match(/1_\d/g)?.sort()).toEqual(['1_0', '1_1'])
    }
  })

  test('that report offsets get their tasks back after a restart of the whole application', () => {
    for (const [first, second] of [
      [0, 1],
      [1, 0],
    ] as const) {
      const core = new Harness(clusterOf({ 'group.streams.initial.rebalance.delay.ms': '3000' }))
      const offsets = (partition: number) => [{ subtopologyId: '1', partition, offset: 9 }]
      core.enter('a', { taskOffsets: offsets(first) })
      core.enter('b', { taskOffsets: offsets(second) })
      core.advance(3_000)
      const { a, b } = core.settle()
      expect([a, b]).toEqual([first, second].map((it) => expect.stringContaining(`1_${it}`)))
      expect(core.described().members[0]?.taskOffsets).toEqual(offsets(first))
    }
  })

  test('leave only one offset for each task of the topology in memory', () => {
    const of = (subtopologyId: string, partition: number, offset = 9) => ({
      subtopologyId,
      partition,
      offset,
    })
    const sent = [of('1', 0, 1), of('1', 0), of('1', 2), of('1', -1), of('x'.repeat(30_000), 0)]
    const core = alone({}, { taskOffsets: sent, taskEndOffsets: sent })
    const kept = { taskOffsets: [of('1', 0)], taskEndOffsets: [of('1', 0)] }
    expect(core.described().members).toMatchObject([kept])
  })

  test('give up all tasks when more source partitions no longer fit the internal topics', () => {
    const core = alone()
    core.cluster.grow('in', 1)
    expect(core.beat('a', 2)).toBe('2 [/] status 2')
    expect(core.described().groupState).toBe('NotReady')
  })

  test('are asked to give up a task that has ended with its topic', () => {
    const core = alone()
    for (const name of ['in', 'again', 'store']) {
      core.cluster.remove(name)
      core.cluster.grow(name, 1)
    }
    expect(core.beat('a', 2, ALL)).toBe('2 [0_0 1_0/]')
  })

  test('rebalance when the number of standbys changes', () => {
    const core = alone()
    core.enter('b')
    core.settle()
    core.cluster.setForGroup('streams.num.standby.replicas', '1')
    expect(core.settle()).toEqual({ a: '0_0 1_0/1_1', b: '0_1 1_1/1_0' })
  })
})

describe('a target', () => {
  test('waits for the initial delay, whose timer computes it', () => {
    const core = new Harness(clusterOf({ 'group.streams.initial.rebalance.delay.ms': '3000' }))
    expect(core.enter('a')).toBe('1 [/] status 5')
    expect(core.written()).toBe('19:a 23 17 22:a')
    core.advance(2_500)
    expect([core.enter('b'), core.last.heartbeatIntervalMs]).toEqual(['1 [/] status 5', 500])
    core.written()
    core.advance(500)
    expect(core.written()).toBe('21:a 21:b 20')
    expect(core.beat('a', 1)).toMatch(/^3 \[\d_\d \d_\d\/\]$/)
  })

  test('waits for the assignment interval, but not in a group that was empty', () => {
    const core = alone({ 'group.streams.assignment.interval.ms': '1000' })
    expect(core.enter('b')).toBe('2 [/] status 5')
    core.advance(1_000)
    expect(core.beat('b', 2)).toBe('3')
    core.beat('a', -1)
    core.written()
    core.beat('b', -1)
    expect(core.written()).toBe('-22:b -21:b -19:b 17 20')
    expect(core.enter('c')).toBe(`6 [${ALL}]`)
  })
})

describe('a lost answer', () => {
  test('is repeated for a member that names other tasks than it should have', () => {
    const core = alone()
    core.enter('b')
    core.beat('a', 2)
    expect(core.beat('a', 2, ALL)).toBe('2 [0_0 1_0/]')
    core.beat('a', 2, '0_0 1_0/')
    core.beat('b', 3)
    expect(core.beat('b', 3, '/')).toBe('3 [0_1 1_1/]')
  })

  test('is repeated for a member that names the right tasks, and has yet to take older ones', () => {
    const core = alone()
    const kept = '0_0 1_0/'
    core.enter('b')
    core.beat('a', 2)
    core.beat('a', 2, kept)
    core.beat('b', -1)
    expect(core.beat('a', 3)).toBe(`4 [${ALL}]`)
    core.enter('c')
    // Its next two answers are lost.
    expect(core.beat('a', 4)).toBe(`4 [${kept}]`)
    expect(core.beat('a', 4, kept)).toBe(`5 [${kept}]`)
    expect(core.beat('a', 4, kept)).toBe(`5 [${kept}]`)
  })

  test('lets a member go on with its previous epoch only if it names tasks that it still has', () => {
    const core = alone()
    core.enter('b')
    core.beat('a', 2)
    core.beat('a', 2, '0_0 1_0/')
    const tries = [null, ALL, '0_0 1_0/1_1', '0_0 1_0/'].map((owned) => core.beat('a', 2, owned))
    expect(tries).toEqual(['error 110', 'error 110', 'error 110', '3 [0_0 1_0/]'])
    expect([core.beat('a', 4), core.enter('a')]).toEqual(['error 110', '3 [0_0 1_0/]'])
  })
})

describe('a member is removed', () => {
  test.each([
    ['when its session ends', 45_000, () => {}],
    [
      'when it keeps tasks for longer than its rebalance timeout',
      10_000,
      (core: Harness) => [core.enter('b'), core.beat('a', 2)],
    ],
  ])('%s, also under a new coordinator', (_, timeoutMs, prepare) => {
    const first = alone()
    prepare(first)
    for (const core of [first.moved(), first]) {
      core.advance(timeoutMs - 1)
      expect(core.streams.members.has('a')).toBe(true)
      core.advance(1)
      expect(core.beat('a', 2)).toBe('error 25')
    }
  })

  test('a second later if the log has refused that', () => {
    const core = alone()
    core.appendError = errorCodes.COORDINATOR_NOT_AVAILABLE
    core.advance(45_000)
    core.appendError = 0
    core.advance(1_000)
    expect(core.streams.members.size).toBe(0)
    expect([...core.timers.keys()].filter((key) => key.startsWith('streams'))).toEqual([])
  })
})

describe('a static member', () => {
  const fixed = { instanceId: 'i', processId: 'p' }

  test('that comes back gets its tasks without a rebalance, and its former id is fenced', () => {
    const core = alone({}, fixed)
    expect(core.enter('b', fixed)).toBe('error 111')
    expect([core.beat('a', -2, null, fixed), core.written()]).toEqual(['-2', '22:a'])
    expect(core.enter('b', { ...fixed, rebalanceTimeoutMs: 9 })).toBe(`2 [${ALL}]`)
    expect(core.written()).toBe('-22:a -21:a -19:a 19:b 21:b 22:b 19:b 22:b')
    expect(core.beat('a', 2, null, fixed)).toBe('error 82')
    expect(core.beat('b', 2, null, { instanceId: 'other' })).toBe('error 25')
    core.checkReplay()
  })

  test('that comes back with another process id raises the epoch, and keeps its tasks', () => {
    const core = alone({}, fixed)
    core.beat('a', -2, null, fixed)
    expect(core.enter('b', { ...fixed, processId: 'q' })).toBe(`3 [${ALL}]`)
  })

  test('brings no task into a process that has it', () => {
    const core = alone({ ...STANDBY, 'group.streams.assignment.interval.ms': '1000' }, fixed)
    core.advance(1_000)
    core.enter('b')
    core.settle()
    core.beat('a', -2, null, fixed)
    expect(core.enter('c', { ...fixed, processId: 'of b' })).toBe('3 [0_0/] status 5')
  })

  test('is let into a full group, which refuses anybody else', () => {
    const core = alone({ 'group.streams.max.size': '1' }, fixed)
    core.beat('a', -2, null, fixed)
    expect([core.enter('c'), core.enter('b', fixed)]).toEqual(['error 81', `2 [${ALL}]`])
  })
})

describe('a status tells', () => {
  test('that the topology of the member is old', () => {
    const core = alone({}, { topology: { ...TOPOLOGY, epoch: 1 } })
    expect(core.enter('b', { topology: { epoch: 0, subtopologies: [] } })).toBe('3 [/] status 0')
  })

  test('all to shut down, until the group is empty', () => {
    const core = alone()
    core.enter('b')
    core.beat('b', -1, null, { shutdownApplication: true })
    expect(core.beat('a', 2)).toBe('4 status 4')
    core.beat('a', -1)
    expect(core.enter('a')).toBe(`6 [${ALL}]`)
  })

  test('static members to shut down, until all of them have stopped', () => {
    const fixed = { instanceId: 'i', processId: 'p' }
    const core = alone({}, fixed)
    expect(core.beat('a', 2, null, { shutdownApplication: true })).toBe('2 status 4')
    core.beat('a', -2, null, fixed)
    expect(core.enter('b', fixed)).toBe(`2 [${ALL}]`)
  })

  test('of missing client tags, but not in version 0', () => {
    const core = alone()
    core.cluster.setForGroup('streams.rack.aware.assignment.tags', 'zone')
    expect(core.beat('a', 2)).toBe('3 status 6')
    core.context = { ...core.context, apiVersion: 0 }
    expect(core.beat('a', 3)).toBe('3')
    core.context = { ...core.context, apiVersion: 1 }
    expect(core.beat('a', 3, null, { clientTags: [{ key: 'zone', value: 'x' }] })).toBe('4')
  })

  test('of a missing source topic with the whole interval, by which the client gives up', () => {
    const core = new Harness(clusterOf({}, {}))
    expect([core.enter('a'), core.last.heartbeatIntervalMs]).toEqual(['2 [/] status 1', 5_000])
    core.cluster.grow('in', 2)
    expect([core.beat('a', 2), core.last.heartbeatIntervalMs]).toEqual(['3 status 3', 100])
  })
})

describe('endpoints', () => {
  const userEndpoint = { host: 'h', port: 65_000 }
  const known = (core: Harness) => ({
    endpointInformationEpoch: core.last.endpointInformationEpoch,
  })

  test('are sent to a member whose epoch differs, one for each thread', () => {
    const core = alone(STANDBY, { userEndpoint })
    core.enter('b', { userEndpoint })
    core.settle()
    const of = (topic: string, index: number) => ({ topic, partitions: [index] })
    expect(core.last.partitionsByUserEndpoint).toEqual(
      [0, 1].map((index) => ({
        userEndpoint,
        activePartitions: [of('in', index), of('again', index)],
        standbyPartitions: [of('again', 1 - index)],
      })),
    )
    const fields = known(core)
    core.beat('a', 3, null, fields)
    expect(core.last.partitionsByUserEndpoint).toBeNull()
    core.enter('b')
    core.beat('a', 3, null, fields)
    expect(core.last.partitionsByUserEndpoint).toHaveLength(1)
  })

  test('have the same epoch at a new coordinator only if they are the same', () => {
    const first = alone({}, { userEndpoint })
    const fields = known(first)
    const core = first.moved()
    core.beat('a', 2, null, fields)
    expect(core.last.partitionsByUserEndpoint).toBeNull()
    core.beat('a', 2, null, { userEndpoint: { host: 'h', port: 1 } })
    const next = core.moved(compacted(core.log))
    next.beat('a', 3, null, fields)
    expect(next.last.partitionsByUserEndpoint).toMatchObject([{ userEndpoint: { port: 1 } }])
  })

  test('are left out while a source topic is missing', () => {
    const core = new Harness(clusterOf({}, {}))
    expect(core.enter('a', { userEndpoint })).toBe('2 [/] status 1')
    expect(core.last.partitionsByUserEndpoint).toEqual([])
  })
})

describe('a heartbeat is refused without a trace', () => {
  const [first, second] = TOPOLOGY.subtopologies as [never, never]
  const offset = { subtopologyId: '1', partition: 0, offset: 0 }

  test.each<[string, Partial<Heartbeat>, number]>([
    ['a blank member id', { memberId: ' ' }, 42],
    ['a blank group id', { groupId: '' }, 42],
    ['no rebalance timeout', { rebalanceTimeoutMs: -1 }, 42],
    ['no topology', { topology: null }, 42],
    ['tasks', owning('/1_0'), 42],
    ['no list of tasks', { warmupTasks: null }, 42],
    ['another topology', { topology: { epoch: 0, subtopologies: [first] } }, 42],
    ['a newer topology', { topology: { ...TOPOLOGY, epoch: 1 } }, 42],
    ['an invalid topology', { topology: { epoch: 0, subtopologies: [second] } }, 130],
    ['too many offsets', { taskOffsets: Array.from({ length: 100_001 }, () => offset) }, 42],
  ])('if it joins with %s', (_, fields, errorCode) => {
    const core = alone()
    expect([core.enter('b', fields), core.written()]).toEqual([`error ${errorCode}`, ''])
  })

  test.each<[string, Partial<Heartbeat>, number]>([
    ['a topology', { topology: TOPOLOGY }, 42],
    ['only one list of tasks', { activeTasks: [] }, 42],
    ['a task that does not exist', owning('0_2/'), 42],
    ['a subtopology that does not exist', owning('/7_0'), 42],
    ['epoch -2 without an instance id', { memberEpoch: -2 }, 42],
    ['epoch -3', { memberEpoch: -3 }, 42],
    ['an unknown member', { memberId: 'b' }, 25],
    ['an unknown group', { groupId: 'other' }, 69],
  ])('if it stays with %s', (_, fields, errorCode) => {
    const core = alone()
    expect([core.beat('a', 2, null, fields), core.written()]).toEqual([`error ${errorCode}`, ''])
  })

  test('if the log refuses its records', () => {
    const core = new Harness()
    core.appendError = errorCodes.COORDINATOR_NOT_AVAILABLE
    expect([core.enter('a'), core.list()]).toEqual(['error 15', []])
  })

  test('but not for another order of the subtopologies', () => {
    const topology = { epoch: 0, subtopologies: [second, first] }
    expect(alone().enter('b', { topology })).toBe('3 [/]')
  })
})
