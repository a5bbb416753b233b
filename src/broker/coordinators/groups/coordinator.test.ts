import { describe, expect, it } from 'vitest'
import { ZERO_UUID } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { settle } from '../runtime/fakes.fixture.ts'
import { ShardLogError } from '../runtime/index.ts'
import {
  Bench,
  commitOf,
  context,
  fetchOf,
  groupIdsOf,
  groupOf,
  joinOf,
  partition,
} from './coordinator.fixture.ts'
import { groupRequests } from './requests.ts'

const {
  COORDINATOR_LOAD_IN_PROGRESS,
  COORDINATOR_NOT_AVAILABLE,
  INCONSISTENT_GROUP_PROTOCOL,
  INVALID_GROUP_ID,
  INVALID_SESSION_TIMEOUT,
  MEMBER_ID_REQUIRED,
  NOT_COORDINATOR,
  NOT_LEADER_OR_FOLLOWER,
  UNKNOWN_MEMBER_ID,
  UNKNOWN_TOPIC_OR_PARTITION,
} = errorCodes

describe('leadership', () => {
  it('of another node is told as such', async () => {
    const { groups } = new Bench()
    const joined = await groups.submit(groupRequests.joinGroup, joinOf(), context(9))
    expect(joined.errorCode).toBe(NOT_COORDINATOR)
    expect(groups.phaseOf(0)).toBeNull()
  })

  it('begins with the log: callers must wait, heartbeats need not', async () => {
    const bench = await new Bench().elect()
    await bench.groups.submit(groupRequests.joinGroup, joinOf(), context(9))
    const { groups } = bench
    bench.log().currentEpoch = 2
    let read = (): void => {}
    bench.log().beforeRead = () => new Promise((resolve) => (read = resolve))
    groups.onElected(0, 2)
    const beat = { groupId: 'g', generationId: 1, memberId: 'm', groupInstanceId: null }
    expect(await groups.submit(groupRequests.heartbeat, beat, context(4))).toEqual({ errorCode: 0 })
    const listed = groups.submit(
      groupRequests.listGroups,
      { statesFilter: [], typesFilter: [] },
      context(5),
    )
    await bench.clock.advance(5_000)
    expect(await listed).toEqual({ errorCode: COORDINATOR_LOAD_IN_PROGRESS, groups: [] })
    read()
    await settle()
    expect(groups.phaseOf(0)).toBe('active')
  })

  it('ends with an answer to everybody who waits', async () => {
    const bench = await new Bench().elect()
    const first = bench.groups.submit(
      groupRequests.joinGroup,
      joinOf({ rebalanceTimeoutMs: 1_000_000 }),
      context(3),
    )
    await settle()
    bench.groups.onResigned(0)
    expect(await first).toMatchObject({ errorCode: NOT_COORDINATOR, memberId: '' })
    expect(bench.groups.phaseOf(0)).toBeNull()
  })

  it('goes on with what the log says', async () => {
    const bench = await new Bench().elect()
    const topics = [{ name: 't', topicId: ZERO_UUID, partitions: [partition(1)] }]
    await bench.groups.submit(groupRequests.offsetCommit, commitOf(topics), context(8))
    bench.groups.onResigned(0)
    await bench.elect(0, 5)
    const groups = [{ groupId: 'g', memberId: null, memberEpoch: -1, topics: null }]
    const fetched = await bench.groups.submit(
      groupRequests.offsetFetch,
      fetchOf({ groups }),
      context(8),
    )
    expect(fetched.groups?.[0]).toMatchObject({
      topics: [{ name: 't', partitions: [{ partitionIndex: 1, committedOffset: 7 }] }],
    })
  })

  it('is not begun anew for an epoch that is known', async () => {
    const bench = await new Bench().elect(0, 3)
    bench.groups.onElected(0, 3)
    bench.groups.onElected(0, 2)
    expect(bench.groups.phaseOf(0)).toBe('active')
  })

  it('has one shard in an epoch, also when the log could not be read at first', async () => {
    const bench = await new Bench().elect()
    const log = bench.log()
    const topics = [{ name: 't', topicId: ZERO_UUID, partitions: [partition(0)] }]
    await bench.groups.submit(groupRequests.offsetCommit, commitOf(topics), context(8))
    log.readError = new ShardLogError(NOT_LEADER_OR_FOLLOWER, 'Busy')
    await bench.elect(0, 2)
    const listed = bench.groups.submit(
      groupRequests.listGroups,
      { statesFilter: [], typesFilter: [] },
      context(5),
    )
    await bench.clock.advance(5_000)
    expect(await listed).toEqual({ errorCode: COORDINATOR_LOAD_IN_PROGRESS, groups: [] })
    log.readError = null
    await bench.elect(0, 2)
    expect(bench.groups.phaseOf(0)).toBe('active')
    const { readCount } = log
    await bench.clock.advance(5_000)
    expect(log.readCount).toBe(readCount)
  })

  it('of thousands of partitions is spread over turns of the loop', async () => {
    const bench = new Bench(10)
    bench.clock.tickMs = 1
    for (let index = 0; index < 10; index++) {
      bench.log(index).currentEpoch = 1
      bench.groups.onElected(index, 1)
    }
    await Promise.resolve()
    const waiting = Array.from({ length: 10 }, (_, index) => index).filter(
      (index) => bench.groups.phaseOf(index) === 'loading',
    )
    expect(waiting.length).toBeGreaterThan(4)
    const listing = { statesFilter: [], typesFilter: [] }
    const early = bench.groups.submit(groupRequests.listGroups, listing, context(5))
    bench.groups.onResigned(9)
    await settle()
    expect(bench.groups.phaseOf(8)).toBe('active')
    expect(bench.groups.phaseOf(9)).toBeNull()
    expect(await early).toEqual({ errorCode: 0, groups: [] })
  })

  it('is over for good when the coordinator closes', async () => {
    const bench = await new Bench().elect()
    bench.groups.close()
    await bench.elect(0, 9)
    const answer = await bench.groups.submit(groupRequests.joinGroup, joinOf(), context(9))
    expect(answer.errorCode).toBe(COORDINATOR_NOT_AVAILABLE)
    expect(bench.clock.timerCount).toBe(0)
  })
})

describe('JoinGroup', () => {
  it.each([
    ['an empty group id', { groupId: '' }, INVALID_GROUP_ID],
    ['too short a session', { sessionTimeoutMs: 5_999 }, INVALID_SESSION_TIMEOUT],
    ['too long a session', { sessionTimeoutMs: 1_800_001 }, INVALID_SESSION_TIMEOUT],
  ])('is refused for %s', async (_what, call, errorCode) => {
    const { groups } = await new Bench().elect()
    const answer = await groups.submit(
      groupRequests.joinGroup,
      joinOf({ memberId: 'm', ...call }),
      context(9),
    )
    expect(answer).toMatchObject({ errorCode, memberId: 'm' })
  })

  it('leads to a generation, with ids made of client id and UUID', async () => {
    const bench = await new Bench().elect()
    const first = await bench.groups.submit(groupRequests.joinGroup, joinOf(), context(9))
    expect(first).toMatchObject({ errorCode: MEMBER_ID_REQUIRED, protocolName: null })
    expect(first.memberId).toMatch(/^app-[0-9a-f]{8}-[0-9a-f]{4}-4[0-9a-f]{3}-[89ab][0-9a-f]{3}-/)
    const second = bench.groups.submit(
      groupRequests.joinGroup,
      joinOf({ memberId: first.memberId }),
      context(9),
    )
    await bench.clock.advance(1)
    const joined = await second
    expect(joined).toMatchObject({ errorCode: 0, generationId: 1, leader: first.memberId })
    const synced = await bench.groups.submit(
      groupRequests.syncGroup,
      {
        groupId: 'g',
        generationId: 1,
        memberId: joined.memberId,
        groupInstanceId: null,
        protocolType: 'consumer',
        protocolName: 'range',
        assignments: [{ memberId: joined.memberId, assignment: Buffer.from('all') }],
      },
      context(5),
    )
    expect(synced).toMatchObject({ errorCode: 0, assignment: Buffer.from('all') })
    expect(groupOf(bench.groups)).toMatchObject({ groupId: 'g', state: 'Stable' })
    expect(groupOf(bench.groups)?.members.size).toBe(1)
  })

  it('has no null protocol before version 7', async () => {
    const { groups } = await new Bench().elect()
    expect(await groups.submit(groupRequests.joinGroup, joinOf(), context(6))).toMatchObject({
      protocolName: '',
    })
    expect(await groups.submit(groupRequests.joinGroup, joinOf(), context(7))).toMatchObject({
      protocolName: null,
    })
  })

  it('takes the session timeout of version 0 for both', async () => {
    const bench = await new Bench().elect()
    void bench.groups.submit(
      groupRequests.joinGroup,
      joinOf({ rebalanceTimeoutMs: -1 }),
      context(0),
    )
    await bench.clock.advance(1)
    await bench.clock.advance(9_998)
    expect(groupOf(bench.groups)?.members.size).toBe(1)
  })
})

describe('SyncGroup, Heartbeat, LeaveGroup', () => {
  const sync = {
    groupId: 'g',
    generationId: 1,
    memberId: 'm',
    groupInstanceId: null,
    protocolType: null,
    protocolName: null,
    assignments: [],
  }

  it('must name the protocol from version 5 on', async () => {
    const { groups } = await new Bench().elect()
    expect(await groups.submit(groupRequests.syncGroup, sync, context(5))).toMatchObject({
      errorCode: INCONSISTENT_GROUP_PROTOCOL,
    })
    expect(await groups.submit(groupRequests.syncGroup, sync, context(4))).toMatchObject({
      errorCode: UNKNOWN_MEMBER_ID,
    })
  })

  it('are refused without a group id', async () => {
    const { groups } = await new Bench().elect()
    const errors = [
      await groups.submit(groupRequests.syncGroup, { ...sync, groupId: '' }, context(4)),
      await groups.submit(
        groupRequests.heartbeat,
        { groupId: '', generationId: 1, memberId: 'm', groupInstanceId: null },
        context(4),
      ),
      await groups.submit(
        groupRequests.leaveGroup,
        { groupId: '', memberId: 'm', members: [] },
        context(4),
      ),
      await groups.submit(
        groupRequests.offsetDelete,
        { groupId: '', topics: [{ name: 't', partitions: [{ partitionIndex: 0 }] }] },
        context(0),
      ),
    ]
    expect(errors.map(({ errorCode }) => errorCode)).toEqual([24, 24, 24, 24])
  })

  it('tell the error of the one member in versions of LeaveGroup that know only one', async () => {
    const { groups } = await new Bench().elect()
    const call = { groupId: 'g', memberId: 'm', members: [] }
    expect(await groups.submit(groupRequests.leaveGroup, call, context(2))).toEqual({
      errorCode: UNKNOWN_MEMBER_ID,
    })
    const members = [{ memberId: 'm', groupInstanceId: null, reason: null }]
    expect(await groups.submit(groupRequests.leaveGroup, { ...call, members }, context(3))).toEqual(
      {
        errorCode: 0,
        members: [{ memberId: 'm', groupInstanceId: null, errorCode: UNKNOWN_MEMBER_ID }],
      },
    )
  })
})

describe('many groups at once', () => {
  it('are described and deleted by their partitions, answered in order', async () => {
    const bench = new Bench(2)
    await bench.elect(0)
    const { groups } = bench
    const ids = ['a', 'b', 'c', 'd']
    const described = await groups.submit(
      groupRequests.describeGroups,
      { groups: ids, includeAuthorizedOperations: true },
      context(5),
    )
    expect(described.groups.map(({ groupId }) => groupId)).toEqual(ids)
    for (const group of described.groups) {
      const isHere = groups.partitionFor(group.groupId) === 0
      expect(group).toMatchObject({ errorCode: isHere ? 0 : NOT_COORDINATOR })
      expect(group.authorizedOperations).toBe(isHere ? 3400 : undefined)
    }
    const deleted = await groups.submit(
      groupRequests.deleteGroups,
      { groupsNames: [...ids, 'a'] },
      context(2),
    )
    expect(deleted.results.map(({ groupId }) => groupId)).toEqual(ids)
    expect(new Set(deleted.results.map(({ errorCode }) => errorCode))).toEqual(
      new Set([errorCodes.GROUP_ID_NOT_FOUND, NOT_COORDINATOR]),
    )
  })

  it('are listed over all partitions, whatever the case of the filters', async () => {
    const bench = new Bench(2)
    await bench.elect(0)
    await bench.elect(1)
    const topics = [{ name: 't', topicId: ZERO_UUID, partitions: [partition(0)] }]
    for (const groupId of ['a', 'b', 'c']) {
      await bench.groups.submit(
        groupRequests.offsetCommit,
        commitOf(topics, { groupId }),
        context(9),
      )
    }
    const filters = { statesFilter: [' EMPTY'], typesFilter: ['Classic'] }
    const listed = await bench.groups.submit(groupRequests.listGroups, filters, context(5))
    expect(listed.groups.map(({ groupId }) => groupId).sort()).toEqual(['a', 'b', 'c'])
    expect(listed.groups[0]).toMatchObject({ groupState: 'Empty', groupType: 'classic' })
  })

  it('have offsets that can be deleted', async () => {
    const { groups } = await new Bench().elect()
    const topics = [{ name: 't', topicId: ZERO_UUID, partitions: [partition(0)] }]
    await groups.submit(groupRequests.offsetCommit, commitOf(topics), context(9))
    const partitions = [{ partitionIndex: 0 }, { partitionIndex: 5 }]
    const call = { groupId: 'g', topics: [{ name: 't', partitions }] }
    expect(await groups.submit(groupRequests.offsetDelete, call, context(0))).toEqual({
      errorCode: 0,
      topics: [
        {
          name: 't',
          partitions: [
            { partitionIndex: 0, errorCode: 0 },
            { partitionIndex: 5, errorCode: UNKNOWN_TOPIC_OR_PARTITION },
          ],
        },
      ],
    })
    expect(groupIdsOf(groups)).toEqual([])
  })
})
