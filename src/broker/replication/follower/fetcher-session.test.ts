import * as fc from 'fast-check'
import { expect, test } from 'vitest'
import { errorCodes } from '#kafka/protocol'
import { FetchSessionCache } from '../requests/fetch-session.ts'
import type { PartitionFetchParams } from '../requests/session-partitions.ts'
import { FetchSessionHandler } from './fetcher-session.ts'

const TOPIC = 'AAAAAAAAAAAAAAAAAAAAFw'

const NONE = new Map<string, PartitionFetchParams | null>(
  ['0', '1', '2', '3'].map((key) => [key, null]),
)

function target(partition: number, fetchOffset: number): PartitionFetchParams {
  return {
    topic: '',
    topicId: TOPIC,
    partition,
    currentLeaderEpoch: 1,
    fetchOffset,
    lastFetchedEpoch: 0,
    logStartOffset: 0,
    partitionMaxBytes: 1000,
  }
}

test("the leader's fetch session has the follower's offsets, despite lost responses and evictions", async () => {
  const rounds = fc.array(
    fc.record({
      wanted: fc.dictionary(fc.constantFrom('0', '1', '2', '3'), fc.nat(3)),
      fate: fc.constantFrom('answered', 'answered', 'answered', 'answerLost', 'leaderForgets'),
    }),
    { maxLength: 30 },
  )
  await fc.assert(
    fc.property(rounds, (all) => {
      let leader = new FetchSessionCache(10)
      const fetcher = new FetchSessionHandler()
      let [id, lost] = [1, 0]
      for (const { wanted, fate } of all) {
        const map = new Map(
          Object.entries(wanted).map(([key, offset]) => [key, target(Number(key), offset)]),
        )
        if (fate === 'leaderForgets') leader = new FetchSessionCache(10)
        for (let attempt = 0; ; attempt++) {
          expect(attempt).toBeLessThan(2)
          const request = fetcher.buildRequest(new Map([...NONE, ...map]))
          const plan = leader.newContext(
            {
              ...request,
              requestedPartitions: request.toSend,
              principal: 'User:node',
              usesTopicIds: true,
              followerId: 2,
            },
            0,
            () => id++,
          )
          if (fate === 'answerLost') {
            fetcher.reset()
            break
          }
          const isRefused = typeof plan === 'number'
          if (!fetcher.handleResponse(isRefused ? plan : 0, isRefused ? 0 : plan.sessionId))
            continue
          if (isRefused) throw new Error('A refusal was taken for an answer')
          const offsets = (
            requestedPartitions: Iterable<PartitionFetchParams>,
          ): Map<number, number> =>
            new Map([...requestedPartitions].map((one) => [one.partition, one.fetchOffset]))
          expect(offsets(plan.sessionPartitions?.takeDirtyPartitions() ?? request.toSend)).toEqual(
            offsets(map.values()),
          )
          break
        }
        // If a session's first response is lost, the fetcher has no id to close it with.
        lost += fate === 'answerLost' ? 1 : 0
        expect(leader.count).toBeLessThanOrEqual(1 + lost)
      }
    }),
  )
})

test('a fetcher sends only changed partitions, and a full fetch after FETCH_SESSION_ID_NOT_FOUND', () => {
  const fetcher = new FetchSessionHandler()
  const first = new Map([
    ['0', target(0, 1)],
    ['1', target(1, 1)],
  ])
  expect(fetcher.buildRequest(first)).toMatchObject({ sessionId: 0, sessionEpoch: 0 })
  fetcher.handleResponse(0, 7)
  const second = fetcher.buildRequest(
    new Map([
      ['0', target(0, 5)],
      ['1', null],
    ]),
  )
  expect(second).toMatchObject({ sessionId: 7, sessionEpoch: 1 })
  expect(second.toSend).toEqual([target(0, 5)])
  expect(second.forgotten).toEqual([target(1, 1)])
  expect(fetcher.handleResponse(errorCodes.FETCH_SESSION_ID_NOT_FOUND, 0)).toBe(false)
  expect(fetcher.buildRequest(first)).toMatchObject({ sessionId: 0, sessionEpoch: 0 })
  expect(fetcher.buildRequest(first).toSend).toHaveLength(2)
})
