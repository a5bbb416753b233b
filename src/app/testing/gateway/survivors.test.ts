/** The answers that only librdkafka and @platformatic/kafka need. `test/testing/reset.test.ts` has real clients. */
import { expect, test } from 'vitest'
import type { TopicImage } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { ClientRequest } from '../api/observing.ts'
import { Survivors } from './survivors.ts'

const connection = {}

function request(api: string, body: object = {}): ClientRequest {
  return { api, version: 16, clientId: 'shop', body } as ClientRequest
}

/** One reset for each id that `orders` has had. Its id is now `new`, and it has two records. */
function resetting(...oldIds: string[]): Survivors {
  const survivors = new Survivors({
    topicName: (id) => (id === 'new' ? 'orders' : undefined),
    logEnd: () => 2,
  })
  const fetched = new Map([['orders-0', new Set([connection])]])
  for (const id of oldIds) {
    survivors.begin({
      topics: [{ id, name: 'orders', partitions: [{ leaderEpoch: 3 }] } as unknown as TopicImage],
      connections: [connection],
      members: [{ groupId: 'billing', memberId: 'ann', clientId: 'shop', fetched }],
    })
  }
  return survivors
}

/** The code that the client gets if the broker answers with `errorCode`. */
function fetchCode(
  survivors: Survivors,
  topicId: string,
  fetchOffset: number,
  errorCode = 0,
): number {
  const topics = [{ topicId, partitions: [{ partition: 0, fetchOffset }] }]
  const answer = { partitionIndex: 0, errorCode }
  const responses = [{ topicId, partitions: [answer] }]
  survivors.amend(request('Fetch', { topics }), connection, { responses })
  return answer.errorCode
}

test("a member's commit of an old position does not reach the broker", () => {
  const survivors = resetting('old')
  const commit = (memberId: string, committedOffset: number): number | null => {
    const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset }] }]
    return survivors.answerTo(request('OffsetCommit', { memberId, topics }), connection)
  }
  expect([commit('ann', 3), commit('ann', 2), commit('bob', 3)]).toEqual([0, null, null])
})

test('a member starts at 0 only where it has read before and has not committed since', () => {
  const survivors = resetting('old')
  survivors.answerTo(request('ConsumerGroupHeartbeat', { memberId: 'ann' }), connection)
  const told = (partitionIndex: number, committedOffset: number, errorCode = 0): number => {
    const answer = { partitionIndex, committedOffset, errorCode }
    const groups = [{ topics: [{ topicId: 'new', partitions: [answer] }] }]
    survivors.amend(request('OffsetFetch'), connection, { topics: [], groups })
    return answer.committedOffset
  }
  expect([told(0, -1), told(0, 2), told(1, -1)]).toEqual([0, 2, -1])
  expect(told(0, -1000, errorCodes.UNSTABLE_OFFSET_COMMIT)).toBe(-1000)
})

test('a leader epoch that has gone back is hidden', () => {
  const topics = ['orders', 'wages'].map((name) => ({ name, partitions: [{ leaderEpoch: 0 }] }))
  resetting('old').amend(request('Metadata'), connection, { topics })
  expect(topics.map(({ partitions }) => partitions[0]?.leaderEpoch)).toEqual([-1, 0])
})

test('an old position is out of range until the reset ends', () => {
  const survivors = resetting('old')
  expect(fetchCode(survivors, 'new', 3)).toBe(errorCodes.OFFSET_OUT_OF_RANGE)
  expect(fetchCode(survivors, 'new', 2)).toBe(errorCodes.NONE)
  survivors.end()
  expect(fetchCode(survivors, 'new', 3)).toBe(errorCodes.NONE)
})

test('a repeated fetch of @platformatic/kafka succeeds, even two resets later', () => {
  const survivors = resetting('older', 'old')
  survivors.answerTo(request('ApiVersions', { clientSoftwareName: 'platformatic' }), connection)
  expect(fetchCode(survivors, 'older', 3, errorCodes.UNKNOWN_TOPIC_ID)).toBe(errorCodes.NONE)
})
