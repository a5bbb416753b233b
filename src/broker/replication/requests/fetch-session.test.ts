import { describe, expect, test } from 'vitest'
import { present, ZERO_UUID } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { FetchSessionCache } from './fetch-session.ts'
import type { FetchContext, FetchSessionRequest } from './fetch-session.ts'
import { failedFetch } from './partition-read.ts'
import type { PartitionFetchParams, SessionPartitions } from './session-partitions.ts'

function target(partition: number, fetchOffset = 0): PartitionFetchParams {
  return {
    topic: 't',
    topicId: ZERO_UUID,
    partition,
    currentLeaderEpoch: -1,
    fetchOffset,
    lastFetchedEpoch: -1,
    logStartOffset: -1,
    partitionMaxBytes: 1000,
  }
}

function request(
  sessionId: number,
  sessionEpoch: number,
  requestedPartitions: PartitionFetchParams[],
  forgotten: number[] = [],
): FetchSessionRequest {
  return {
    sessionId,
    sessionEpoch,
    principal: 'User:a',
    usesTopicIds: false,
    followerId: null,
    requestedPartitions,
    forgotten: forgotten.map((partition) => ({ topic: 't', topicId: ZERO_UUID, partition })),
  }
}

function planOf(plan: FetchContext | number): FetchContext {
  if (typeof plan === 'number') throw new Error(`refused with ${plan}`)
  return plan
}

function partitionsOf(plan: FetchContext): SessionPartitions {
  return present(plan.sessionPartitions, 'the plan has a session')
}

const quiet = { ...failedFetch(0), highWatermark: 5, logStart: 0 }

describe('FetchSessionCache', () => {
  test('a sessionless fetch gets a full response', () => {
    const plan = planOf(
      new FetchSessionCache(10).newContext(request(0, -1, [target(0)]), 0, () => 7),
    )
    expect(plan).toEqual({ sessionId: 0, sessionPartitions: null, isFull: true })
  })

  test("an incremental fetch reads the session's partitions and returns only those that changed", () => {
    const sessions = new FetchSessionCache(10)
    const first = planOf(sessions.newContext(request(0, 0, [target(0), target(1)]), 0, () => 7))
    expect(first.sessionId).toBe(7)
    for (const part of partitionsOf(first).takeDirtyPartitions())
      expect(partitionsOf(first).mustIncludeInResponse(part, quiet)).toBe(true)

    const second = planOf(sessions.newContext(request(7, 1, [target(1, 9)]), 0, () => 8))
    expect(
      partitionsOf(second)
        .takeDirtyPartitions()
        .map((part) => [part.partition, part.fetchOffset]),
    ).toEqual([
      [0, 0],
      [1, 9],
    ])
    expect(partitionsOf(second).mustIncludeInResponse(target(0), quiet)).toBe(false)
    expect(
      partitionsOf(second).mustIncludeInResponse(target(1), { ...quiet, highWatermark: 6 }),
    ).toBe(true)
    expect(
      partitionsOf(second).mustIncludeInResponse(target(1), { ...quiet, highWatermark: 6 }),
    ).toBe(false)
    expect(
      partitionsOf(second).mustIncludeInResponse(target(0), { ...quiet, records: Buffer.alloc(1) }),
    ).toBe(true)

    const third = planOf(sessions.newContext(request(7, 2, [], [1]), 0, () => 8))
    expect(
      partitionsOf(third)
        .takeDirtyPartitions()
        .map((part) => part.partition),
    ).toEqual([0])
  })

  test("a fetcher that goes back or changes the leader epoch gets the partition's state again", () => {
    for (const again of [target(0, 4), { ...target(0, 5), currentLeaderEpoch: 3 }]) {
      const sessions = new FetchSessionCache(10)
      const first = planOf(sessions.newContext(request(0, 0, [target(0, 5)]), 0, () => 7))
      partitionsOf(first).mustIncludeInResponse(target(0), quiet)
      const next = planOf(sessions.newContext(request(7, 1, [target(0, 5)]), 0, () => 7))
      expect(partitionsOf(next).mustIncludeInResponse(target(0), quiet)).toBe(false)
      const last = planOf(sessions.newContext(request(7, 2, [again]), 0, () => 7))
      expect(partitionsOf(last).mustIncludeInResponse(target(0), quiet)).toBe(true)
      expect(partitionsOf(last).mustIncludeInResponse(target(0), quiet)).toBe(false)
    }
  })

  test('a partition is in the response once more after its error has cleared', () => {
    const sessions = new FetchSessionCache(10)
    const plan = planOf(sessions.newContext(request(0, 0, [target(0)]), 0, () => 7))
    partitionsOf(plan).mustIncludeInResponse(target(0), { ...quiet, errorCode: 3 })
    const next = planOf(sessions.newContext(request(7, 1, []), 0, () => 7))
    expect(partitionsOf(next).mustIncludeInResponse(target(0), quiet)).toBe(true)
    expect(partitionsOf(next).mustIncludeInResponse(target(0), quiet)).toBe(false)
  })

  test('refuses unknown sessions, wrong epochs and mixed topic names and ids', () => {
    const sessions = new FetchSessionCache(10)
    sessions.newContext(request(0, 0, [target(0)]), 0, () => 7)
    expect(sessions.newContext(request(8, 1, []), 0, () => 9)).toBe(
      errorCodes.FETCH_SESSION_ID_NOT_FOUND,
    )
    expect(sessions.newContext(request(7, 2, []), 0, () => 9)).toBe(
      errorCodes.INVALID_FETCH_SESSION_EPOCH,
    )
    expect(sessions.newContext({ ...request(7, 1, []), usesTopicIds: true }, 0, () => 9)).toBe(
      errorCodes.FETCH_SESSION_TOPIC_ID_ERROR,
    )
  })

  test('the final epoch closes the session', () => {
    const sessions = new FetchSessionCache(10)
    sessions.newContext(request(0, 0, [target(0)]), 0, () => 7)
    sessions.newContext(request(7, -1, []), 0, () => 9)
    expect(sessions.count).toBe(0)
  })

  test('a session is closed when it has no partitions left', () => {
    const sessions = new FetchSessionCache(10)
    sessions.newContext(request(0, 0, [target(0)]), 0, () => 7)
    const last = planOf(sessions.newContext(request(7, 1, [], [0]), 0, () => 9))
    expect(last.sessionPartitions).toBeNull()
    expect(last.sessionId).toBe(0)
    expect(sessions.count).toBe(0)
  })

  test("a follower's new session replaces its older one with the same partition, and no other", () => {
    const sessions = new FetchSessionCache(10)
    const open = (id: number, followerId: number | null, ...partitions: number[]) =>
      sessions.newContext(
        {
          ...request(
            0,
            0,
            partitions.map((it) => target(it)),
          ),
          followerId,
        },
        0,
        () => id,
      )
    open(1, 2, 0)
    open(2, 2, 1)
    open(3, 3, 0)
    open(4, null, 0)
    open(5, 2, 2, 0)
    const isKnown = (id: number) =>
      typeof sessions.newContext(request(id, 1, []), 0, () => 9) !== 'number'
    expect([1, 2, 3, 4, 5].filter(isKnown)).toEqual([2, 3, 4, 5])
  })

  test('a full cache evicts only stale sessions for a consumer', () => {
    const sessions = new FetchSessionCache(1, 1000)
    sessions.newContext(request(0, 0, [target(0)]), 0, () => 7)
    expect(planOf(sessions.newContext(request(0, 0, [target(0)]), 500, () => 8)).sessionId).toBe(0)
    expect(planOf(sessions.newContext(request(0, 0, [target(0)]), 1500, () => 9)).sessionId).toBe(9)
    expect(sessions.count).toBe(1)
  })

  describe('with a low limit on cached partitions', () => {
    const few = (partitionsMax: number): FetchSessionCache =>
      new FetchSessionCache(10, 1000, partitionsMax)
    const requestedPartitions = (count: number): PartitionFetchParams[] =>
      Array.from({ length: count }, (_, i) => target(i))

    test('a fetcher with too many partitions gets a full response and no session', () => {
      const sessions = few(5)
      expect(
        planOf(sessions.newContext(request(0, 0, requestedPartitions(3)), 0, () => 7)).sessionId,
      ).toBe(7)
      const second = planOf(sessions.newContext(request(0, 0, requestedPartitions(3)), 0, () => 8))
      expect(second).toEqual({ sessionId: 0, sessionPartitions: null, isFull: true })
      expect(
        planOf(sessions.newContext(request(0, 0, requestedPartitions(2)), 0, () => 9)).sessionId,
      ).toBe(9)
    })

    test('a session that grows beyond the limit is closed', () => {
      const sessions = few(5)
      sessions.newContext(request(0, 0, requestedPartitions(3)), 0, () => 7)
      expect(
        planOf(sessions.newContext(request(7, 1, requestedPartitions(5)), 0, () => 8)).sessionId,
      ).toBe(7)
      expect(sessions.newContext(request(7, 2, requestedPartitions(6)), 0, () => 8)).toBe(
        errorCodes.FETCH_SESSION_ID_NOT_FOUND,
      )
      expect(sessions.count).toBe(0)
      expect(
        planOf(sessions.newContext(request(0, 0, requestedPartitions(5)), 0, () => 9)).sessionId,
      ).toBe(9)
    })

    test('forgotten partitions and closed sessions free their space', () => {
      const sessions = few(3)
      sessions.newContext(request(0, 0, requestedPartitions(3)), 0, () => 7)
      sessions.newContext(request(7, 1, [], [0, 1]), 0, () => 7)
      expect(
        planOf(sessions.newContext(request(0, 0, requestedPartitions(2)), 0, () => 8)).sessionId,
      ).toBe(8)
      sessions.newContext(request(8, -1, []), 0, () => 8)
      expect(
        planOf(sessions.newContext(request(0, 0, requestedPartitions(2)), 0, () => 9)).sessionId,
      ).toBe(9)
    })

    test('stale sessions are evicted only if that frees enough space', () => {
      const sessions = few(4)
      for (const id of [7, 8])
        sessions.newContext(request(0, 0, requestedPartitions(2)), 0, () => id)
      expect(
        planOf(sessions.newContext(request(0, 0, requestedPartitions(5)), 2000, () => 9)).sessionId,
      ).toBe(0)
      expect(sessions.count).toBe(2)
      expect(
        planOf(sessions.newContext(request(0, 0, requestedPartitions(4)), 2000, () => 9)).sessionId,
      ).toBe(9)
      expect(sessions.count).toBe(1)
    })
  })

  test('topics with names that none can have are not remembered', () => {
    const sessions = new FetchSessionCache(10)
    const long = { ...target(0), topic: 'x'.repeat(250) }
    expect(planOf(sessions.newContext(request(0, 0, [long]), 0, () => 7)).sessionId).toBe(0)
    sessions.newContext(request(0, 0, [target(0)]), 0, () => 7)
    expect(sessions.newContext(request(7, 1, [long]), 0, () => 7)).toBe(
      errorCodes.FETCH_SESSION_ID_NOT_FOUND,
    )
  })
})
