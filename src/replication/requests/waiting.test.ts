import { queryObjects } from 'node:v8'
import { expect, test } from 'vitest'
import { CommitWaiters } from './waiting.ts'

class Request {
  isWaiting = true
  readonly offsetEnd: number

  constructor(offsetEnd: number) {
    this.offsetEnd = offsetEnd
  }

  done(): void {
    expect.unreachable('a removed waiter is not called')
  }
}

function giveUp(list: CommitWaiters, offsetEnds: readonly number[]): void {
  const requests = offsetEnds.map((offsetEnd) => new Request(offsetEnd))
  for (const request of requests) list.insert(request)
  for (const request of requests) list.remove(request)
}

test('a stalled partition keeps no reference to a request that has stopped waiting', () => {
  const list = new CommitWaiters()
  const outcomes: string[] = []
  list.add(2, (outcome) => outcomes.push(outcome))
  giveUp(list, [1, 2, 2, 3])
  expect([queryObjects(Request, { format: 'count' }), list.count]).toEqual([0, 1])
  list.advance(3)
  expect([outcomes, list.count]).toEqual([['committed'], 0])
})
