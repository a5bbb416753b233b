/** A streams group as a whole: its offsets, its log, and a change of protocol. */
import { describe, expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { findGroup } from '../kind.ts'
import { defaultGroupConfig } from '../machine.fixture.ts'
import { clusterOf, compacted, Harness, wordOf } from './harness.fixture.ts'

const { offsetsRetentionMs, offsetsRetentionCheckIntervalMs } = defaultGroupConfig

/** 'a' has had 0_0 and 1_0 since epoch 2, and 'b' the others since epoch 3. */
function pair(): Harness {
  const core = new Harness()
  core.enter('a')
  core.enter('b')
  core.settle()
  core.written()
  return core
}

function commit(core: Harness, topic: string, partition: number, memberId = '', epoch = -1) {
  const options = { memberId, generationId: epoch, topicId: core.cluster.idOf(topic) }
  return core.commit('g', topic, { [partition]: 42 }, options)[0]
}

function fetched(core: Harness) {
  return core.fetch('g', 'in', [0], { topicId: core.cluster.idOf('in') })[0]
}

function leaveAll(core: Harness): void {
  for (const memberId of Array.from(core.streams.members.keys())) core.beat(memberId, -1)
  core.written()
}

describe('the offsets of a streams group', () => {
  test.each([
    ['with its epoch', 'in', 0, 'a', 3, 0],
    ['with an older epoch for a task that it had then', 'in', 0, 'a', 2, 0],
    ['likewise for a repartition topic', 'again', 0, 'a', 2, 0],
    ['with an older epoch for the task of another', 'in', 1, 'a', 2, 113],
    ['with an epoch from before the task came', 'in', 1, 'b', 2, 113],
    ['with an older epoch for a topic that is no input', 'store', 0, 'a', 2, 113],
    ['with a newer epoch', 'in', 0, 'a', 4, 113],
    ['that is unknown', 'in', 0, 'c', 3, 25],
    ['without an id', 'in', 0, '', -1, 25],
  ])('judge a member %s', (_, topic, partition, memberId, epoch, errorCode) => {
    expect(commit(pair().moved(), topic, partition, memberId, epoch)).toBe(errorCode)
  })

  test('take a transaction whose member has not seen its newest epoch', () => {
    const errorCodes: unknown[] = []
    pair().tell((step) => {
      for (const partitionIndex of [0, 1]) {
        const topics = [{ name: 'in', partitions: [{ partitionIndex }] }]
        const caller = { memberId: 'a', groupInstanceId: null, generationIdOrMemberEpoch: 2 }
        const call = { ...caller, topics, isTransactional: true, apiVersion: 8 }
        errorCodes.push(findGroup(step, 'g')?.checkCommit(call))
      }
    })
    expect(errorCodes).toEqual([0, 22])
  })

  test('can be deleted or reset only while the application is stopped', () => {
    const core = pair()
    commit(core, 'in', 0, 'a', 3)
    expect(core.deleteOffsets('g', 'in', [0])).toEqual([errorCodes.GROUP_SUBSCRIBED_TO_TOPIC])
    leaveAll(core)
    expect([commit(core, 'in', 0), core.deleteOffsets('g', 'in', [0])]).toEqual([0, [0]])
  })

  test('expire with the group once it has no members', () => {
    const core = pair()
    commit(core, 'in', 0, 'a', 3)
    leaveAll(core)
    core.advance(offsetsRetentionMs - 1)
    expect(core.written()).toBe('')
    core.advance(offsetsRetentionCheckIntervalMs)
    expect([core.written(), core.list()]).toEqual(['-1 -20 -17 -23', []])
  })
})

describe('a streams group', () => {
  test('is listed, described, and deleted once it is empty', () => {
    const core = pair()
    expect([core.list(['stable'], ['streams']), core.list([], ['classic'])]).toEqual([['g'], []])
    expect(core.describe('g').errorCode).toBe(errorCodes.GROUP_ID_NOT_FOUND)
    const { topology, members } = core.described()
    expect(topology?.subtopologies?.[1]?.stateChangelogTopics).toMatchObject([{ partitions: 2 }])
    expect(members[1]).toMatchObject({
      memberId: 'b',
      memberEpoch: 3,
      processId: 'of b',
      clientHost: '/127.0.0.1',
      assignment: { activeTasks: ['0', '1'].map((id) => ({ subtopologyId: id, partitions: [1] })) },
    })
    expect(core.delete('g')).toEqual([errorCodes.NON_EMPTY_GROUP])
    leaveAll(core)
    expect([core.delete('g'), core.written()]).toEqual([[0], '-20 -17 -23'])
    expect(core.described().errorCode).toBe(errorCodes.GROUP_ID_NOT_FOUND)
    core.checkReplay()
  })

  test('changes its protocol in both directions while it is stopped, and keeps its offsets', () => {
    const core = pair()
    commit(core, 'in', 0, 'a', 3)
    const { errorCode } = core.joinAnswer(core.join('g'))
    expect(errorCode).toBe(errorCodes.INCONSISTENT_GROUP_PROTOCOL)
    leaveAll(core)
    const [memberId = ''] = core.stableGroup('g', 1)
    expect(core.written()).toBe('-20 -17 -23 2 2')
    expect([core.enter('a'), core.written()]).toEqual(['error 69', ''])
    core.leave('g', { memberId })
    core.written()
    expect(core.enter('a')).toBe('2 [0_0 0_1 1_0 1_1/]')
    expect(core.written()).toBe('-2 19:a 23 17 21:a 20 22:a')
    expect(fetched(core)).toBe(42)
    core.checkReplay()
  })
})

describe('a coordinator loads a streams group', () => {
  function formerlyClassic(): Harness {
    const core = new Harness()
    const [memberId = ''] = core.stableGroup('g', 1)
    commit(core, 'in', 0, memberId, 1)
    core.leave('g', { memberId })
    core.enter('a')
    return core
  }

  test('whose offsets come before its records', () => {
    const first = formerlyClassic()
    const core = first.moved(compacted(first.log))
    expect(wordOf(core.log[0] as never)).toBe('1')
    expect([core.list([], ['streams']), fetched(core)]).toEqual([['g'], 42])
  })

  test('after a classic record whose successors compaction has removed meanwhile', () => {
    const first = formerlyClassic()
    const withMember = first.log.filter((record) => wordOf(record) === '2')[1]
    const core = first.moved([withMember as never, ...compacted(first.log)])
    for (let round = 0; round < 3; round++) {
      core.advance(30_000)
      expect(core.beat('a', 2)).toBe('2')
    }
    expect(core.written()).toBe('')
  })

  test('in which a task seems to have two owners for a while', () => {
    const first = pair()
    const ofA = first.log.filter((record) => wordOf(record) === '22:a')
    const others = first.log.filter((record) => !ofA.includes(record))
    // The load has read the first record of 'a', and compaction has removed the next ones.
    const core = first.moved([ofA[0], ...others, ofA.at(-1)] as never)
    expect(core.streams.owners.get('0')?.get(1)?.memberId).toBe('b')
  })

  test('from any beginning of its log, and the application goes on', () => {
    const { log } = pair()
    for (let length = 1; length <= log.length; length++) {
      const core = new Harness(clusterOf(), log.slice(0, length))
      core.enter('a')
      core.enter('b')
      expect(Object.values(core.settle()).sort()).toEqual(['0_0 1_0/', '0_1 1_1/'])
    }
  })
})
